"""Scores one Remove click in frames with several subjects: J of the mask after it, in percent.

    python -m benchmarks.quality.remove_clicks [clips] [photos]

The set `clips` has the labelled frames of real clips, and `photos` has people of COCO. The mask before a click is the
label. Each click has one of these aims:

- object: one of the subjects. The click is at a random pixel, so it may be on a hand or on clothes.
- thing: what a subject carries. Only photos have such labels.
- shadow: an ellipse of the background, which the mask has gained below a subject.
- scrap: the same, apart from all subjects.
"""

import argparse
import json
from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

import cv2
import numpy as np

from benchmarks.quality.belongings import CARRIED, Label, draw_polygons
from benchmarks.quality.folders import COCO, LABELS
from benchmarks.quality.scores import IGNORED, read_labels
from benchmarks.quality.sets import public_files
from gsanet import open_clip
from gsanet.evaluation import region_similarity
from gsanet.results.correct.marks import features_for_clicks
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import Click
from gsanet.segment.options import Options
from gsanet.segment.prompts.clicks import apply_clicks
from gsanet.utils.masks import distance_to, eroded, large_components, random_pixel
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb
from gsanet.video.resize import resize

MIN_AREA = 0.01
"""Of the second largest subject, relative to the frame."""

PHOTOS = 16


class Scene(NamedTuple):
    """A frame with the true masks (H,W) of its subjects, the largest first."""

    name: str
    image: ImageArray
    subjects: list[Mask]
    things: Mask
    """What the subjects carry. It is part of them."""


class Case(NamedTuple):
    """A click, and the masks (H,W) before and after it."""

    aim: str
    ids: np.ndarray
    click: Click
    wanted: Mask


def separate_subjects(mask: Mask) -> list[Mask]:
    """The large components of a *mask*, if it has several."""
    subjects = [own for own in large_components(mask, 0.1) if own.mean() >= MIN_AREA] if mask.any() else []
    return subjects if len(subjects) > 1 else []


def clip_scenes() -> Iterator[Scene]:
    """The first labelled frame with several subjects of each clip."""
    for group in ("subjects", "everyday"):
        for name, file in public_files(group).items():
            for index, label in read_labels(LABELS / group / name).items():
                if subjects := separate_subjects(label >= IGNORED):
                    (frame,) = open_clip(file).frames_at([index])
                    yield Scene(name, resize(frame.image, label.shape), subjects, np.zeros(label.shape, bool))
                    break


def photo_scenes() -> Iterator[Scene]:
    """The first photographs with people who stand apart."""
    content, count = json.loads((COCO / "instances.json").read_text()), 0
    names = {category["id"]: category["name"] for category in content["categories"]}
    for image in content["images"]:
        shown = [own for own in content["annotations"] if own["image_id"] == image["id"] and not own["iscrowd"]]
        people, carried = (
            draw_polygons(
                [own for own in shown if names[own["category_id"]] in kinds], (image["height"], image["width"])
            )
            for kinds in ({"person"}, CARRIED)
        )
        if people.any() and count < PHOTOS:
            body, things, _ = Label.of(people, carried, np.zeros_like(people))
            if subjects := separate_subjects(body | things):
                count += 1
                yield Scene(f"coco-{image['id']}", read_rgb(COCO / "images" / image["file_name"]), subjects, things)


def cases(scene: Scene) -> Iterator[Case]:
    """The clicks in a *scene*. They concern its second largest subject."""
    ids = sum(np.uint16(id) * mask for id, mask in enumerate(scene.subjects, 1))
    truth, subject = ids > 0, scene.subjects[1]
    row, column = random_pixel(np.random.default_rng(0), eroded(subject & ~scene.things, 2))
    yield Case("object", ids, Click(column, row, on_object=False), truth & ~subject)
    if (things := scene.things & subject).sum() > 0.02 * subject.sum():
        thing = large_components(things, 1)[0]
        yield Case("thing", ids, click_inside(thing), truth & ~thing)
    radius, (rows, columns) = round(0.25 * np.sqrt(subject.sum())), np.nonzero(subject)
    gap = np.abs(distance_to(truth) - 4 * radius)
    for aim, center in (("shadow", (int(columns[-1]), int(rows[-1]))), ("scrap", cv2.minMaxLoc(gap)[2])):
        ellipse = cv2.ellipse(np.zeros(ids.shape, np.uint8), center, (2 * radius, radius), 0, 0, 360, 1, cv2.FILLED)
        wrong = large_components((ellipse > 0) & ~truth, 1)[0]
        yield Case(aim, np.where(wrong, np.uint16(2), ids), click_inside(wrong), truth)


def click_inside(region: Mask) -> Click:
    """A Remove click on the innermost pixel of a *region*."""
    return Click(*cv2.minMaxLoc(distance_to(np.pad(~region, 1, constant_values=True))[1:-1, 1:-1])[3], on_object=False)


SETS = {"clips": clip_scenes, "photos": photo_scenes}


def main() -> None:
    """Prints the scores of each frame, and their means for each aim."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sets", nargs="*", choices=SETS)
    tracker = Networks(Options()).tracker
    for name in parser.parse_args().sets or SETS:
        scores = defaultdict(list)
        for scene in SETS[name]():
            frame, own = features_for_clicks(tracker, scene.image), {}
            for aim, ids, click, wanted in cases(scene):
                own[aim] = 100 * region_similarity(apply_clicks(frame, ids, [click]) > 0, wanted)
                scores[aim].append(own[aim])
            print(f"{scene.name}: " + ", ".join(f"{aim} {j:.1f}" for aim, j in own.items()), flush=True)
        print(f"{name}: " + ", ".join(f"{aim} {np.mean(own):.1f} ({len(own)})" for aim, own in scores.items()))


if __name__ == "__main__":
    main()
