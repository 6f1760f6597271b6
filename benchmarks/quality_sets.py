"""The sets of quality.py: their clips, and a score for each.

The sets are in `../shared`, or in the folder GSANET_SHARED:

- subjects, moving, everyday: J of the labelled frames. A clip is right if no such frame has a J below 90.
  The holder of the teddy does not count. His outline covers most of the frame, so that clip mainly scores recall.
- between: the same for frames between the key frames of `subjects`, if label_between.py has labelled them.
- held: J with the things that subjects hold and wear, in clips from COCO (belongings.py) and in those of `subjects`.
- every_frame: clips with true alpha in all frames. The score is the share of the cut-outs without a visible fault.
- talkers: the same for presenters before real rooms.
- plain: the same for things on plain backdrops.
- fur: photographs with true alpha, set in motion (fur.py). The score is 100 minus the error of their edges in percent.
- cases: J in the labelled boxes of clips that once went wrong (cases.py).
- even: J of 60 photographs of DUTS with even backgrounds (even_photos.py), also against `--backdrop none`.
- scenes: rendered clips with a second object (objects.py). In `entering`, there is no prompt, and both objects count.
  In the others, the pasted object is followed from its true first mask. J is of all frames together.
- ids: all scenes of objects.py, with `--object all`. The score is the share of the found pixels with the correct ID.
- rooms: rendered clips in which a person enters late, returns, rests, passes by or leaves luggage (rooms.py). J as
  for scenes.
- dissolves: J after one video has dissolved into another one.
- davis: J&F of 15 videos of DAVIS train.

The last five use networks that have not seen these videos.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import closing
from functools import cache, partial
from itertools import islice, pairwise, product
from pathlib import Path
from typing import NamedTuple
from zlib import crc32

import cv2
import numpy as np
import objects
from belongings import Label, find_faults, find_owners, render_owner
from cases import CASES, Case, case_j
from edges import edge_error
from even_photos import even_photos
from flashes import find_flashes
from fur import render_fur
from objects import ObjectSequence, load_sequence, render_clip
from rooms import FPS, ROOMS, render_room, room_files

from gsanet import FrameResult, Segmenter, open_clip
from gsanet.data.layout import Video, sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import boundary_accuracy, region_similarity
from gsanet.video.images.io import read_rgb

HERE = Path(__file__).parent
SHARED = Path(os.environ.get("GSANET_SHARED", HERE.parents[1] / "shared"))
BETWEEN = HERE.parent / "runs" / "between"

HELD_OUT_MODEL = str(HERE / "lite-fold1.safetensors")
IN_SCENES = ["car-turn", "elephant", "hike", "lucia", "mallard-water", "motorbike", "rhino", "stroller", "swing"]
HELD_OUT = sorted(
    [*IN_SCENES, "bmx-bumps", "breakdance-flare", "dog-agility", "horsejump-low", "scooter-gray", "train"]
)
SCENES, CLIPS_PER_SCENE = ("touching", "front", "behind", "leaving", "entering"), 3

DISSOLVED = ("hike", "car-turn", "train", "scooter-gray", "rhino")

FAULT_DISTANCE, FAULT_AREA = 4, 40
"""A frame has a fault if more wrong pixels than this area lie at this distance from the true outline, or further."""
IGNORED = 128
"""Value of pixels in a label that do not count."""

HOLDERS = {
    "teddy": [(0, 0), (100, 0), (100, 100), (86, 100), (70, 90), (54, 88), (50, 100), (0, 100)],
}
"""People who are neither right nor wrong: a model-labelled outline for all labelled frames, in percent of the frame."""


class Score(NamedTuple):
    """Of a clip, in percent."""

    mean: float
    lowest: float
    """Of a frame."""


WARNINGS: defaultdict[str, list[tuple[float, bool]]] = defaultdict(list)
"""J of each frame and whether it is unsure, by the group of its clip."""


def frame_j(result: FrameResult, mask: np.ndarray, truth: np.ndarray, group: str) -> float:
    """J of the *mask* of a result. It is recorded in :data:`WARNINGS`."""
    j = 100 * region_similarity(mask, truth)
    WARNINGS[group].append((j, result.is_unsure))
    return j


FLASHES: list[int] = []
"""The number of flashing pieces in each clip of the running set."""


def stream(segmenter: Segmenter, clip: Path | list[np.ndarray]) -> Generator[FrameResult, None, None]:
    """The results of a *clip*. The flashing pieces in all that are read are recorded in :data:`FLASHES`."""
    masks = []
    try:
        with closing(segmenter.stream(clip)) as results:
            for result in results:
                masks.append(result.low_res_probability > result.threshold)
                yield result
    finally:
        FLASHES.append(sum(1 for _ in find_flashes(masks)))


Clips = Iterator[tuple[str, Callable[[Segmenter], Score]]]
"""The name of each clip, and a function that scores it."""


def labelled_clips(folder: str, other_labels: Path | None = None) -> Clips:
    """Clips with labels for some frames."""
    for labels in sorted((other_labels or SHARED / folder / "labels").glob("*")):
        yield labels.name, partial(score_labelled, SHARED / folder / "clips" / f"{labels.name}.mp4", labels)


def labelled_frames(
    clip: Path, labels: Path, segmenter: Segmenter
) -> Iterator[tuple[FrameResult, np.ndarray, np.ndarray]]:
    """Result, mask and label of the frames that have a file in the folder *labels*."""
    files = {int(file.stem): file for file in labels.glob("*.png")}
    with closing(stream(segmenter, clip)) as results:
        for result in results:
            if file := files.pop(result.index, None):
                label = cv2.imread(str(file), cv2.IMREAD_GRAYSCALE)
                if holder := HOLDERS.get(clip.stem):
                    corners = np.rint(np.multiply(holder, label.shape[::-1]) / 100).astype(np.int32)
                    label = np.maximum(label, cv2.fillPoly(np.zeros_like(label), [corners], IGNORED))
                mask = cv2.resize(result.mask.view(np.uint8), label.shape[::-1], interpolation=cv2.INTER_NEAREST) > 0
                yield result, mask, label
            if not files:
                break


def score_labelled(clip: Path, labels: Path, segmenter: Segmenter) -> Score:
    """J of the labelled frames."""
    scores = [
        frame_j(result, mask & (label != IGNORED), label == 255, "labelled clips")
        for result, mask, label in labelled_frames(clip, labels, segmenter)
    ]
    return Score(float(np.mean(scores)), min(scores))


FAULTS: list[np.ndarray] = []
"""The mean :class:`Faults` of each clip with held things."""


def held_clips() -> Clips:
    """Clips whose subjects hold, wear or ride something."""
    for number, (file, label) in enumerate(find_owners(SHARED / "data/COCO_small")):
        yield f"coco-{file.stem.lstrip('0')}", partial(score_owner, file, label, number % 2 == 0)
    for labels in sorted((SHARED / "subjects/labels").glob("*")):
        if any(IGNORED in cv2.imread(str(file), cv2.IMREAD_GRAYSCALE) for file in labels.glob("*.png")):
            yield labels.name, partial(score_ignored, labels)


def score_owner(file: Path, label: Label, sways: bool, segmenter: Segmenter) -> Score:
    """J of a person of COCO with the things."""
    frames, labels = zip(*render_owner(file, label, sways=sways), strict=True)
    results = zip(stream(segmenter, [*frames]), labels, strict=True)
    return score_held((result, result.mask, own) for result, own in results)


def score_ignored(labels: Path, segmenter: Segmenter) -> Score:
    """J of a clip of `subjects` with the pixels that its labels ignore, if these touch the subject."""
    frames = labelled_frames(SHARED / "subjects/clips" / f"{labels.name}.mp4", labels, segmenter)
    return score_held(
        (result, mask, Label.of(own == 255, own == IGNORED, own == IGNORED)) for result, mask, own in frames
    )


def score_held(frames: Iterable[tuple[FrameResult, np.ndarray, Label]]) -> Score:
    """J of bodies with their things. Their faults are recorded in :data:`FAULTS`."""
    scores, faults = [], []
    for result, mask, label in frames:
        scores.append(frame_j(result, mask & ~label.ignored, label.body | label.things, "held"))
        faults.append(find_faults(mask, label))
    FAULTS.append(np.nanmean(faults, axis=0))
    return Score(float(np.mean(scores)), min(scores))


class AlphaErrors(NamedTuple):
    """Of one frame."""

    is_keyframe: bool
    has_fault: bool
    mad: float
    """Mean absolute error, times 1000."""


ALPHA_ERRORS: defaultdict[str, list[AlphaErrors]] = defaultdict(list)
"""By the name of the set."""


def alpha_clips(folder: str) -> Clips:
    """Clips with true alpha in every frame."""
    for file in sorted((SHARED / folder / "alpha").glob("*.npz")):
        yield file.stem, partial(score_alpha, SHARED / folder / "clips" / f"{file.stem}.mp4", file)


def score_alpha(clip: Path, alphas: Path, segmenter: Segmenter) -> Score:
    """Share of the frames without a fault, such as a lost hand. Their errors are recorded in :data:`ALPHA_ERRORS`."""
    scores = []
    for result, truth in zip(stream(segmenter, clip), np.load(alphas)["alpha"] / 255, strict=True):
        errors = np.abs(result.matte / 65535 - truth)
        sides = (cv2.distanceTransform(side.view(np.uint8), cv2.DIST_L2, 3) for side in (truth > 0.5, truth <= 0.5))
        has_fault = np.count_nonzero(errors[sum(sides) >= FAULT_DISTANCE] > 0.5) > FAULT_AREA
        is_keyframe = result.index % segmenter.options.keyframe_interval == 0
        ALPHA_ERRORS[alphas.parents[1].name].append(AlphaErrors(is_keyframe, has_fault, 1000 * errors.mean()))
        scores.append(0 if has_fault else 100)
    return Score(float(np.mean(scores)), min(scores))


def fur_clips() -> Clips:
    """Toys with fur and hair, plants and nets."""
    for image in sorted((SHARED / "alpha/images").iterdir()):
        yield image.stem, partial(score_fur, image, SHARED / "alpha/alpha" / f"{image.stem}.png")


def score_fur(image: Path, alpha: Path, segmenter: Segmenter) -> Score:
    """Accuracy of alpha at the edges."""
    frames, truths = render_fur(image, alpha)
    scores = [100 * (1 - error) for error in map(edge_error, segmenter.stream(frames), truths)]
    return Score(float(np.mean(scores)), min(scores))


def score_case(case: Case, segmenter: Segmenter) -> Score:
    """J in the boxes of its frame."""
    j = case_j(SHARED / "cases", case, segmenter)
    return Score(j, j)


KEY_GAINS: list[float] = []
"""J of each photograph with an even background, minus its J with ``--backdrop none``."""


def score_even_photo(file: Path, label: Path, segmenter: Segmenter) -> Score:
    """J of a photograph. What its backdrop has changed is recorded in :data:`KEY_GAINS`."""
    keyed, unkeyed = (
        100 * region_similarity(segmenter.segment(file, **changes)[0], read_mask_annotation(label))
        for changes in ({}, {"backdrop": "none"})
    )
    KEY_GAINS.append(keyed - unkeyed)
    return Score(keyed, keyed)


def even_clips() -> Clips:
    """Real photographs before the sky, water, walls and studio sweeps."""
    for file, label in islice(even_photos(SHARED / "data/DUTS_train"), 60):
        yield file.stem, partial(score_even_photo, file, label)


@cache
def davis_videos() -> dict[str, Video]:
    """The videos of DAVIS train by name."""
    return {video.name: video for video in sequences(SHARED / "data/DAVIS_train", need_gt=True, check_sizes=False)}


def score_video(name: str, segmenter: Segmenter) -> Score:
    """J&F of a video, without its first and last frame."""
    frames = davis_videos()[name].frames
    scores = []
    for result, frame in zip(stream(segmenter, [read_rgb(frame.rgb) for frame in frames]), frames, strict=True):
        truth = read_mask_annotation(frame.gt)
        scores.append((frame_j(result, result.mask, truth, "davis") + 100 * boundary_accuracy(result.mask, truth)) / 2)
    return Score(float(np.mean(scores[1:-1])), min(scores[1:-1]))


@cache
def scene_objects() -> list[ObjectSequence]:
    """The videos of which scenes are made."""
    return [load_sequence(davis_videos()[name]) for name in IN_SCENES]


def score_scene(scene: str, number: int, segmenter: Segmenter) -> Score:
    """J of a rendered clip. Random ones are drawn until the pasted object is large and at least half visible."""
    rng, videos = np.random.default_rng(crc32(f"{scene} {number}".encode())), scene_objects()
    for _ in range(20):
        base, other = (videos[index] for index in rng.choice(len(videos), 2, replace=False))
        frames, labels = render_clip(scene, base, [other], rng)
        shown = labels[-1 if scene == "entering" else 0]
        largest = max(np.count_nonzero(label == 2) for label in labels)
        if np.count_nonzero(shown == 2) > max(0.5 * largest, 0.2 * np.count_nonzero(shown == 1)):
            break
    truth = np.stack(labels) > 0 if scene == "entering" else np.stack(labels) == 2
    masks = segmenter.segment(np.stack(frames), masks=() if scene == "entering" else {0: truth[0]})
    return score_together(masks, truth)


def score_ids(scene: str, segmenter: Segmenter) -> Score:
    """Share of the objects' pixels in the masks that have the correct ID."""
    frames, truths = objects.render_scene(scene, np.random.default_rng(crc32(scene.encode())), scene_objects())
    results = segmenter.stream(open_clip(frames, fps=objects.FPS), object="all")
    correct, _, _ = objects.score(truths, [result.ids for result in results])
    return Score(100 * correct, 100 * correct)


def score_room(scene: str, number: int, segmenter: Segmenter) -> Score:
    """J of a rendered clip in a room."""
    people = [scene_objects()[IN_SCENES.index(name)] for name in ("hike", "lucia")][:: (-1) ** number]
    frames, truth = render_room(scene, room_files(SHARED / "data/COCO_small")[number], people)
    return score_together(segmenter.segment(open_clip(frames, fps=FPS)), truth)


def score_together(masks: np.ndarray, truth: np.ndarray) -> Score:
    """J of all *masks* (T,H,W) together."""
    together = region_similarity(np.concatenate(masks), np.concatenate(truth))
    return Score(100 * together, 100 * min(map(region_similarity, masks, truth)))


def score_dissolve(first: str, second: str, segmenter: Segmenter) -> Score:
    """J of the 48 frames after one video has dissolved into another one."""
    before, after = (davis_videos()[name].frames for name in (first, second))
    frames = [read_rgb(frame.rgb) for frame in (*before[:24], *after[8:56])]
    for number, share in enumerate(np.linspace(0, 1, 10)[1:-1]):
        frames[16 + number] = cv2.addWeighted(frames[16 + number], 1 - share, read_rgb(after[number].rgb), share, 0)
    truths = (read_mask_annotation(frame.gt) for frame in after[8:56])
    scores = [100 * score for score in map(region_similarity, segmenter.segment(frames)[24:], truths)]
    return Score(float(np.mean(scores)), min(scores))


def rendered_clips(score: Callable[[str, int, Segmenter], Score], scenes: Iterable[str]) -> Clips:
    """Some clips of each scene."""
    for scene, number in product(scenes, range(CLIPS_PER_SCENE)):
        yield f"{scene}-{number}", partial(score, scene, number)


SETS: dict[str, Callable[[], Clips]] = {
    "subjects": partial(labelled_clips, "subjects"),
    "between": partial(labelled_clips, "subjects", BETWEEN),
    "held": held_clips,
    "every_frame": partial(alpha_clips, "every_frame"),
    "talkers": partial(alpha_clips, "talkers"),
    "plain": partial(alpha_clips, "plain"),
    "fur": fur_clips,
    "cases": lambda: ((name, partial(score_case, case)) for name, case in CASES.items()),
    "even": even_clips,
    "moving": partial(labelled_clips, "subjects/moving"),
    "everyday": partial(labelled_clips, "everyday"),
    "scenes": partial(rendered_clips, score_scene, SCENES),
    "ids": lambda: ((scene, partial(score_ids, scene)) for scene in (*objects.SCENES, *objects.WALKERS)),
    "rooms": partial(rendered_clips, score_room, ROOMS),
    "dissolves": lambda: (("-".join(pair), partial(score_dissolve, *pair)) for pair in pairwise(DISSOLVED)),
    "davis": lambda: ((name, partial(score_video, name)) for name in HELD_OUT),
}


HELD_OUT_SETS = ("scenes", "ids", "rooms", "dissolves", "davis")
"""The sets that need :data:`HELD_OUT_MODEL`."""
