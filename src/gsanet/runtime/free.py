"""Runtime of the model ``free``. It holds the device, because this model has no GSA-Net."""

from collections.abc import Iterable, Sequence

from gsanet.model.config import VARIANTS
from gsanet.runtime.interface import NetworkInput, Prediction, Reference, Runtime
from gsanet.utils.errors import GsanetError
from gsanet.weights.packaged import FREE

NO_GSANET = f"the model {FREE} has no GSA-Net, and so no slot maps: use the model lite for them"


class FreeRuntime(Runtime):
    """Makes a :class:`gsanet.Segmenter` use :class:`gsanet.segment.networks.free.FreeNetwork` alone.

    Args:
        device: of PyTorch, such as ``cpu`` or ``cuda``.
    """

    name = "torch"
    precision = "float32"
    weights = FREE
    batch = 1
    config = VARIANTS["lite"]
    """Only sets the size of flow images."""

    def __init__(self, device: str) -> None:
        self.device = device

    @property
    def workers(self) -> int:
        """All threads work on one frame."""
        return 1

    def encode_references(self, inputs: Iterable[NetworkInput]) -> list[Reference]:
        """Raises a GsanetError."""
        raise GsanetError(NO_GSANET)

    def __call__(
        self, inputs: Sequence[NetworkInput], references: Sequence[Reference], slots: bool = False
    ) -> list[Prediction]:
        """Raises a GsanetError."""
        raise GsanetError(NO_GSANET)
