"""Saliency maps of mask files, and the scores of their curves."""

from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from gsanet.data.mask_file import MaskValues
from gsanet.evaluation.result import Scores
from gsanet.utils.errors import GsanetError


def curve_scores(curves: Mapping[str, Sequence[float] | NDArray[np.float64]]) -> Scores:
    """Maximum and mean of each curve over its thresholds."""
    scores: Scores = {}
    for name, curve in curves.items():
        scores[f"{name}_max"] = float(np.max(curve))
        scores[f"{name}_mean"] = float(np.mean(curve))
    return scores


def saliency_map(raw: MaskValues, path: Path) -> NDArray[np.uint8]:
    """Saliency map of a mask file, (H,W) with values 0 to 255. Masks of 0 and 1 become 0 and 255.

    Raises:
        GsanetError: the file has several objects or colors.
    """
    if raw.kind == "palette" and len(raw.levels) > 2:
        raise GsanetError(f"{path} holds {len(raw.levels) - 1} objects: a saliency map must be gray")
    if raw.kind == "color":
        raise GsanetError(f"{path} is a color image, not a saliency map")
    if raw.kind in ("palette", "bit") or raw.levels == (0, 1):
        return np.where(raw.values != 0, np.uint8(255), np.uint8(0))
    return np.asarray(raw.values * np.float32(255 / raw.full), np.uint8)
