"""Options that affect masks and their edges. ``summary.json`` stores them."""

import logging
import os
from collections.abc import Mapping, Sequence
from dataclasses import asdict, fields, replace
from functools import cache, cached_property
from itertools import product
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal, NamedTuple, TypedDict

from pydantic import BeforeValidator, Field

from gsanet.model.config import GSANetConfig
from gsanet.model.input_size import SMALLEST, network_size
from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.model_files.packaged import check_onnx_file, is_tracker_file
from gsanet.segment.object_choice import ALL, ObjectChoice, parse_object_choice, parse_points, prompt_text
from gsanet.utils.config import config_dataclass
from gsanet.utils.errors import GsanetError
from gsanet.utils.limits import MAX_FLOW_SIDE, MAX_INPUT_SIDE, MAX_REFINE_SIDE, MAX_SCALE, THRESHOLD

if TYPE_CHECKING:
    from gsanet.flow.sequence import Direction

# The help of the command line reads this module. Modules that import NumPy are therefore imported inside functions.


class FlowKey(NamedTuple):
    """Direction and method of optical flow."""

    direction: Direction
    """``forward``: to the next frame. ``backward``: to the previous frame, negated."""
    method: str = ""
    """A name in :data:`gsanet.flow.methods.METHODS`; empty if the flow is not computed."""


class InputView(NamedTuple):
    """One input of the network for a frame. The frame's probability is the average over all views."""

    size: tuple[int, int]
    """(h,w) of the input."""
    flow_key: FlowKey
    mirrored: bool


AUTO, NO_BACKDROP = "auto", "none"
"""The values of the option ``backdrop`` that are no color."""

LINK_SCALE = 5 / 7
"""Default side of the coarse flow that links frames and finds cuts, relative to ``flow_size``: half its pixels."""

Quality = Literal["fast", "balanced", "best", "plain"]


@cache
def warn_no_effect(option: str, reason: str) -> None:
    """Logs that an accepted option has no effect, once per process."""
    logging.getLogger("gsanet").warning("%s has no effect %s: leave it out", option, reason)


def _as_text(value: Any) -> Any:
    return os.fspath(value) if isinstance(value, os.PathLike) else value


def _refiner_name(value: Any) -> Any:
    return None if value == "none" or value is False else _as_text(value)


def _backdrop_name(value: Any) -> Any:
    """``auto``, ``none``, or a color as in ``#00b140``."""
    text = NO_BACKDROP if value is None else ",".join(map(str, value)) if isinstance(value, tuple | list) else value
    if not isinstance(text, str):
        return value
    if (word := text.strip().lower()) in (AUTO, NO_BACKDROP):
        return word
    from gsanet.utils.colors import parse_color

    try:
        return "#" + bytes(parse_color(text)).hex()
    except ValueError:
        raise GsanetError(
            f"unknown backdrop {text!r}: choose {AUTO}, {NO_BACKDROP}, or a color such as white, #00b140 or 0,177,64"
        ) from None


def _check_masks(masks: Any) -> Any:
    from gsanet.segment.prompts.mask_sources import check_masks

    return check_masks(masks)


Scale = Annotated[float, Field(gt=0, le=MAX_SCALE)]
"""Multiple of the input size."""


@config_dataclass
class Options:
    """Options for segmenting a clip. The defaults run GSA-Net alone, and :mod:`.presets` add the other networks.

    The first paragraph below each option is also its help on the command line and in the REST service.
    """

    size: Annotated[int | None, Field(ge=SMALLEST, le=MAX_INPUT_SIDE)] = None
    """Long side, in pixels, to which frames are resized for the network. Masks keep the size of the clip.

    Both sides for a square model. None: the size of the model."""
    flow: Annotated[str, BeforeValidator(_as_text)] = "dis-sharp"
    """Method of optical flow. With --refine none, dis+raft-small averages the masks of both methods.

    A name in :data:`gsanet.flow.methods.METHODS`, several with ``+`` between them, ``none``, or a folder of precomputed
    flow (:class:`gsanet.segment.motion.flow_source.FlowFolder`)."""
    flow_weights: Annotated[str | None, BeforeValidator(_as_text)] = None
    """Weights of RAFT: torchvision's .pth, or a .safetensors file.

    If None, RAFT downloads its weights."""
    flow_size: Annotated[int, Field(ge=SMALLEST, le=MAX_FLOW_SIDE)] = 448
    """Long side, in pixels, to which frames are resized for optical flow.

    Also for temporal smoothing. The default is close to that of training, and a model may have its own: ``base`` has
    672. With ``lite``, 512 pixels gain 0.1 to 0.4 points of J&F and take 6 ms more per frame."""
    online: bool = False
    """Use past frames only, as with a live camera. Otherwise the whole clip helps each frame."""
    flip: bool = False
    """Average each mask with that of the mirrored frame. Only with --refine none or --quality plain."""
    scales: Annotated[tuple[Scale, ...], Field(min_length=1, strict=False)] = (1.0,)
    """Size of GSA-Net's input, as a multiple of --size. With --refine none or --quality plain, several are averaged:
    0.75,1,1.25."""
    flow_directions: Literal["forward", "both"] = "forward"
    """Neighboring frames to which flow is computed.

    If GSA-Net runs alone, ``both`` adds a view with the flow to the previous frame, by the first of several methods."""

    keyframes: bool = True
    """Run the large networks on key frames only, and a small one on the others: much faster.

    This needs the tracker (:mod:`gsanet.segment.engine.shot`). GSA-Net alone runs on every frame."""
    keyframe_interval: Annotated[int, Field(ge=2, le=32)] = 4
    """Every N-th frame is a key frame: the networks run on it, unless the scene is quiet.

    Up to three in a row are skipped. Without this option, distances count in seconds, and grow further
    (:mod:`gsanet.segment.engine.scheduler`)."""
    keyframe_overlap: Annotated[float, Field(ge=0, le=1)] = 0.85
    """How certain a mask between key frames must be. Otherwise the tracker checks it. Less is faster.

    It is the share of the mask without doubt. With 1, the tracker runs on every frame."""
    smooth: bool = True
    """Average each mask with those of neighboring frames, along the motion: steadier with --refine none.

    See :mod:`gsanet.segment.engine.smoothing`."""
    clean: bool = True
    """Remove specks and small holes, and those that flicker.

    See :mod:`gsanet.segment.engine.cleaning`."""
    refine: Annotated[str | None, BeforeValidator(_refiner_name)] = None
    """Refine the masks with a tracker: lite (inside the package), none, or sam2 (SAM 2.1, for GPUs). Also a file
    of IS-Net, BiRefNet or U2-Net, as rembg stores them in ~/.u2net.

    Larger versions of SAM 2.1 have the names of their repositories, such as ``facebook/sam2.1-hiera-large``.
    Without ``keyframes``, it runs on every frame (:mod:`gsanet.segment.engine.follower`)."""
    refine_size: Annotated[int | None, Field(ge=SMALLEST, le=MAX_REFINE_SIDE)] = None
    """Size, in pixels, to which the object and its surroundings are resized for --refine lite. Less is faster.

    The side of a square with as many pixels. None: the long side of GSA-Net's input."""
    threshold: Annotated[float, Field(gt=0, lt=1)] = THRESHOLD
    """Minimum probability of a pixel in the mask. A lower value finds more."""
    backdrop: Annotated[str, BeforeValidator(_backdrop_name)] = AUTO
    """The plain backdrop of the clip: auto finds it, none ignores it, and a color (white, #00b140) forces a key.
    All things before a drawn backdrop are kept, with exact edges.

    In Python also (0, 177, 64) (:mod:`gsanet.segment.backdrop.finder`)."""
    object: Annotated[str | None, BeforeValidator(prompt_text)] = None
    """Track each object, and keep the largest of each shot, all of them, or those with these IDs (1,3; see `--save ids`
    or summary.json). people and animals take everyone of this kind, also if they sit still.

    None: no tracking; the mask is one object (:mod:`gsanet.segment.selection.chosen_objects`)."""
    hint: Annotated[str | None, BeforeValidator(prompt_text)] = None
    """Keep only the object at this point of the first frame (320,180), or in this box (x,y,width,height), in pixels.
    320,180@1.5 is a point at 1.5 seconds. May be given several times.

    In Python also (320, 180), or several in a list (:func:`gsanet.segment.object_choice.parse_object_choice`). If no
    object was found there, the one there is followed (:mod:`gsanet.segment.prompts.guidance`)."""
    exclude: Annotated[str | None, BeforeValidator(prompt_text)] = None
    """What is at this point (400,90) or in this box does not belong to the object. Written like --hint. May be given
    several times."""
    masks: Annotated[Any, BeforeValidator(_check_masks)] = ()
    """Follow the object of this mask through the clip. The file is named after its frame (00000.png), or FILE@1.5 is
    for the frame at 1.5 seconds. May be given several times, and may be a folder of masks.

    In Python also arrays (H,W) by index of the frame."""
    mask_start: Annotated[int | None, Field(ge=0)] = None
    """Number of the first frame in the names of masks: 1 for those of FFmpeg and Blender, which begin at 0001.png."""
    matting: Annotated[str | None, BeforeValidator(_as_text)] = None
    """Network for the edges of cut-outs: lite (non-commercial) or free, both inside the package; none, or an ONNX file.

    None: the variable ``GSANET_MATTING``, else the network of the model, which the preset ``fast`` leaves out."""

    def __post_init__(self) -> None:
        if not isinstance(self.masks, Mapping) and self.masks:
            self.masks.start = self.mask_start
        if self.size is not None and self.size * max(self.scales) > MAX_INPUT_SIDE:
            raise ValueError(
                f"scales must keep the input at {MAX_INPUT_SIDE} pixels or less, got {max(self.scales):g} x {self.size}"
            )
        parse_object_choice(self.object, self.hint)
        if self.exclude is not None:
            parse_points(self.exclude)
        if self.has_prompts and self.object not in (None, ALL):
            raise GsanetError(f"masks and exclude show the object: leave out object {self.object}")
        if self.kind is not None and self.refine is None:
            raise GsanetError(f"object {self.object} needs the tracker: add refine {DEFAULT_MODEL}")
        if self.refine is not None and is_tracker_file(self.refine):
            check_onnx_file(Path(self.refine))
        from gsanet.flow.methods import METHODS, check_methods

        if self.methods:
            check_methods(self.methods, weights=self.flow_weights)
        elif self.flow != "none" and not Path(self.flow).is_dir():
            raise GsanetError(
                f"unknown flow {self.flow!r}: choose {', '.join(METHODS)}, several of them with + between, none, or a "
                "folder of flow images"
            )
        elif self.flow_weights is not None:
            raise GsanetError(f"flow {self.flow!r} needs no weights: leave out flow weights")
        elif self.flow_directions == "both" and self.flow != "none":
            raise GsanetError(f"{self.flow} holds flow in one direction: leave flow directions at forward")
        if self.online and self.flow_directions == "both":
            raise GsanetError("online uses only the past: leave flow directions at forward")

    def views(self, height: int, width: int, config: GSANetConfig) -> list[InputView]:
        """Views of a frame of *height* x *width*. The first one has the first scale and method, and is not mirrored."""
        direction: Direction = "backward" if self.online else "forward"
        flow_keys = [FlowKey(direction, method) for method in self.methods or ("",)]
        if self.flow_directions == "both":
            flow_keys.insert(1, flow_keys[0]._replace(direction="backward"))
        side = config.size if self.size is None else self.size
        # Scaling never reduces a valid size below the minimum. Scales that round to the same size give only one view.
        sides = [max(min(side, SMALLEST), round(side * scale)) for scale in self.scales]
        sizes = dict.fromkeys(network_size(height, width, config, scaled) for scaled in sides)
        return [InputView(*view) for view in product(sizes, flow_keys, (False, True) if self.flip else (False,))]

    @property
    def methods(self) -> tuple[str, ...]:
        """Methods that compute flow; empty without flow and for a folder of flow."""
        from gsanet.flow.methods import parse_methods

        return parse_methods(self.flow)

    def change(self, changes: Mapping[str, Any]) -> Options:
        """A copy with some fields changed.

        If *changes* switch to ``online`` or to flow that is not computed, ``flow_directions`` becomes ``forward``,
        unless they contain it.

        Raises:
            GsanetError: a field does not exist.
        """
        from gsanet.flow.methods import parse_methods

        forward_only = changes.get("online") or ("flow" in changes and not parse_methods(os.fspath(changes["flow"])))
        implied = {"flow_directions": "forward"} if forward_only else {}
        quality, given = self._given
        return self._copy({**implied, **changes}, quality, tuple(dict.fromkeys((*given, *changes))))

    def as_preset(self, quality: Quality) -> Options:
        """A copy whose values count as those of a preset, and not as choices of the user."""
        return self._copy({}, quality, ())

    def _copy(self, values: Mapping[str, Any], quality: Quality | None, given: tuple[str, ...]) -> Options:
        changed = replace(self, **values)
        vars(changed)["_given"] = quality, given
        return changed

    @cached_property
    def _given(self) -> tuple[Quality | None, tuple[str, ...]]:
        """The preset, None without one, and the names of the options that the user changed."""
        return None, tuple(field.name for field in fields(self) if getattr(self, field.name) != field.default)

    @property
    def given(self) -> dict[str, Any]:
        """What the user chose: the preset as ``quality``, and the changed options. Presets change between releases, and
        this choice does not."""
        (quality, names), values = self._given, self.to_dict()
        return {"quality": quality, **{name: values.get(name) for name in names if name != "matting"}}

    def warn_without_effect(self) -> None:
        """Logs a warning for each option that the user gave and that has no effect."""
        tracks = bool(self.refine or self.has_prompts)
        follows = tracks or self.choice is not None  # IDs need the tracker, also without ``refine``
        is_dense = not (self.keyframes if tracks else follows)
        reasons = {
            "smooth": tracks and "with the tracker",
            "flip": tracks and self.flip and "with the tracker",
            "scales": tracks and len(self.scales) > 1 and "with the tracker, except for its first value",
            "flow": tracks and len(self.methods) > 1 and "with the tracker, except for its first method",
            "flow_directions": self.flow_directions == "both"
            and ("without flow" if self.flow == "none" else tracks and "with the tracker"),
            "refine_size": not follows and "without the tracker",
            "keyframes": not tracks and self.keyframes and "without the tracker",
            "keyframe_interval": is_dense and "without key frames",
            "keyframe_overlap": is_dense and "without key frames",
            "mask_start": (isinstance(self.masks, Mapping) or not self.masks) and "without mask files",
        }
        for name in self._given[1]:
            if (reason := reasons.get(name)) and (value := getattr(self, name)) is not None:
                warn_no_effect(f"--{'no-' * (value is False)}{name.replace('_', '-')}", str(reason))

    def to_dict(self) -> dict[str, Any]:
        """Dictionary of plain types, ready for JSON. Omits some options while they are unset.

        It also omits ``matting``. Summaries store it with the cut-outs, so these can be added to finished masks.
        """
        optional = ("object", "hint", "exclude", "masks", "mask_start", "refine", "refine_size")
        omitted = {name for name in optional if getattr(self, name) in (None, "", (), {})} | {"matting"}
        masks = {"masks": [str(mask) for mask in self.masks]}  # files, or indices of arrays
        return {name: value for name, value in {**asdict(self), **masks}.items() if name not in omitted}

    def with_defaults(self, **values: Any) -> Options:
        """A copy with *values* that a model sets. They do not count as a choice of the user."""
        return self._copy(values, *self._given)

    @property
    def quality(self) -> Quality | None:
        """The preset that these options come from, if there is one."""
        return self._given[0]

    @property
    def has_prompts(self) -> bool:
        """Whether the user has shown the object in some frames, so that it is followed from there."""
        return bool(len(self.masks) or self.exclude)

    @property
    def choice(self) -> ObjectChoice | None:
        """Choice of the objects to keep; None without tracking."""
        return parse_object_choice(self.object, self.hint)

    @property
    def kind(self) -> int | None:
        """The kind of which all objects are chosen, such as people; None if the subjects are."""
        return self.choice.kind if self.choice else None


class OptionChanges(TypedDict, total=False):
    """Fields of :class:`Options` as optional keyword arguments, so that editors can complete them."""

    size: int | None
    flow: str | os.PathLike[str]
    flow_weights: str | os.PathLike[str] | None
    flow_size: int
    online: bool
    flip: bool
    scales: Sequence[float]
    flow_directions: Literal["forward", "both"]
    keyframes: bool
    keyframe_interval: int
    keyframe_overlap: float
    smooth: bool
    clean: bool
    refine: str | os.PathLike[str] | None
    refine_size: int | None
    threshold: float
    backdrop: str | Sequence[int] | None
    object: str | int | Sequence[int] | None
    hint: str | Sequence[Any] | None
    exclude: str | Sequence[Any] | None
    masks: Sequence[str | os.PathLike[str]] | Mapping[int, Any]
    mask_start: int | None
    matting: str | os.PathLike[str] | None
