"""Chooses the crop of a clip around its objects: one steady box, or a box that follows them."""

from collections.abc import Callable, Iterable, Sequence
from itertools import accumulate, groupby, pairwise, starmap
from math import ceil, nan
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.render.borders import cut_sides, note_losses, on_borders
from gsanet.results.render.edits import NO_EDITS, Box, Edits
from gsanet.segment.backdrop.bars import area_between_bars, scaled_place
from gsanet.utils.errors import GsanetError
from gsanet.utils.limits import MAX_IMAGE_PIXELS
from gsanet.utils.types import Place
from gsanet.video.clip import Clip
from gsanet.video.color.yuv import Pixels

Crop = Box | list[Box]
"""One box for the whole clip, or one for each frame. Those of a shot have one size. They may reach beyond the frame."""

_FLOOR = 0.92
"""Lowest place of the objects before an image or video, as a fraction of the height of the result."""

_MARGIN = 0.04
"""Space on each side of the objects, relative to their size."""

_STEADY_MARGIN = 0.02
"""Space around the masks in a steady crop, relative to the long side of the frame. Hair may reach this far."""

_SMOOTHING, _ROUNDS = 0.1, 25
"""The path of the crop is smoothed in rounds, each with this standard deviation in seconds. It moves like a calm
camera, and each round moves it back over the objects."""

_CENTERING = 0.5
"""Standard deviation in seconds with which the path of a centered crop is smoothed. The result follows the drift of
the subject, and not the changes of its outline."""


def box_at(crop: Crop | None, index: int) -> Box | None:
    """The box of the frame with this *index*."""
    return crop[index] if isinstance(crop, list) else crop


def crop_size(crop: Crop, edits: Edits = NO_EDITS) -> tuple[int, int]:
    """Size (h,w) of the result: the resolution of the *edits*, or that of the largest box, so no shot loses detail.

    Raises:
        GsanetError: it is beyond the limit for frames.
    """
    boxes = crop if isinstance(crop, list) else [crop]
    height, width = edits.result_size or max((height, width) for _, _, width, height in boxes)
    if height * width > MAX_IMAGE_PIXELS:
        limit = f"the limit is {MAX_IMAGE_PIXELS // 10**6} megapixels"
        raise GsanetError(f"the result would have {width}x{height} pixels, and {limit}: give a --resolution")
    return height, width


class ShotArea(NamedTuple):
    """Consecutive frames that share a path of the crop."""

    frames: slice
    area: Place
    """Between its black bars."""


def find_shots(
    numbers: Iterable[int], size: tuple[int, int], read: Callable[[list[int]], Iterable[Pixels]]
) -> list[ShotArea]:
    """The shots of frames with these shot *numbers* and this *size* (H,W). The middle of each shows its bars.

    Args:
        read: returns the images of the frames with these indices, at any size.
    """
    shots = _shot_slices(numbers)
    images = read([(shot.start + shot.stop) // 2 for shot in shots])
    areas = (scaled_place(area_between_bars(image), image.shape, size) for image in images)
    return [ShotArea(shot, next(areas, np.s_[0 : size[0], 0 : size[1]])) for shot in shots]


def widen(box: Box, ratio: float, size: tuple[int, int]) -> Box:
    """A *box* in a frame of *size* (H,W), grown upward or to both sides to this *ratio* of columns to rows."""
    x, y, width, height = box
    new_width, new_height = max(width, round(height * ratio)), max(height, round(width / ratio))
    left, top = x - (new_width - width) // 2, y + height - new_height
    if new_width <= size[1] and new_height <= size[0]:
        left, top = min(max(left, 0), size[1] - new_width), max(top, 0)
    return left, top, new_width, new_height


def steady_box(boxes: Iterable[Box], size: tuple[int, int], edits: Edits) -> Box:
    """One crop of frames with the *size* (H,W) around the *boxes* of all masks; the whole frame without any.

    Its position and its sides are even where the frame allows it, because encoders share colors between two pixels.
    It reaches beyond the frame where an outline needs that.
    """
    found = np.array([*boxes]).reshape(-1, 4)
    if not len(found):
        return 0, 0, size[1], size[0]
    margin = ceil(_STEADY_MARGIN * max(size)) + edits.reach
    beyond = 0 if edits.outline is None else ceil(edits.line_width(size)) + 1
    low = (found[:, :2].min(0) - margin).clip(-beyond) // 2 * 2
    high = ((found[:, :2] + found[:, 2:]).max(0) + margin + 1) // 2 * 2
    (left, top), (right, bottom) = low.tolist(), np.minimum(high, np.add(size[::-1], beyond + beyond % 2)).tolist()
    return left, top, right - left, bottom - top


def steady_crop(
    frames: Sequence[Sequence[Box]], size: tuple[int, int], edits: Edits, pixel_aspect: float, fps: float
) -> Box:
    """The box around the objects of all *frames*, with the aspect ratio of the *edits* if they have one."""
    box = steady_box((box for boxes in frames for box in boxes), size, edits)
    if edits.ratio is None:
        return box
    bounds = np.array([_bounds(frame) for frame in frames])
    crops = np.tile(np.array(widen(box, edits.ratio / pixel_aspect, size), float), (len(frames), 1))
    return _whole_pixels(on_borders(crops, bounds, _steady_path(bounds, size), size, fps, _MARGIN, steady=True))[0]


def centered_crops(
    frames: Sequence[Sequence[Box]],
    shot_numbers: Iterable[int],
    size: tuple[int, int],
    edits: Edits,
    ratio: float | None,
    fps: float,
) -> list[Box]:
    """The crop of each frame: the smallest that has the objects in its middle, and the margin of the *edits* around.

    All crops have one size, so the objects keep theirs. A side that cuts them off in most frames of a shot has no
    margin. :func:`on_borders` then limits the crops.

    Args:
        frames: the boxes of the objects in each frame.
        size: (H,W) of the frames.
        ratio: columns per row of the crop; that of the objects if None.
    """
    bounds = np.array([_bounds(frame) for frame in frames])
    if np.isnan(bounds).all():
        bounds[:] = (0, 0, *size[::-1])
    shots = [slice(0, len(frames))] if edits.crop else _shot_slices(shot_numbers)
    if edits.crop:
        path = _steady_path(bounds, size)
    else:
        path = np.concatenate([_calm_path(bounds[shot], size, fps) for shot in shots])
    sides, low, high = np.array(size[::-1]), bounds[:, :2], bounds[:, 2:]
    cut_low, cut_high = np.hsplit(np.concatenate([_mostly_cut(bounds[shot], size) for shot in shots]), 2)
    reach = edits.reach + (edits.line_width(size) if edits.outline and not edits.outline_width else 0)
    margin = edits.centering_margin or 0
    needed = np.select(
        [cut_low & cut_high, cut_low, cut_high],
        [sides, (high + reach) / (1 - margin), (sides - low + reach) / (1 - margin)],
        2 * (np.maximum(path - low, high - path) + reach) / (1 - 2 * margin),
    )
    width, height = np.nanmax(needed, 0) - 0.01  # rounding errors add no pixel
    if ratio is None:  # encoders prefer even sides
        columns, rows = 2 * ceil(width / 2), 2 * ceil(height / 2)
    else:  # the long side follows the short one, so that rounding changes the ratio least
        short = 2 * ceil(max(height, width / ratio) * min(1, ratio) / 2)
        columns, rows = round(short * max(1, ratio)), round(short / min(1, ratio))
    space = sides - (columns, rows)
    corners = np.select([cut_low, cut_high], [0, space], path - (columns / 2, rows / 2))
    crops = np.hstack([corners, np.tile((columns, rows), (len(frames), 1))])
    for shot in shots:
        crops[shot] = on_borders(crops[shot], bounds[shot], path[shot], size, fps, margin, steady=edits.crop)
    return [(x, y, round(width), round(height)) for x, y, width, height in crops.round(2).tolist()]


def _mostly_cut(bounds: NDArray[np.float64], size: tuple[int, int]) -> NDArray[np.bool_]:
    """For each frame of a shot with these *bounds* (T,4): the sides (T,4) that cut off its objects in most frames."""
    return np.tile(2 * cut_sides(bounds, size).sum(0) > np.isfinite(bounds[:, 0]).sum(), (len(bounds), 1))


def _steady_path(bounds: NDArray[np.float64], size: tuple[int, int]) -> NDArray[np.float64]:
    """The center of all *bounds* (T,4), for each frame (T,2)."""
    bounds = _without_gaps(bounds, size)
    return np.tile(bounds[:, :2].min(0) + bounds[:, 2:].max(0), (len(bounds), 1)) / 2


def _calm_path(bounds: NDArray[np.float64], size: tuple[int, int], fps: float) -> NDArray[np.float64]:
    """The smoothed center (T,2) of the objects of a shot, which have these *bounds* (T,4)."""
    sigma = max(_CENTERING * fps, 0.1)
    bounds, pad = _without_gaps(bounds, size), ceil(4 * sigma)
    # An odd reflection continues a steady drift, so the first and the last frames are centered, too.
    padded = np.pad((bounds[:, :2] + bounds[:, 2:]) / 2, ((pad, pad), (0, 0)), "reflect", reflect_type="odd")
    return np.asarray(cv2.GaussianBlur(padded, (1, 0), 0, sigmaY=sigma)[pad:-pad], np.float64)


def following_crops(
    frames: Sequence[Sequence[Box]], size: tuple[int, int], ratio: float, fps: float, reach: int, stands: bool = False
) -> list[Box]:
    """The crop of each frame: the largest that fits into the frame, or the smallest that holds the objects.

    :func:`on_borders` then limits the crops.

    Args:
        frames: the boxes of the objects in each frame.
        size: (H,W) of the frames.
        ratio: columns per row of the crop.
        reach: pixels by which edits enlarge the objects.
        stands: whether the background is a scene. In the middle, the objects would float in its sky.
    """
    height, width = size
    bounds = np.array([_bounds(frame) for frame in frames])
    boxes = _without_gaps(bounds, size)
    margin = _MARGIN * (boxes[:, 2:] - boxes[:, :2]) + reach
    low, high = np.floor(boxes[:, :2] - margin).clip(0), np.ceil(boxes[:, 2:] + margin).clip(0, (width, height))
    needed_width, needed_height = (high - low).max(0)
    crop_height = max(min(height, width / ratio), needed_height, needed_width / ratio)
    crop = np.array([ceil(crop_height * ratio - 0.01), ceil(crop_height - 0.01)])
    if (crop > (width, height)).any():  # even sides let the renderer keep the planes of the decoder
        crop += crop % 2
    space = np.array([width, height]) - crop
    path = (low + high - crop) / 2
    for _ in range(_ROUNDS):
        path = cv2.GaussianBlur(path, (1, 0), 0, sigmaY=max(_SMOOTHING * fps, 0.1), borderType=cv2.BORDER_REPLICATE)
        path = path.clip(high - crop, low).clip(0, space.clip(0))
    # A person whom the bottom of the frame cuts off stays at the bottom.
    padding = np.where((False, float(np.median(boxes[:, 3])) > 0.98 * height), space, space // 2).clip(None, 0)
    if stands and space[1] < 0:
        padding[1] = min(padding[1], max(high[:, 1].max(), boxes[:, 3].max() + (1 - _FLOOR) * crop[1]) - crop[1])
    crops = np.hstack([path.round() + padding, np.tile(crop, (len(path), 1))])
    return _whole_pixels(on_borders(crops, bounds, _calm_path(bounds, size, fps), size, fps, _MARGIN, steady=False))


def _whole_pixels(crops: NDArray[np.float64]) -> list[Box]:
    return [(x, y, width, height) for x, y, width, height in crops.round().astype(int).tolist()]


def crops_by_shot(
    frames: Sequence[Sequence[Box]],
    shots: Iterable[ShotArea],
    ratio: float,
    fps: float,
    reach: int,
    stands: bool = False,
) -> list[Box]:
    """The :func:`following_crops` of each shot as if it were alone, and had no black bars."""
    crops = []
    for shot, (rows, columns) in shots:
        size = (rows.stop - rows.start, columns.stop - columns.start)
        boxes = [moved(own, -columns.start, -rows.start) for own in frames[shot]]
        crops += moved(following_crops(boxes, size, ratio, fps, reach, stands), columns.start, rows.start)
    return crops


def moved(boxes: Iterable[Box], right: int, down: int) -> list[Box]:
    """The *boxes*, moved by some pixels."""
    return [(x + right, y + down, width, height) for x, y, width, height in boxes]


def choose_crop(frames: Sequence[Sequence[Box]], shot_numbers: Iterable[int], clip: Clip, edits: Edits) -> Crop | None:
    """The crop that the *edits* ask for, if any. *frames* has the boxes of the objects in each frame of the *clip*."""
    size, pixel_aspect, fps = (clip.height, clip.width), float(clip.pixel_aspect), float(clip.fps)
    ratio = edits.ratio and edits.ratio / pixel_aspect
    if edits.centering_margin is not None:
        crops = centered_crops(frames, shot_numbers, size, edits, ratio, fps)
    elif ratio is None:
        return steady_crop(frames, size, edits, pixel_aspect, fps) if edits.crop else None
    elif edits.crop:
        crops = [steady_crop(frames, size, edits, pixel_aspect, fps)] * len(frames)
    else:
        shots = find_shots(shot_numbers, size, lambda indices: (frame.pixels for frame in clip.frames_at(indices)))
        crops = crops_by_shot(frames, shots, ratio, fps, edits.reach)
    note_losses(np.array([_bounds(frame) for frame in frames]), np.array(crops), clip)
    return crops[0] if edits.crop else crops


def placed(crop: Box, edits: Edits) -> Box:
    """The crop that shows the subject with the edits ``scale`` and ``move``. The page uses the same formula."""
    x, y, width, height = crop
    new_width, new_height = width / edits.scale, height / edits.scale
    right = (width - new_width) / 2 - edits.move[0] * new_width
    down = height - new_height - edits.move[1] * new_height
    return x + round(right), y + round(down), max(1, round(new_width)), max(1, round(new_height))


def _without_gaps(bounds: NDArray[np.float64], size: tuple[int, int]) -> NDArray[np.float64]:
    """The *bounds* (T,4) of objects, interpolated where there are none. Without any, the middle of the frame."""
    found = np.flatnonzero(~np.isnan(bounds[:, 0]))
    if not len(found):
        return np.full(bounds.shape, (size[1] / 2, size[0] / 2) * 2)
    return np.stack([np.interp(range(len(bounds)), found, edge[found]) for edge in bounds.T], 1)


def _shot_slices(numbers: Iterable[int]) -> list[slice]:
    """The runs of frames that have the same shot number."""
    return [*starmap(slice, pairwise(accumulate((len([*own]) for _, own in groupby(numbers)), initial=0)))]


def _bounds(boxes: Sequence[Box]) -> tuple[float, ...]:
    """Left, top, right and bottom of the *boxes* of a frame; NaN without any."""
    values = np.array(boxes)
    return (*values[:, :2].min(0), *(values[:, :2] + values[:, 2:]).max(0)) if values.size else (nan,) * 4
