"""Deprecated functions of ``gsanet.segment.output.matting``. :class:`gsanet.FrameResult` has both as properties."""

import numpy as np
from numpy.typing import NDArray
from typing_extensions import deprecated

from gsanet.segment.result import FrameResult
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask


@deprecated("gsanet.segment.output.matting.cutout is deprecated: use FrameResult.cutout")
def cutout(image: ImageArray, mask: Mask, probability: ProbMap, threshold: float) -> ImageArray:
    """Cuts the object out of a frame (H,W,3): RGBA (H,W,4)."""
    return _result(image, mask, probability, threshold).cutout


@deprecated("gsanet.segment.output.matting.matte is deprecated: use FrameResult.matte")
def matte(image: ImageArray, mask: Mask, probability: ProbMap, threshold: float) -> NDArray[np.uint16]:
    """Alpha of the cut-out of a frame (H,W,3), from 0 to 65535: (H,W)."""
    return _result(image, mask, probability, threshold).matte


def _result(image: ImageArray, mask: Mask, probability: ProbMap, threshold: float) -> FrameResult:
    """Result with the map *probability* (h,w). The *mask* (H,W) holds where the two differ."""
    result = FrameResult(0, 0, "", image, probability, image, {}, (mask.shape[0], mask.shape[1]), threshold=threshold)
    result.from_user = True
    if (differs := result.mask != mask).any():
        result.probability = np.where(differs, mask, result.probability)
    return result
