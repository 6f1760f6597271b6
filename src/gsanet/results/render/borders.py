"""Keeps the straight cut out of sight where the border of the frame cuts off the subject.

Bounds are the left, top, right and bottom of the subject in each frame of a shot, (T,4). They are NaN without one.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.masks import distance_to
from gsanet.video.clip import Clip

type Floats = NDArray[np.float64]

_AT_BORDER = 0.003
"""Largest gap between the border and a mask that it cuts off, relative to the long side of the frame."""

_MOMENT = 0.5
"""Seconds. A shorter cut is no reason to leave out a part of the subject, or to move a steady crop."""

_SLACK = 0.1
"""Part of a crop that may lie beyond a border one second from a cut. It grows with the square of the time."""

_SMOOTHING = 0.15
"""Standard deviation in seconds with which a limited path is smoothed."""


def cut_sides(bounds: Floats, size: tuple[int, int]) -> NDArray[np.bool_]:
    """The sides (T,4) at which a frame of this *size* (H,W) cuts off the subject."""
    return np.asarray(np.abs(bounds - (0, 0, *size[::-1])) <= _AT_BORDER * max(size))


def on_borders(
    crops: Floats, bounds: Floats, path: Floats, size: tuple[int, int], fps: float, margin: float, *, steady: bool
) -> Floats:
    """The *crops* (T,4) of a shot, so that none reaches beyond a side that cuts off the subject.

    They move where that suffices. Between two opposite cuts they shrink, and may then lack a part of the subject.

    Args:
        path: the smoothed center of the subject, (T,2).
        margin: space before a side of the subject that is whole, as a fraction of the crop.
        steady: whether all crops must stay equal.
    """
    frame, cut, shown = np.array(size[::-1]), cut_sides(bounds, size), int(np.isfinite(bounds[:, 0]).sum())
    enough = min(_MOMENT * fps, shown // 2 + 1)
    lasting = cut.sum(0) >= enough
    cut = np.tile(lasting, (len(cut), 1)) if steady else cut
    corners, sides = crops[:, :2], crops[0, 2:]
    is_between_cuts = (cut[:, :2] & cut[:, 2:]).sum(0) >= enough
    if (factor := (frame / sides).min(initial=1, where=is_between_cuts)) < 1:
        sides = np.maximum(1, np.round(factor * sides))
        corners = path + _offset(bounds - np.tile(path, 2), sides, margin, lasting)
    space = frame - sides
    cut &= ~np.tile(cut[:, :2] & cut[:, 2:] & (space < 0), 2)  # no place suits both
    lowest, highest = np.where(cut[:, :2], 0, -np.inf), np.where(cut[:, 2:], space, np.inf)
    if not steady and ((corners < lowest) | (corners > highest)).any():
        seconds = np.hstack([distance_to(side[:, None]) for side in cut.T.copy()]).astype(float) / fps
        slack = _SLACK * np.tile(sides, 2) * seconds**2
        calm = np.minimum(np.maximum(corners, -slack[:, :2]), space + slack[:, 2:])
        calm = cv2.GaussianBlur(calm, (1, 0), 0, sigmaY=max(_SMOOTHING * fps, 0.1), borderType=cv2.BORDER_REPLICATE)
        corners = calm.clip(np.fmin(corners, bounds[:, 2:] - sides), np.fmax(corners, bounds[:, :2]))  # it stays inside
    return np.hstack([corners.clip(lowest, highest), np.tile(sides, (len(crops), 1))])


def note_losses(bounds: Floats, crops: Floats, clip: Clip) -> None:
    """Says whether the *crops* (T,4) show a straight cut, or lack a part of the objects with these *bounds* (T,4)."""
    edges, outward = np.hstack([crops[:, :2], crops[:, :2] + crops[:, 2:]]), np.array([-1, -1, 1, 1])
    beyond_frame = (edges - (0, 0, clip.width, clip.height)) * outward > 1
    if count := (beyond_frame & cut_sides(bounds, (clip.height, clip.width))).any(1).sum():
        moment = f"for a moment, in {count} of {len(crops)} frames"
        clip.add_note(f"the border of the frame cuts off the subject {moment}, and the result shows this edge")
    if ((bounds - edges) * outward > 1).any():
        clip.add_note(
            "the frame cuts off the subject on opposite sides, so the result is filled with a part of it: "
            "--move chooses another part"
        )


def _offset(bounds: Floats, sides: Floats, margin: float, cut: NDArray[np.bool_]) -> Floats:
    """The corner of a crop with these *sides*. It and the *bounds* count from the center of the subject.

    A subject that is too large loses more of the side that is *cut* (4,) anyway. If it has none, it keeps its head.
    """
    first = np.nanmin(bounds[:, :2], 0) - margin * sides
    last = np.nanmax(bounds[:, 2:], 0) - (1 - margin) * sides
    low, high = cut[:2], cut[2:]
    cases = [last <= first, ~low & (high | np.array([False, True])), low & ~high]
    return np.select(cases, [(first + last) / 2, first, last], (first + last) / 2)
