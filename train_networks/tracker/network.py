"""The networks of key frames, as the losses call them."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import dataclass

import torch
from torch import Tensor

from gsanet.model.config import GSANetConfig
from gsanet.model.mask_refiner import MaskRefiner, Memory, RefinerOutput
from train_networks.detector.network import Detector, Patches
from train_networks.maps import resized
from train_networks.tracker.encoder import Encoder

Autocast = Callable[[], AbstractContextManager[object]]

CONFIG = GSANetConfig(
    backbone="vit_small_patch14_dinov2",
    mean=(0.5, 0.5, 0.5),
    std=(0.5, 0.5, 0.5),
    channels=192,
    detail_channels=32,
    edge_channels=16,
    heads=3,
    references=3,
    size=448,
    square=False,
)
"""Of the decoder, as its exported file records it. Its backbone is the bundled encoder."""


def new_decoder() -> MaskRefiner:
    """A decoder with random weights, and without an encoder."""
    decoder = MaskRefiner(CONFIG)
    del decoder.backbone
    return decoder


@dataclass(frozen=True)
class KeyframeNetworks:
    """Runs the networks under *autocast*. Their outputs are float32, as prompts and losses need them.

    Images are (N,3,H,W), from 0 to 1.
    """

    encoder: Encoder
    decoder: MaskRefiner
    detector: Detector
    autocast: Autocast

    def encode(self, rgb: Tensor) -> Tensor:
        """The features of the patches, (N,H/14,W/14,C)."""
        with self.autocast():
            return self.encoder(rgb).float()

    def embed(self, features: Tensor) -> Patches:
        """The layers of the detector that all seeds share."""
        with self.autocast():
            return Patches._make(own.float() for own in self.detector.embed(features))

    def segment(
        self,
        rgb: Tensor,
        features: Tensor,
        mask: Tensor,
        detected: Tensor,
        task: Tensor,
        *,
        clicks: Tensor | None = None,
        memory: Memory | None = None,
    ) -> RefinerOutput:
        """Like :meth:`MaskRefiner.segment`, for a soft *mask* of any size from 0 to 1."""
        mask = resized(mask, rgb.shape[2:])
        if clicks is not None:
            mask = torch.where(clicks == 0, mask, (clicks > 0).float())
        inputs = (2 * torch.cat([rgb, mask], 1) - 1).contiguous(memory_format=torch.channels_last)
        with self.autocast():
            output = self.decoder.segment(inputs, features.flatten(1, 2), clicks, memory, detected, task)
        return RefinerOutput._make(logits.float() for logits in output)
