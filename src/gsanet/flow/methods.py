"""Registry of flow methods. To add a method, write its module in this folder and add a row to :data:`METHODS`."""

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, NamedTuple

from gsanet.flow.base import FlowMethod
from gsanet.flow.dis import DIS_METHODS, DISFlow
from gsanet.flow.resize import ScaledFlow
from gsanet.utils.errors import GsanetError


def _raft(size: str, **settings: Any) -> FlowMethod:
    from gsanet.flow.raft import load_raft  # imported here, because torch and torchvision take seconds

    return load_raft(size, **settings)


class FlowMethodSpec(NamedTuple):
    """How to create a flow method."""

    make: Callable[..., FlowMethod]
    settings: tuple[str, ...] = ()
    """Keyword arguments of *make*."""


_RAFT = ("weights", "iterations", "device", "precision", "batch")

METHODS: dict[str, FlowMethodSpec] = {
    **{name: FlowMethodSpec(partial(DISFlow, preset)) for name, preset in DIS_METHODS.items()},
    "raft-small": FlowMethodSpec(partial(_raft, "small"), _RAFT),
    "raft-large": FlowMethodSpec(partial(_raft, "large"), _RAFT),
}

_WHERE = ("device", "precision")
"""Settings that methods without them ignore. They affect where a method runs, not its result."""


def flow_method(name: str, *, long_side: int | None = None, **settings: Any) -> FlowMethod:
    """Creates the flow method *name*.

    Args:
        long_side: maximum long side in pixels. Larger images are reduced first
            (:class:`~gsanet.flow.resize.ScaledFlow`).
        settings: of the method, such as those of :func:`gsanet.flow.raft.load_raft`. None means the default.

    Raises:
        GsanetError: the method or the setting does not exist, or the method cannot be created.
    """
    method = flow_methods([name], **settings)[name]
    return method if long_side is None else ScaledFlow(method, long_side)


def flow_methods(names: Iterable[str], **settings: Any) -> dict[str, FlowMethod]:
    """Creates several flow methods by name. Each gets the *settings* that it supports. None means the default.

    Raises:
        GsanetError: see :func:`check_methods`; or a method cannot be created.
    """
    names = tuple(dict.fromkeys(names))
    check_methods(names, **settings)
    methods = {}
    for name in names:
        spec = METHODS[name]
        supported = {key: value for key, value in settings.items() if value is not None and key in spec.settings}
        methods[name] = spec.make(**supported)
    return methods


def check_methods(names: Iterable[str], **settings: Any) -> None:
    """Checks the arguments of :func:`flow_methods` without creating a method.

    Raises:
        GsanetError: a method is unknown, or no method supports a setting.
    """
    names = tuple(names)
    for name in names:
        if name not in METHODS:
            raise GsanetError(f"unknown flow method {name!r}: choose one of {', '.join(METHODS)}")
    for key, value in settings.items():
        supporting = [name for name, method in METHODS.items() if key in method.settings]
        if value is not None and key not in _WHERE and not set(names) & set(supporting):
            *others, last = supporting or ["no method"]
            method_list = f"{', '.join(others)} and {last}" if others else last
            raise GsanetError(f"flow by {names[0]} takes no {key}: that is for {method_list}")


def parse_methods(text: str) -> tuple[str, ...]:
    """Splits ``dis+raft-small`` into unique method names. Empty if a name is unknown."""
    names = tuple(dict.fromkeys(text.split("+")))
    return names if all(name in METHODS for name in names) else ()
