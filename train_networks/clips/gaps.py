"""Gaps between the arms and the body of a person. Most labels lack the small ones."""

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.masks import distance_to
from gsanet.video.images.io import Mask
from train_networks.labels.photographs import Photograph

_ARM, _GAP = (0.3, 0.55), (0.1, 0.38)
"""Ranges of their widths, relative to half the width of the body."""

_HEAD = 0.25
"""Upper share of the body that gets no gap."""

_MIN_HEIGHT, _MIN_SLENDERNESS = 220, 2.6
"""Of a person with a torso: in pixels, and relative to the width of the body. A portrait is wider."""


def has_torso(person: Mask) -> bool:
    """Whether the mask (H,W) of a *person* shows an upright body. In a portrait, a gap would cut the face."""
    _, _, width, height = cv2.boundingRect(person.view(np.uint8))
    return bool(height > max(_MIN_HEIGHT, 1.3 * width, _MIN_SLENDERNESS * 2 * distance_to(~person).max()))


def with_gaps(rng: Generator, photograph: Photograph, id: int) -> Photograph:
    """Removes a gap at each side from the label of the person *id*. The backdrop of a cut-out shows through them."""
    body = photograph.ids == id
    gaps = _left_gap(rng, body) | _left_gap(rng, body[:, ::-1])[:, ::-1]
    return photograph._replace(ids=np.where(body & gaps, np.uint8(0), photograph.ids))


def _left_gap(rng: Generator, body: Mask) -> Mask:
    """A spindle (H,W) that follows the left outline of a *body* (H,W), at the distance of an arm's width."""
    depth = distance_to(~np.pad(body, ((0, 0), (1, 1))))[:, 1:-1]
    trunk = depth > depth.max() * rng.uniform(*_ARM)
    rows = np.flatnonzero(trunk.any(1))
    start = rng.uniform(_HEAD, 0.55)
    shares = np.linspace(start, min(1, start + rng.uniform(0.12, 0.45)), 5)
    rows = rows[np.rint(shares * (len(rows) - 1)).astype(int)]
    widths = depth.max() * rng.uniform(*_GAP) * rng.uniform((0, 0.2, 0.6, 0.5, 0), (0, 0.7, 1, 1, 0.5))
    outer = np.column_stack([trunk[rows].argmax(1), rows])
    inner = outer + widths[:, None] * (1, 0)
    gap = cv2.fillPoly(np.zeros(body.shape, np.uint8), [np.vstack([outer, inner[::-1]]).astype(np.int32)], 255)
    return np.asarray(cv2.GaussianBlur(gap, (0, 0), 1.5) > 127)
