"""Converts a trained GSA-Net into starting weights for a recipe with frozen encoders.

    python -m benchmarks.paper.warm_start DATA --config benchmarks/paper/trial.toml -o runs/start.safetensors

The new model gets all layers that both models have. Its first frozen encoder replaces the two deep stages of the RGB
backbone, so a least-squares fit maps the encoder's features to theirs. All other projections start with zero output.
"""

import argparse
from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.model import GSANet
from gsanet.model.frozen_encoder import Adapter
from gsanet.training.batches import samples_of_step
from gsanet.training.config import load_config
from gsanet.training.train_stage import TrainStage
from gsanet.utils.errors import GsanetError
from gsanet.weights.checkpoint import load_model, save_model
from gsanet.weights.frozen import load_frozen_encoders
from gsanet.weights.packaged import find_weights

DEEP_STAGES = (2, 3)
"""Stages that a frozen encoder replaces, counted from 0."""

RIDGE = 0.01
"""Penalty of large weights, for each pixel. The features of a frozen encoder have unit variance."""


@torch.no_grad()
def warm_start(model: GSANet, trained: GSANet, images: Iterable[Tensor]) -> None:
    """Initializes *model* so that it imitates the *trained* model on the *images*, each uint8 (B,3,H,W).

    Raises:
        GsanetError: the models differ in more than their frozen encoders and their input size.
    """
    expected, found = replace(model.config, frozen_encoders=()).to_dict(), trained.config.to_dict()
    if different := [name for name in expected if name != "size" and found[name] != expected[name]]:
        raise GsanetError(f"the trained model does not fit the recipe in {', '.join(different)}")
    model.load_state_dict(trained.state_dict(), strict=False)  # without the deep stages of the RGB backbone
    for norm in model.rgb.adapters.modules():
        if isinstance(norm, nn.BatchNorm2d):
            norm.weight.zero_()

    adapter = model.eval().rgb.adapters[0]
    assert isinstance(adapter, Adapter)
    inputs: dict[int, list[Tensor]] = {stage: [] for stage in DEEP_STAGES}
    targets: dict[int, list[Tensor]] = {stage: [] for stage in DEEP_STAGES}
    for image in map(model.normalize, images):
        features, stages = adapter.frozen(image), trained.eval().rgb.backbone(image)
        for stage in DEEP_STAGES:
            feature = features[adapter.frozen.feature_of_stage[stage]]
            inputs[stage].append(_pixels(F.interpolate(feature, size=stages[stage].shape[-2:], mode="bilinear")))
            targets[stage].append(_pixels(stages[stage]))
    projections = dict(zip(adapter.frozen.feature_of_stage, adapter.projections, strict=True))
    for stage in DEEP_STAGES:
        fit_projection(projections[stage], torch.cat(inputs[stage]), torch.cat(targets[stage]))


@torch.no_grad()
def fit_projection(projection: nn.Module, inputs: Tensor, targets: Tensor) -> None:
    """Fits a 1x1 convolution with batch norm by ridge regression: *inputs* (N,I) -> *targets* (N,O)."""
    convolution, norm = projection.children()
    centered = inputs - inputs.mean(0)
    covariance = centered.T @ centered / len(inputs) + RIDGE * torch.eye(inputs.shape[1])
    weight = torch.linalg.solve(covariance, centered.T @ targets / len(inputs))
    convolution.load_state_dict({"weight": weight.T[:, :, None, None]})
    # The batch norm only restores the mean, both with these statistics and with those of a typical batch.
    variance, mean = torch.var_mean(inputs @ weight, dim=0)
    statistics = {"running_mean": mean, "running_var": variance}
    norm.load_state_dict(statistics | {"weight": variance.sqrt(), "bias": targets.mean(0)}, strict=False)


def _pixels(feature: Tensor) -> Tensor:
    """(B,C,h,w) -> (B*h*w,C)."""
    return feature.permute(0, 2, 3, 1).flatten(0, 2)


def write_start(data: Path, config: str, name: str, out: Path, steps: int) -> None:
    """Writes the starting weights of a recipe. The fit uses one frame of each group in its first *steps*."""
    recipe = load_config(config, options={"data": str(data)})
    if not recipe.model.frozen_encoders:
        raise GsanetError(f"{config} has no frozen encoder: pass the model to `gsanet train --pretrained` instead")
    with find_weights(name) as file:
        trained = load_model(file)
    torch.manual_seed(recipe.seed)
    model = GSANet(recipe.model)
    load_frozen_encoders(model)
    stage = TrainStage(recipe, out.parent / "cache")
    specs = (spec for step in range(steps) for spec in samples_of_step(stage, step))
    warm_start(model, trained, (stage.dataset[spec].rgb[:1] for spec in specs))
    save_model(model, out, info={"started_from": name})


def main() -> None:
    """Writes the starting weights."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--config", required=True, metavar="NAME|FILE", help="recipe with frozen encoders")
    parser.add_argument("--model", default="lite", metavar="NAME|FILE", help="trained model without frozen encoders")
    parser.add_argument("--steps", type=int, default=25, help="number of the recipe's batches for the fit")
    parser.add_argument("-o", "--out", type=Path, required=True)
    arguments = parser.parse_args()
    try:
        write_start(arguments.data, arguments.config, arguments.model, arguments.out, arguments.steps)
    except GsanetError as error:
        parser.exit(1, f"error: {error}\n")


if __name__ == "__main__":
    main()
