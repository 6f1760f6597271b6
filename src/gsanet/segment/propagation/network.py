"""Runs the two ONNX files of the propagation network. ``train_networks/propagation`` trains it."""

from collections.abc import Sequence

import numpy as np

from gsanet.model_files.models import PropagationFiles
from gsanet.runtime.onnx.graph import Features, Graph, batched
from gsanet.segment.propagation.inputs import Inputs
from gsanet.utils.processes import thread_count
from gsanet.utils.types import ImageArray, Maps, ProbMap

MULTIPLE = 16
"""Of the sides of a crop."""

FEATURES = ("stride4", "stride8", "stride16")
INPUTS = ("planes", "last", *FEATURES, "memory", "positions")
"""Names in the ONNX files."""


class PropagationNetwork:
    """Segments a crop of one frame. It has no state."""

    def __init__(self, files: PropagationFiles, device: str = "cpu") -> None:
        threads = max(1, thread_count() // 2)  # the other networks run beside it
        self._encoder, self._decoder = (Graph.open(file, threads, device) for file in (files.encoder, files.decoder))

    def encode(self, image: ImageArray) -> list[Features]:
        """Features (C,h,w) of an *image* (H,W,3) at strides 4, 8 and 16: the first stages of GSA-Net's RGB encoder."""
        return self._encoder.encode({"image": np.ascontiguousarray(image)[None]})

    def logits(self, inputs: Inputs, last: ProbMap, features: Sequence[Features], memory: Maps) -> ProbMap:
        """Logits (h,w) of the object's alpha.

        Args:
            last: the map of the last frame, warped to this one, (h,w).
            features: from :meth:`encode`.
            memory: :attr:`gsanet.segment.propagation.inputs.Context.memory`.
        """
        values = (inputs.planes, last[None], *features, memory, inputs.positions)
        return self._decoder.run(["logits"], batched(dict(zip(INPUTS, values, strict=True))))[0][0, 0]
