"""Turns the options ``refine`` and ``matting`` into the files of a run."""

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
from gsanet.model_files.packaged import find_sam2, is_tracker_file, with_tracker
from gsanet.runtime.interface import Runtime
from gsanet.segment.matting.network import NONE
from gsanet.segment.options import Options
from gsanet.utils.errors import GsanetError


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


def model_of(gsanet: Runtime, options: Options) -> Model:
    """The model whose networks run beside a GSA-Net, unless the *options* replace them.

    Raises:
        GsanetError: the options mix weights for commercial use with others.
    """
    is_free = gsanet.config.free_weights
    if not (gsanet.networks_of or is_free) and replaces_packaged_networks(options.refine, options.chosen_matting):
        return commercial_model()
    model = gsanet.networks_of or model_for(is_free)
    _check_license(model, options)
    return model


def replaces_packaged_networks(refine: str | None, matting: str | None) -> bool:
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
    if not (options.chosen_matting or (packaged and packaged.matting == model.matting)):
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
    refine, matting = options.refine, options.chosen_matting
    if matting:
        model = replace(model, matting=choose_matting(matting, model.commercial_use))
    if refine is None:
        return ChosenNetworks(model, refines=False)
    if sam2 := find_sam2(refine):
        return ChosenNetworks(model, refines=True, sam2=sam2)
    if is_tracker_file(refine) and Path(refine).is_file() and not is_tracker(Path(refine)):
        return ChosenNetworks(model, refines=True, image_network=Path(refine))
    return ChosenNetworks(with_tracker(model, refine), refines=True)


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
