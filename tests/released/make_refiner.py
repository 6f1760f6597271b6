"""A run of `gsanet refiner` with a miniature network, and its export, as a released revision stores them.

The releases from ed6623d to 3eb7ed02 have this command. Run it with their source, and never edit what it wrote:

    PYTHONPATH=RELEASE/src python tests/released/make_refiner.py tests/released/REVISION [--clicks]
"""

import os
import shutil
import sys
import tempfile
from pathlib import Path

import timm
import torch
from make_runs import RECIPE, make_data, register_backbone, run_command
from timm.models.vision_transformer import VisionTransformer

_FILES = ("README.md", "best.safetensors", "environment.json", "metrics.csv", "recipe.toml", "run.json")
"""Without ``last.pt``, which only continues the run."""


def released_vit(pretrained: bool = False, **options: object) -> torch.nn.Module:
    """DINOv2 with four blocks of 16 channels."""
    return timm.models.build_model_with_cfg(
        VisionTransformer, "released_vit", pretrained, img_size=56, patch_size=14, embed_dim=16, depth=4, num_heads=2,
        feature_cfg={"out_indices": 3, "feature_cls": "getter"}, **options,
    )  # fmt: skip


def register_encoder() -> None:
    """Make :func:`released_vit` known to timm by its name."""
    if not timm.is_model("released_vit"):
        timm.models.register_model(released_vit)


def main(out: Path, with_clicks: bool) -> None:
    """Store the run in ``runs/refiner``, and its export in ``tracker``."""
    register_backbone()
    register_encoder()
    torch.backends.mkldnn.enabled = False  # it corrupts memory with so few channels
    with tempfile.TemporaryDirectory() as place:
        for recipe in (RECIPE, RECIPE.with_name("refiner.toml")):
            shutil.copy(recipe, place)
        os.chdir(place)
        make_data(Path("data"))
        run_command("pretrain", "--config", RECIPE.name, "-o", "pretrain")
        refiner = ("refiner", "--config", "refiner.toml", "--image-model", "pretrain/best.safetensors")
        run_command(*refiner, "-o", "refiner")
        run_command("export", "refiner/best.safetensors", "-o", "tracker/mine.onnx")
        if with_clicks:
            changes = ("--set", "refine.segments=DUTS_train/GT", "--set", "refine.only_clicks=true")
            run_command(*refiner, "-o", "clicks", "--pretrained", "refiner/best.safetensors", *changes)
            run_command("export", "clicks/best.safetensors", "-o", "tracker/mine.clicks.onnx")
        shutil.copytree("tracker", out / "tracker")
        (run := out / "runs" / "refiner").mkdir(parents=True)
        for name in _FILES:
            shutil.copy(Path("refiner", name), run)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), "--clicks" in sys.argv[2:])
