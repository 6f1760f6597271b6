"""The propagation network. :mod:`gsanet.segment.propagation.network` runs its ONNX files."""

from collections.abc import Sequence
from itertools import pairwise

import timm
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.model.backbone import Backbone
from gsanet.model.network import full_precision
from gsanet.segment.propagation.inputs import CHANNELS, KEY_MASK
from gsanet.segment.propagation.memory import CELLS, STRIDE

BACKBONE = "tf_efficientnet_lite2"

FEATURE_CHANNELS = (24, 48, 120)
"""Of the encoder at strides 4, 8 and 16."""

_STAGES = 5
"""Of the backbone, up to stride 16."""

POSITION_UNIT = 160
"""Pixels that count as a distance of 1 between cells, before training."""

_MATCHES = 7
"""Channels of the result of :class:`Matcher`."""


class FrozenEncoder(nn.Module):
    """An EfficientNet-Lite2 *backbone* up to stride 16. The features of each cell have a root mean square of 1."""

    def __init__(self, backbone: Backbone) -> None:
        super().__init__()
        # With symmetric padding, ONNX Runtime keeps its blocked layout from layer to layer.
        self.stages = timm.create_model(BACKBONE, features_only=True, out_indices=(1, 2, 3), pad_type="")
        self.stages.blocks = self.stages.blocks[:_STAGES]
        tensors = backbone.encoder.state_dict()
        self.stages.load_state_dict({name: tensors[name] for name in self.stages.state_dict()})

    def forward(self, image: Tensor) -> list[Tensor]:
        """Features (N,C,h,w) of an *image* (N,H,W,3) from 0 to 255."""
        levels = (level.float() for level in self.stages(image.permute(0, 3, 1, 2).float() / 127.5 - 1))
        return [level * ((level * level).mean(1, keepdim=True) + 1e-6).rsqrt() for level in levels]


class Matcher(nn.Module):
    """Distance of each cell to the nearest remembered cell of the object, and to that of the background.

    This is the global matching of FEELVOS (Voigtlaender et al., CVPR 2019), with color and position in the embedding.
    """

    def __init__(self, channels: int = 30) -> None:
        super().__init__()
        self.embed = nn.ModuleList([nn.Conv2d(own, channels, 1, bias=False) for own in (*FEATURE_CHANNELS, 3)])
        self.gains = (0.12, 0.12, 0.12, 0.6)  # distances start near 1
        self.position_weight = nn.Parameter(torch.ones(()))

    def forward(self, levels: Sequence[Tensor], memory: Tensor, positions: Tensor) -> Tensor:
        """Distances and their differences (N,7,h,w). The last of the *levels* has the colors of the cells (N,3,h,w)."""
        count, _, height, width = levels[0].shape
        weights = [gain * layer.get_parameter("weight") for gain, layer in zip(self.gains, self.embed, strict=True)]
        fine, middle, coarse, color = (F.conv2d(*pair) for pair in zip(levels, weights, strict=True))
        embedding = fine + color + _enlarge(middle, 2) + _enlarge(coarse, 4)
        rows, columns = (torch.arange(side, device=memory.device) for side in (height, width))
        grid = torch.stack(torch.meshgrid(rows, columns, indexing="ij")[::-1], -1)
        scale = self.position_weight / POSITION_UNIT
        places = (scale * STRIDE * (grid + 0.5)).reshape(1, -1, 2).expand(count, -1, -1)
        queries = torch.cat([embedding.flatten(2).transpose(1, 2), places], -1)
        keys = torch.cat([memory @ torch.cat(weights, 1).flatten(1).T, scale * positions], -1).flatten(1, 3)
        squares = self._nearest(queries, keys).reshape(count, height, width, 4).permute(0, 3, 1, 2)
        distances = (squares.clamp(0, 9) + 0.01).sqrt()
        on_object, beside = distances[:, 0::2], distances[:, 1::2]
        of_both = torch.minimum(*beside.chunk(2, 1)) - torch.minimum(*on_object.chunk(2, 1))
        return torch.cat([4 * of_both, 4 * (beside - on_object), 2 * distances - 1.5], 1)

    def _nearest(self, queries: Tensor, keys: Tensor) -> Tensor:
        """Squared distance (N,n,4) of the *queries* (N,n,C) to the nearest of each quarter of the *keys* (N,m,C)."""
        with torch.no_grad():
            # |q - k|² = |q|² + (q, 1)·(-2k, |k|²)
            left = torch.cat([queries, torch.ones_like(queries[..., :1])], -1)
            right = torch.cat([-2 * keys, (keys * keys).sum(-1, keepdim=True)], -1)
            products = (left @ right.transpose(1, 2)).reshape(queries.shape[0], -1, 4, CELLS)
            if not self.training:
                return products.amin(-1) + (queries * queries).sum(-1, keepdim=True)
            nearest = products.argmin(-1) + CELLS * torch.arange(4 * len(keys), device=keys.device).view(-1, 1, 4)
        chosen = F.embedding(nearest, keys.flatten(0, 1))  # only the nearest key has a gradient
        return (chosen - queries[:, :, None]).square().sum(-1)


class PropagationUNet(nn.Module):
    """U-Net on the aligned frames, the features and their matches. Two gates let it copy the warped maps."""

    def __init__(self, widths: Sequence[int] = (24, 40, 64, 96)) -> None:
        super().__init__()
        pairs = list(pairwise(widths))
        self.matcher = Matcher()
        self.stem = nn.Conv2d(CHANNELS + 1, widths[0], 2, 2)
        self.down = nn.ModuleList([nn.Conv2d(fine, coarse, 3, 2, 1) for fine, coarse in pairs])
        lateral = (FEATURE_CHANNELS[0] + _MATCHES + 1, *FEATURE_CHANNELS[1:])
        self.lateral = nn.ModuleList([nn.Conv2d(*sizes, 1) for sizes in zip(lateral, widths[1:], strict=True)])
        self.encode = nn.ModuleList([_blocks(width, count) for width, count in zip(widths[1:], (1, 1, 3), strict=True)])
        self.up = nn.ModuleList([nn.Conv2d(coarse, fine, 1) for fine, coarse in pairs])
        self.decode = nn.ModuleList([_blocks(width, 1) for width in widths[:-1]])
        self.head = nn.Conv2d(widths[0], 8, 1)
        self.dropout = nn.Dropout2d(0.1)

    def forward(
        self,
        planes: Tensor,
        last: Tensor,
        fine: Tensor,
        middle: Tensor,
        coarse: Tensor,
        memory: Tensor,
        positions: Tensor,
    ) -> tuple[Tensor, Tensor]:
        """Logits of alpha (N,1,H,W), and those of the matches alone (N,1,H/4,W/4).

        The arguments are those of :meth:`gsanet.segment.propagation.network.PropagationNetwork.logits`.
        """
        pixels = torch.cat([planes.float(), 255 * last], 1).contiguous(memory_format=torch.channels_last) / 127.5 - 1
        cells = F.avg_pool2d(pixels, STRIDE)
        with full_precision(pixels):  # bfloat16 would choose other nearest cells
            matches = self.matcher([fine, middle, coarse, cells[:, :3]], memory, positions)
        fine, middle, coarse = (self.dropout(level) for level in (fine, middle, coarse))
        levels = (torch.cat([fine, matches, cells[:, -1:]], 1), middle, coarse)
        head = self._u_net(pixels, levels).float()
        smooth, of_last, of_key = _enlarge(head[:, 4:7].contiguous(), 2).chunk(3, 1)
        key = planes[:, KEY_MASK : KEY_MASK + 1].float() / 255
        copied = of_last.sigmoid() * _logit(last) + of_key.sigmoid() * _logit(key)
        return copied + 2 * smooth + F.pixel_shuffle(head[:, :4], 2), 3 * matches[:, :1]

    def _u_net(self, pixels: Tensor, levels: Sequence[Tensor]) -> Tensor:
        """(N,8,H/2,W/2): four pixels, a logit and two gates. The eighth channel only fills a SIMD block."""
        x, skips = torch.relu(self.stem(pixels)), []
        for level, down, lateral, encode in zip(levels, self.down, self.lateral, self.encode, strict=True):
            skips.append(x)
            x = encode(torch.relu(down(x) + lateral(level)))
        for skip, up, decode in reversed(list(zip(skips, self.up, self.decode, strict=True))):
            x = decode(torch.relu(skip + _enlarge(up(x), 2)))
        return self.head(x)


class _Residual(nn.Conv2d):
    def forward(self, input: Tensor) -> Tensor:
        return torch.relu(input + super().forward(input))


def _blocks(width: int, count: int) -> nn.Module:
    return nn.Sequential(*(_Residual(width, width, 3, padding=1) for _ in range(count)))


def _enlarge(values: Tensor, factor: float) -> Tensor:
    return F.interpolate(values, scale_factor=factor, mode="bilinear")


def _logit(probability: Tensor) -> Tensor:
    return ((probability + 0.02) / (1.02 - probability)).log()
