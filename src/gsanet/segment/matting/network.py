"""The network that estimates alpha at the outline of an object. ``training/matting/train.py`` trains it.

A frame has cells, which are squares of a few pixels. In each cell, alpha is a linear function of color, as in "A
Closed-Form Solution to Natural Image Matting" (Levin, Lischinski and Weiss, 2008). The network also corrects alpha at
each of the 16 pixels of a cell.
"""

from functools import cache
from importlib import resources
from typing import Any

from gsanet.runtime.onnx.session import new_session
from gsanet.utils.types import ImageArray, ProbMap

CELL = 4
"""Pixels along a side of a cell in the input."""

MULTIPLE = 8
"""The input has a multiple of this many cells in each direction."""

INPUTS, OUTPUTS = ("image", "probability"), ("coefficients", "corrections")
"""Names in the ONNX file."""


def estimate(image: ImageArray, probability: ProbMap) -> tuple[ProbMap, ProbMap]:
    """Estimates alpha in an *image* (4h,4w,3), whose object has the *probability* (h,w).

    Alpha is ``slope · color + intercept + correction``, for colors from 0 to 1. Returns the slopes and intercepts of
    the cells (h,w,4), and the corrections (4h,4w).
    """
    inputs = dict(zip(INPUTS, (image[None], probability[None, None]), strict=True))
    coefficients, corrections = _session().run(list(OUTPUTS), inputs)
    return coefficients[0], corrections[0]


@cache
def _session() -> Any:
    file = resources.files("gsanet") / "weights" / "matting.onnx"
    return new_session(file.read_bytes(), file.name)
