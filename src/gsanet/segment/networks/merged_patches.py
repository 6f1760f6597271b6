"""Lets patches share a token of the tracker's encoder where the masks are certain. This takes less time.

Tokens that stand for several patches are an idea of Bolya et al., "Token Merging: Your ViT But Faster", ICLR 2023. They
merge patches that are similar.
"""

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.utils.masks import uncertain_pixels
from gsanet.utils.types import Maps

MergedPatches = NDArray[np.int64]
"""Numbers of the patches that share a token, (n,4). A patch with a token of its own is repeated."""

_PATCH = REFINER_MULTIPLE // 2


def single_patches(size: tuple[int, int]) -> MergedPatches:
    """A token for each patch of an image with *size* (h,w) in pixels."""
    return np.arange(size[0] // _PATCH * (size[1] // _PATCH))[:, None].repeat(4, axis=1)


def merge_patches(maps: Maps) -> MergedPatches:
    """Merges each square of four patches in which *maps* (K,h,w) are certain of all objects.

    Half a patch around it, they must be certain, too. Otherwise thin objects lose up to two points of J.
    """
    height, width = maps.shape[1] // REFINER_MULTIPLE, maps.shape[2] // REFINER_MULTIPLE
    uncertain = uncertain_pixels(maps).any(0).view(np.uint8)
    uncertain = cv2.dilate(uncertain, np.ones((_PATCH + 1, _PATCH + 1), np.uint8))
    is_single = uncertain.reshape(height, REFINER_MULTIPLE, width, REFINER_MULTIPLE).any((1, 3)).ravel()
    squares = np.arange(4 * height * width).reshape(height, 2, width, 2).transpose(0, 2, 1, 3).reshape(-1, 4)
    return np.concatenate([squares[~is_single], squares[is_single].reshape(-1, 1).repeat(4, axis=1)])
