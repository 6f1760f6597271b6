"""Model settings of a run that starts from pretrained weights."""

import logging
from collections.abc import Collection
from dataclasses import replace

from gsanet.model.network import SaliencyNet
from gsanet.model_files.checkpoint import AnyModel
from gsanet.model_files.transfer import init_from_checkpoint
from gsanet.training.cluster import is_first
from gsanet.training.config import TrainingConfig
from gsanet.utils.config import diff_settings
from gsanet.utils.errors import GsanetError

log = logging.getLogger("gsanet")


def adopt_model(
    recipe: TrainingConfig, network: type[AnyModel], pretrained: AnyModel, fixed: Collection[str] = ()
) -> TrainingConfig:
    """Recipe with the model settings of *pretrained*, if it has frozen encoders and does not fit the recipe's model.

    Args:
        fixed: names of model settings that keep the recipe's value.
    """
    if isinstance(pretrained, SaliencyNet) and pretrained.config.frozen_encoders:
        # Stage 1 has trained no fusion of the flow stream. A cached one would keep its random weights.
        recipe = _without_cached_layers(recipe)
    if not pretrained.config.frozen_encoders or _fits(recipe, network, pretrained):
        return recipe
    own = recipe.model.to_dict()
    model = replace(pretrained.config, **{name: value for name, value in own.items() if name in fixed})
    if (changed := [names[0] for names, _, _ in diff_settings(own, model.to_dict())]) and is_first():
        log.warning("the run takes these model settings from --pretrained: %s", ", ".join(changed))
    # The recipe's cached layers belong to its own model. In another one, their inputs may come from trained layers.
    return _without_cached_layers(replace(recipe, model=model))


def keep_free_weights(recipe: TrainingConfig, pretrained: AnyModel) -> TrainingConfig:
    """Recipe whose model runs with the networks of ``free`` if *pretrained* does. The others are non-commercial."""
    if not pretrained.config.free_weights:
        return recipe
    return replace(recipe, model=replace(recipe.model, free_weights=True))


def _fits(recipe: TrainingConfig, network: type[AnyModel], pretrained: AnyModel) -> bool:
    if recipe.model == pretrained.config:
        return True
    try:
        init_from_checkpoint(network(recipe.model), pretrained)
    except GsanetError:
        return False
    return True


def _without_cached_layers(recipe: TrainingConfig) -> TrainingConfig:
    return replace(recipe, train=replace(recipe.train, cached_layers=()))
