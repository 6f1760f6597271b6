"""Trains the network for the edges of cut-outs, on objects with known alpha (scenes.py).

    pip install pymatting
    python -m bundled_weights.matting.train DATA/DUTS_train -o runs/matting

It writes ``matting.onnx``. The package has this file in ``src/gsanet/weights``. Rendered scenes stay in the folder, and
the next run uses them. Training continues from the last checkpoint in the folder.
"""

import argparse
from dataclasses import fields
from pathlib import Path

import torch

from bundled_weights.matting.loss import LossWeights
from bundled_weights.matting.network import MattingNetwork, export, load_exported, load_weights
from bundled_weights.matting.scenes import render_scenes
from bundled_weights.matting.stage import MattingStage
from bundled_weights.stage import earlier_weights
from gsanet.runtime.allocator import keep_freed_memory
from gsanet.training.config import TrainingConfig, merged
from gsanet.utils.config import parse_config
from gsanet.utils.text_files import parse_toml

RECIPE = Path(__file__).with_name("recipe.toml")

_OLD_KEYS = {"objects": "images", "steps": "steps", "pairs": "batch", "learning_rate": "lr"}
"""Key in the recipes of revision 9f2fe005 -> key in the table ``train``."""


def load_recipe(file: Path = RECIPE) -> tuple[TrainingConfig, LossWeights]:
    """Reads a recipe with the weights of the loss. Missing keys have the values of :data:`RECIPE`."""
    values = TrainingConfig().to_dict()
    for source in (RECIPE, file):
        values = merged(values, parse_toml(source.read_text(encoding="utf-8"), source.name))
    for old in _OLD_KEYS.keys() & values.keys():
        values["train"][_OLD_KEYS[old]] = values.pop(old)
    weights = {field.name: values.pop(field.name) for field in fields(LossWeights)}
    return parse_config(TrainingConfig, values), parse_config(LossWeights, weights)


def train(recipe_file: Path, data: Path, out: Path, pretrained: Path | None = None) -> MattingNetwork:
    """Renders scenes from the images in *data*, and trains in the folder *out*."""
    recipe, weights = load_recipe(recipe_file)
    scenes = [*render_scenes(data, out / "scenes", recipe.train.images + recipe.train.validate_frames)]
    torch.manual_seed(recipe.seed)
    network = MattingNetwork()
    if pretrained:
        load_exported(network, pretrained)
    load_weights(network, earlier_weights(out / "checkpoint.pt", "network"))
    MattingStage(recipe, scenes, weights).fit(network, out / "run")
    return network


def main() -> None:
    """Renders scenes, trains and exports."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with images and masks")
    parser.add_argument("--out", "-o", type=Path, required=True)
    parser.add_argument("--recipe", type=Path, default=RECIPE)
    parser.add_argument("--pretrained", type=Path, help="ONNX file to start from")
    arguments = parser.parse_args()
    keep_freed_memory()
    torch.set_flush_denormal(True)  # denormal numbers are ten times slower
    network = train(arguments.recipe, arguments.data, arguments.out, arguments.pretrained)
    export(network, arguments.out / "matting.onnx")


if __name__ == "__main__":
    main()
