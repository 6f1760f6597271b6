"""Starts a model with frozen encoders from a trained model without them.

The first frozen encoder replaces the two deep stages of the RGB backbone. A least-squares fit maps its features to
theirs, so all later layers get the inputs that they know.
"""

import torch
import torch.nn.functional as F
from torch import Tensor, nn

from gsanet.model.frozen_encoder import Adapter
from gsanet.model.network import GSANet
from gsanet.training.batches import fixed_sample
from gsanet.training.stage import Stage

DEEP_STAGES = (2, 3)
"""Stages that a frozen encoder replaces, counted from 0."""

RIDGE = 0.01
"""Penalty of large weights, for each pixel. The features of a frozen encoder have unit variance."""

IMAGES = 72
"""Number of training images for the fit."""


@torch.no_grad()
def warm_start(model: GSANet, trained: GSANet, stage: Stage) -> None:
    """Fits the projections of *model* so that it imitates the *trained* model on images of the *stage*.

    The images do not depend on the seed. Runs with several seeds thus start alike, and can be averaged.
    """
    adapter = model.eval().rgb.adapters[0]
    assert isinstance(adapter, Adapter)
    inputs: dict[int, list[Tensor]] = {level: [] for level in DEEP_STAGES}
    targets: dict[int, list[Tensor]] = {level: [] for level in DEEP_STAGES}
    for number in range(IMAGES):
        image = model.normalize(stage.dataset[fixed_sample(stage, number, stage.config.sizes[0])].rgb[:1])
        features, expected = adapter.frozen(image), trained.eval().rgb.backbone(image)
        for level in DEEP_STAGES:
            feature = features[adapter.frozen.feature_of_stage[level]]
            inputs[level].append(_pixels(F.interpolate(feature, size=expected[level].shape[-2:], mode="bilinear")))
            targets[level].append(_pixels(expected[level]))
    projections = dict(zip(adapter.frozen.feature_of_stage, adapter.projections, strict=True))
    for level in DEEP_STAGES:
        fit_projection(projections[level], torch.cat(inputs[level]), torch.cat(targets[level]))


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
