"""Interface of all runtimes: NumPy arrays in, NumPy arrays out. This module does not import PyTorch."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from contextlib import AbstractContextManager, nullcontext
from typing import Literal, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.model.config import GSANetConfig
from gsanet.model_files.models import Model
from gsanet.runtime.devices import CPU, Devices

RuntimeName = Literal["auto", "torch", "onnx"]
Precision = Literal["auto", "float32", "bfloat16", "int8"]

type Reference = object
"""Features of one reference frame of one view. Each runtime has its own type, and only accepts its own."""

type Timer = Callable[[str], AbstractContextManager[object]]
"""Measures a block as the stage with this name."""


class NetworkInput(NamedTuple):
    """Network input: one view of one frame."""

    rgb: NDArray[np.uint8]
    """(h,w,3)"""
    flow: NDArray[np.uint8]
    """Flow image on the color wheel, (h,w,3)."""


class Prediction(NamedTuple):
    """Network output for one view of one frame."""

    probability: NDArray[np.float32]
    """(h,w)"""
    slots: dict[str, NDArray[np.float32]]
    """Slot maps by name (``GSANetOutput.slot_maps``, ``iteration_maps``), each (h/16,w/16). Empty unless requested."""


class Runtime(ABC):
    """A model that is ready for inference, such as :class:`~gsanet.runtime.torch_runtime.TorchRuntime`."""

    name: RuntimeName
    """``torch`` or ``onnx``."""
    device: str
    """Where it runs: ``cpu``, ``cuda`` and so on."""
    devices: Devices = CPU
    """Of all networks beside it."""
    precision: str
    """``float32``, ``bfloat16`` or ``int8``."""
    weights: str = ""
    """Hash of the weights (:func:`gsanet.model_files.file_hash.hash_weights`). Empty if they come from no file."""
    networks_of: Model | None = None
    """The model whose other networks run beside it. None: a packaged one, by the license of its weights."""
    chooses_object: bool = False
    """Whether its map says what the object is (:func:`gsanet.model_files.fine_tuning.chooses_object`)."""
    config: GSANetConfig
    batch: int
    """Best batch size for :meth:`__call__`."""

    @property
    @abstractmethod
    def workers(self) -> int:
        """Number of threads that may call this runtime in parallel. Each call then computes on one thread."""

    def limit_threads(self, others: int) -> None:
        """Limits the calling thread to one compute thread. Call this in each parallel thread before its first
        prediction.

        Args:
            others: number of compute threads for threads that start later.
        """
        return

    def timed(self, timer: Timer) -> AbstractContextManager[None]:
        """Context in which *timer* measures the parts ``rgb``, ``motion`` and ``slots``, if this runtime has them."""
        return nullcontext()

    @abstractmethod
    def encode_references(self, inputs: Iterable[NetworkInput]) -> list[Reference]:
        """Encodes the reference frames of one view, and returns the features of each.

        Args:
            inputs: may be a generator. A runtime can then encode the first images while later ones are prepared.
        """

    @abstractmethod
    def __call__(
        self, inputs: Sequence[NetworkInput], references: Sequence[Reference], slots: bool = False
    ) -> list[Prediction]:
        """Predicts B images of one view. Returns one prediction per image.

        Args:
            references: features of the same view. If empty, each image is its own reference.
            slots: whether predictions have slot maps.
        """

    def predict_with_features(
        self,
        inputs: Sequence[NetworkInput],
        features: Sequence[NDArray[np.float32]],
        references: Sequence[Reference],
        slots: bool = False,
    ) -> list[Prediction]:
        """Like :meth:`__call__`. A runtime may take the *features* instead of running its own DINOv2.

        Args:
            features: of the packaged DINOv2 for each image, (h,w,K) with any number of patches.
        """
        return self(inputs, references, slots)
