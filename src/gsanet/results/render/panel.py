"""Draws the panel of a frame: its flow, its slot maps and its mask."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.segment.matting.overlay import TINT
from gsanet.segment.result import FrameResult
from gsanet.utils.types import ImageArray
from gsanet.video.resize import resize, resize_mask

_DIFFERENCES = np.array([(255, 255, 255), (40, 90, 255), TINT, (190, 190, 190)], np.uint8)
"""Colors of the background, and of missed, surplus and correct pixels of the object."""

_PANEL_WIDTH = 320
_GAP = 4
_CAPTION = 18

PANEL = (
    ("frame", "frame"),
    ("coarse_fg_rgb", "coarse, RGB"),
    ("fine_fg_rgb", "fine, RGB"),
    ("fine_not_bg_rgb", "fine not background, RGB"),
    ("probability", "probability"),
    ("flow", "flow"),
    ("coarse_fg_flow", "coarse, flow"),
    ("fine_fg_flow", "fine, flow"),
    ("fine_not_bg_flow", "fine not background, flow"),
    ("overlay", "mask"),
)
"""Images of the panel with their captions, row by row. Each row shows one stream, and a result at its end."""

_COLUMNS = 5


def to_uint8_gray(values: NDArray[np.float32]) -> ImageArray:
    """Converts values in [0, 1] to 0..255."""
    return (np.clip(values, 0, 1) * 255 + 0.5).astype(np.uint8)


def panel(result: FrameResult, truth: NDArray[np.bool_] | None = None, *, compared: bool = False) -> ImageArray:
    """Renders a panel of one frame: the frame, its flow, the slot maps of both streams, and the mask.

    Slot maps are rendered from dark (0) to bright (1), without normalization.

    Args:
        result: with slot maps.
        truth: ground truth (H,W). An extra column shows it and its differences from the mask.
        compared: whether there is always an extra column, so all panels of a clip have the same size. Without ground
            truth it is white.
    """
    height, width = result.image.shape[:2]
    size = (max(1, round(_PANEL_WIDTH * height / width)), _PANEL_WIDTH)
    maps = {"probability": result.probability, **result.slots}
    images = {name: colormap(resize(values, size)) for name, values in maps.items() if name in dict(PANEL)}
    images |= {"frame": result.image, "flow": result.flow, "overlay": result.overlay}
    blank = np.full((*size, 3), 255, np.uint8)  # for the missing maps of an ablated model
    tiles = [_captioned(resize(images.get(name, blank), size), caption) for name, caption in PANEL]
    rows = [tiles[i : i + _COLUMNS] for i in range(0, len(tiles), _COLUMNS)]
    if compared or truth is not None:
        truth_image = differences = blank
        if truth is not None:
            truth = resize_mask(truth, (height, width))
            truth_image = np.repeat(truth[..., None] * np.uint8(255), 3, axis=2)
            differences = _DIFFERENCES[2 * result.mask + truth]
        rows[0].append(_captioned(resize(truth_image, size), "ground truth"))
        rows[1].append(_captioned(resize(differences, size), "too much (red), missed (blue)"))
    return np.ascontiguousarray(cv2.vconcat([cv2.hconcat(row) for row in rows])[:-_GAP, :-_GAP])


def colormap(values: NDArray[np.float32]) -> ImageArray:
    """Converts values in [0, 1] to colors from dark (0) to bright (1), RGB."""
    colored = cv2.applyColorMap(to_uint8_gray(values), cv2.COLORMAP_VIRIDIS)
    return np.asarray(cv2.cvtColor(colored, cv2.COLOR_BGR2RGB))


def _captioned(image: ImageArray, caption: str) -> ImageArray:
    """Adds a caption above an image, and the gap to the images on the right and below."""
    tile = cv2.copyMakeBorder(image, _CAPTION, _GAP, 0, _GAP, cv2.BORDER_CONSTANT, value=(255, 255, 255))
    cv2.putText(tile, caption, (2, _CAPTION - 5), cv2.FONT_HERSHEY_SIMPLEX, 0.42, (0, 0, 0), 1, cv2.LINE_AA)
    return np.asarray(tile)
