"""The presets of ``--quality``."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from gsanet.model.config import GSANetConfig
from gsanet.model_files.models import DEFAULT_MODEL, packaged_models
from gsanet.model_files.packaged import find_sam2
from gsanet.segment.options import LINK_SCALE, NO_BACKDROP, OptionChanges, Options, Quality
from gsanet.utils.errors import GsanetError


@dataclass(frozen=True)
class QualityPreset:
    """The values of some options, and the settings that no option shows."""

    options: OptionChanges
    tolerance: float = 1
    """Factor on the errors that need a key frame, and on the longest times between key frames."""
    samples: tuple[float, ...] = (2, 4, 8, 16, 32)
    """Seconds ahead at which single frames are sampled, if the choice of subjects is in doubt."""
    link_scale: float = LINK_SCALE
    """Side of the coarse flow between frames, relative to ``flow_size``."""
    propagation_scales: tuple[float, float] = (0.6, 0.6)
    """Side of the propagation network's input, relative to the tracker's: for a bulky object, and for thin limbs."""
    warps: tuple[int, int] = (10, 3)
    """Largest color error of a cell, of 255, at which a frame gets the warped last map, and such frames in a row.

    The second limit is needed because colors do not show the motion of a dark object before a dark wall.
    """
    has_matting: bool = True
    """Whether the matting network of the model makes the edges."""
    keeps_images: bool = False
    """Whether large frames wait with their images, and are decoded only once. A matting network needs this memory."""
    live_waits: bool = True
    """Whether each step of a live session waits for the large networks by default."""


_SUBJECTS: OptionChanges = {"scales": (6 / 7,), "keyframe_interval": 8, "refine": DEFAULT_MODEL}
"""What the choice of subjects depends on. All presets with a tracker share it. Each model puts in its own tracker."""

QUALITY: dict[Quality, QualityPreset] = {
    "fast": QualityPreset(
        {**_SUBJECTS, "keyframe_overlap": 0.75, "refine_size": 280},
        tolerance=2,
        samples=(2, 8, 32),
        link_scale=1 / 2,
        propagation_scales=(0.48, 0.75),
        warps=(40, 2),
        has_matting=False,
        keeps_images=True,
        live_waits=False,
    ),
    "balanced": QualityPreset({**_SUBJECTS, "keyframe_overlap": 0.75}),
    "best": QualityPreset({**_SUBJECTS, "keyframe_overlap": 0.87, "refine_size": 476}),
    "plain": QualityPreset({"keyframes": False, "smooth": False, "clean": False, "backdrop": NO_BACKDROP}),
}
"""From ``fast`` to ``best``, the tracker and the propagation network see more pixels, and key frames come more often.

``plain`` is the protocol of the paper: GSA-Net alone, at the model's size.
"""

DEFAULT_QUALITY: Quality = "balanced"


def evaluation_preset(config: GSANetConfig, model: str = DEFAULT_MODEL) -> Quality:
    """The preset with which a model is measured unless the user chooses one.

    The tracker of the other presets has seen videos of DAVIS train. It would hide what *model* learned.
    """
    packaged = packaged_models().get(model)
    has_own_tracker = packaged is not None and packaged.tracker.decoder.parent == packaged.folder
    return DEFAULT_QUALITY if has_own_tracker and not config.square else "plain"


def preset_of(options: Options) -> QualityPreset:
    """The preset that the *options* come from. Without one, they have the settings of the default."""
    return QUALITY[options.quality or DEFAULT_QUALITY]


def preset(quality: Quality | None, changes: Mapping[str, Any]) -> Options:
    """The options of a preset (:data:`DEFAULT_QUALITY` if None), with some fields changed (:meth:`Options.change`).

    Raises:
        GsanetError: the preset or a field does not exist.
    """
    quality = quality or DEFAULT_QUALITY
    if quality not in QUALITY:
        raise GsanetError(f"unknown quality {quality!r}: choose one of {', '.join(QUALITY)}")
    options: dict[str, Any] = {**QUALITY[quality].options}
    if changes.get("size") is not None:  # the scale of a preset does not change an explicit size
        options.pop("scales", None)
    if find_sam2(changes.get("refine") or DEFAULT_MODEL):
        options["refine_size"] = None  # the sizes are those of the packaged network
    return Options().change(options).as_preset(quality).change(changes)
