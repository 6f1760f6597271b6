"""Runs the two ONNX files of the propagation network. ``train_networks/propagation`` trains it."""

from collections.abc import Sequence
from pathlib import Path

import numpy as np

from gsanet.runtime.onnx.graph import Features, Graph, batched
from gsanet.runtime.onnx.metadata import part_file
from gsanet.segment.propagation.inputs import Inputs
from gsanet.utils.processes import thread_count
from gsanet.utils.types import ImageArray, Maps, ProbMap

MULTIPLE = 16
"""Of the sides of a crop."""

FEATURES = ("stride4", "stride8", "stride16")
INPUTS = ("planes", "last", *FEATURES, "memory", "positions")
"""Names in the ONNX files."""


class Encoder:
    """The first stages of GSA-Net's RGB encoder, in a file beside the network's *file*."""

    def __init__(self, file: Path, device: str = "cpu") -> None:
        self._graph = _open_graph(part_file(file, "encoder"), device)

    def __call__(self, image: ImageArray) -> list[Features]:
        """Features (C,h,w) of an *image* (H,W,3) at strides 4, 8 and 16."""
        return self._graph.encode({"image": np.ascontiguousarray(image)[None]})


class PropagationNetwork:
    """Segments a crop of one frame. It has no state."""

    def __init__(self, file: Path, device: str = "cpu") -> None:
        self.encode = Encoder(file, device)
        self._graph = _open_graph(file, device)

    def logits(self, inputs: Inputs, last: ProbMap, features: Sequence[Features], memory: Maps) -> ProbMap:
        """Logits (h,w) of the object's alpha.

        Args:
            last: the map of the last frame, warped to this one, (h,w).
            features: from :attr:`encode`.
            memory: :attr:`gsanet.segment.propagation.inputs.Context.memory`.
        """
        values = (inputs.planes, last[None], *features, memory, inputs.positions)
        return self._graph.run(["logits"], batched(dict(zip(INPUTS, values, strict=True))))[0][0, 0]


def _open_graph(file: Path, device: str) -> Graph:
    return Graph.open(file, max(1, thread_count() // 2), device)  # the other networks run beside it
