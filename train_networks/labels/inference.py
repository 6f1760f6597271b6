"""Runs the networks of the labeller, on a GPU if there is one."""

from collections.abc import Callable
from functools import cache
from typing import Any

from lightning_fabric import Fabric
from torch import Tensor, nn

from train_networks.device import open_fabric


@cache
def _fabric() -> Fabric:
    return open_fabric("auto")


def on_device(model: nn.Module) -> Any:
    """The *model* on the device, in eval mode."""
    return _fabric().to_device(model).eval()


def call(function: Callable[..., Any], **inputs: Any) -> Any:
    """The result of a method of a model that is :func:`on_device`. It stays there."""
    with _fabric().autocast():
        return function(**_fabric().to_device(inputs))


def predict(model: nn.Module, *names: str, **inputs: Any) -> list[Tensor]:
    """Some outputs of a *model* for the first image of its *inputs*, in float32 on the CPU."""
    output = call(model, **inputs)
    return [output[name][0].float().cpu() for name in names]
