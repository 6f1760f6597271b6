"""Trains the network for the edges of cut-outs, on objects with known alpha (scenes.py).

    pip install pymatting
    python -m training.matting.train DATA/DUTS_train -o runs/matting

It writes ``matting.onnx``. The package has this file in ``src/gsanet/weights``. Rendered scenes stay in the folder, and
the next run uses them. Training continues from the last checkpoint in the folder.
"""

import argparse
import time
from pathlib import Path

import cv2
import numpy as np
import onnx
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.segment.matting.network import CELL, INPUTS, MULTIPLE, OUTPUTS
from gsanet.utils.types import ImageArray
from training.matting.scenes import draw_sample, render_scenes

GRAINS = 0.7
"""Weight of the error of the gradient of alpha in the loss."""


class MattingNetwork(nn.Module):
    """U-Net that weights simple estimates of alpha in each cell, and corrects the result at each pixel."""

    def __init__(self, fine: int = 24, middle: int = 40, coarse: int = 64) -> None:
        super().__init__()
        self.pixels = nn.Conv2d(3 * CELL**2, fine, 1, bias=False)
        self.stem = nn.Conv2d(CELL**2 + 12, fine, 1)
        sizes = ((fine, middle), (middle, coarse), (coarse, coarse))
        self.down = nn.ModuleList([_block(*size, 3, 2) for size in sizes])
        self.encode = nn.ModuleList([_block(middle, middle), _block(coarse, coarse), _block(coarse, coarse)])
        self.up = nn.ModuleList([nn.Conv2d(coarse, coarse, 1), nn.Conv2d(coarse, middle, 1)])
        self.decode = nn.ModuleList([_block(coarse, coarse), _block(middle, middle)])
        self.split = nn.Conv2d(middle, 4 * fine, 1)
        self.last = nn.Conv2d(fine, 7 + CELL**2, 1)
        nn.init.zeros_(self.last.weight)
        bias = torch.tensor([1, 0.5, 0] + [0.0] * (4 + CELL**2))  # more contrast than the estimates
        self.last.bias = nn.Parameter(bias)

    def forward(self, image: Tensor, probability: Tensor) -> tuple[Tensor, Tensor]:
        """Alpha as a function of color: slope and intercept of each cell (N,h,w,4), and corrections (N,4h,4w).

        Args:
            image: (N,4h,4w,3), 0 to 255.
            probability: (N,1,h,w)
        """
        pixels = _to_cells(image).float() / 255
        with torch.no_grad():
            features, estimates = _estimate(pixels, probability)
        x = torch.relu(self.pixels(pixels) + self.stem(features))
        levels = [x]
        for down, encode in zip(self.down, self.encode, strict=True):
            x = down(x)
            x = x + encode(x)
            levels.append(x)
        for up, decode, level in zip(self.up, self.decode, levels[-2:0:-1], strict=True):
            x = level + F.interpolate(up(x), size=level.shape[2:], mode="nearest")
            x = x + decode(x)
        x = torch.relu(levels[0] + _pixel_shuffle(self.split(x), 2))
        weights, change, corrections = self.last(x).split([3, 4, CELL**2], 1)
        coefficients = change + sum(weights[:, i : i + 1] * estimate for i, estimate in enumerate(estimates))
        return coefficients.permute(0, 2, 3, 1), _pixel_shuffle(corrections, CELL)[:, 0]


def _to_cells(image: Tensor) -> Tensor:
    """Colors of the 16 pixels of each cell (N,48,h,w)."""
    count, height, width = len(image), image.shape[1] // CELL, image.shape[2] // CELL
    # Two transpositions of long rows are faster than one of single pixels.
    rows = image.reshape(count, height, CELL, width * CELL * 3).transpose(1, 2)
    return rows.reshape(count, CELL, height * width, CELL * 3).transpose(2, 3).reshape(count, -1, height, width)


def _pixel_shuffle(values: Tensor, factor: int) -> Tensor:
    """Like :func:`torch.nn.functional.pixel_shuffle`. In ONNX Runtime, two transpositions are faster."""
    count, _, height, width = values.shape
    rows = values.reshape(-1, factor, height * width).transpose(1, 2).reshape(-1, factor, height, width * factor)
    return rows.transpose(1, 2).reshape(count, -1, height * factor, width * factor)


def _estimate(pixels: Tensor, probability: Tensor) -> tuple[Tensor, list[Tensor]]:
    """Features of the cells (N,C,h,w), and the coefficients of three estimates of alpha (N,4,h,w).

    These are the place of a color between those of object and background, the guided filter, and the probability.
    """
    cells = F.conv2d(pixels, torch.eye(3).repeat(1, CELL**2)[..., None, None] / CELL**2)  # faster than mean()
    foreground, background = _near_colors(cells, probability)
    between = _between(foreground, background)
    start = ((probability - 0.5) * 4 + 0.5).clamp(0, 1)
    red, green, blue = torch.split(cells, 1, 1)
    moments = torch.cat([cells, cells * red, cells[:, 1:] * green, blue * blue, start, start * cells], 1)
    pooled = F.avg_pool2d(torch.cat([moments, cells], 1), 2)[:, :-3]  # ONNX Runtime is faster with 16 channels
    filtered = F.interpolate(_local_fit(pooled), scale_factor=2, mode="bilinear")
    fine = (between[:, None, :3] * torch.unflatten(pixels, 1, (-1, 3))).sum(2) + between[:, 3:]
    rough = [(m[:, :3] * cells).sum(1, keepdim=True) + m[:, 3:] for m in (between, filtered)]
    contrast = (foreground - background).square().sum(1, keepdim=True).sqrt()
    alphas = torch.cat([fine, *rough], 1).clamp(-1, 2)
    unused = torch.zeros_like(cells[:, :2])  # ONNX Runtime is faster with a multiple of four channels
    features = torch.cat([alphas, foreground, background, contrast, probability, unused], 1)
    return features, [between, filtered, torch.cat([torch.zeros_like(cells), probability], 1)]


def _local_fit(moments: Tensor, epsilon: float = 1e-3) -> Tensor:
    """Guided filter (He, Sun and Tang, ECCV 2010): slope and intercept of alpha in windows of 3x3 cells (N,4,h,w).

    Args:
        moments: color, products of two channels, alpha, and its products with the color (N,13,h,w).
        epsilon: variance of color below which there is no edge.
    """
    x, y, z, xx, xy, xz, yy, yz, zz, alpha, *products = torch.split(_blur(moments), 1, 1)
    a, b, c = xx - x * x + epsilon, xy - x * y, xz - x * z
    d, e, f = yy - y * y + epsilon, yz - y * z, zz - z * z + epsilon
    p, q, r = (product - color * alpha for product, color in zip(products, (x, y, z), strict=True))
    # Closed-form inverse of [[a, b, c], [b, d, e], [c, e, f]]
    g, h, i = d * f - e * e, c * e - b * f, b * e - c * d
    j, k, m = a * f - c * c, b * c - a * e, a * d - b * b
    slope = [g * p + h * q + i * r, h * p + j * q + k * r, i * p + k * q + m * r]
    slope = [value / (a * g + b * h + c * i) for value in slope]
    return _blur(torch.cat([*slope, alpha - slope[0] * x - slope[1] * y - slope[2] * z], 1))


def _blur(values: Tensor) -> Tensor:
    """Mean of 3x3 cells. In ONNX Runtime, sums are faster than pooling."""
    values = F.pad(values, (1, 1, 1, 1), mode="replicate")
    rows = values[..., :-2, :] + values[..., 1:-1, :] + values[..., 2:, :]
    return (rows[..., :-2] + rows[..., 1:-1] + rows[..., 2:]) / 9


def _block(inputs: int, outputs: int, side: int = 3, stride: int = 1) -> nn.Module:
    convolution = nn.Conv2d(inputs, outputs, side, stride, side // 2, bias=False)
    return nn.Sequential(convolution, nn.BatchNorm2d(outputs), nn.ReLU())


def _near_colors(cells: Tensor, probability: Tensor) -> tuple[Tensor, Tensor]:
    """Mean colors of object and background around each cell (N,3,h,w). The area grows with the distance."""
    weights = torch.cat([probability, 1 - probability]).square().square()
    sums = [torch.cat([torch.cat([cells, cells]) * weights, weights], 1)]
    for _ in range(4):
        sums.append(F.avg_pool2d(sums[-1], 2))
    total = sums[-1] + 1e-5
    for level in sums[-2::-1]:
        total = level + 0.03 * F.interpolate(total / total[:, 3:], size=level.shape[2:], mode="nearest")
    foreground, background = (total[:, :3] / total[:, 3:]).chunk(2)
    return foreground, background


def _between(foreground: Tensor, background: Tensor) -> Tensor:
    """Slope and intercept of alpha between two colors (N,4,h,w)."""
    difference = foreground - background
    slope = difference / (difference.square().sum(1, keepdim=True) + 4e-3)
    return torch.cat([slope, -(slope * background).sum(1, keepdim=True)], 1)


def draw_batch(rng: np.random.Generator, scenes: list[ImageArray], count: int) -> tuple[Tensor, ...]:
    """Images (N,H,W,4), probabilities (N,1,h,w), alpha and the weights of its pixels (N,H,W)."""
    samples = (draw_sample(rng, scenes) for _ in range(count))
    images, probabilities, alphas, weights = (torch.from_numpy(np.stack(v)) for v in zip(*samples, strict=True))
    return images, probabilities[:, None], alphas / 255, weights


def alpha_of(network: nn.Module, image: Tensor, probability: Tensor) -> Tensor:
    """Alpha (N,H,W) of images (N,H,W,4), whose last channel is 255."""
    coefficients, corrections = network(image[..., :3], probability)
    coefficients = F.interpolate(coefficients.permute(0, 3, 1, 2), scale_factor=CELL, mode="bilinear")
    return (coefficients.permute(0, 2, 3, 1) * image / 255).sum(3) + corrections


def loss_of(
    network: nn.Module, image: Tensor, probability: Tensor, truth: Tensor, weights: Tensor
) -> tuple[Tensor, Tensor]:
    """The loss, and the mean error of alpha near the outline."""
    alpha = alpha_of(network, image, probability)
    clipped = alpha.clamp(0, 1)
    difference = clipped - truth
    near = weights > 1
    error = (difference.abs() * near).sum() / near.sum()
    # Clipped values have no gradient of their own.
    outside = (alpha - clipped).abs().clamp(max=1)
    # Errors that differ between neighbors show as grains.
    grains = sum(
        (difference.diff(dim=axis).abs() * weights.narrow(axis, 1, weights.shape[axis] - 1)).sum() for axis in (1, 2)
    )
    return (((difference.abs() + 0.05 * outside) * weights).sum() + GRAINS * grains) / near.sum(), error


def load_exported(network: nn.Module, file: Path) -> None:
    """Copies the weights of an ONNX file into the network. Biases replace its batch norms, as in the file."""
    for block in network.modules():
        if isinstance(block, nn.Sequential):
            block[0].bias, block[1] = block[1].bias, nn.Identity()
    constants = {t.name.replace("weight_bias", "bias"): t for t in onnx.load(file).graph.initializer}
    network.load_state_dict(
        {name: torch.tensor(onnx.numpy_helper.to_array(constants[name])) for name in network.state_dict()}
    )


def train(network: nn.Module, scenes: list[ImageArray], steps: int, peak_lr: float, checkpoint: Path) -> None:
    """Trains the network, and prints the mean error of alpha. The learning rate falls in the last 70 % of the steps."""
    optimizer = torch.optim.AdamW(network.parameters(), peak_lr, weight_decay=1e-3)
    first, total, start = 0, 0.0, time.time()
    if checkpoint.is_file():
        state = torch.load(checkpoint)
        network.load_state_dict(state["network"])
        optimizer.load_state_dict(state["optimizer"])
        first = state["step"]
    rng = np.random.default_rng(first)
    for step in range(first + 1, steps + 1):
        optimizer.param_groups[0]["lr"] = peak_lr * min(1, step / 200, (steps - step + 1) / (0.7 * steps))
        loss, error = loss_of(network, *draw_batch(rng, scenes, 16))
        optimizer.zero_grad()
        torch.autograd.backward(loss)
        nn.utils.clip_grad_norm_(network.parameters(), 1.0)
        optimizer.step()
        total += error.item()
        if step % 200 == 0:
            print(f"step {step}: error {total / 200:.4f}, {time.time() - start:.0f} s", flush=True)
            total = 0.0
            torch.save({"network": network.state_dict(), "optimizer": optimizer.state_dict(), "step": step}, checkpoint)


def export(network: nn.Module, file: Path) -> None:
    """Writes the ONNX file."""
    height, width = torch.export.Dim("height", min=1), torch.export.Dim("width", min=1)
    image = torch.zeros(1, 2 * CELL * MULTIPLE, 3 * CELL * MULTIPLE, 3, dtype=torch.uint8)
    example = (image, torch.zeros(1, 1, 2 * MULTIPLE, 3 * MULTIPLE))
    sizes = tuple({axis: n * height, axis + 1: n * width} for axis, n in ((1, CELL * MULTIPLE), (2, MULTIPLE)))
    program = torch.onnx.export(
        network.eval(), example, dynamo=True, dynamic_shapes=sizes, input_names=list(INPUTS),
        output_names=list(OUTPUTS), external_data=False, verbose=False,
    )  # fmt: skip
    assert program is not None  # only the old exporter returns None
    for node in program.model.graph.all_nodes():
        node.metadata_props.clear()  # source locations
    program.save(str(file))


def main() -> None:
    """Renders scenes, trains and exports."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with images and masks")
    parser.add_argument("--out", "-o", type=Path, required=True)
    parser.add_argument("--objects", type=int, default=5000)
    parser.add_argument("--steps", type=int, default=42000)
    parser.add_argument("--lr", type=float, default=3e-3, help="peak learning rate")
    parser.add_argument("--pretrained", type=Path, help="ONNX file to start from")
    arguments = parser.parse_args()
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)  # denormal numbers are ten times slower
    cv2.setNumThreads(1)
    torch.manual_seed(0)
    scenes = list(render_scenes(arguments.data, arguments.out / "scenes", arguments.objects))
    network = MattingNetwork()
    if arguments.pretrained:
        load_exported(network, arguments.pretrained)
    network.to(memory_format=torch.channels_last)
    train(network, scenes, arguments.steps, arguments.lr, arguments.out / "checkpoint.pt")
    export(network, arguments.out / "matting.onnx")


if __name__ == "__main__":
    main()
