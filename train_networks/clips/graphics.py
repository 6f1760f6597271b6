"""Printed graphics: paper with words, and the cover of a book or a disc."""

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.data.synthetic import blend
from gsanet.segment.networks.detector import Kind
from gsanet.utils.masks import bounding_box
from gsanet.utils.types import ImageArray, Place
from gsanet.video.resize import resize
from train_networks.clips.layers import Size
from train_networks.clips.lettering import render_lettering
from train_networks.labels.photographs import Instance, Photograph

COVER = 1
"""Its ID in the result of :func:`as_cover`."""

_COVER_HEIGHT = 400

_TILT = 0.1
"""How far perspective moves a corner of a cover, relative to its sides."""


def as_cover(rng: Generator, photograph: Photograph, id: int) -> Photograph:
    """A tilted cover with a title and a picture of the thing *id*. The picture is a part of the cover, and no thing."""
    height, width = _COVER_HEIGHT, round(_COVER_HEIGHT * rng.uniform(0.62, 1.1))
    cover = random_paper(rng, (height, width))
    side, top, bottom = (rng.uniform(0, (0.2, 0.35, 0.2)) * (width, height, height) * (rng.random() < 0.7)).astype(int)
    picture = cover[top : height - bottom, side : width - side]
    shown = photograph.rgb[bounding_box(photograph.ids == id, margin=int(rng.integers(5, 80)))]
    picture[:] = resize(shown, (picture.shape[0], picture.shape[1]))
    write(rng, cover, np.s_[height // 30 : height // 4, width // 12 : -width // 12])
    corners = np.array([[0, 0], [width, 0], [width, height], [0, height]], np.float32)
    tilted = (corners + rng.uniform(0, 2 * _TILT, (4, 2)) * rng.random() * (width, height) + 8).astype(np.float32)
    pose, extent = cv2.getPerspectiveTransform(corners, tilted), (tilted.max(0) + 8).astype(int).tolist()
    rgb = cv2.warpPerspective(cover, pose, extent, borderMode=cv2.BORDER_REPLICATE)
    ids = cv2.warpPerspective(np.full((height, width), COVER, np.uint8), pose, extent, flags=cv2.INTER_NEAREST)
    return Photograph(np.asarray(rgb), np.asarray(ids), {COVER: Instance(Kind.OTHER, prominent=1, is_exact=True)})


def random_paper(rng: Generator, size: Size) -> ImageArray:
    """A color with a slight gradient, (h,w,3)."""
    color = rng.uniform(0, 255, 3) if rng.random() < 0.7 else np.full(3, rng.choice([20, 240]))
    return resize((color + rng.normal(0, 12, (2, 2, 1))).clip(0, 255).astype(np.uint8), size)


def write(rng: Generator, image: ImageArray, place: Place) -> None:
    """Writes random words, which fit into a *place* of the *image*."""
    area = image[place]
    words = render_lettering(rng, area.mean((0, 1)), 0)
    rgba = words.scaled(min(area.shape[1::-1] / words.extent)).rgba
    area = area[: rgba.shape[0], : rgba.shape[1]]
    color = np.asarray(cv2.cvtColor(rgba, cv2.COLOR_mRGBA2RGBA))[..., :3]
    area[:] = blend(area, color, np.divide(rgba[..., 3], 255, dtype=np.float32))
