"""Renders clips with several known objects, and scores their IDs.

Each clip shows one sequence of a data folder. The objects of other sequences are pasted into it with their ground truth
masks. They stay beside the sequence's own object, pass in front of it or behind it, touch it, enter late, or leave for
0.8 seconds. In the scene `post`, a post passes in front of the only object. In the scenes `hidden`, `passing` and
`twins`, objects walk through a still image: behind a wide post, past each other, and past their own mirror image.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.layout import Video
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import read_rgb

FRAMES, FPS = 60, 24

POST_COLOR = (120, 90, 60)

Alpha = NDArray[np.float32]
"""Opacity of each pixel (H,W), 0 to 1."""

Labels = NDArray[np.uint8]
"""Ground truth of a frame (H,W): number of the object at each pixel, from 1, and 0 for the background."""


class ObjectSequence(NamedTuple):
    """A sequence of :data:`FRAMES` frames with its object."""

    images: list[ImageArray]
    masks: list[NDArray[np.bool_]]
    centers: NDArray[np.float64]
    """Center of the object's bounding box in each frame, smoothed over time, (x, y)."""
    width: float
    """Median width of the bounding box, in pixels."""
    height: float


def smoothstep(start: float, end: float, progress: float) -> float:
    """Interpolates from *start* to *end*, slowly at both ends. *progress* is limited to 0 to 1."""
    progress = min(max(progress, 0.0), 1.0)
    return start + (end - start) * progress * progress * (3 - 2 * progress)


Trajectory = Callable[[float, float, float], float]
"""Horizontal distance of a pasted object from the sequence's own object, in pixels. Negative on the other side.

The arguments are the time from 0 (first frame) to 1 (last frame), the distance at which the bounding boxes touch, and
the distance at which the pasted object is outside the frame.
"""


def stay_beside(time: float, touching: float, outside: float) -> float:
    """Stays beside the object."""
    return 1.25 * touching


def cross(time: float, touching: float, outside: float) -> float:
    """Passes to the other side of the object, after 0.7 seconds."""
    return touching * smoothstep(1.2, -1.2, (time - 0.3) / 0.7)


def cross_back(time: float, touching: float, outside: float) -> float:
    """As :func:`cross`, from the opposite side."""
    return -cross(time, touching, outside)


def touch(time: float, touching: float, outside: float) -> float:
    """Moves up to the object and away again."""
    if time < 0.6:
        return touching * smoothstep(1.25, 0.7, (time - 0.25) / 0.2)
    return touching * smoothstep(0.7, 1.25, (time - 0.6) / 0.3)


def leave(time: float, touching: float, outside: float) -> float:
    """Leaves the frame, and returns after 0.8 seconds."""
    if time < 0.5:
        return smoothstep(1.2 * touching, outside, time / 0.35)
    return smoothstep(outside, 1.2 * touching, (time - 0.67) / 0.33)


def enter(time: float, touching: float, outside: float) -> float:
    """Enters the frame in the second half of the clip."""
    return smoothstep(outside, 1.2 * touching, (time - 0.4) / 0.4)


SCENES: dict[str, list[tuple[Trajectory, bool]]] = {
    "beside": [(stay_beside, False)],
    "front": [(cross, False)],
    "behind": [(cross, True)],
    "three": [(cross_back, True), (cross, False)],
    "touching": [(touch, False)],
    "leaving": [(leave, True)],
    "entering": [(enter, True)],
    "post": [],
}
"""Trajectory of each pasted object, and whether it is behind the sequence's own object."""

WALKERS = {"hidden": 1, "passing": 2, "twins": 1}
"""Number of objects that walk through a still image. The other twin is a mirror image."""


def load_sequence(sequence: Video) -> ObjectSequence:
    """Loads the first :data:`FRAMES` frames. A shorter sequence is played forward and backward in turns."""
    files = sequence.frames[:FRAMES]
    images, masks = [read_rgb(frame.rgb) for frame in files], [read_mask_annotation(frame.gt) for frame in files]
    boxes = np.array([cv2.boundingRect(mask.view(np.uint8)) for mask in masks], np.float64)
    centers = cv2.GaussianBlur(boxes[:, :2] + boxes[:, 2:] / 2, (1, 25), 0, sigmaY=4, borderType=cv2.BORDER_REPLICATE)
    there_and_back = [*range(len(files)), *range(len(files) - 2, 0, -1)]
    order = [there_and_back[t % len(there_and_back)] for t in range(FRAMES)]
    width, height = np.median(boxes[:, 2:], axis=0)
    return ObjectSequence([images[t] for t in order], [masks[t] for t in order], centers[order], width, height)


def paste(
    frame: ImageArray, other: ObjectSequence, t: int, scale: float, center: NDArray[np.float64], hidden: Alpha | float
) -> tuple[ImageArray, NDArray[np.bool_]]:
    """Pastes an object into a frame (H,W,3), where *hidden* is below 1. Returns the frame and its visible pixels."""
    height, width = frame.shape[:2]
    shift = center - scale * other.centers[t]
    matrix = np.array([[scale, 0, shift[0]], [0, scale, shift[1]]])
    pasted = cv2.warpAffine(other.images[t], matrix, (width, height), borderMode=cv2.BORDER_REPLICATE)
    alpha = cv2.warpAffine(other.masks[t].astype(np.float32), matrix, (width, height))
    alpha = cv2.GaussianBlur(alpha, (0, 0), 0.7) * (1 - hidden)
    return np.rint(frame + (pasted - frame.astype(np.float32)) * alpha[..., None]).astype(np.uint8), alpha > 0.5


def render_walk(
    scene: str, background: ImageArray, walkers: list[ObjectSequence], rng: np.random.Generator
) -> tuple[list[ImageArray], list[Labels]]:
    """Renders objects that cross a still image from both sides, the first one in front, in one to two seconds."""
    if scene == "twins":
        (twin,) = walkers
        images, masks = ([array[:, ::-1] for array in arrays] for arrays in (twin.images, twin.masks))
        mirrored_centers = np.array([background.shape[1] - 1, 0]) + twin.centers * (-1, 1)
        walkers = [twin, twin._replace(images=images, masks=masks, centers=mirrored_centers)]
    height, width = background.shape[:2]
    direction, seconds = rng.choice([-1, 1]), rng.uniform(1, 2)
    scales = [min(rng.uniform(0.2, 0.3) * width / walker.width, 0.7 * height / walker.height) for walker in walkers]
    post_width = rng.uniform(1.1, 1.8) * scales[0] * walkers[0].width
    left, right = int((width - post_width) / 2), int((width + post_width) / 2)
    frames, truths = [], []
    for t in range(FRAMES):
        frame, truth = background.copy(), np.zeros((height, width), np.uint8)
        if scene == "hidden":
            frame[:, left:right] = POST_COLOR
            truth[:, left:right] = 255
        progress = min(t / FPS / seconds, 1) - 0.5
        for k, (walker, scale) in enumerate(zip(walkers, scales, strict=True)):
            side = direction * (-1) ** k
            center = np.array([(0.5 + 0.7 * side * progress) * width, (0.55 - 0.05 * k) * height])
            frame, visible = paste(frame, walker, t, scale, center, (truth > 0).astype(np.float32))
            truth[visible] = k + 1
        truth[truth == 255] = 0
        frames.append(frame)
        truths.append(truth)
    return frames, truths


def render_clip(
    scene: str, base: ObjectSequence, others: list[ObjectSequence], rng: np.random.Generator
) -> tuple[list[ImageArray], list[Labels]]:
    """Pastes the objects of *others* into the sequence *base*.

    Returns:
        the frames (H,W,3) and their ground truth. The object of *base* has number 1.
    """
    side = rng.choice([-1, 1])  # pasted objects start to the left or to the right
    offset_y = rng.uniform(-0.15, 0.15) * base.height
    post_width = rng.uniform(0.12, 0.5) * base.width
    height, width = base.masks[0].shape
    frames, truths = [], []
    scales = []
    for other in others:
        scale = rng.uniform(0.6, 1.1) * (base.width * base.height / other.width / other.height) ** 0.5
        scales.append(min(scale, 0.45 * width / other.width, 0.8 * height / other.height))
    for t in range(FRAMES):
        frame, truth = base.images[t].copy(), base.masks[t].astype(np.uint8)
        (x, y), time = base.centers[t], t / (FRAMES - 1)
        base_alpha = cv2.GaussianBlur(truth.astype(np.float32), (0, 0), 0.7)
        for k, ((trajectory, behind), other, scale) in enumerate(zip(SCENES[scene], others, scales, strict=True)):
            half_width = scale * other.width / 2
            to_edge = width - x if side > 0 else x
            distance = side * trajectory(time, base.width / 2 + half_width, to_edge + 1.2 * half_width)
            center = np.array([x + distance, y + offset_y])
            frame, visible = paste(frame, other, t, scale, center, base_alpha if behind else 0)
            truth[visible] = k + 2
        if scene == "post":
            center = x + side * base.width * (1.5 * time - 0.75)
            left, right = np.clip(center + np.array([-post_width, post_width]) / 2, 0, width)
            frame[:, int(left) : int(right)] = POST_COLOR
            truth[:, int(left) : int(right)] = 0
        frames.append(frame)
        truths.append(truth)
    return frames, truths


def render_scene(
    scene: str, rng: np.random.Generator, videos: Sequence[ObjectSequence]
) -> tuple[list[ImageArray], list[Labels]]:
    """Renders one of :data:`SCENES` or :data:`WALKERS` with random *videos*."""
    count = WALKERS[scene] if scene in WALKERS else len(SCENES[scene])
    base, *others = (videos[index] for index in rng.choice(len(videos), 1 + count, replace=False))
    if scene in WALKERS:
        return render_walk(scene, base.images[0], others, rng)
    return render_clip(scene, base, others, rng)


def correct_share(truths: list[Labels], tracked: list[NDArray[np.uint16]]) -> float:
    """Share of the objects' pixels with the correct ID. Pixels without an ID do not count.

    Args:
        tracked: ID at each pixel of each frame, 0 for none, (H,W).
    """
    pixels: Counter[tuple[int, int]] = Counter()
    """Number of pixels for each object and ID."""
    for truth, ids in zip(truths, tracked, strict=True):
        for number in range(1, int(truth.max()) + 1):
            counts = np.bincount(ids[truth == number], minlength=1)
            counts[0] = 0
            pixels.update({(number, int(track_id)): int(counts[track_id]) for track_id in np.flatnonzero(counts)})
    # The pair with the most pixels comes first. Each object gets one ID, and each ID one object.
    correct_ids: dict[int, int] = {}
    for (number, track_id), _ in pixels.most_common():
        if number not in correct_ids and track_id not in correct_ids.values():
            correct_ids[number] = track_id
    return sum(pixels[pair] for pair in correct_ids.items()) / sum(pixels.values())
