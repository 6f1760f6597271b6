"""Trains the network for the edges of cut-outs, on objects with known alpha (scenes.py).

    pip install pymatting
    python -m training.matting.train DATA/DUTS_train -o runs/matting

It writes ``matting.onnx``. The package has this file in ``src/gsanet/weights``. Rendered scenes stay in the folder, and
the next run uses them. Training continues from the last checkpoint in the folder.
"""

import argparse
import time
from collections.abc import Sequence
from pathlib import Path

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.runtime.allocator import keep_freed_memory
from gsanet.utils.config import config_dataclass, parse_config
from gsanet.utils.files import atomic_write
from gsanet.utils.text_files import parse_toml
from gsanet.utils.types import ImageArray
from training.matting.network import MattingNetwork, export, load_exported
from training.matting.samples import CROP, Pair, draw_pair
from training.matting.scenes import render_scenes

RECIPE = Path(__file__).with_name("recipe.toml")


@config_dataclass
class Recipe:
    """The keys of a recipe."""

    objects: int
    """Scenes, each with one object."""
    steps: int
    pairs: int
    """Pairs of frames in a step."""
    learning_rate: float
    """At its peak. It falls in the last 70 % of the steps."""
    grains: float
    """Weight of errors that differ between neighboring pixels in the loss."""
    detail: float
    """Weight of the error in the amount of detail in each square of 8x8 pixels. Without it, hairs melt together."""
    flicker: float
    """Weight of errors that differ between the two frames."""


def loss_of(network: nn.Module, batch: Sequence[Pair], recipe: Recipe) -> tuple[Tensor, Tensor]:
    """The loss, and three means near the outline: the error of alpha in each frame, and its change between them."""
    images, probabilities, truths, weights, flow, confidence, motion = (
        torch.from_numpy(np.stack(values)) for values in zip(*batch, strict=True)
    )
    masks, confidence = probabilities.chunk(2, 1), confidence[:, None]
    first, _ = network(images[:, 0], masks[0], torch.zeros_like(masks[0]), torch.zeros_like(confidence))
    second, _ = network(images[:, 1], masks[1], _warp(first.detach().clamp(0, 1), flow), confidence)
    alpha = torch.cat([first, second], 1)
    difference = alpha.clamp(0, 1) - truths
    # Clipped values have no gradient of their own.
    errors = (difference.abs() + 0.05 * (alpha - alpha.clamp(0, 1)).abs().clamp(max=1)) * weights
    grains = sum((difference.diff(dim=axis).abs() * weights.narrow(axis, 1, CROP - 1)).sum() for axis in (2, 3))
    steps = (values.diff(dim=axis).abs() for axis in (2, 3) for values in (alpha.clamp(0, 1), truths))
    down, true_down, across, true_across = (F.avg_pool2d(own, 8, ceil_mode=True) for own in steps)
    detail = 64 * (((down - true_down).abs() + (across - true_across).abs()) * -F.max_pool2d(-weights, 8)).sum()
    change = (difference[:, 1:] - _warp(difference[:, :1], motion[:, None, None])).abs()
    flicker = change * weights[:, 1:] * _warp(torch.ones_like(change), motion[:, None, None], "zeros")
    near = weights > 1
    loss = (
        errors.sum() + recipe.grains * grains + recipe.detail * detail + 2 * recipe.flicker * flicker.sum()
    ) / near.sum()
    means = (torch.cat([difference.abs(), flicker], 1) * near[:, [0, 1, 1]]).sum((0, 2, 3)) / near[:, 1].sum()
    return loss, means.detach()


def _warp(values: Tensor, flow: Tensor, padding: str = "border") -> Tensor:
    """Warps *values* (N,1,H,W) along a *flow* (N,H,W,2) in pixels."""
    pixels = torch.stack(torch.meshgrid(torch.arange(CROP), torch.arange(CROP), indexing="xy"), -1)
    return F.grid_sample(values, (pixels + flow) * (2 / (CROP - 1)) - 1, padding_mode=padding, align_corners=True)


def train(network: nn.Module, scenes: Sequence[ImageArray], recipe: Recipe, checkpoint: Path) -> None:
    """Trains the network, and prints the means of :func:`loss_of`."""
    optimizer = torch.optim.AdamW(network.parameters(), weight_decay=1e-3)
    first, total, start = 0, torch.zeros(3), time.time()
    if checkpoint.is_file():
        state = torch.load(checkpoint)
        network.load_state_dict(state["network"])
        optimizer.load_state_dict(state["optimizer"])
        first = state["step"]
    rng = np.random.default_rng(first)
    for step in range(first + 1, recipe.steps + 1):
        share = min(1, step / 200, (recipe.steps - step + 1) / (0.7 * recipe.steps))
        optimizer.param_groups[0]["lr"] = share * recipe.learning_rate
        loss, means = loss_of(network, [draw_pair(rng, scenes) for _ in range(recipe.pairs)], recipe)
        optimizer.zero_grad()
        torch.autograd.backward(loss)
        nn.utils.clip_grad_norm_(network.parameters(), 1.0)
        optimizer.step()
        total += means
        if step % 200 == 0:
            print(f"step {step}:", *(f"{mean:.4f}" for mean in total / 200), f"{time.time() - start:.0f} s", flush=True)
            total.zero_()
            with atomic_write(checkpoint) as file:
                torch.save({"network": network.state_dict(), "optimizer": optimizer.state_dict(), "step": step}, file)


def main() -> None:
    """Renders scenes, trains and exports."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with images and masks")
    parser.add_argument("--out", "-o", type=Path, required=True)
    parser.add_argument("--recipe", type=Path, default=RECIPE)
    parser.add_argument("--pretrained", type=Path, help="ONNX file to start from")
    arguments = parser.parse_args()
    recipe = parse_config(Recipe, parse_toml(arguments.recipe.read_text(encoding="utf-8"), arguments.recipe.name))
    keep_freed_memory()
    torch.set_num_threads(1)
    torch.set_flush_denormal(True)  # denormal numbers are ten times slower
    cv2.setNumThreads(1)
    torch.manual_seed(0)
    scenes = list(render_scenes(arguments.data, arguments.out / "scenes", recipe.objects))
    network = MattingNetwork()
    if arguments.pretrained:
        load_exported(network, arguments.pretrained)
    network.to(memory_format=torch.channels_last)
    train(network, scenes, recipe, arguments.out / "checkpoint.pt")
    export(network, arguments.out / "matting.onnx")


if __name__ == "__main__":
    main()
