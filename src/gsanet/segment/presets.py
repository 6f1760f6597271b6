"""The presets of ``--quality``."""

from collections.abc import Mapping
from typing import Any

from gsanet.model.config import GSANetConfig
from gsanet.segment.options import NO_BACKDROP, OptionChanges, Options, Quality
from gsanet.utils.errors import GsanetError
from gsanet.weights.models import DEFAULT_MODEL, packaged_models
from gsanet.weights.packaged import find_sam2

_SUBJECTS: OptionChanges = {"scales": (6 / 7,), "keyframe_interval": 8, "refine": DEFAULT_MODEL}
"""What the choice of subjects depends on. All presets with a tracker share it. Each model puts in its own tracker."""

QUALITY: dict[Quality, OptionChanges] = {
    "fast": {**_SUBJECTS, "keyframe_overlap": 0.75, "refine_size": 280},
    "balanced": {**_SUBJECTS, "keyframe_overlap": 0.75},
    "best": {**_SUBJECTS, "keyframe_overlap": 0.87, "refine_size": 476},
    "plain": {"keyframes": False, "smooth": False, "clean": False, "backdrop": NO_BACKDROP},
}
"""Options of each preset.

From ``fast`` to ``best``, the tracker and the propagation network see more pixels. ``best`` has more key frames.
``fast`` has fewer, and no matting network.
Other sizes of GSA-Net's input, mirrored frames and flow in both directions gain nothing.

``plain``: the protocol of the paper, with one forward pass per frame at the model's size and no post-processing."""

DEFAULT_QUALITY: Quality = "balanced"


def evaluation_preset(config: GSANetConfig, model: str = DEFAULT_MODEL) -> Quality:
    """The preset with which a model is measured unless the user chooses one.

    The tracker of the other presets has seen videos of DAVIS train. It would hide what *model* learned.
    """
    packaged = packaged_models().get(model)
    has_own_tracker = packaged is not None and packaged.tracker_option == model
    return DEFAULT_QUALITY if has_own_tracker and not config.square else "plain"


def preset(quality: Quality | None, changes: Mapping[str, Any]) -> Options:
    """The options of a preset (:data:`DEFAULT_QUALITY` if None), with some fields changed (:meth:`Options.change`).

    Raises:
        GsanetError: the preset or a field does not exist.
    """
    quality = quality or DEFAULT_QUALITY
    if quality not in QUALITY:
        raise GsanetError(f"unknown quality {quality!r}: choose one of {', '.join(QUALITY)}")
    options: dict[str, Any] = {**QUALITY[quality]}
    if changes.get("size") is not None:  # the scale of a preset does not change an explicit size
        options.pop("scales", None)
    if find_sam2(changes.get("refine") or DEFAULT_MODEL):
        options["refine_size"] = None  # the sizes are those of the packaged network
    return Options().change(options).as_preset(quality).change(changes)
