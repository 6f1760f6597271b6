"""The network that estimates alpha at the outline of an object. ``python -m train_networks`` trains it.

A frame has cells, which are squares of a few pixels. In each cell, alpha is a linear function of color, as in "A
Closed-Form Solution to Natural Image Matting" (Levin, Lischinski and Weiss, 2008). The network also corrects alpha at
each of the 16 pixels of a cell.
"""

import os
from functools import cache
from pathlib import Path

import numpy as np

from gsanet.runtime.load import graph_device
from gsanet.runtime.onnx.graph import Graph
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import thread_count
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.weights.packaged import FREE, MATTING_FILES, MATTING_VARIABLE

CELL = 4
"""Pixels along a side of a cell in the input."""

MULTIPLE = 8
"""The input has a multiple of this many cells in each direction."""

FAINT = 0.01
"""Alpha this close to 0 or 1 is rounded."""

INPUTS, OUTPUTS = ("image", "probability"), ("alpha", "slopes")
"""Names in the ONNX file."""

PACKAGED, NONE = "lite", "none"


def matting_name(chosen: str | None = None, free_weights: bool = False) -> str:
    """The matting network: ``lite``, ``free``, ``none`` or an ONNX file.

    It is the *chosen* one, else that of the variable ``GSANET_MATTING``, else ``lite``. With *free_weights*, the
    default is ``free``, and ``lite`` raises a GsanetError.
    """
    name = chosen or os.environ.get(MATTING_VARIABLE) or (FREE if free_weights else PACKAGED)
    if free_weights and name == PACKAGED:
        raise GsanetError(f"matting {PACKAGED} is for non-commercial use: leave it out with the model free")
    return name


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
def open_matting(name: str, device: str) -> Graph | None:
    """The network with a :func:`matting_name`; None for ``none``. Other files raise a GsanetError."""
    if name == NONE:
        return None
    file = MATTING_FILES.get(name, Path(name))
    threads = max(1, thread_count() // 2)  # the other networks run beside it
    graph = Graph.open(file, threads, graph_device(device)) if file.is_file() else None
    if graph is None or tuple(value.name for value in graph.outputs) != OUTPUTS:
        raise GsanetError(f"matting takes {PACKAGED}, {FREE}, {NONE} or the ONNX file of a matting network, not {name}")
    return graph
