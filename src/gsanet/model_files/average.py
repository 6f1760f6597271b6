"""Averages the weights of several models ("model soup", Wortsman et al., ICML 2022)."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from gsanet.model_files.checkpoint import AnyModel, load_any
from gsanet.model_files.state_dict import module_tensors
from gsanet.utils.errors import GsanetError


def average_of(files: Sequence[Path]) -> AnyModel:
    """Model whose tensors are the mean of those in *files*, including batch norm statistics.

    The runs must start from the same weights, and may then differ in their seed, for example. Their average is usually
    at least as good as the best run. It takes hardly longer than a single run: on two cores, two parallel runs are more
    efficient than one. Runs with different starting weights cannot be averaged.

    If only some models have an edge head, the head is the mean of theirs. All other tensors are the mean of all
    models.

    Raises:
        GsanetError: there are fewer than two files, or a file cannot be read or holds another network.
    """
    if len(files) < 2:
        raise GsanetError(f"an average needs at least two files, got {len(files)}")
    models = [load_any(file) for file in files]
    mean = max(models, key=lambda model: len(module_tensors(model)))  # has an edge head, if any model has one
    for file, model in zip(files, models, strict=True):
        head = model.config.edge_channels or mean.config.edge_channels
        if type(model) is not type(mean) or replace(model.config, edge_channels=head) != mean.config:
            raise GsanetError(
                f"{file} holds another network than {files[models.index(mean)]}: only models of the same network can "
                "be averaged"
            )
    states = [module_tensors(model) for model in models]
    for name, tensor in module_tensors(mean).items():
        values = [state[name].double() for state in states if name in state]
        tensor.copy_(sum(values[1:], values[0]) / len(values))
    return mean
