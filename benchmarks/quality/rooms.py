"""Renders clips whose subjects only the whole shot tells: people of DAVIS in rooms of COCO."""

import json
from collections.abc import Callable, Sequence
from pathlib import Path

import cv2
import numpy as np

from benchmarks.quality.objects import ObjectSequence
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb
from gsanet.video.resize import resize

SIZE, FPS, SECONDS = (270, 480), 12, 6

FURNITURE = {"couch", "bed", "chair", "potted plant"}

Walk = Callable[[float], tuple[float, float]]
"""Time -> horizontal place of a person, from 0 to 1, and the time in the person's own video."""

ROOMS: dict[str, list[tuple[Walk, bool]]] = {
    "empty": [(lambda time: (max(0.5, 2.4 - 0.45 * time), time), True)],
    "returning": [(lambda time: (max(0.5, 1.9 - 0.7 * abs(time - 3)), time), True)],
    "resting": [
        (lambda time: (0.35 + 0.05 * np.sin(2 * time), time), True),
        (lambda time: (0.88 - 0.09 * max(0, time - 2.5), max(0, time - 2.5)), True),
    ],
    "passing": [(lambda time: (1.6 - 0.55 * time, time), False), (lambda time: (0.45 + 0.02 * time, time), True)],
    "luggage": [(lambda time: (0.3 + 0.25 * min(2, max(0, time - 0.5)), time), True)],
}
"""The people of each scene from back to front, and whether each is a subject. In `luggage`, a person walks away from
a bundle in the colors of the clothes, and the camera drifts."""


def room_files(coco: Path) -> list[Path]:
    """The wide images of COCO that show furniture, but no person or pet."""
    content = json.loads((coco / "instances.json").read_text())
    names = {category["id"]: category["name"] for category in content["categories"]}
    files = []
    for image in content["images"]:
        shown = {names[own["category_id"]] for own in content["annotations"] if own["image_id"] == image["id"]}
        if shown & FURNITURE and not shown & {"person", "cat", "dog"} and image["width"] > image["height"]:
            files.append(coco / "images" / image["file_name"])
    return sorted(files)


def render_room(scene: str, room: Path, people: Sequence[ObjectSequence]) -> tuple[ImageArray, Mask]:
    """The frames (T,H,W,3) of a scene with the noise of a camera, and the masks (T,H,W) of its subjects."""
    frames = np.stack([resize(read_rgb(room), SIZE)] * (FPS * SECONDS))
    masks = np.zeros(frames.shape[:3], bool)
    if scene == "luggage":
        _add_bundle(frames, people[0])
    for (walk, is_subject), person in zip(ROOMS[scene], people, strict=False):
        scale = (0.75 if is_subject else 0.65) * SIZE[0] / person.height
        for index, (frame, mask) in enumerate(zip(frames, masks, strict=True)):
            place, time = walk(index / FPS)
            own = int(time / SECONDS * len(person.images))
            x, y = (place * SIZE[1], 0.55 * SIZE[0]) - scale * person.centers[own]
            layer = np.dstack([person.images[own], person.masks[own] * np.uint8(255)])
            layer = cv2.warpAffine(layer, np.array([[scale, 0, x], [0, scale, y]]), SIZE[::-1])
            covered = layer[..., 3] > 127
            frame[covered], mask[covered] = layer[covered, :3], is_subject
    if scene == "luggage":
        for index, (frame, mask) in enumerate(zip(frames, masks, strict=True)):
            matrix = cv2.getRotationMatrix2D((SIZE[1], SIZE[0] / 2), 0, 1 + 0.001 * index)
            frame[:], mask[:] = (cv2.warpAffine(own.view(np.uint8), matrix, SIZE[::-1]) for own in (frame, mask))
    noise = np.random.default_rng(0).integers(-3, 4, (*masks.shape, 1), np.int16)
    return (frames + noise).clip(0, 255).astype(np.uint8), masks


def _add_bundle(frames: ImageArray, person: ObjectSequence) -> None:
    """Draws an oval with the pattern of the *person*'s chest beside the legs, in all *frames* (T,H,W,3)."""
    (x, y), radius = person.centers[0].astype(int), int(0.07 * person.height)
    pattern = resize(person.images[0][y - 2 * radius : y, x - radius : x + radius], (100, 70))
    oval = cv2.ellipse(np.zeros((100, 70), np.uint8), (35, 50), (34, 49), 0, 0, 360, 1, -1) > 0
    frames[:, 130:230, 70:140][:, oval] = pattern[oval]
