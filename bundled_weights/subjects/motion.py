"""Renders the other frames of a photograph, from which the evidence of motion comes."""

from collections.abc import Sequence

import cv2
import numpy as np
from numpy.random import Generator

from bundled_weights.subjects.sources import Motion, Scene
from gsanet.flow.color_wheel import Flow
from gsanet.flow.warping import warp
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, resize

_FRAMES = np.float32(3)
"""Motion to the neighboring key frame, relative to that to the following frame."""


def render_motion(rng: Generator, scene: Scene, parallax: Sequence[float], restless: float) -> Motion:
    """Moves the subject with its belongings, and the background by one of the distances in *parallax*.

    Motion is only a hint: all or a part of the subject may rest. Things beside it move with the probability *restless*.
    """
    size = scene.mask.shape[:2]
    camera = _smooth_flow(rng, size, rng.choice(parallax))
    own = _smooth_flow(rng, size, scene.side * rng.choice([0, 0.01, 0.03, 0.06, 0.1]))
    if rng.random() < 0.4:
        own *= resize(rng.uniform(-1, 2, (3, 3)).astype(np.float32), size).clip(0, 1)[..., None]
    moving = scene.mask | (scene.confusable & (rng.random() < restless))
    room, pan = _inpaint(scene.rgb, moving), rng.normal(0, rng.choice([0, 2]), 2).astype(np.float32)

    def render(behind: Flow, before: Flow) -> ImageArray:
        subject = object_mask(warp(moving.astype(np.float32), before))
        frame = np.where(subject[..., None], warp(scene.rgb, before), warp(room, behind))
        return (frame + rng.normal(0, rng.uniform(0, 3), (*size, 1))).clip(0, 255).astype(np.uint8)

    return Motion(render(pan + camera / _FRAMES, pan + (camera + own) / _FRAMES), render(camera, camera + own))


def _smooth_flow(rng: Generator, size: tuple[int, int], deviation: float) -> Flow:
    """A random shift that varies over the image, (h,w,2)."""
    return resize((rng.normal(0, deviation, 2) + rng.normal(0, deviation / 2, (4, 4, 2))).astype(np.float32), size)


def _inpaint(rgb: ImageArray, mask: Mask) -> ImageArray:
    small = limit_size(rgb, 64)
    filled = cv2.inpaint(small, resize(mask * np.uint8(255), small.shape[:2]), 2, cv2.INPAINT_TELEA)
    return np.where(mask[..., None], resize(filled, mask.shape[:2]), rgb)
