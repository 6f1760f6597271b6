"""Training samples: consecutive frames with the inputs that the engine would compute."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np

from gsanet.flow.warping import warp
from gsanet.model_files.models import TrackerFiles
from gsanet.runtime.devices import CPU
from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.networks.load import load_tracker
from gsanet.segment.propagation.background import MaskedImage, align_plate, update_plate
from gsanet.segment.propagation.inputs import Context
from gsanet.segment.propagation.memory import STRIDE, centroid, remember
from gsanet.utils.masks import eroded, object_mask, random_pixel
from gsanet.utils.types import Place
from gsanet.video.resize import resize
from train_networks.clips.cutouts import PLAIN
from train_networks.clips.library import Library, reader_of
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style
from train_networks.held_out import Frames
from train_networks.keyframes import render_target, segment_keyframe
from train_networks.regions import random_ellipse
from train_networks.ring import Rendered

FRAMES = 4
"""Consecutive frames of a sample."""

SIZE, SIDE = (256, 320), 224
"""Of the frames, and of the crop around the object."""

EDGES = (*[PLAIN] * 21, "hair", "fur", "thin")

STYLE = Style(
    photographs=0.35,
    videos=0.25,
    pans=0.15,
    sides=(0.38, 0.9),
    exact_outlines=True,
    edges=EDGES,
    arms=1.2,
    speeds=(0.25, 0.9),
    lights=0.25,
    camouflage=0.35,
    gestures=0.3,
)
"""The limbs are fast, because the network has to find what the flow loses."""

STYLES = (
    *[STYLE] * 3,
    replace(STYLE, photographs=0, videos=0, sides=(0.55, 0.95), arms=0.5, lights=0.2, has_gaps=True),
)
"""With equal shares. The last one shows presenters."""

_REAL_KEYFRAME, _REAL_START = 0.28, 0.1
"""Shares of these maps that come from the tracker. It takes longer than the rest of a clip."""

_HOLES = 0.3
"""Share of the samples whose first map has a false hole, which the key frame lacks."""

_CELL_COORDINATES = np.mgrid[: SIDE // STRIDE, : SIDE // STRIDE][::-1].astype(np.float32)
"""They stand in for features. So a memory says which cells it has, and the device encodes them with new colors."""


def render_frames(library: Library, style: Style, tracker: Path, rng: np.random.Generator) -> Rendered[None]:
    """Frames 1 to 4 of a clip. Their key frame is the last of them, a later one, or (as online) an earlier one.

    :class:`~train_networks.propagation.batch.Batch` describes the tensors.
    """
    earlier_time = -int(rng.choice([0, 1, 2, 4]))
    key_time = FRAMES + int(rng.choice([0, 0, 0, 1, 2, 4]))
    if rng.random() < 0.15:
        earlier_time, key_time = earlier_time - 8, earlier_time
    plate_time = earlier_time - int(rng.choice([0, 8, 8, 16]))
    times = sorted({plate_time, earlier_time, key_time, *range(FRAMES + 1)})
    truths = render_target(rng, draw_clip(rng, library, SIZE, style), times)
    place = _place_around(truths[FRAMES // 2])
    known = {
        time: _imitate_errors(rng, truths[time]) for time in dict.fromkeys((plate_time, earlier_time, 0, key_time))
    }
    for time, chance in ((key_time, _REAL_KEYFRAME), (0, _REAL_START)):
        if rng.random() < chance:
            known[time] = segment_keyframe(rng, load_tracker(TrackerFiles(tracker), CPU), known[time])
    if rng.random() < _HOLES:
        known[0] = _with_hole(rng, known[0])
    plate = update_plate(align_plate(known[plate_time], CameraTracker(*known[earlier_time])), known[earlier_time])
    remembered = [(known[time], _place_around(known[time])) for time in (earlier_time, key_time)]
    memories = [remember(frame, own, [_CELL_COORDINATES]) for frame, own in remembered]
    context = Context(known[key_time], CameraTracker(*known[key_time]), plate, memories)
    inputs = [context.inputs(truths[time + 1].image, truths[time], place) for time in range(FRAMES)]
    return Rendered.of(
        None,
        planes=np.stack([own.planes for own in inputs]),
        remembered=np.stack([frame.image[own] for frame, own in remembered]).transpose(0, 3, 1, 2),
        flow=np.stack([resize(own.flow, (SIDE // 2, SIDE // 2)) for own in inputs], dtype=np.float16).transpose(
            0, 3, 1, 2
        ),
        start=_to_uint8([known[0]], place),
        truth=_to_uint8([truths[time] for time in range(FRAMES + 1)], place),
        cells=context.memory[..., :2],
        positions=np.stack([own.positions for own in inputs]),
    )


def render_held_out(videos: Sequence[Frames], tracker: Path, rng: np.random.Generator) -> Rendered[None]:
    """Like :func:`render_frames`, from one of some real *videos* as it is."""
    library = Library(photographs=[], rooms=[], videos=[[*map(reader_of, frames)] for frames in videos])
    return render_frames(library, replace(STYLE, videos=1, lights=0), tracker, rng)


def _to_uint8(frames: list[MaskedImage], place: Place) -> np.ndarray:
    return np.stack([cv2.convertScaleAbs(frame.probability[place], alpha=255) for frame in frames])[:, None]


def _place_around(frame: MaskedImage) -> Place:
    corner = centroid(frame.probability)[::-1] - SIDE / 2
    top, left = corner.clip(0, np.subtract(frame.probability.shape, SIDE)).astype(int).tolist()
    return np.s_[top : top + SIDE, left : left + SIDE]


def _with_hole(rng: np.random.Generator, frame: MaskedImage) -> MaskedImage:
    """The frame with a hole just inside the outline. The tracker makes such holes where two faces or limbs touch."""
    mask, size = object_mask(frame.probability), (frame.image.shape[0], frame.image.shape[1])
    if not (places := eroded(mask, 6) & ~eroded(mask, 20)).any():
        return frame
    hole = random_ellipse(rng, size, random_pixel(rng, places), rng.uniform(4, 12)).astype(np.float32)
    return MaskedImage(frame.image, np.asarray(frame.probability * (1 - cv2.blur(hole, (3, 3))), np.float32))


def _imitate_errors(rng: np.random.Generator, frame: MaskedImage) -> MaskedImage:
    """The frame with a less exact outline. In some places, thin parts are lost, gaps are filled, or lumps are added."""
    soft, size = frame.probability, (frame.image.shape[0], frame.image.shape[1])
    outline = cv2.morphologyEx(soft, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)) > 0.5
    for _ in range(rng.choice([0, 0, 1, 2, 3]) if outline.any() else 0):
        operation = int(rng.choice([cv2.MORPH_OPEN, cv2.MORPH_CLOSE] * 2 + [cv2.MORPH_ERODE, cv2.MORPH_DILATE]))
        changed = cv2.morphologyEx(soft, operation, np.ones((2 * rng.integers(3, 10) + 1,) * 2, np.uint8))
        if (differs := np.abs(changed - soft) > 0.5).any():
            region = random_ellipse(rng, size, random_pixel(rng, differs), rng.uniform(5, 18)).astype(np.float32)
            soft = soft + np.float32(rng.uniform(0.6, 1)) * cv2.blur(region, (3, 3)) * (changed - soft)
    moves = rng.normal(0, rng.uniform(0, 0.8), (size[0] // 12, size[1] // 12, 2)).astype(np.float32)
    blurred = cv2.GaussianBlur(warp(soft, resize(moves, size)), (0, 0), rng.uniform(0.2, 0.9))
    return MaskedImage(frame.image, np.asarray(blurred, np.float32).clip(0, 1))
