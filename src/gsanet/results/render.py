"""Renders frames, masks and flow for output files."""

from functools import cached_property
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.background import Background, composite
from gsanet.results.edits import NO_EDITS, Box, Edits, draw_outline, edit_matte, masked_image, with_alpha
from gsanet.results.frame_background import FrameBackground
from gsanet.results.framing import cut
from gsanet.results.ground_truth import Truth
from gsanet.segment.matting.alpha import AnyRegion, matte
from gsanet.segment.matting.colors import cutout
from gsanet.segment.matting.overlay import TINT
from gsanet.segment.matting.tiles import TileCache
from gsanet.segment.result import FrameResult
from gsanet.utils.types import ImageArray
from gsanet.video.readers.source_colors import add_remainder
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
    images = {name: colormap(resize(values, size)) for name, values in maps.items()}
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


class FrameRenderer:
    """Renders the images of one frame, each on first access.

    Args:
        background: for :attr:`composite`; transparent if None.
        truth: ground truth for :attr:`panel`.
        edits: of the cut-out, the matte and the composite.
        box: their crop (:mod:`gsanet.results.framing`); None for the whole frame.
        tiles: of the earlier frames of a video. Without them, alpha depends only on this frame, and takes longer.
    """

    def __init__(
        self,
        result: FrameResult,
        background: Background | None = None,
        truth: Truth | None = None,
        edits: Edits = NO_EDITS,
        box: Box | None = None,
        tiles: TileCache | None = None,
    ) -> None:
        self.result = result
        self.background, self._truth = background, truth
        self._edits, self._box, self._tiles = edits, box, tiles
        self.is_edited = edits.changes_alpha or edits.outline is not None or box is not None

    @cached_property
    def region(self) -> AnyRegion | None:
        """Alpha of the object, which all images share."""
        return self.result.estimate_alpha(self._tiles)

    @property
    def masks(self) -> ImageArray:
        """The mask as a black and white image, RGB."""
        return np.repeat(self.result.mask[..., None].view(np.uint8) * np.uint8(255), 3, axis=2)

    @property
    def ids(self) -> NDArray[np.uint16]:
        """Object IDs. Without tracking, the object has ID 1."""
        return self.result.mask.astype(np.uint16) if self.result.ids is None else self.result.ids

    @property
    def overlay(self) -> ImageArray:
        """:attr:`gsanet.segment.result.FrameResult.overlay`."""
        return self.result.overlay

    @cached_property
    def _whole_alpha(self) -> NDArray[np.uint16]:
        return edit_matte(matte(self.result.image, self.region), self._edits)

    @cached_property
    def whole_cutout(self) -> ImageArray:
        """:attr:`cutout` of the whole frame, without the outline."""
        image = self.result.image
        if not self._edits.changes_alpha:
            return cutout(image, self.region)
        alpha = cv2.convertScaleAbs(self._whole_alpha, alpha=1 / 257)
        return (
            masked_image(image, alpha) if self._edits.invert else with_alpha(cutout(image, self.region), image, alpha)
        )

    @cached_property
    def cutout(self) -> ImageArray:
        """:attr:`gsanet.segment.result.FrameResult.cutout` after the edits."""
        image, color = cut(self.whole_cutout, self._box), self._edits.outline
        return image if color is None else draw_outline(image, color, self._edits.line_width(self.whole_cutout.shape))

    @cached_property
    def alpha(self) -> NDArray[np.uint16]:
        """:attr:`gsanet.segment.result.FrameResult.matte` after the edits."""
        return (
            cut(self._whole_alpha, self._box) if self._edits.outline is None else self.cutout[..., 3] * np.uint16(257)
        )

    @property
    def matte(self) -> ImageArray:
        """:attr:`alpha` as a gray image, RGB."""
        return np.repeat((self.alpha >> 8).astype(np.uint8)[..., None], 3, axis=2)

    @cached_property
    def composite(self) -> ImageArray:
        """The object on the background, RGB. Without a background it is the cut-out, RGBA."""
        if self.background is None:
            return self.cutout
        if self._box is not None and isinstance(self.background, FrameBackground):
            alpha, box, size = self.whole_cutout[..., 3], self._box, (self._box[3], self._box[2])
            return composite(
                self.cutout, self.background.cropped(self.result, alpha, box, size, box, self._edits.invert)
            )
        return composite(self.cutout, self.background(self.result, self.cutout[..., 3]))

    def render(self, content: str, remainder: NDArray[np.int16] | None = None) -> NDArray[Any]:
        """The attribute *content*. With the *remainder* of a source (:class:`SourceColors`), it has 16 bits."""
        image: ImageArray = getattr(self, content)
        return image if remainder is None else add_remainder(image, self.cutout[..., 3], cut(remainder, self._box))

    @cached_property
    def panel(self) -> ImageArray:
        """:func:`gsanet.results.render.panel`."""
        truth = None if self._truth is None else self._truth(self.result.name)
        return panel(self.result, truth, compared=self._truth is not None)
