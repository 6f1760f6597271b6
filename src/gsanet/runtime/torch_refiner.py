"""Runs the network that corrects masks with PyTorch, for GPUs.

Its two parts have the inputs and outputs of the ONNX files, which are exported from them.
"""

from collections.abc import Mapping
from typing import Any

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn

from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.mask_refiner import PATCH, MaskRefiner, Memory
from gsanet.model.network import normalize
from gsanet.model_files.models import TrackerFiles
from gsanet.model_files.state_dict import load_tensors
from gsanet.runtime.fuse import fold_batch_norms
from gsanet.runtime.onnx.metadata import ENCODER_INPUTS, REFINER_INPUTS
from gsanet.runtime.onnx.weights import read_refiner
from gsanet.utils.device import locks_device
from gsanet.utils.errors import GsanetError, error_reason


class ImageEncoder(nn.Module):
    """Image (1,H,W,3) uint8 and merged patches (n,4) -> features of its patches, (1,H/14,W/14,C)."""

    def __init__(self, model: MaskRefiner) -> None:
        super().__init__()
        self.model = model

    def forward(self, rgb: Tensor, merged: Tensor) -> Tensor:
        features = self.model.encode(normalize(rgb.permute(0, 3, 1, 2), self.model.config), merged)
        return features.reshape(1, rgb.shape[1] // PATCH, rgb.shape[2] // PATCH, -1)


class MaskDecoder(nn.Module):
    """The :data:`REFINER_INPUTS`, the task and the detector's map -> mask (1,H,W), scores (1,2)."""

    def __init__(self, model: MaskRefiner) -> None:
        super().__init__()
        self.model = model

    def forward(
        self,
        rgb: Tensor,
        mask: Tensor,
        clicks: Tensor,
        features: Tensor,
        memory: Tensor,
        masks: Tensor,
        task: Tensor | None = None,
        detected: Tensor | None = None,
    ) -> tuple[Tensor, Tensor]:
        inputs = self.model.normalize(torch.cat([rgb.permute(0, 3, 1, 2).float(), 255 * mask[:, None]], dim=1))
        earlier, detected = Memory(memory, masks), None if detected is None else detected[:, None]
        output = self.model.segment(inputs, features.flatten(1, 2), clicks[:, None], earlier, detected, task)
        return output.logits.sigmoid()[:, 0], output.scores.sigmoid()


def fold_refiner(model: MaskRefiner) -> None:
    """Folds the batch norms of *model*, for inference."""
    side = 3 * REFINER_MULTIPLE
    fold_batch_norms(model.eval(), lambda: model(torch.zeros(1, 4, side, side)))


class TorchSession:
    """Runs a module like a :class:`gsanet.runtime.onnx.graph.Graph`: NumPy arrays in and out."""

    def __init__(self, module: nn.Module, device: str) -> None:
        self._module, self.device = module, device

    def encode(self, inputs: Mapping[str, NDArray[Any]]) -> list[NDArray[np.float32]]:
        """All outputs for one image, without the batch axis."""
        return [output[0] for output in self.run(None, inputs)]

    @locks_device
    @torch.inference_mode()
    def run(self, names: None, inputs: Mapping[str, NDArray[Any]]) -> list[NDArray[np.float32]]:
        """All outputs, for *inputs* in the order of the module's arguments."""
        tensors = [torch.from_numpy(np.ascontiguousarray(value)).to(self.device) for value in inputs.values()]
        outputs = self._module(*tensors)
        return [output.cpu().numpy() for output in (outputs if isinstance(outputs, tuple) else [outputs])]


def load_refiner(files: TrackerFiles) -> MaskRefiner:
    """Loads an exported network and its encoder, in eval mode. Its batch norms only add the biases of the convolutions.

    Raises:
        GsanetError: the file has no such network, or is of an earlier release.
    """
    config, arrays = read_refiner(files)
    model = MaskRefiner(config).eval()
    tensors = model.state_dict()
    for name, array in arrays.items():
        tensors[name if name in tensors else name.removesuffix("0.bias") + "1.bias"] = torch.from_numpy(np.array(array))
    load_tensors(model, tensors, str(files.decoder))
    return model


def open_refiner(files: TrackerFiles, device: str) -> tuple[TorchSession, TorchSession]:
    """Opens an exported network. Returns its session and that of its encoder.

    Raises:
        GsanetError: PyTorch cannot run the network on this device, or the file is of an earlier release.
    """
    model = load_refiner(files)
    fold_refiner(model)
    try:
        model.to(device)
        sessions = TorchSession(MaskDecoder(model), device), TorchSession(ImageEncoder(model), device)
        _rehearse(*sessions)
    except RuntimeError as error:  # too little memory, or an operation that the device lacks
        raise GsanetError(f"PyTorch cannot run {files.decoder.name} on {device} ({error_reason(error)})") from None
    return sessions


def _rehearse(refiner: TorchSession, encoder: TorchSession) -> None:
    """Runs both parts once on a blank image. Some releases of PyTorch lack operations on Apple GPUs."""
    side = 2 * REFINER_MULTIPLE
    rgb, empty = np.zeros((1, side, side, 3), np.uint8), np.zeros((1, side, side), np.float32)
    merged = np.array([[0, 1, 4, 5], [2, 2, 2, 2]])
    features = encoder.run(None, dict(zip(ENCODER_INPUTS, (rgb, merged), strict=True)))[0]
    memory = features[..., features.shape[-1] // 2 :].reshape(1, -1, features.shape[-1] // 2)
    inputs = (rgb, empty, empty, features, memory, np.zeros((1, memory.shape[1], 4), np.float32))
    refiner.run(None, dict(zip(REFINER_INPUTS, inputs, strict=True)))
