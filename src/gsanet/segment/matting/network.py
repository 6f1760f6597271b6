"""The network that estimates alpha at the outline of an object. ``python -m train_networks`` trains it.

A frame has cells, which are squares of a few pixels. In each cell, alpha is a linear function of color, as in "A
Closed-Form Solution to Natural Image Matting" (Levin, Lischinski and Weiss, 2008). The network also corrects alpha at
each of the 16 pixels of a cell.
"""

from functools import cache
from pathlib import Path

import numpy as np

from gsanet.model_files.models import DEFAULT_MODEL, commercial_model
from gsanet.runtime.onnx.graph import Graph
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import thread_count
from gsanet.utils.types import ImageArray, ProbMap

CELL = 4
"""Pixels along a side of a cell in the input."""

MULTIPLE = 8
"""The input has a multiple of this many cells in each direction."""

FAINT = 0.01
"""Alpha this close to 0 or 1 is rounded."""

INPUTS, OUTPUTS = ("image", "probability"), ("alpha", "slopes")
"""Names in the ONNX file."""

NONE = "none"


def estimate(image: ImageArray, probability: ProbMap, network: Graph) -> tuple[ProbMap, ProbMap]:
    """Alpha (4h,4w) of an *image* (4h,4w,3), not clipped, and its slope in each color from 0 to 1, (h,w,3).

    Args:
        probability: of the object, (4h,4w).
        network: from :func:`open_matting`.
    """
    cells = (len(image) // CELL, image.shape[1] // CELL)
    inputs = dict(zip(INPUTS, (image[None], probability[None, None]), strict=True))
    if len(network.inputs) > len(INPUTS):  # such a file can mix in the alpha of the last frame
        inputs["last"] = np.zeros_like(probability)[None, None]
        inputs["confidence"] = np.zeros((1, 1, *cells), np.float32)
    alpha, slopes = network.run(None, inputs)
    return alpha[0, 0], slopes[0]


def shift_alpha(alpha: ProbMap, slopes: ProbMap, change: ProbMap) -> ProbMap:
    """The *alpha* (n,) of pixels with these *slopes* (n,3), after a *change* (n,3) of their colors from 0 to 255."""
    limit = 4 * np.minimum(alpha, 1 - alpha)  # noise does not show in opaque and clear places
    return (alpha + (np.einsum("nc,nc->n", slopes, change) / 255).clip(-limit, limit)).clip(0, 1)


@cache
def open_matting(file: Path, device: str) -> Graph:
    """Opens a matting network, once per process. Other files raise a GsanetError."""
    threads = max(1, thread_count() // 2)  # the other networks run beside it
    graph = Graph.open(file, threads, device) if file.is_file() else None
    if graph is None or tuple(value.name for value in graph.outputs) != OUTPUTS:
        names = f"{DEFAULT_MODEL}, {commercial_model().name}"
        raise GsanetError(f"matting takes {names}, {NONE} or the ONNX file of a matting network, not {file}")
    return graph
