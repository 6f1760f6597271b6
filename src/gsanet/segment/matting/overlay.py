"""Tints the objects of a frame and draws their contours, boxes and IDs."""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray
from gsanet.video.color.yuv import as_rgb, filled_like

TINT = (255, 90, 60)
"""RGB of the object in an overlay. The color is rare in nature, and most people can tell it from green and blue."""

TINT_WEIGHT = 0.45
"""Opacity of the tint. The shader of the page uses the same value."""


def overlay(image: ImageArray, object_mask: NDArray[np.bool_]) -> ImageArray:
    """The frame (H,W,3) with the object tinted and its contour drawn, RGB (H,W,3)."""
    mask = object_mask.astype(np.uint8)
    image = image.copy()
    # Only the bounding box is tinted. A tint of the whole frame would double the time.
    left, top, width, height = cv2.boundingRect(mask)
    box = (slice(top, top + height), slice(left, left + width))
    if width:
        crop = image[box]
        tint = as_rgb(filled_like(crop, TINT))
        cv2.copyTo(cv2.addWeighted(crop, 1 - TINT_WEIGHT, tint, TINT_WEIGHT, 0), mask[box], crop)
    contours, _ = cv2.findContours(mask, cv2.RETR_CCOMP, cv2.CHAIN_APPROX_NONE)
    cv2.drawContours(image, contours, -1, (255, 255, 255), line_width(image))
    return image


def draw_box(image: ImageArray, box: tuple[int, int, int, int], text: str) -> None:
    """Draws a bounding box (x, y, width, height) with a text above it into *image*, RGB (H,W,3)."""
    left, top, width, height = box
    thickness = line_width(image)
    cv2.rectangle(image, (left, top), (left + width - 1, top + height - 1), TINT, thickness)
    scale = max(0.4, 0.5 * thickness)
    (text_width, text_height), baseline = cv2.getTextSize(text, cv2.FONT_HERSHEY_SIMPLEX, scale, thickness)
    bottom = max(top, text_height + baseline)
    cv2.rectangle(image, (left, bottom - text_height - baseline), (left + text_width, bottom), TINT, cv2.FILLED)
    origin = (left, bottom - baseline)
    cv2.putText(image, text, origin, cv2.FONT_HERSHEY_SIMPLEX, scale, (255, 255, 255), thickness, cv2.LINE_AA)


def line_width(image: ImageArray) -> int:
    """Line width in pixels. It grows with the frame, so lines stay visible when a large frame is displayed smaller."""
    long_side: int = max(image.shape[:2])
    return max(1, round(long_side / 600))
