"""Runs the two ONNX files of the propagation network. ``bundled_weights/propagation`` trains it."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.runtime.onnx.metadata import part_file
from gsanet.runtime.onnx.session import new_session, run_session
from gsanet.segment.propagation.inputs import Inputs
from gsanet.utils.processes import thread_count
from gsanet.utils.types import ImageArray, Maps, ProbMap

MULTIPLE = 16
"""Of the sides of a crop."""

FEATURES = ("stride4", "stride8", "stride16")
INPUTS = ("planes", "last", *FEATURES, "memory", "positions")
"""Names in the ONNX files."""


class Encoder:
    """The first stages of the first network's RGB encoder, in a file beside the network's *file*."""

    def __init__(self, file: Path) -> None:
        self._session = _open_session(part_file(file, "encoder"))

    def __call__(self, image: ImageArray) -> list[Maps]:
        """Features (C,h,w) of an *image* (H,W,3) at strides 4, 8 and 16."""
        return [level[0] for level in run_session(self._session, {"image": np.ascontiguousarray(image)[None]})]


class PropagationNetwork:
    """Segments a crop of one frame. It has no state."""

    def __init__(self, file: Path) -> None:
        self.encode = Encoder(file)
        self._session = _open_session(file)

    def logits(self, inputs: Inputs, last: ProbMap, features: Sequence[Maps], memory: Maps) -> ProbMap:
        """Logits (h,w) of the object's alpha.

        Args:
            last: the map of the last frame, warped to this one, (h,w).
            features: from :attr:`encode`.
            memory: :attr:`gsanet.segment.propagation.inputs.Context.memory`.
        """
        values: tuple[NDArray[Any], ...] = (inputs.planes, last[None], *features, memory, inputs.positions)
        return run_session(self._session, {name: own[None] for name, own in zip(INPUTS, values, strict=True)})[0][0, 0]


def _open_session(file: Path) -> Any:
    return new_session(str(file), str(file), max(1, thread_count() // 2))  # the other networks run beside it
