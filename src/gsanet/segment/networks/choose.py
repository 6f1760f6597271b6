"""Turns the options ``refine`` and ``matting`` into the files of a run."""

import os
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from gsanet.flow.methods import METHODS
from gsanet.model_files.models import (
    DEFAULT_MODEL,
    Model,
    commercial_model,
    installed_model_for,
    is_model_name,
    model_for,
    packaged_model,
)
from gsanet.model_files.packaged import MATTING_VARIABLE, find_sam2, is_tracker_file, with_tracker
from gsanet.runtime.interface import Runtime
from gsanet.segment.matting.network import NONE
from gsanet.segment.options import Options
from gsanet.segment.presets import preset_of
from gsanet.utils.errors import GsanetError


@dataclass(frozen=True)
class NamedMatting:
    """The matting network that the user has named, in place of that of a model."""

    file: Path | None
    """None: no network."""
    is_option: bool = True
    """Otherwise, it comes from the variable. Summaries omit its path, because a server publishes them."""


@dataclass(frozen=True)
class ChosenNetworks:
    """The networks that run beside GSA-Net."""

    model: Model
    """With the tracker and the matting network that the options name. Prompts and corrections always use them."""
    refines: bool
    """Whether a network refines the maps of GSA-Net."""
    sam2: str | None = None
    """Name or folder of a SAM 2 that follows the objects. The tracker of the model starts its masks."""
    image_network: Path | None = None
    """A network that segments or corrects single images."""
    named_matting: NamedMatting | None = None

    @property
    def matting_option(self) -> NamedMatting | None:
        """The matting network, if an option has named it."""
        return self.named_matting if self.named_matting and self.named_matting.is_option else None


def model_of(gsanet: Runtime, options: Options) -> Model:
    """The model whose networks run beside a GSA-Net, unless the *options* replace them.

    Raises:
        GsanetError: the options mix weights for commercial use with others.
    """
    model = gsanet.networks_of or model_beside_own(gsanet.config.free_weights, options)
    if gsanet.networks_of or gsanet.config.free_weights or not model.commercial_use:
        _check_license(model, options)
    return model


def model_beside_own(free_weights: bool, options: Options) -> Model:
    """The packaged model whose networks run beside a GSA-Net of the user. *free_weights* as for :func:`model_for`."""
    return model_for(free_weights or _replaces_packaged_networks(options.refine, _matting_name(options)))


def _replaces_packaged_networks(refine: str | None, matting: str | None) -> bool:
    """Whether the options ``refine`` and ``matting`` are both off, or name files of the user.

    With the user's own GSA-Net, such a run accepts no license of a packaged model. Prompts, IDs and corrections still
    need a tracker, so they get the networks for commercial use.
    """
    return (refine is None or is_tracker_file(refine)) and not is_model_name(matting or DEFAULT_MODEL)


def _check_license(model: Model, options: Options) -> None:
    name, refine = commercial_model().name, options.refine
    if not model.commercial_use:
        if refine == name:
            raise GsanetError(f"refine {name} is a part of the model {name}: choose this model, and leave out refine")
    elif any("weights" in METHODS[method].settings for method in options.methods):
        raise GsanetError(f"flow {options.flow} has weights of its own, which the model {name} avoids: leave out flow")
    elif "refine" in options.given and refine not in (None, name) and is_model_name(str(refine)):
        raise GsanetError(f"the model {name} has its own tracker: leave out refine")


def model_defaults(model: Model, options: Options) -> dict[str, Any]:
    """Options that name the networks of a *model*. A summary stores them, so that a correction finds these again."""
    packaged = installed_model_for(model.commercial_use)
    defaults = {}
    if options.refine == DEFAULT_MODEL:
        defaults["refine"] = _name_of_tracker(model, packaged)
    if not (_matting_name(options) or (packaged and packaged.matting == model.matting)):
        defaults["matting"] = str(model.matting or NONE)
    return defaults


def _name_of_tracker(model: Model, packaged: Model | None) -> str:
    """The name of the *packaged* model or the decoder's file, if that gives the same networks. Otherwise the folder."""
    if packaged:
        for name in (packaged.name, str(model.tracker.decoder)):
            other = with_tracker(packaged, name)
            if (other.tracker, other.propagation) == (model.tracker, model.propagation):
                return name
    return str(model.folder)


def choose_networks(model: Model, options: Options, is_tracker: Callable[[Path], bool]) -> ChosenNetworks:
    """The networks of a *model*, with those that the *options* name in their place.

    Args:
        is_tracker: whether an ONNX file is the decoder of a tracker.

    Raises:
        GsanetError: there is no such network, or the model's license forbids it.
    """
    refine, named = options.refine, find_named_matting(options.matting, model.commercial_use)
    if named or not preset_of(options).has_matting:
        model = replace(model, matting=named.file if named else None)
    networks = ChosenNetworks(model, refines=refine is not None, named_matting=named)
    if refine is None:
        return networks
    if sam2 := find_sam2(refine):
        return replace(networks, sam2=sam2)
    if is_tracker_file(refine) and Path(refine).is_file() and not is_tracker(Path(refine)):
        return replace(networks, image_network=Path(refine))
    return replace(networks, model=with_tracker(model, refine))


def _matting_name(options: Options) -> str | None:
    """Of the network that replaces that of the model, if there is one."""
    return _requested_matting(options.matting) or (None if preset_of(options).has_matting else NONE)


def find_named_matting(option: str | os.PathLike[str] | None, free_weights: bool) -> NamedMatting | None:
    """The network of the *option* ``matting``, else that of the variable. See :func:`choose_matting`."""
    name = _requested_matting(option)
    return NamedMatting(choose_matting(name, free_weights), is_option=bool(option)) if name else None


def _requested_matting(matting: str | os.PathLike[str] | None) -> str | None:
    return os.fspath(matting) if matting else os.environ.get(MATTING_VARIABLE)


def choose_matting(name: str | None, free_weights: bool) -> Path | None:
    """The file of the matting network. None for ``none``.

    Args:
        name: of a packaged model, ``none``, or a file. None: the packaged model with such a license.
        free_weights: whether a packaged network for non-commercial use raises a GsanetError.
    """
    if name == NONE:
        return None
    if name and not is_model_name(name):
        return Path(name)
    if name and free_weights and name != (allowed := commercial_model().name):
        raise GsanetError(f"matting {name} is for non-commercial use: leave it out with the model {allowed}")
    return (packaged_model(name) if name else model_for(free_weights)).matting
