"""Finds the holes of a subject, for the edit ``fill_holes``.

A limit for each frame alone would make a hole of about that size flicker. So a hole is tracked through its shot, and
counts with its largest size.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from math import ceil, dist, sqrt
from typing import Any, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.matting.alpha import BAND
from gsanet.utils.masks import distance_to, fill_holes
from gsanet.video.color.layer import Layer
from gsanet.video.color.yuv import Pixels

_MAX_GROWTH = 3
"""Largest factor between the areas of one hole in two consecutive frames."""

_MOMENT = 0.5
"""Seconds. A gap that is enclosed for a shorter time, as between an arm and the hip, is no hole."""

_SHIFT = 4
"""Fractional bits of the points that OpenCV draws."""

type Points = NDArray[np.int32]
"""x and y, (n,2)."""


class Hole(NamedTuple):
    """A hole in one frame."""

    size: float
    """Its largest area in the shot, as a fraction of the subject around it."""
    polygon: NDArray[np.float32]
    """Around it and its soft edge: x and y (n,2), as fractions of the frame."""


type Holes = Mapping[int, Sequence[Hole]]
"""By the index of their frame."""


@dataclass
class _Track:
    """One hole through consecutive frames."""

    was_outside: bool
    """Whether its place lies outside the subject in the frame before these."""
    becomes_outside: bool = False
    size: float = 0
    frames: int = 0


class _CurrentHole(NamedTuple):
    """A hole of the latest frame."""

    track: _Track
    pixels: Points
    center: Sequence[float]


class HoleFinder:
    """Collects the holes up to a *size* in the consecutive masks of a clip with this frame rate."""

    def __init__(self, size: float, fps: float) -> None:
        self._size, self._fps = size, fps
        self._found: list[tuple[int, _Track, NDArray[np.float32]]] = []
        self._visible: list[_CurrentHole] = []
        self._silhouette: NDArray[np.bool_] | None = None
        self._next: tuple[int, int] | None = None

    def add(self, mask: NDArray[np.bool_], index: int, shot: int) -> None:
        """Adds the *mask* (h,w) of the frame with this *index*. All masks have one size."""
        if (index, shot) != self._next:
            self._visible, self._silhouette = [], None
        silhouette, reach, visible = fill_holes(mask), BAND * max(mask.shape), []
        for pixels, size in _holes_of(mask):
            center = pixels.mean(0).tolist()
            track = self._track_near(center, len(pixels), reach) or _Track(_is_outside(pixels, self._silhouette))
            track.size, track.frames = max(track.size, size), track.frames + 1
            visible.append(_CurrentHole(track, pixels, center))
            if track.size <= self._size:
                self._found.append((index, track, _polygon_around(pixels, mask, reach)))
        for hole in self._visible:
            hole.track.becomes_outside = _is_outside(hole.pixels, silhouette)
        self._visible, self._silhouette, self._next = visible, silhouette, (index + 1, shot)

    def holes(self) -> Holes:
        """The holes to fill."""
        holes: dict[int, list[Hole]] = {}
        for index, track, polygon in self._found:
            is_gap = track.was_outside and track.becomes_outside and track.frames < _MOMENT * self._fps
            if track.size <= self._size and not is_gap:
                holes.setdefault(index, []).append(Hole(track.size, polygon))
        return holes

    def _track_near(self, center: Sequence[float], area: int, reach: float) -> _Track | None:
        """The track of the nearest hole of the frame before, among those with a similar *area*."""
        similar = (hole for hole in self._visible if 1 / _MAX_GROWTH <= len(hole.pixels) / area <= _MAX_GROWTH)
        nearest = min(similar, key=lambda hole: dist(hole.center, center), default=None)
        return nearest.track if nearest and dist(nearest.center, center) <= reach + sqrt(area) else None


def close_holes(matte: NDArray[Any], holes: Iterable[Hole]) -> NDArray[Any]:
    """A copy of a *matte* (H,W) of 8 or 16 bits that is opaque in the *holes*."""
    matte = matte.copy()
    for hole in holes:
        points = np.rint((hole.polygon * matte.shape[::-1] - 0.5) * 2**_SHIFT).astype(np.int32)
        cv2.fillPoly(matte, [points], int(np.iinfo(matte.dtype).max), shift=_SHIFT)
    return matte


def with_closed_holes(cutout: Layer, image: Pixels, holes: Iterable[Hole]) -> Layer:
    """A *cutout* that shows its *image* in the *holes*."""
    alpha = close_holes(cutout.alpha, holes)
    return Layer(Layer(image, (alpha > cutout.alpha) * np.uint8(255)).over(cutout.colors), alpha)


def _holes_of(mask: NDArray[np.bool_]) -> Iterator[tuple[Points, float]]:
    """The pixels of each hole, and its area as a fraction of the part around it."""
    contours, hierarchy = cv2.findContours(mask.view(np.uint8), cv2.RETR_CCOMP, cv2.CHAIN_APPROX_SIMPLE)
    for contour, (*_, parent) in zip(contours, hierarchy[0] if contours else (), strict=True):
        if parent >= 0:
            x, y, width, height = cv2.boundingRect(contour)
            enclosed = cv2.fillPoly(np.zeros((height, width), np.uint8), [contour], 1, offset=(-x, -y))
            pixels = np.argwhere(enclosed > mask[y : y + height, x : x + width])[:, ::-1] + (x, y)
            yield pixels.astype(np.int32), len(pixels) / cv2.contourArea(contours[parent])


def _is_outside(pixels: Points, silhouette: NDArray[np.bool_] | None) -> bool:
    return silhouette is not None and bool(silhouette[pixels[:, 1], pixels[:, 0]].mean() < 0.5)


def _polygon_around(pixels: Points, mask: NDArray[np.bool_], reach: float) -> NDArray[np.float32]:
    """:attr:`Hole.polygon`. It ends halfway to other background, so all other edges stay soft."""
    left, top = (pixels.min(0) - ceil(2 * reach)).clip(0)
    right, bottom = pixels.max(0) + ceil(2 * reach) + 1
    subject = mask[top:bottom, left:right]
    hole = np.zeros_like(subject)
    hole[pixels[:, 1] - top, pixels[:, 0] - left] = True
    near = distance_to(hole) < np.minimum(reach, distance_to(~subject & ~hole))
    contours, _ = cv2.findContours(near.view(np.uint8), cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)
    points = max(contours, key=len)[:, 0] + (left + 0.5, top + 0.5)
    return np.asarray(points / mask.shape[::-1], np.float32)
