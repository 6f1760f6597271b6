"""Lists each thing of a shot once, with its best view. It matches the things of a few frames of the preview."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.preview.frames import PreviewFrame, read_image
from gsanet.preview.state import PreviewState
from gsanet.utils.masks import convex_hull
from gsanet.utils.types import ImageArray

Thing = dict[str, Any]
"""As from :func:`gsanet.results.correct.things.list_things`."""

_FRAMES = 5
"""Frames of a shot that are searched. A single one often lacks a thing."""

_MIN_SOLIDITY, _MIN_SOLIDITY_ONCE = 0.6, 0.9
"""Share of its convex hull that a thing must fill, and that of a thing found in only one of several frames.
Scraps are ragged."""

_SAME = 0.65
"""Least similarity of two views of a thing: the overlap of their colors, plus half that of their masks."""

_COLOR_BINS = 6


@dataclass(frozen=True)
class _View:
    """A thing in one frame."""

    thing: Thing
    mask: NDArray[np.bool_]
    colors: NDArray[np.float32]
    """Histogram with a sum of 1."""
    solidity: float

    @classmethod
    def of(cls, thing: Thing, image: ImageArray, width: int) -> _View:
        """*image* is the frame at any size, and the thing has the coordinates of one with this *width*."""
        polygons = [(np.array(polygon) * image.shape[1] / width).astype(np.int32) for polygon in thing["outline"]]
        mask = cv2.fillPoly(np.zeros(image.shape[:2], np.uint8), polygons, 1)
        hull = convex_hull(mask > 0)
        colors = cv2.calcHist([image], [0, 1, 2], mask, [_COLOR_BINS] * 3, [0, 256] * 3).astype(np.float32)
        return cls(thing, mask > 0, colors / max(1, colors.sum()), mask.sum() / max(1, hull.sum()))

    def similarity(self, other: _View) -> float:
        if self.thing["kind"] != other.thing["kind"]:
            return 0
        overlap = (self.mask & other.mask).sum() / max(1, min(int(self.mask.sum()), int(other.mask.sum())))
        return float(np.minimum(self.colors, other.colors).sum() + overlap / 2)


def _searched_frames(frames: Sequence[PreviewFrame], shot: int) -> list[PreviewFrame]:
    """The middle frames of equal parts of a *shot*."""
    own = [frame for frame in frames if frame.shot == shot]
    count = min(_FRAMES, len(own))
    return [own[(2 * part + 1) * len(own) // (2 * count)] for part in range(count)]


def shot_things(
    folder: Path, preview: PreviewState, width: int, shot: int, things_of: Callable[[PreviewFrame], list[Thing]]
) -> list[Thing]:
    """The things of a *shot* from left to right, each with the ``time`` of its largest view.

    People and animals are always listed. Other things must be compact, and no piece of an object that marks have added.

    Args:
        folder: has the files of the *preview*.
        width: of the frames of the clip.
    """
    tracks: list[list[_View]] = []
    for frame in (frames := _searched_frames(preview.views, shot)):
        image = read_image(folder, frame)
        _extend(tracks, [_View.of({**thing, "time": frame.time}, image, width) for thing in things_of(frame)])
    things = []
    for track in tracks:
        best = max(track, key=lambda view: view.mask.sum() * view.solidity)
        is_rare = len(track) == 1 < len(frames)
        is_compact = best.solidity >= (_MIN_SOLIDITY_ONCE if is_rare else _MIN_SOLIDITY)
        if best.thing["kind"] != "other" or (is_compact and best.thing["object"] not in preview.parts):
            things.append(best.thing)
    return sorted(things, key=lambda thing: thing["point"])


def _extend(tracks: list[list[_View]], views: Sequence[_View]) -> None:
    """Adds the *views* of a frame to their tracks, the most similar pairs first. Each other view starts a track."""
    pairs = [(track[-1].similarity(view), i, j) for i, track in enumerate(tracks) for j, view in enumerate(views)]
    matches: dict[int, int] = {}
    for similarity, i, j in sorted(pairs, reverse=True):
        if similarity >= _SAME and i not in matches and j not in matches.values():
            matches[i] = j
            tracks[i].append(views[j])
    tracks += [[view] for j, view in enumerate(views) if j not in matches.values()]
