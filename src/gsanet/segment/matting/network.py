"""The network that estimates alpha at the outline of an object. ``training/matting/train.py`` trains it.

A frame has cells, which are squares of a few pixels. In each cell, alpha is a linear function of color, as in "A
Closed-Form Solution to Natural Image Matting" (Levin, Lischinski and Weiss, 2008). The network also corrects alpha at
each of the 16 pixels of a cell.
"""

import os
from functools import cache
from importlib import resources
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from gsanet.runtime.onnx.session import new_session
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize

CELL = 4
"""Pixels along a side of a cell in the input."""

MULTIPLE = 8
"""The input has a multiple of this many cells in each direction."""

INPUTS, OUTPUTS = ("image", "probability"), ("coefficients", "corrections")
"""Names in the ONNX file."""

PACKAGED, NONE = "lite", "none"


def matting_name() -> str:
    """The network of all cut-outs, from the variable ``GSANET_MATTING``: ``lite``, ``none`` or an ONNX file."""
    return os.environ.get("GSANET_MATTING") or PACKAGED


def estimate(image: ImageArray, probability: ProbMap) -> tuple[ProbMap, ProbMap]:
    """Estimates alpha in an *image* (4h,4w,3), whose object has the *probability* (h,w).

    Alpha is ``slope · color + intercept + correction``, for colors from 0 to 1. Returns the slopes and intercepts of
    the cells (h,w,4), and the corrections (4h,4w).
    """
    if (session := open_matting(matting_name())) is None:
        return _guided_filter(resize(image, probability.shape), probability), np.zeros(image.shape[:2], np.float32)
    inputs = dict(zip(INPUTS, (image[None], probability[None, None]), strict=True))
    coefficients, corrections = session.run(list(OUTPUTS), inputs)
    return coefficients[0], corrections[0]


def _guided_filter(cells: ImageArray, probability: ProbMap) -> ProbMap:
    """Slopes and intercepts (h,w,4) without a network (He, Sun and Tang, "Guided Image Filtering", 2010)."""
    colors = np.dstack((cells / np.float32(255), np.ones_like(probability)))
    products = colors[..., None] * np.dstack((colors, probability > 0.5))[..., None, :]
    means = cv2.blur(products.reshape(*probability.shape, -1), (5, 5)).reshape(products.shape)
    fit = np.linalg.solve(means[..., :4] + np.diag(np.array([1e-3] * 3 + [0], np.float32)), means[..., 4:])[..., 0]
    return np.asarray(cv2.blur(fit, (3, 3)) * 1.5 - np.array([0, 0, 0, 0.25], np.float32))  # contrast removes haze


@cache
def open_matting(name: str) -> Any:
    """Session of the network with a :func:`matting_name`; None for ``none``. Other files raise a GsanetError."""
    if name == NONE:
        return None
    file = resources.files("gsanet") / "weights" / "matting.onnx" if name == PACKAGED else Path(name)
    session = new_session(file.read_bytes(), name) if file.is_file() else None
    if session is None or tuple(value.name for value in session.get_outputs()) != OUTPUTS:
        raise GsanetError(f"matting takes {PACKAGED}, {NONE} or the ONNX file of a matting network, not {name}")
    return session
