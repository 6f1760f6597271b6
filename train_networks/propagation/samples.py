"""Training samples: consecutive frames with the inputs that the engine would compute."""

from typing import Any, NamedTuple

import cv2
import numpy as np
import torch

from gsanet.flow.warping import warp
from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.networks.tracker import Tracker
from gsanet.segment.propagation.background import MaskedImage, align_plate, update_plate
from gsanet.segment.propagation.inputs import LAST_ERROR, PLATE_MASK, Context
from gsanet.segment.propagation.memory import centroid, remember
from gsanet.segment.propagation.network import MULTIPLE, Encoder
from gsanet.utils.masks import eroded, object_mask, random_pixel
from gsanet.utils.types import Place
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize
from train_networks.clips.cutouts import PLAIN
from train_networks.clips.library import Library
from train_networks.clips.shots import Style, draw_clip
from train_networks.keyframes import render_target, segment_keyframe
from train_networks.mask_errors import random_ellipse

FRAMES = 4
"""Consecutive frames of a sample."""

SIZE, SIDE = (256, 320), 224
"""Of the frames, and of the crop around the object."""

EDGES = (*[PLAIN] * 21, "hair", "fur", "thin")

STYLE = Style(
    photographs=0.05,
    videos=0.55,
    pans=0.15,
    sides=(0.38, 0.9),
    exact_outlines=True,
    edges=EDGES,
    arms=2,
    speeds=(0.25, 0.9),
    lights=0.5,
    camouflage=0.35,
)
"""The limbs are fast, because the network has to find what the flow loses."""

FEATURE_STEPS = 24
"""Features are stored as int8, with this many steps for 1."""

_HOLES = 0.3
"""Share of the samples whose first map has a false hole, which the key frame lacks."""

_CHANGES = 0.15
"""Share of the samples whose subject changes."""

_AT_CHANGED_COLORS = 0.5
"""Share of the windows that lie where the subject changes its color, in the samples that have such a place."""


class ClipSample(NamedTuple):
    """N clips of T frames. Maps are uint8. The fields are arrays on disk, and tensors in a batch."""

    planes: Any
    """(N,T,H,W,C)"""
    flow: Any
    """(N,T,H/2,W/2,2), in pixels of the frame"""
    fine: Any
    """(N,T,H/4,W/4,C)"""
    middle: Any
    coarse: Any
    start: Any
    """The map of the frame before the clip, with errors, (N,1,H,W,1)."""
    truth: Any
    """Of that frame and of the clip, (N,T+1,H,W,1)."""
    memory: Any
    """(N,2,2,CELLS,C)"""
    positions: Any
    """(N,T,2,2,CELLS,2)"""


def draw_sample(library: Library, decoder: Tracker, encode: Encoder, rng: np.random.Generator) -> ClipSample:
    """Frames 1 to 4 of a clip. Their key frame is the last of them, a later one, or (as online) an earlier one."""
    earlier_time = -int(rng.choice([0, 1, 2, 4]))
    key_time = FRAMES + int(rng.choice([0, 0, 0, 1, 2, 4]))
    if rng.random() < 0.15:
        earlier_time, key_time = earlier_time - 8, earlier_time
    plate_time = earlier_time - int(rng.choice([0, 8, 8, 16]))
    times = sorted({plate_time, earlier_time, key_time, *range(FRAMES + 1)})
    truths = render_target(rng, draw_clip(rng, library, SIZE, STYLE), times)
    place = _place_around(truths[FRAMES // 2])
    known = {
        time: _imitate_errors(rng, truths[time]) for time in dict.fromkeys((plate_time, earlier_time, 0, key_time))
    }
    for time, chance in ((key_time, 0.7), (0, 0.25)):
        if rng.random() < chance:
            known[time] = segment_keyframe(rng, decoder, known[time])
    if rng.random() < _HOLES:
        known[0] = _with_hole(rng, known[0])
    plate = update_plate(align_plate(known[plate_time], CameraTracker(*known[earlier_time])), known[earlier_time])
    remembered = ((known[time], _place_around(known[time])) for time in (earlier_time, key_time))
    memories = [remember(frame, own, encode(frame.image[own])) for frame, own in remembered]
    context = Context(known[key_time], CameraTracker(*known[key_time]), plate, memories)
    inputs = [context.inputs(truths[time + 1].image, truths[time], place) for time in range(FRAMES)]
    features = zip(*(encode(truths[time + 1].image[place]) for time in range(FRAMES)), strict=True)
    arrays: tuple[np.ndarray, ...] = (
        np.stack([own.planes for own in inputs]).transpose(0, 2, 3, 1),
        np.stack([resize(own.flow, (SIDE // 2, SIDE // 2)) for own in inputs]).astype(np.float16),
        *(_to_int8(np.stack(level)).transpose(0, 2, 3, 1) for level in features),
        _to_uint8([known[0]], place),
        _to_uint8([truths[time] for time in range(FRAMES + 1)], place),
        context.memory.astype(np.float16),
        np.stack([own.positions for own in inputs]),
    )
    return ClipSample(*(array[None] for array in arrays))


def _to_int8(features: np.ndarray) -> np.ndarray:
    return np.rint(FEATURE_STEPS * features).clip(-127, 127).astype(np.int8)


def _to_uint8(frames: list[MaskedImage], place: Place) -> np.ndarray:
    return np.stack([cv2.convertScaleAbs(frame.probability[place], alpha=255) for frame in frames])[..., None]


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


def random_window(rng: np.random.Generator, stored: ClipSample, size: tuple[int, int]) -> ClipSample:
    """Tensors of a window of a *stored* sample, around an error of the warped maps or a change of color."""
    *maps, memory, positions = sample = ClipSample(*map(torch.from_numpy, stored))
    centers = _changed_colors(stored)
    if not (centers.any() and rng.random() < _AT_CHANGED_COLORS):
        centers = _warping_errors(stored)
    center = random_pixel(rng, centers) if centers.any() else (SIDE // 2, SIDE // 2)
    corner = (center - rng.uniform(0.3, 0.7, 2) * size).clip(0, np.subtract(SIDE, size))
    top, left = (MULTIPLE * np.rint(corner / MULTIPLE).astype(int)).tolist()

    def window(values: torch.Tensor) -> torch.Tensor:
        stride = SIDE // values.shape[2]
        return values.narrow(2, top // stride, size[0] // stride).narrow(3, left // stride, size[1] // stride)

    sample = ClipSample(*[*map(window, maps), memory, positions - torch.tensor([left, top])])
    return _change_subject(rng, sample) if rng.random() < _CHANGES else sample


def _warping_errors(stored: ClipSample) -> Mask:
    """Where the flow leads to a wrong map in any frame, (H,W). Thin errors count only if there are no wide ones."""
    truths = stored.truth[0, 1:, ..., 0]
    before = (stored.start[0, 0, ..., 0], *truths[:-1])
    flows = (resize(flow.astype(np.float32), (SIDE, SIDE)) for flow in stored.flow[0])
    errors = (np.stack([*map(warp, before, flows, strict=True)]) > 127) != (truths > 127)
    wide = np.any([eroded(own, 1) for own in errors], 0)
    return np.asarray(wide if wide.any() else errors.any(0))


def _changed_colors(stored: ClipSample) -> Mask:
    """Wide parts of the subject that look different from one frame to the next, (H,W). They must not become holes."""
    changed = (stored.planes[0, ..., LAST_ERROR] > 127) & (stored.truth[0, 1:, ..., 0] > 127)
    return np.asarray(np.any([eroded(own, 5) for own in changed], 0))


def _change_subject(rng: np.random.Generator, sample: ClipSample) -> ClipSample:
    """Adds a large part to the maps of earlier frames, or removes one. The key frame says what the subject is."""
    size = (sample.start.shape[2], sample.start.shape[3])
    center = (int(rng.integers(size[0])), int(rng.integers(size[1])))
    region, value = torch.from_numpy(random_ellipse(rng, size, center, rng.uniform(12, 70))), int(rng.choice([0, 255]))
    planes = sample.planes.clone()
    if rng.random() < 0.5:
        planes[..., PLATE_MASK].masked_fill_(region, value)
    return sample._replace(planes=planes, start=sample.start.masked_fill(region[..., None], value))
