"""Training samples of the network for edges: crops of two consecutive frames of a scene (scenes.py)."""

from collections.abc import Sequence
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from bundled_weights.matting.rendered_edges import Layer
from bundled_weights.matting.scenes import EDGES, SEGMENTED, composite
from gsanet.flow.warping import warp
from gsanet.segment.matting.network import CELL
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize

CROP, MOVE = 128, 8
"""Side of the training images, and the largest motion between two frames, in pixels."""

WINDOW = CROP + 2 * MOVE

BAND = np.ones((25, 25), np.uint8)
"""Shape of the neighborhood of a pixel that has the outline."""

ANNOTATION_ERROR = np.ones((5, 5), np.uint8)
"""Neighborhood of the annotated outline of a photo in which alpha is unknown."""

EXACT, STORED = 0.2, 0.1
"""Share of the masks that a user has drawn exactly, and of those of gsanet without their soft border."""


class Pair(NamedTuple):
    """Two frames. The first four fields have an entry for each."""

    images: ImageArray
    """(2,H,W,3)"""
    probabilities: ProbMap
    alphas: ProbMap
    weights: ProbMap
    """Of the pixels in the loss: highest near the outline, and 0 where alpha is unknown."""
    motion: ProbMap
    """The true flow of the object, (2,)."""


def draw_pair(rng: np.random.Generator, scenes: Sequence[ImageArray], number: int | None = None) -> Pair:
    """Crops at the outline of an object. Object and background move, and the masks have different errors.

    Args:
        number: of the object's scene. None: a random one.
    """
    drawn, other = rng.integers(0, len(scenes), 2).tolist()
    if rng.random() < 0.4:
        drawn -= drawn % SEGMENTED  # has a mask of gsanet
    number = drawn if number is None else number
    window = _draw_window(rng, scenes[number])
    color, alpha, background, found = (window[..., c].copy() for c in (slice(3), 3, slice(4, 7), 7))
    is_photo, kind = EDGES[number % len(EDGES)] == "photo", rng.random()
    is_exact, is_found = kind < EXACT and not is_photo, found.any() and rng.random() < 0.85
    if not is_photo and (is_exact or not is_found or rng.random() < 0.3):  # errors of a mask fit its own background
        y, x = rng.integers(0, len(scenes[other]) - WINDOW, 2)
        background = scenes[other][y : y + WINDOW, x : x + WINDOW, 4:7].copy()
        if rng.random() < 0.4:  # similar colors on both sides
            shift = rng.uniform(0.5, 1) * np.subtract(cv2.mean(color), cv2.mean(background)) + rng.normal(0, 15, 4)
            background = cv2.add(background, shift)
    truth = np.divide(alpha, 255, dtype=np.float32)
    weights = _near_outline(alpha, BAND) + np.float32(0.1)
    if is_photo:
        truth = np.rint(truth)
        weights[_near_outline(cv2.convertScaleAbs(truth, alpha=255), ANNOTATION_ERROR)] = 0
    probability = np.divide(found, 255, dtype=np.float32) if is_found else _imitate_mask(rng, truth)
    masks = [np.rint(truth)] * 2 if is_exact else [_displace(rng, probability), probability]
    if is_exact or kind > 1 - STORED:
        blur = rng.uniform(0.1, 0.9)  # small frames are enlarged
        masks = [cv2.GaussianBlur(np.rint(mask), (0, 0), blur) for mask in masks]
    motions = np.rint(rng.normal(0, rng.choice([0, 1, 3, 5], 2), (2, 2)).T).clip(-MOVE, MOVE).astype(int)
    behind = np.roll(background, motions[1] - motions[0], (1, 0))
    frames = [color if is_photo else composite(Layer(color, alpha), own) for own in (behind, background)]
    x, y = MOVE - motions[0]
    places = np.s_[y : y + CROP, x : x + CROP], np.s_[MOVE:-MOVE, MOVE:-MOVE]
    images = _photograph(rng, [frame[place] for frame, place in zip(frames, places, strict=True)])
    maps = (np.stack([own[0][places[0]], own[1][places[1]]]) for own in (masks, [truth] * 2, [weights] * 2))
    return Pair(np.stack(images), next(maps), next(maps), next(maps), motions[0].astype(np.float32))


def _draw_window(rng: np.random.Generator, scene: ImageArray) -> ImageArray:
    """A part of a scene at the outline of its object, turned and mirrored."""
    outline = np.argwhere(cv2.morphologyEx(scene[::8, ::8, 3].copy(), cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)))
    middle = 8 * outline[rng.integers(len(outline))] if len(outline) else np.zeros(2)
    y, x = (middle - WINDOW * rng.uniform(0.2, 0.8, 2)).clip(0, len(scene) - WINDOW).astype(int)
    return np.rot90(scene[y : y + WINDOW, x : x + WINDOW][:: rng.choice([-1, 1])], int(rng.integers(4)))


def _near_outline(alpha: ImageArray, neighborhood: ImageArray) -> NDArray[np.bool_]:
    return (cv2.dilate(alpha, neighborhood) > 50) & (cv2.erode(alpha, neighborhood) < 128)


def _photograph(rng: np.random.Generator, frames: Sequence[ImageArray]) -> list[ImageArray]:
    """The frames with another exposure and resolution, with noise and compression."""
    gain, gamma = (rng.uniform(0.4, 1.1), rng.uniform(0.6, 1.7)) if rng.random() < 0.4 else (1, 1)
    exposure = np.clip(gain * 255 * np.linspace(0, 1, 256) ** gamma, 0, 255).astype(np.uint8)
    side = int(CROP * rng.uniform(0.4, 0.9)) if rng.random() < 0.25 else CROP
    deviation, quality = rng.uniform(0, 5), int(rng.integers(50, 110))
    photographs = []
    for frame in frames:
        noise = cv2.randn(np.empty((side, side), np.int16), 0, deviation)
        noisy = cv2.add(resize(cv2.LUT(frame, exposure), (side, side)), cv2.merge([noise] * 3), dtype=cv2.CV_8U)
        if quality < 98:
            noisy = cv2.imdecode(cv2.imencode(".jpg", noisy, (cv2.IMWRITE_JPEG_QUALITY, quality))[1], cv2.IMREAD_COLOR)
        photographs.append(resize(noisy, (CROP, CROP)))
    return photographs


def _imitate_mask(rng: np.random.Generator, alpha: ProbMap) -> ProbMap:
    """gsanet's probability for an object with a given *alpha* (H,W): soft, displaced, without thin parts."""
    cells = resize(alpha, (WINDOW // CELL, WINDOW // CELL))
    moved = _move(rng, cv2.GaussianBlur(cells, (0, 0), rng.uniform(0.5, 2.2)), rng.uniform(0, 1.1), 12)
    logits = np.exp(rng.uniform(1.9, 3.5)) * (_move(rng, moved, rng.uniform(0, 0.5), 4) - rng.uniform(0.33, 0.62))
    if rng.random() < 0.3:
        logits += rng.uniform(0, 1.2) * _smooth_noise(rng, cells.shape, 5) - rng.uniform(0, 1) * (logits > 1)
    return resize(np.asarray(1 / (1 + np.exp(-logits)), np.float32), (WINDOW, WINDOW))


def _displace(rng: np.random.Generator, probability: ProbMap) -> ProbMap:
    """The map in another frame: its outline differs by a few pixels. Now and then, a whole part differs."""
    distance = rng.uniform(4, 16) if rng.random() < 0.08 else rng.uniform(0, 2)
    return _move(rng, probability, distance, 32) ** np.float32(np.exp(rng.normal(0, 0.15)))


def _move(rng: np.random.Generator, values: ProbMap, distance: float, grain: int) -> ProbMap:
    return warp(values, np.float32(distance) * _smooth_noise(rng, (*values.shape, 2), grain))


def _smooth_noise(rng: np.random.Generator, size: tuple[int, ...], grain: int) -> NDArray[np.float32]:
    values = rng.standard_normal((size[0] // grain + 2, size[1] // grain + 2, *size[2:]), np.float32)
    return np.asarray(cv2.resize(values, (size[1], size[0]), interpolation=cv2.INTER_CUBIC))
