"""Edits of a cut-out: grow, feather, invert and crop. Masks and annotations stay as they are."""

from collections.abc import Iterable
from dataclasses import fields
from math import ceil
from typing import Annotated, Any

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from gsanet.utils.config import config_dataclass
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import bounding_box
from gsanet.utils.types import ImageArray

Box = tuple[int, int, int, int]
"""x, y, width and height in pixels of the frame."""

_STEP = 6
"""Largest radius of one dilation. Several small ones give nearly a disk, in time that is linear in its radius."""

_MARGIN = 0.02
"""Space around the masks in a crop, relative to the long side of the frame. Hair may reach this far beyond a mask."""

_COLORED = np.ones((9, 9), np.uint8)
"""Neighborhood of visible pixels that keeps its colors. Video encoders share colors between pixels."""


@config_dataclass
class Edits:
    """Edits of a cut-out, in the order in which they are applied."""

    grow: Annotated[int, Field(ge=-200, le=200)] = 0
    """Moves the edge of the subject outward by this many pixels. Negative values shrink it."""
    feather: Annotated[float, Field(ge=0, le=200)] = 0
    """Softens the edge: it fades over about this many pixels on each side."""
    invert: bool = False
    """Keeps the background and drops the subject."""
    crop: bool = False
    """Crops all frames to one steady box around the subject."""

    def given(self) -> dict[str, Any]:
        """The edits that differ from their defaults, by name."""
        return {field.name: value for field in fields(Edits) if (value := getattr(self, field.name))}

    @property
    def changes_alpha(self) -> bool:
        """Whether :func:`edit_matte` changes anything."""
        return bool(self.grow or self.feather or self.invert)

    @property
    def reach(self) -> int:
        """Pixels by which the edge may move outward."""
        return max(0, self.grow) + _blur_radius(self.feather)

    def require_cutout(self, has_cutout: bool, advice: str) -> None:
        """Raises a GsanetError with this *advice* if there are edits, and no output shows them."""
        if (names := [*self.given()]) and not has_cutout:
            raise GsanetError(f"{names[0]} changes only cut-outs, mattes and composites: {advice}")


NO_EDITS = Edits()


def edit_matte(matte: NDArray[np.uint16], edits: Edits) -> NDArray[np.uint16]:
    """Grows, feathers and inverts a *matte* (H,W). The border of the frame is no edge of the subject."""
    if (edits.grow or edits.feather) and (place := bounding_box(matte > 0, edits.reach + 1)):
        part, matte = matte[place], matte.copy()
        for remaining in range(abs(edits.grow), 0, -_STEP):
            part = (cv2.dilate if edits.grow > 0 else cv2.erode)(part, _disk(min(remaining, _STEP)))
        if edits.feather:
            side = 2 * _blur_radius(edits.feather) + 1
            part = cv2.GaussianBlur(part, (side, side), edits.feather / 2, borderType=cv2.BORDER_REPLICATE)
        matte[place] = part
    return ~matte if edits.invert else matte


def with_alpha(cutout: ImageArray, image: ImageArray, alpha: ImageArray) -> ImageArray:
    """A *cutout* (H,W,4) of an *image* (H,W,3) with another *alpha* (H,W). Added opacity shows the old background."""
    before = cutout[..., 3]
    edited = masked_image(image, alpha)
    soft = np.nonzero((before > 0) & (before < 255) & (alpha > 0))
    old, new = (values[soft][:, None] / np.float32(255) for values in (before, alpha))
    # The image is old * subject + (1 - old) * background. This share of it gives the background the weight new - old.
    share = ((new - old) / ((1 - old) * new)).clip(0, 1)
    edited[..., :3][soft] = np.rint((1 - share) * cutout[..., :3][soft] + share * image[soft])
    opaque = (before == 255).view(np.uint8)  # these may have lost the tint of a green screen
    return np.asarray(cv2.insertChannel(alpha, cv2.copyTo(cutout, opaque, edited), 3))


def masked_image(image: ImageArray, alpha: ImageArray) -> ImageArray:
    """RGBA (H,W,4) of an *image* (H,W,3). Transparent areas are black, so a file holds nothing that was dropped."""
    colors = cv2.copyTo(cv2.cvtColor(image, cv2.COLOR_RGB2RGBA), cv2.dilate(alpha, _COLORED))
    return np.asarray(cv2.insertChannel(alpha, colors, 3))


def steady_box(boxes: Iterable[Box], size: tuple[int, int], edits: Edits) -> Box:
    """One crop of frames with the *size* (H,W) around the *boxes* of all masks; the whole frame without any.

    Its position and its sides are even where the frame allows it, because encoders share colors between two pixels.
    """
    found = np.array([*boxes]).reshape(-1, 4)
    if not len(found):
        return 0, 0, size[1], size[0]
    margin = ceil(_MARGIN * max(size)) + edits.reach
    low = (found[:, :2].min(0) - margin).clip(0) // 2 * 2
    high = ((found[:, :2] + found[:, 2:]).max(0) + margin + 1) // 2 * 2
    (left, top), (right, bottom) = low.tolist(), np.minimum(high, size[::-1]).tolist()
    return left, top, right - left, bottom - top


def _blur_radius(feather: float) -> int:
    """Three standard deviations of the blur."""
    return ceil(1.5 * feather)


def _disk(radius: int) -> NDArray[np.uint8]:
    distance = np.hypot(*np.mgrid[-radius : radius + 1, -radius : radius + 1])
    return np.asarray(distance < radius + 0.25, np.uint8)
