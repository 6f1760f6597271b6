"""The network for the edges of cut-outs. :mod:`gsanet.segment.matting.network` runs its ONNX file."""

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.segment.matting.network import CELL
from train_networks.matting.estimates import FEATURES, estimate


class MattingNetwork(nn.Module):
    """U-Net that weights simple estimates of alpha in each cell, and corrects the result at each pixel.

    A gate then mixes in the mask, where it is exact.
    """

    def __init__(self, fine: int = 24, middle: int = 40, coarse: int = 64) -> None:
        super().__init__()
        self.pixels = nn.Conv2d(3 * CELL**2, fine, 1, bias=False)
        self.stem = nn.Conv2d(FEATURES, fine, 1)
        self.known = nn.Conv2d(CELL**2 + 1, fine, 1, bias=False)
        sizes = ((fine, middle), (middle, coarse), (coarse, coarse))
        self.down = nn.ModuleList([_block(*size, 3, 2) for size in sizes])
        self.encode = nn.ModuleList([_block(middle, middle), _block(coarse, coarse), _block(coarse, coarse)])
        self.up = nn.ModuleList([nn.Conv2d(coarse, coarse, 1), nn.Conv2d(coarse, middle, 1)])
        self.decode = nn.ModuleList([_block(coarse, coarse), _block(middle, middle)])
        self.split = nn.Conv2d(middle, 4 * fine, 1)
        self.neighbors = nn.Conv2d(fine, fine, 3, padding=1, bias=False)
        self.last = nn.Conv2d(fine, 7 + CELL**2, 1)
        self.gates = nn.Sequential(nn.Conv2d(fine + 1, 16, 1), nn.ReLU(), nn.Conv2d(16, 1, 1))
        for layer in (self.known, self.neighbors, self.last):
            nn.init.zeros_(layer.weight)
        bias = torch.tensor([1, 0.5, 0] + [0.0] * (4 + CELL**2))  # more contrast than the estimates
        self.last.bias = nn.Parameter(bias)

    def forward(self, image: Tensor, probability: Tensor) -> tuple[Tensor, Tensor]:
        """Alpha (N,1,4h,4w), which is not clipped, and its slope in each color (N,h,w,3).

        Args:
            image: (N,4h,4w,3), 0 to 255.
            probability: (N,1,4h,4w)
        """
        # All maps have a channel for each pixel of a cell. ONNX Runtime is slow with large maps of few channels.
        pixels = _to_cells(image).float() / 255
        with torch.no_grad():
            probability = _to_cells(probability.permute(0, 2, 3, 1))
            in_cells, start = _mean(probability), (4 * probability - 1.5).clamp(0, 1)
            features, estimates = estimate(pixels, in_cells)
            known = [probability - in_cells, 4 * _mean(probability * (1 - probability))]
        x = self._u_net(torch.relu(self.pixels(pixels) + self.stem(features) + self.known(torch.cat(known, 1))))
        weights, change, corrections = self.last(x).split([3, 4, CELL**2], 1)
        coefficients = change + sum(weights[:, i : i + 1] * own for i, own in enumerate(estimates))
        products = _enlarge(coefficients[:, :3]) * pixels
        sums = torch.eye(CELL**2, device=image.device).repeat_interleave(3, 1)[..., None, None]
        alpha = F.conv2d(products, sums) + _enlarge(coefficients[:, 3:]) + corrections
        misfit = _mean((start - alpha.detach().clamp(0, 1)).abs())
        of_mask = (2 * self.gates(torch.cat([x, 3 * misfit], 1)) - 3).sigmoid()
        alpha = alpha + _enlarge(of_mask) * (start - alpha)
        return _pixel_shuffle(alpha, CELL), (coefficients[:, :3] * (1 - of_mask)).permute(0, 2, 3, 1)

    def _u_net(self, x: Tensor) -> Tensor:
        levels = [x]
        for down, encode in zip(self.down, self.encode, strict=True):
            x = down(x)
            x = x + encode(x)
            levels.append(x)
        for up, decode, level in zip(self.up, self.decode, levels[-2:0:-1], strict=True):
            x = level + F.interpolate(up(x), size=level.shape[2:], mode="nearest")
            x = x + decode(x)
        x = torch.relu(levels[0] + _pixel_shuffle(self.split(x), 2))
        return torch.relu(x + self.neighbors(x))


def _mean(pixels: Tensor) -> Tensor:
    """Mean of each cell: (N,16,h,w) -> (N,1,h,w)."""
    return F.conv2d(pixels, pixels.new_full((1, CELL**2, 1, 1), 1 / CELL**2))


def _enlarge(cells: Tensor) -> Tensor:
    """Bilinear interpolation at the pixels of each cell: (N,C,h,w) -> (N,16C,h,w)."""
    places = (np.arange(CELL) + 0.5) / CELL - 0.5
    weights = (1 - np.abs(places[:, None] - np.arange(-1, 2))).clip(0)
    kernel = np.einsum("yi,xj,cd->yxcdij", weights, weights, np.eye(cells.shape[1])).reshape(-1, cells.shape[1], 3, 3)
    return F.conv2d(F.pad(cells, (1, 1, 1, 1), mode="replicate"), torch.tensor(kernel.tolist(), device=cells.device))


def _to_cells(image: Tensor) -> Tensor:
    """Values of the 16 pixels of each cell: (N,4h,4w,C) -> (N,16C,h,w)."""
    count, height, width, row = len(image), image.shape[1] // CELL, image.shape[2] // CELL, CELL * image.shape[3]
    # Two transpositions of long rows are faster than one of single pixels.
    rows = image.reshape(count, height, CELL, width * row).transpose(1, 2)
    return rows.reshape(count, CELL, height * width, row).transpose(2, 3).reshape(count, -1, height, width)


def _pixel_shuffle(values: Tensor, factor: int) -> Tensor:
    """Like :func:`torch.nn.functional.pixel_shuffle`. In ONNX Runtime, two transpositions are faster."""
    count, _, height, width = values.shape
    rows = values.reshape(-1, factor, height * width).transpose(1, 2).reshape(-1, factor, height, width * factor)
    return rows.transpose(1, 2).reshape(count, -1, height * factor, width * factor)


def _block(inputs: int, outputs: int, side: int = 3, stride: int = 1) -> nn.Module:
    convolution = nn.Conv2d(inputs, outputs, side, stride, side // 2, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs), nn.ReLU())
