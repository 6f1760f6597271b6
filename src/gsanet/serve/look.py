"""Draws a frame of a download as the page shows it: edits, crop, tint, outline and background."""

from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.results.background import Background, composite
from gsanet.results.edits import Box, draw_outline
from gsanet.results.frame_background import FrameBackground
from gsanet.results.framing import cut
from gsanet.results.render import FrameRenderer
from gsanet.segment import FrameResult
from gsanet.segment.matting.overlay import TINT_WEIGHT
from gsanet.serve.framing import placed
from gsanet.serve.preview_options import ExportOptions
from gsanet.utils.colors import parse_color
from gsanet.video.readers.source_colors import SourceColors, add_remainder


def styled(
    result: FrameResult,
    export: ExportOptions,
    background: Background | None,
    unplaced: Box,
    size: tuple[int, int],
    source: SourceColors | None = None,
) -> NDArray[Any]:
    """A crop of the frame, scaled to *size* (h,w): RGBA if the background is transparent, else RGB.

    Args:
        unplaced: the crop before the subject is scaled and moved.
        source: with its colors, the result is RGBA with 16 bits.
    """
    cutout, crop = FrameRenderer(result, edits=export).whole_cutout, placed(unplaced, export)
    image = cut(cutout, crop, size)
    if export.tint is not None:
        tint = np.array(parse_color(export.tint), np.float32)
        image[..., :3] = image[..., :3] * np.float32(1 - TINT_WEIGHT) + tint * np.float32(TINT_WEIGHT)
    if export.outline is not None:
        image = draw_outline(image, export.outline, export.line_width(cutout.shape) * size[0] / crop[3])
    alpha = image[..., 3]
    if isinstance(background, FrameBackground):
        image = composite(image, background.cropped(result, cutout[..., 3], crop, size, unplaced, export.invert))
    elif background is not None:  # it fills the crop
        image = composite(image, background(result.copy_with(image=image[..., :3]), alpha))
    if source is None:
        return image
    return add_remainder(image, alpha, cut(source.remainder(result.name, result.image), crop, size))
