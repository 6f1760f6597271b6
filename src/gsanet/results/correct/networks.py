"""Finds the networks of a result folder again, for its corrections."""

from pathlib import Path
from typing import Any

from gsanet.model_files.models import Model, is_model_name, model_for
from gsanet.model_files.packaged import is_tracker_file
from gsanet.results.store.clip_summary import matting_hash
from gsanet.results.store.stored_results import StoredResults
from gsanet.segment.matting.network import NONE
from gsanet.segment.networks.choose import model_beside_own
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options
from gsanet.segment.presets import preset

_FOLLOWING = (
    "threshold",
    "clean",
    "keyframes",
    "keyframe_interval",
    "keyframe_overlap",
    "flow_size",
    "refine_size",
    "size",
    "scales",
)
"""Options of the first run that hold for a correction, too."""


def stored_networks(stored: StoredResults) -> Networks:
    """The networks of the first run, without GSA-Net. Cut-outs get their matting network from the results."""
    model, given = _model(stored), stored.summary.given
    quality = given.get("quality")  # a preset also has settings that no option shows
    following = {name: value for name, value in (given if quality else stored.options).items() if name in _FOLLOWING}
    changes: dict[str, Any] = following | {"refine": _tracker(stored, model), "matting": NONE}
    return Networks(preset(quality, changes) if quality else Options(**changes), stored.devices, model=model)


def _model(stored: StoredResults) -> Model:
    """The packaged model whose license the first run has accepted."""
    if is_model_name(stored.summary.model):
        return model_for(stored.summary.free_weights)
    options = Options(refine=stored.options.get("refine"), matting=matting_hash(stored.cutout_fields["matting"]))
    return model_beside_own(stored.summary.free_weights, options)


def _tracker(stored: StoredResults, model: Model) -> str:
    """Name or file of the tracker. That of the *model* replaces a missing one."""
    name: str = stored.options.get("refine") or model.name
    if not is_tracker_file(name) or Path(name).exists():
        return name
    terms = "" if model.commercial_use else ", and its license allows only non-commercial use"
    stored.clip.add_warning(f"{name}, the tracker of the first run, is not there: the packaged one replaces it{terms}")
    return model.name
