"""Runs of both training stages, interrupted after three steps, as a released revision stores them.

Run it once for each release, with the source of that release, and never edit what it wrote:

    PYTHONPATH=RELEASE/src python tests/released/make_runs.py tests/released/REVISION/runs [--set KEY=VALUE ...]
"""

from __future__ import annotations

import json
import os
import runpy
import shutil
import signal
import sys
import tempfile
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import timm
from timm.models.resnet import BasicBlock, ResNet
from torch import nn

RECIPE = Path(__file__).with_name("runs.toml")
STEPS = 3
"""Number of steps before the interruption."""

_FILES = (
    "README.md",
    "best.safetensors",
    "environment.json",
    "last.pt",
    "metrics.csv",
    "moments.json",
    "recipe.toml",
    "run.json",
)


class _NoNorm(nn.Identity):
    """Norm without tensors, to keep the files small."""


def released_resnet(pretrained: bool = False, **options: object) -> nn.Module:
    """Backbone with four channels in every stage."""
    return timm.models.build_model_with_cfg(
        ResNet, "released_resnet", pretrained, block=BasicBlock, layers=(1, 1, 1, 1), channels=(4, 4, 4, 4),
        stem_type="deep", stem_width=2, norm_layer=_NoNorm, **options,
    )  # fmt: skip


def register_backbone() -> None:
    """Make :func:`released_resnet` known to timm by its name."""
    if not timm.is_model("released_resnet"):
        timm.models.register_model(released_resnet)


def make_data(folder: Path) -> None:
    """Write ``DUTS_train``, ``DUTS_val`` and ``DAVIS_train``: a bright square on dark noise."""
    rng = np.random.default_rng(0)
    for name, count in (("DUTS_train", 4), ("DUTS_val", 2)):
        for i in range(count):
            _write_image(folder / name, f"image{i}", rng, int(rng.integers(0, 40)))
    for name, step in (("right", 4), ("left", -4)):
        for t in range(4):
            _write_image(folder / "DAVIS_train", f"{name}_{t:05d}", rng, 20 + step * t)


def _write_image(folder: Path, name: str, rng: np.random.Generator, left: int) -> None:
    mask = np.zeros((64, 64), np.uint8)
    mask[20:44, left : left + 24] = 255
    image = rng.integers(0, 60, (64, 64, 3), dtype=np.uint8) + mask[..., None] // 2
    for kind, pixels in (("RGB", image), ("GT", mask)):
        (folder / kind).mkdir(parents=True, exist_ok=True)
        cv2.imwrite(str(folder / kind / f"{name}.png"), pixels)


def _interrupt_after(steps: int) -> None:
    """Send SIGTERM to this process in the last of so many steps."""
    from gsanet.training.log import RunLog

    log_step = RunLog.step

    def step(self: RunLog, number: int, *values: object) -> None:
        log_step(self, number, *values)
        if number + 1 == steps:
            os.kill(os.getpid(), signal.SIGTERM)

    RunLog.step = step


def _store_moments() -> None:
    """Write ``moments.json`` beside each checkpoint: the sum of the first moment of each parameter, by its name."""
    from gsanet.training import loop

    save_state = loop.save_state

    def save(path: Path, state: object, parts: dict[str, Any], config: dict[str, Any]) -> None:
        save_state(path, state, parts, config)
        moments = parts["optimiser"].state
        sums = {name: float(moments[p]["exp_avg"].abs().sum()) for name, p in parts["model"].named_parameters()}
        path.with_name("moments.json").write_text(json.dumps(sums, indent=1) + "\n")

    loop.save_state = save


def run_command(*arguments: str) -> None:
    """Run ``gsanet`` in this process, which knows the miniature backbones."""
    sys.argv = ["gsanet", *arguments]
    try:
        runpy.run_module("gsanet", run_name="__main__")
    except SystemExit as stopped:
        print(arguments[0], "ended with", stopped.code)


def main(out: Path, changes: list[str]) -> None:
    """Store the runs ``pretrain`` and ``train`` in *out*."""
    register_backbone()
    _interrupt_after(STEPS)
    _store_moments()
    with tempfile.TemporaryDirectory() as place:
        shutil.copy(RECIPE, place)
        os.chdir(place)
        make_data(Path("data"))
        run_command("pretrain", "--config", RECIPE.name, "-o", "pretrain", *changes)
        run_command(
            "train", "--config", RECIPE.name, "-o", "train", "--pretrained", "pretrain/best.safetensors", *changes
        )
        for stage in ("pretrain", "train"):
            (out / stage).mkdir(parents=True)
            for name in _FILES:
                shutil.copy(Path(stage, name), out / stage / name)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2:])
