"""Segments the object that a soft mask, clicks or earlier frames show: it corrects masks, and follows objects.

DINOv2, a vision transformer that is not trained further, tells which patches of images belong together. Small trained
layers find the patches of the object, and draw its outline from the image itself.
"""

from typing import Any, NamedTuple

import torch
import torch.nn.functional as F
from timm.models.vision_transformer import Block
from torch import Tensor, nn

from gsanet.model.backbone import build_backbone
from gsanet.model.config import GSANetConfig
from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.layers import conv_bn
from gsanet.model.network import normalize
from gsanet.model.refiner_task import Task

PATCH = REFINER_MULTIPLE // 2
"""Side of DINOv2's patches in pixels."""


_SHARPNESS = (10.0, 20.0, 40.0)
"""Initial factors of the cosine similarity before the softmax. Each gives one reading of the memory."""

_CLICK_GAIN = 8.0
"""Factor of :func:`_click_features`. Its four values have to count beside hundreds of features."""


class Memory(NamedTuple):
    """Patches of earlier frames, (B,M,...) for M patches in all. M may be 0."""

    features: Tensor
    """(B,M,C), of the last block (:func:`last_block`)"""
    masks: Tensor
    """(B,M,4): the object's share of each quarter of a patch (:func:`patch_masks`)."""


class RefinerOutput(NamedTuple):
    """Logits of the corrected mask."""

    mask: Tensor
    """(B,1,H/2,W/2)."""
    patches: Tensor
    """Coarse mask of the patches, (B,1,H/14,W/14). Only the loss uses it."""
    scores: Tensor
    """(B,2): the IoU of the mask with the true one, and whether the object is visible."""

    @property
    def logits(self) -> Tensor:
        """Logits at input size, (B,1,H,W)."""
        return F.interpolate(self.mask, scale_factor=2.0, mode="bilinear")


class _PatchEmbedding(nn.Conv2d):
    """Embeds each patch of a map, (B,1,H,W) -> (B,C,H/14,W/14)."""

    def __init__(self, channels: int, *, bias: bool) -> None:
        super().__init__(1, channels, PATCH, PATCH, bias=bias)

    def forward(self, input: Tensor) -> Tensor:
        if not self.training:
            return super().forward(input)
        # The same result. On a CPU, the gradient of a matrix product is faster than that of such a large kernel.
        patches = input[:, 0].unfold(1, PATCH, PATCH).unfold(2, PATCH, PATCH).flatten(3)
        return F.linear(patches, self.weight.flatten(1), self.bias).permute(0, 3, 1, 2)


class MaskRefiner(nn.Module):
    """Network that corrects masks. H and W are multiples of :data:`~gsanet.model.input_size.REFINER_MULTIPLE`.

    Args:
        config: the backbone is a DINOv2 model of timm, of any size. ``channels`` is
            the width of the patch features, ``detail_channels`` and ``edge_channels`` those at strides 4 and 2.
    """

    def __init__(self, config: GSANetConfig) -> None:
        super().__init__()
        self.config = config
        width, detail, fine = config.channels, config.detail_channels, config.edge_channels
        self.backbone = build_backbone(config.backbone).requires_grad_(False)
        features = self.backbone.channels[-1]
        self.project = nn.Linear(2 * features, width)
        self.key = nn.Linear(features, features, bias=False)
        self.sharpness = nn.Parameter(torch.tensor(_SHARPNESS))
        self.recall = nn.Linear(5 * len(_SHARPNESS), width, bias=False)
        self.mask = _PatchEmbedding(width, bias=True)
        self.clicks = _PatchEmbedding(width, bias=False)
        self.around_clicks = nn.Linear(4, width, bias=False)
        self.blocks = nn.Sequential(*(Block(width, config.heads, mlp_ratio=2, qkv_bias=True) for _ in range(3)))
        self.neighbors = nn.ModuleList(nn.Conv2d(width, width, 3, padding=1, groups=width) for _ in self.blocks)
        self.norm = nn.LayerNorm(width)
        self.patches = nn.Linear(width, 1)
        self.enlarge = nn.Linear(width, 4 * detail)
        self.stride2 = _convolutions(4, fine, stride=2)
        self.stride4 = _convolutions(fine, detail, stride=2)
        self.merge4 = _convolutions(2 * detail, detail)
        self.narrow = nn.Conv2d(detail, fine, 1)
        self.merge2 = nn.Sequential(conv_bn(2 * fine, fine), nn.ReLU(inplace=True))
        self.last = nn.Conv2d(fine, 1, 3, padding=1)
        self.scores = nn.Sequential(nn.Linear(2 * width + 3, 64), nn.GELU(), nn.Linear(64, 2))
        self.tasks = nn.Parameter(torch.zeros(len(Task) - 1, width))  # differences from the first task
        self.detected = _PatchEmbedding(width, bias=False)
        nn.init.eye_(self.key.weight)  # features of DINOv2 can be compared as they are
        # Without training, these layers change nothing, so weights that lack them can be loaded.
        of_last_block = map(self.blocks[-1].get_submodule, ("attn.proj", "mlp.fc2"))
        of_inputs = (self.recall, self.clicks, self.around_clicks, self.detected)
        for layer in (*of_inputs, self.neighbors, self.scores[-1], *of_last_block):
            for parameter in layer.parameters():
                nn.init.zeros_(parameter)

    def forward(self, inputs: Tensor) -> RefinerOutput:
        """Corrects masks. Normalized images with a mask from -1 to 1, (B,4,H,W) -> logits."""
        return self.segment(inputs, self.encode(inputs[:, :3]))

    def encode(self, image: Tensor, merged: Tensor | None = None) -> Tensor:
        """Features of the patches of normalized images, (B,3,H,W) -> (B,h*w,2C), without gradient.

        They are from the last two of four evenly spaced blocks of the backbone.

        Args:
            merged: numbers of the patches that share a token, (n,4). A single patch is repeated. None: each patch has
                a token of its own.
        """
        with torch.no_grad():
            if merged is None:
                tokens = [_tokens(feature) for feature in self.backbone.encoder(image)[-2:]]
            else:
                tokens = self._encode_merged(image, merged)
        return torch.cat([F.layer_norm(feature, feature.shape[-1:]) for feature in tokens], dim=-1)

    def _encode_merged(self, image: Tensor, merged: Tensor) -> list[Tensor]:
        """The backbone with fewer tokens. Its time grows faster than their number."""
        encoder: Any = self.backbone.encoder
        model, last = encoder.model, encoder.feature_info.out_indices[-2:]
        prefix, patches = model._pos_embed(model.patch_embed(image)).split_with_sizes(
            [model.num_prefix_tokens, image.shape[-2] // PATCH * (image.shape[-1] // PATCH)], dim=1
        )
        numbers = torch.arange(merged.shape[0], device=merged.device)[:, None].expand(-1, 4)
        token_of = torch.zeros_like(patches[0, :, 0], dtype=torch.int64).scatter(0, merged.flatten(), numbers.flatten())
        tokens = torch.cat([prefix, patches[:, merged].mean(2)], dim=1)
        features = []
        for number, block in enumerate(model.blocks):
            tokens = block(tokens)
            if number in last:
                features.append(tokens[:, model.num_prefix_tokens :][:, token_of])
        return features

    def segment(
        self,
        inputs: Tensor,
        features: Tensor,
        clicks: Tensor | None = None,
        memory: Memory | None = None,
        detected: Tensor | None = None,
        task: Tensor | None = None,
    ) -> RefinerOutput:
        """Segments the object that a mask, clicks or the memory show.

        Args:
            inputs: normalized images with a mask from -1 to 1, (B,4,H,W). The mask is 0 where it is unknown.
            features: of the images, from :meth:`encode`.
            clicks: (B,1,H,W): 1 at clicks on the object, -1 at clicks beside it, and 0 elsewhere.
            memory: earlier frames with the object.
            detected: the head's map of a subject, from 0 to 1, (B,1,h,w) of any size. None: 0.
            task: a :class:`Task` for each image, (B,). None: the first one.
        """
        detected = torch.zeros_like(inputs[:, 3:]) if detected is None else _resize_like(detected, inputs)
        mask = self.mask(inputs[:, 3:]) + self.detected(detected)
        size = (mask.shape[-2], mask.shape[-1])
        tasks = F.pad(self.tasks, (0, 0, 1, 0))[:, None]
        tokens = self.project(features) + _tokens(mask) + (tasks[0] if task is None else tasks[task])
        if clicks is not None:
            tokens = tokens + _tokens(self.clicks(clicks))
            tokens = tokens + self.around_clicks(_click_features(last_block(features), clicks))
        if memory is not None:
            tokens = tokens + self.recall(self._read(memory, last_block(features)))
        for neighbors, block in zip(self.neighbors, self.blocks, strict=True):
            tokens = block(tokens + _tokens(neighbors(_feature_map(tokens, size))))
        tokens = self.norm(tokens)
        objects = F.pixel_shuffle(_feature_map(self.enlarge(tokens), size), 2)
        fine = self.stride2(inputs)
        detail = self.stride4(fine)
        detail = self.merge4(torch.cat([detail, _resize_like(objects, detail)], dim=1))
        fine = self.merge2(torch.cat([fine, _resize_like(self.narrow(detail), fine)], dim=1))
        logits, patches = self.last(fine), self.patches(tokens)
        scores = self._score(tokens, patches.detach().sigmoid(), logits.detach().float().sigmoid().flatten(1))
        return RefinerOutput(logits, _feature_map(patches, size), scores)

    def _score(self, tokens: Tensor, patches: Tensor, pixels: Tensor) -> Tensor:
        """Logits (B,2) of the scores, from *tokens* (B,n,C) and the probabilities of *patches* (B,n,1) and *pixels*.

        Without training, both scores are the mean probability in the mask.
        """
        mask = (pixels > 0.5).float()
        area, shared = mask.sum(1), (mask * pixels).sum(1)
        shares = torch.stack([shared / (area + 1), shared / (pixels.sum(1) + 1), mask.mean(1)], dim=1)
        logits = shares.logit(1e-3)
        of_object = (patches * tokens).sum(1) / (patches.sum(1) + 1e-3)
        return logits[:, :1] + self.scores(torch.cat([tokens.mean(1), of_object, logits], dim=1))

    def _read(self, memory: Memory, features: Tensor) -> Tensor:
        """Masks of the patches in the memory that are similar to those with *features* (B,n,C), in three readings.

        A patch that is like none in the memory reads zeros, because an empty patch with similarity 0 always is in it.
        """
        keys, earlier_keys = (F.normalize(self.key(x), dim=-1) for x in (features, memory.features))
        similarity = F.pad(keys @ earlier_keys.transpose(1, 2), (0, 1))
        values = F.pad(F.pad(2 * memory.masks - 1, (0, 1), value=1.0), (0, 0, 0, 1))
        readings = [(factor * similarity).softmax(-1) @ values for factor in self.sharpness]
        return torch.cat(readings, dim=-1)

    def normalize(self, inputs: Tensor) -> Tensor:
        """Normalizes images with masks: uint8 (...,4,H,W) -> float32."""
        image, mask = inputs[..., :3, :, :], inputs[..., 3:, :, :]
        return torch.cat([normalize(image, self.config), mask.float() / 127.5 - 1], dim=-3)


def last_block(features: Tensor) -> Tensor:
    """The part (...,C) of the *features* (...,2C) of patches that is of the last block."""
    return features[..., features.shape[-1] // 2 :]


def patch_masks(mask: Tensor) -> Tensor:
    """The object's share of each quarter of a patch. A mask from 0 to 1, (B,1,H,W) -> (B,h*w,4)."""
    return _tokens(F.pixel_unshuffle(F.avg_pool2d(mask, PATCH // 2), 2))


def _click_features(features: Tensor, clicks: Tensor) -> Tensor:
    """How similar and how near each patch is to the clicks of both kinds. (B,h*w,C) and (B,1,H,W) -> (B,h*w,4).

    A click marks one patch only, but changes the mask of a whole object.
    """
    clicked = F.max_pool2d(torch.cat([clicks, -clicks], dim=1).relu(), PATCH)
    keys = F.normalize(features, dim=-1)
    similar = keys @ F.normalize(clicked.flatten(2) @ keys, dim=-1).transpose(1, 2)
    near = F.avg_pool2d(F.pad(F.max_pool2d(clicked, 5, 1, 2), (2, 2, 2, 2)), 5, 1)
    return _CLICK_GAIN * torch.cat([similar, _tokens(near)], dim=-1)


def _convolutions(inputs: int, outputs: int, stride: int = 1) -> nn.Sequential:
    """Two convolutions, (B,inputs,H,W) -> (B,outputs,H/stride,W/stride)."""
    return nn.Sequential(
        conv_bn(inputs, outputs, stride=stride), nn.ReLU(inplace=True), conv_bn(outputs, outputs), nn.ReLU(inplace=True)
    )


def _tokens(feature_map: Tensor) -> Tensor:
    """(B,C,h,w) -> (B,h*w,C)."""
    return feature_map.flatten(2).transpose(1, 2)


def _feature_map(tokens: Tensor, size: tuple[int, int]) -> Tensor:
    """(B,h*w,C) -> (B,C,h,w), with *size* (h,w)."""
    return tokens.transpose(1, 2).reshape(len(tokens), -1, *size)


def _resize_like(x: Tensor, other: Tensor) -> Tensor:
    return F.interpolate(x, size=other.shape[-2:], mode="bilinear")
