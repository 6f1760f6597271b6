"""GMFlow's network with one refinement step: encoder, transformer, matching and propagation.

Source: Xu et al., "GMFlow: Learning Optical Flow via Global Matching", CVPR 2022 (arXiv 2111.13680). Parameters have
the names of the published files, so these load without conversion.

Maps are (B,C,H,W). Flow is (B,2,H,W) in cells of its map, (u, v), u to the right and v downwards.
"""

import math
from collections.abc import Iterator, Sequence

import torch
from torch import Tensor, nn
from torch.nn import functional
from torchvision.models.optical_flow.raft import grid_sample, make_coords_grid, upsample_flow

from gsanet.model.config import IMAGENET_MEAN, IMAGENET_STD
from gsanet.utils.device import autocast

_FACTOR = 4
"""Stride of the finer features."""

_CELLS = 2**25
"""Maximum entries of a correlation matrix in memory. Larger matrices are computed in blocks of rows."""

_APART = -100.0
"""Mask value for cells that are adjacent only because shifted windows wrap around. Same as in training."""


class _Block(nn.Module):
    """Residual block with two convolutions."""

    def __init__(self, in_channels: int, out_channels: int, stride: int) -> None:
        super().__init__()
        self.conv1 = nn.Conv2d(in_channels, out_channels, 3, stride, 1, bias=False)
        self.conv2 = nn.Conv2d(out_channels, out_channels, 3, 1, 1, bias=False)
        self.norm = nn.InstanceNorm2d(out_channels)
        self.downsample = nn.Sequential()
        if stride != 1 or in_channels != out_channels:
            self.downsample = nn.Sequential(
                nn.Conv2d(in_channels, out_channels, 1, stride), nn.InstanceNorm2d(out_channels)
            )

    def forward(self, maps: Tensor) -> Tensor:
        shortcut: Tensor = self.downsample(maps)
        inner = self.norm(self.conv1(maps)).relu()
        residual: Tensor = self.norm(self.conv2(inner)).relu()
        return (shortcut + residual).relu()


class _Encoder(nn.Module):
    """Encoder: images (B,3,H,W) -> features at strides 8 and 4."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        widths = (channels // 2, channels // 4 * 3, channels)
        self.conv1 = nn.Conv2d(3, widths[0], 7, 2, 3, bias=False)
        self.norm = nn.InstanceNorm2d(widths[0])
        self.layer1 = nn.Sequential(_Block(widths[0], widths[0], 1), _Block(widths[0], widths[0], 1))
        self.layer2 = nn.Sequential(_Block(widths[0], widths[1], 2), _Block(widths[1], widths[1], 1))
        self.layer3 = nn.Sequential(_Block(widths[1], widths[2], 1), _Block(widths[2], widths[2], 1))
        self.conv2 = nn.Conv2d(widths[2], channels, 1)
        self.trident_conv = nn.Conv2d(channels, channels, 3, padding=1, bias=False)

    def forward(self, images: Tensor) -> tuple[Tensor, Tensor]:
        maps = self.norm(self.conv1(images)).relu()
        maps = self.conv2(self.layer3(self.layer2(self.layer1(maps))))
        # One kernel has both strides, as in TridentNet.
        return functional.conv2d(maps, self.trident_conv.weight, stride=2, padding=1), self.trident_conv(maps)


class _Attention(nn.Module):
    """Single-head attention of *source* to *target* within each window, with an optional MLP after it."""

    def __init__(self, channels: int, *, with_mlp: bool) -> None:
        super().__init__()
        self.q_proj, self.k_proj, self.v_proj, self.merge = (
            nn.Linear(channels, channels, bias=False) for _ in range(4)
        )
        self.norm1 = nn.LayerNorm(channels)
        self.with_mlp = with_mlp
        if with_mlp:
            self.mlp = nn.Sequential(
                nn.Linear(2 * channels, 8 * channels, bias=False),
                nn.GELU(),
                nn.Linear(8 * channels, channels, bias=False),
            )
            self.norm2 = nn.LayerNorm(channels)

    def forward(self, source: Tensor, target: Tensor, mask: Tensor | None) -> Tensor:
        """Two tensors (B,windows,L,C) -> (B,windows,L,C). *mask* (windows,L,L) is added to the scores."""
        query, key, value = self.q_proj(source), self.k_proj(target), self.v_proj(target)
        mask = None if mask is None else mask.to(query.dtype)
        message: Tensor = self.norm1(self.merge(functional.scaled_dot_product_attention(query, key, value, mask)))
        if self.with_mlp:
            message = self.norm2(self.mlp(torch.cat([source, message], -1)))
        return source + message


class _Layer(nn.Module):
    """Transformer layer: self-attention of each image, then cross-attention to the other."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.self_attn = _Attention(channels, with_mlp=False)
        self.cross_attn_ffn = _Attention(channels, with_mlp=True)

    def forward(self, windows: Tensor, mask: Tensor | None) -> Tensor:
        other = windows.roll(len(windows) // 2, 0)  # swaps the two halves of the batch
        return self.cross_attn_ffn(self.self_attn(windows, windows, mask), other, mask)


class _Transformer(nn.Module):
    """Transformer over the features of both images. The batch holds all first images, then all second ones."""

    def __init__(self, channels: int, layers: int) -> None:
        super().__init__()
        self.layers = nn.ModuleList(_Layer(channels) for _ in range(layers))

    def forward(self, maps: Tensor, count: int) -> Tensor:
        """Maps (2B,C,H,W) -> (2B,C,H,W), with *count* windows per side. Every other layer shifts them by half a
        window."""
        height, width = maps.shape[2:]
        shift_y, shift_x = height // count // 2, width // count // 2
        tokens = maps.permute(0, 2, 3, 1)
        mask = window_mask(height, width, count, tokens) if count > 1 else None
        for index, layer in enumerate(self.layers):
            shifted = count > 1 and index % 2 == 1
            if shifted:
                tokens = tokens.roll((-shift_y, -shift_x), (1, 2))
            tokens = join(layer(split(tokens, count), mask if shifted else None), height, width)
            if shifted:
                tokens = tokens.roll((shift_y, shift_x), (1, 2))
        return tokens.permute(0, 3, 1, 2).contiguous()


class _Propagation(nn.Module):
    """Propagates flow to occluded cells, by attention between similar features."""

    def __init__(self, channels: int) -> None:
        super().__init__()
        self.q_proj, self.k_proj = nn.Linear(channels, channels), nn.Linear(channels, channels)

    def everywhere(self, features: Tensor, flow: Tensor) -> Tensor:
        query = _each_cell(self.q_proj, features)
        # The key is computed from the query, as in the training of the weights.
        return attend(query, _each_cell(self.k_proj, query), flow)

    def nearby(self, features: Tensor, flow: Tensor) -> Tensor:
        """Attention to the cell and its eight neighbors. Outside the map, score and flow are zero."""
        query, key = (_each_cell(projection, features) for projection in (self.q_proj, self.k_proj))
        scores = [(query * neighbor).sum(1, keepdim=True) for neighbor in neighbors(key, 1)]
        attention = (torch.cat(scores, 1) * features.shape[1] ** -0.5).softmax(1)
        return torch.stack([attention[:, i, None] * neighbor for i, neighbor in enumerate(neighbors(flow, 1))]).sum(0)


class GMFlow(nn.Module):
    """Computes flow between two images at two scales. The defaults are those of the published files."""

    def __init__(self, channels: int = 128, layers: int = 6) -> None:
        super().__init__()
        self.backbone = _Encoder(channels)
        self.transformer = _Transformer(channels, layers)
        self.feature_flow_attn = _Propagation(channels)
        self.upsampler = nn.Sequential(
            nn.Conv2d(2 + channels, 2 * channels, 3, 1, 1), nn.ReLU(), nn.Conv2d(2 * channels, 9 * _FACTOR**2, 1)
        )

    def forward(
        self, first: Tensor, second: Tensor, windows: Sequence[int] = (2, 8), lower: torch.dtype | None = None
    ) -> Tensor:
        """Two RGB images (B,3,H,W) in [0, 1] -> flow (B,2,H,W) in pixels, from *first* to *second*.

        Args:
            windows: number of transformer windows along each side, at stride 8 and at stride 4. Feature sides must be
                multiples of it, and windows have at least four cells along each side.
            lower: precision of encoder and transformer. Matching is always float32: in bfloat16 the flow was 0.2 to 0.4
                pixels off on average (DAVIS, 384x224). With only encoder and transformer in bfloat16, it was 0.01 to
                0.05.
        """
        both = torch.cat([first, second])
        mean, std = (both.new_tensor(values).view(1, 3, 1, 1) for values in (IMAGENET_MEAN, IMAGENET_STD))
        with autocast(both.device, lower):
            coarse, fine = self.backbone((both - mean) / std)
        features, other_features = self._aware(coarse.float(), windows[0], lower)
        flow = self.feature_flow_attn.everywhere(features, match_everywhere(features, other_features))

        flow = functional.interpolate(flow, scale_factor=2, mode="bilinear", align_corners=True) * 2
        features, other_features = fine.float().chunk(2)
        features, other_features = self._aware(torch.cat([features, warp(other_features, flow)]), windows[1], lower)
        flow = self.feature_flow_attn.nearby(features, flow + match_nearby(features, other_features, radius=4))
        return upsample_flow(flow, self.upsampler(torch.cat([flow, features], 1)), _FACTOR)

    def _aware(self, maps: Tensor, count: int, lower: torch.dtype | None) -> tuple[Tensor, Tensor]:
        """Features of both images after position encoding and transformer."""
        height, width = (side // count for side in maps.shape[2:])
        maps = maps + positions(height, width, maps.shape[1], maps).repeat(1, 1, count, count)
        with autocast(maps.device, lower):
            maps = self.transformer(maps, count)
        features, other_features = maps.float().chunk(2)
        return features, other_features


def _each_cell(linear: nn.Module, maps: Tensor) -> Tensor:
    """Applies a linear layer to the channels of every cell."""
    return linear(maps.permute(0, 2, 3, 1)).permute(0, 3, 1, 2)


def positions(height: int, width: int, channels: int, like: Tensor) -> Tensor:
    """Sine position encoding, (1,C,H,W): half of the channels for the row, half for the column.

    Positions are relative to the side. In a window of half the size, all values vary twice as fast. Windows much
    smaller than those of training therefore mislead the matching (:func:`gsanet.compat.flow_gmflow.windows`).
    """
    half = channels // 2
    frequencies = 10000 ** (-torch.arange(0, half, 2, device=like.device, dtype=torch.float32) / half)

    def waves(count: int) -> Tensor:
        phase = torch.arange(1, count + 1, device=like.device, dtype=torch.float32) * (2 * math.pi / (count + 1e-6))
        angle = phase[None] * frequencies[:, None]
        return torch.stack([angle.sin(), angle.cos()], 1).flatten(0, 1)  # sine and cosine alternate

    rows = waves(height)[:, :, None].expand(half, height, width)
    columns = waves(width)[:, None].expand(half, height, width)
    return torch.cat([rows, columns])[None].to(like.dtype)


def split(tokens: Tensor, count: int) -> Tensor:
    """Splits maps into windows, (B,H,W,C) -> (B,count*count,L,C), row by row. Each window has L cells."""
    batch, height, width, channels = tokens.shape
    grid = tokens.reshape(batch, count, height // count, count, width // count, channels)
    return grid.transpose(2, 3).reshape(batch, count * count, -1, channels)


def join(windows: Tensor, height: int, width: int) -> Tensor:
    """Inverse of :func:`split`."""
    batch, squared, _, channels = windows.shape
    count = math.isqrt(squared)
    grid = windows.reshape(batch, count, count, height // count, width // count, channels)
    return grid.transpose(2, 3).reshape(batch, height, width, channels)


def window_mask(height: int, width: int, count: int, like: Tensor) -> Tensor:
    """Attention mask of windows shifted by half their size, (count*count,L,L). It is added to the scores.

    The shift wraps around. The last window of a row therefore contains cells of both borders, which must not attend to
    each other.
    """

    def sections(side: int) -> Tensor:
        window = side // count
        index = torch.arange(side, device=like.device)
        return (index >= side - window).long() + (index >= side - window // 2).long()

    label = sections(height)[:, None] * 3 + sections(width)[None]
    label = split(label[None, :, :, None], count)[0, :, :, 0]
    separate = label[:, :, None] != label[:, None, :]
    return torch.zeros(separate.shape, device=like.device, dtype=like.dtype).masked_fill_(separate, _APART)


def attend(query: Tensor, key: Tensor, value: Tensor) -> Tensor:
    """Global softmax attention in bounded memory: (B,C,H,W) twice and (B or 1,D,H,W) -> (B,D,H,W)."""
    _, channels, height, width = query.shape
    queries = query.flatten(2).transpose(1, 2) * channels**-0.5
    keys = key.flatten(2)
    values = value.flatten(2).transpose(1, 2)
    block_size = max(1, _CELLS // (len(queries) * height * width))
    blocks = [torch.softmax(block @ keys, dim=-1) @ values for block in queries.split(block_size, dim=1)]
    return torch.cat(blocks, dim=1).transpose(1, 2).reshape(len(query), -1, height, width)


def match_everywhere(first: Tensor, second: Tensor) -> Tensor:
    """Global matching: expected position of each cell in the other map, minus its own position."""
    coordinates: Tensor = make_coords_grid(len(first), *first.shape[2:], first.device)
    return attend(first, second, coordinates) - coordinates


def match_nearby(first: Tensor, second: Tensor, radius: int) -> Tensor:
    """Local matching: expected displacement within *radius* cells. Positions outside the map are excluded."""
    scale = first.shape[1] ** -0.5
    inside = first.new_ones(1, 1, *first.shape[2:])
    scores = []
    for shifted, valid in zip(neighbors(second, radius), neighbors(inside, radius), strict=True):
        scores.append(((first * shifted).sum(1, keepdim=True) * scale).masked_fill(valid == 0, -1e9))
    probability = torch.cat(scores, 1).softmax(1)
    return torch.einsum("bnhw,nc->bchw", probability, probability.new_tensor(list(offsets(radius))))


def offsets(radius: int) -> Iterator[tuple[int, int]]:
    """Offsets (x, y) of the neighbors, in the order of :func:`neighbors`."""
    side = range(-radius, radius + 1)
    return ((x, y) for y in side for x in side)


def neighbors(maps: Tensor, radius: int) -> Iterator[Tensor]:
    """Yields the map shifted by each offset, row by row. Cells outside the map are zero."""
    height, width = maps.shape[2:]
    padded = functional.pad(maps, (radius,) * 4)
    for x, y in offsets(radius):
        yield padded[:, :, radius + y : radius + y + height, radius + x : radius + x + width]


def warp(maps: Tensor, flow: Tensor) -> Tensor:
    """Warps maps backwards along the flow (bilinear). Cells outside the map are zero."""
    coordinates = make_coords_grid(len(flow), *flow.shape[2:], flow.device) + flow
    return grid_sample(maps, coordinates.permute(0, 2, 3, 1), align_corners=True)
