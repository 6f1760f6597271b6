"""Cache of the encoders' features on disk, for runs that repeat their samples (``cached_samples`` of a recipe).

The hashes of an encoder's weights and of an image name a file. Runs therefore share their files, and none is outdated.
"""

import hashlib
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import torch
from safetensors import SafetensorError
from safetensors.torch import load, save
from torch import Tensor, nn

from gsanet.model.backbone import Backbone
from gsanet.model.frozen_encoder import FrozenEncoder
from gsanet.utils.device import autocast
from gsanet.utils.files import atomic_write


def cache_features(model: nn.Module, folder: Path) -> None:
    """Freezes all encoders of *model*, in place. They then encode each image once, and store it below *folder*."""
    for module in model.modules():
        if isinstance(module, Backbone | FrozenEncoder):
            module.requires_grad_(False)
            module.forward = _CachedForward(module, folder)  # type: ignore[method-assign]


class _CachedForward:
    """Replaces the method ``forward`` of an encoder. A module around the encoder would rename its tensors."""

    def __init__(self, encoder: nn.Module, folder: Path) -> None:
        self._encoder = encoder
        self._folder = folder / f"features-{_hash([*encoder.parameters(), *encoder.buffers()])}"

    def __call__(self, images: Tensor) -> list[Tensor]:
        stages = zip(*(self._features(image) for image in images.unsqueeze(1)), strict=True)
        return [torch.cat(stage).to(images.device, torch.float32).permute(0, 3, 1, 2) for stage in stages]

    def _features(self, image: Tensor) -> list[Tensor]:
        """Image (1,3,H,W) -> its feature maps (1,h,w,C) in float16."""
        file = self._folder / f"{_hash([image])}.safetensors"
        with suppress(FileNotFoundError, SafetensorError):  # a power failure can leave an empty file
            return [feature for _, feature in sorted(load(file.read_bytes()).items())]
        with torch.no_grad(), autocast(image.device, None):
            features = type(self._encoder).forward(self._encoder.eval(), image)
        features = [feature.permute(0, 2, 3, 1).to("cpu", torch.float16).contiguous() for feature in features]
        with atomic_write(file, parents=True) as temp_file:
            temp_file.write_bytes(save({str(index): feature for index, feature in enumerate(features)}))
        return features


def _hash(tensors: Iterable[Tensor]) -> str:
    digest = hashlib.blake2b(digest_size=12)
    for tensor in tensors:
        digest.update(repr(tuple(tensor.shape)).encode())
        digest.update(tensor.detach().cpu().contiguous().numpy().tobytes())
    return digest.hexdigest()
