"""The master copy of a trained network: a file ``NAME.safetensors``. The ONNX files are exported from it."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import torch
from safetensors import SafetensorError, safe_open
from safetensors.torch import load_file, save
from torch import Tensor, nn

from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write
from train_networks.detector.network import Detector
from train_networks.matting.network import MattingNetwork
from train_networks.propagation.network import PropagationUNet
from train_networks.tracker.network import new_decoder

NETWORKS: dict[str, Callable[[], nn.Module]] = {
    "tracker": new_decoder,
    "detector": Detector,
    "propagation": PropagationUNet,
    "matting": MattingNetwork,
}
"""Makes each network, with random weights."""

_LARGE = 4096
"""Tensors with so many values are stored in float16. The files are then small enough to commit."""


@dataclass(frozen=True)
class Checkpoints:
    """A *folder* with master copies of the networks of a *model*."""

    folder: Path
    model: str

    def file(self, name: str) -> Path:
        """The file of one of the :data:`NETWORKS`."""
        return self.folder / f"{name}.safetensors"

    def names(self) -> list[str]:
        """The networks that the folder has."""
        return [name for name in NETWORKS if self.file(name).is_file()]

    def require_names(self) -> list[str]:
        """Like :meth:`names`. Raises a GsanetError if there are none."""
        if not (names := self.names()):
            raise GsanetError(f"{self.folder} has no master copy, such as {self.file('tracker').name}")
        return names

    def clips(self, name: str) -> int:
        """The number of the first clip that a network has not seen.

        Raises:
            GsanetError: its file is damaged, or belongs to another model.
        """
        try:
            with safe_open(self.file(name), "pt") as file:
                metadata = file.metadata() or {}
        except SafetensorError as error:
            raise GsanetError(f"{self.file(name)} is damaged ({error}): restore a copy") from None
        if (model := metadata.get("model", self.model)) != self.model:  # its data has other licenses
            raise GsanetError(f"{self.file(name)} belongs to the model {model}: give weights of {self.model}")
        return int(metadata.get("clips", 0))

    def load(self, name: str) -> nn.Module:
        """A network in float32 and eval mode.

        Raises:
            GsanetError: its file is damaged, or has another network.
        """
        self.clips(name)
        network = NETWORKS[name]()
        try:
            network.load_state_dict(load_file(self.file(name)))
        except RuntimeError:
            raise GsanetError(f"{self.file(name)} does not have the tensors of the {name} network") from None
        return network.eval()

    def save(self, name: str, network: nn.Module, clips: int) -> None:
        """Writes a *network* that has seen the *clips* below this number."""
        tensors = {key: _stored(tensor) for key, tensor in network.state_dict().items()}
        with atomic_write(self.file(name), parents=True) as temporary:
            temporary.write_bytes(save(tensors, {"model": self.model, "clips": str(clips)}))


def _stored(tensor: Tensor) -> Tensor:
    return tensor.to("cpu", torch.float16 if tensor.numel() >= _LARGE else tensor.dtype).contiguous()
