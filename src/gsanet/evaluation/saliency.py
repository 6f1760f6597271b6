"""Metrics of video salient object detection: MAE, S, E and F, computed by ``pysodmetrics``."""

import warnings
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.data.mask_file import MaskValues
from gsanet.evaluation.result import Scores
from gsanet.utils.errors import GsanetError
from gsanet.utils.extras import install_hint


def saliency_measures() -> tuple[Any, Any, Any, Any]:
    """Empty F-measure, E-measure, S-measure and MAE, for the frames of one sequence.

    Raises:
        GsanetError: ``pysodmetrics`` is not installed.
    """
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            from py_sod_metrics.sod_metrics import MAE, Emeasure, Fmeasure, Smeasure

            return Fmeasure(), Emeasure(), Smeasure(), MAE()
    except ImportError:
        raise GsanetError(f"--protocol vsod needs pysodmetrics: {install_hint('eval')}") from None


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
