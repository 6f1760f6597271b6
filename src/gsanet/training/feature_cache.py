"""Caches for runs that repeat their samples (``cached_samples`` of a recipe).

The outputs of frozen modules are on disk. The precision and the hashes of a module's weights and of its input name a
file. Runs therefore share their files, and none is outdated. The samples themselves are in memory.
"""

import hashlib
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path

import torch
from safetensors import SafetensorError
from safetensors.torch import load, save
from torch import Tensor, nn
from torch.utils.data import Dataset

from gsanet.data.sample import Sample, SampleSpec
from gsanet.model.backbone import Backbone
from gsanet.model.frozen_encoder import FrozenEncoder
from gsanet.model.fusion import MultiScaleFusion, StreamFusion
from gsanet.utils.device import autocast
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write

_SAMPLE_BYTES = 4 * 2**30
"""Memory for samples, in all loader processes together."""


class CachedSamples(Dataset[Sample]):
    """Keeps the samples of a *dataset* in memory, up to a limit. Their flow takes a third of a step.

    Args:
        workers: number of loader processes. Each has its own copy.
    """

    def __init__(self, dataset: Dataset[Sample], workers: int) -> None:
        self._dataset, self._free_bytes = dataset, _SAMPLE_BYTES // max(1, workers)
        self._samples: dict[SampleSpec, Sample] = {}

    def __getitem__(self, spec: SampleSpec) -> Sample:
        if spec in self._samples:
            return self._samples[spec]
        sample = self._dataset[spec]
        if self._free_bytes > 0:
            self._samples[spec] = sample
            self._free_bytes -= sum(tensor.nbytes for tensor in sample)
        return sample


def cache_features(model: nn.Module, folder: Path, layers: Sequence[str] = ()) -> None:
    """Freezes all encoders of *model*, in place. They then encode each image once, and store it below *folder*.

    Args:
        layers: names of fusions that are frozen and cached, too.

    Raises:
        GsanetError: one of the *layers* is no fusion of the model.
    """
    fusions = [name for name, module in model.named_modules() if isinstance(module, MultiScaleFusion | StreamFusion)]
    if unknown := [name for name in layers if name not in fusions]:
        raise GsanetError(f"cached_layers has {', '.join(unknown)}: choose from {', '.join(fusions)}")
    for name, module in model.named_modules():
        if isinstance(module, Backbone | FrozenEncoder) or name in layers:
            module.requires_grad_(False)
            module.forward = _CachedForward(module, name, folder)


class _CachedForward:
    """Replaces the method ``forward`` of a module. Another module around it would rename its tensors."""

    def __init__(self, module: nn.Module, name: str, folder: Path) -> None:
        self._module, self._name = module, name
        self._folder = folder / f"features-{_hash([*module.parameters(), *module.buffers()])}"
        self._is_encoder = isinstance(module, Backbone | FrozenEncoder)
        """An encoder returns a list of feature maps, and a fusion returns one."""

    def __call__(self, *inputs: Tensor) -> list[Tensor] | Tensor:
        if any(tensor.requires_grad for tensor in inputs):
            raise GsanetError(f"cached_layers has {self._name}, whose input comes from trained layers: remove it")
        per_image = [self._features(image) for image in zip(*(tensor.unsqueeze(1) for tensor in inputs), strict=True)]
        with autocast(torch.device("cpu"), None):  # with bfloat16, it refuses to concatenate float16
            stages = [torch.cat(stage) for stage in zip(*per_image, strict=True)]
        features = [stage.to(inputs[0].device, torch.float32).permute(0, 3, 1, 2) for stage in stages]
        return features if self._is_encoder else features[0]

    def _features(self, inputs: Sequence[Tensor]) -> list[Tensor]:
        """Inputs (1,.,H,W) for one image -> its feature maps (1,h,w,C) in float16."""
        file = self._folder / f"{_hash(inputs)}{_precision_suffix(inputs[0].device)}.safetensors"
        with suppress(FileNotFoundError, SafetensorError):  # a power failure can leave an empty file
            return [feature for _, feature in sorted(load(file.read_bytes()).items())]
        with torch.no_grad():
            output = type(self._module).forward(self._module.eval(), *inputs)
        features = output if self._is_encoder else [output]
        features = [feature.permute(0, 2, 3, 1).to("cpu", torch.float16).contiguous() for feature in features]
        with atomic_write(file, parents=True) as temp_file:
            temp_file.write_bytes(save({str(index): feature for index, feature in enumerate(features)}))
        return features


def _precision_suffix(device: torch.device) -> str:
    """Names the precision of the current autocast context. It is empty for float32."""
    if not (torch.amp.is_autocast_available(device.type) and torch.is_autocast_enabled(device.type)):
        return ""
    return "-" + str(torch.get_autocast_dtype(device.type)).removeprefix("torch.")


def _hash(tensors: Iterable[Tensor]) -> str:
    digest = hashlib.sha256()  # processors have instructions for it
    for tensor in tensors:
        digest.update(repr(tuple(tensor.shape)).encode())
        values = tensor.permute(0, 2, 3, 1) if tensor.dim() == 4 else tensor  # the usual order in memory
        digest.update(values.detach().cpu().contiguous().numpy().data)
    return digest.hexdigest()[:24]
