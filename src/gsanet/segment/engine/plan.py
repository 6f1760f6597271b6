"""Resolves options, preset, model and clip into the one record that the engine reads. ``summary.json`` stores it."""

from dataclasses import dataclass, replace

from gsanet.flow.dis import DIS_METHODS
from gsanet.segment.motion.keyframes import WINDOW
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import InputView, Options
from gsanet.segment.presets import preset_of
from gsanet.segment.settings import SETTINGS
from gsanet.utils.limits import MAX_REFINE_SIDE
from gsanet.video.clip import Clip
from gsanet.video.trim import without_end

_USUAL_FPS = 30
"""The frame rate for which the presets have their intervals."""


@dataclass(frozen=True)
class Schedule:
    """Limits for skipping regular key frames. Distances count in intervals between these."""

    first_distance: int
    """Between key frames, until the tracker has segmented the first one of a shot."""
    longest_distance: int
    longest_choice: float
    """Seconds after which a key frame has its subjects chosen again."""
    tolerance: float
    """Scales the errors and changes that need a key frame."""
    large_area: float
    """Share of the frame above which objects tolerate no larger change beside them."""


@dataclass(frozen=True)
class EnginePlan:
    """The networks, sizes and tolerances of one run. Sides are in pixels."""

    gsanet_chooses: bool
    """Whether GSA-Net's map says what the object is. Otherwise, the subjects are chosen among the detections."""

    # Sizes
    view: InputView
    """The input of GSA-Net. Only if it runs alone, it may have others, too."""
    tracker_side: int
    propagation_sides: tuple[int, int]
    """Of the propagation network's input: for a bulky object, and for one with thin limbs."""
    link_side: int | None
    """Long side of the coarse flow between frames. None: all frames get exact flow, and not only key frames."""

    # Key frames
    online: bool
    """Whether no frame waits for a later one."""
    interval: int
    """Frames from one regular key frame to the next."""
    counts_seconds: bool
    """Whether the longest distance between key frames is a time, and not a number of intervals."""
    schedule: Schedule | None
    """None if all regular key frames stay."""
    second_pass: bool
    keeps_images: bool
    """Whether large frames wait with their images. Otherwise, more of them may wait, and they are decoded again."""

    # Subjects
    kind: int | None
    """The kind of which all objects are chosen, such as people. None if the subjects are."""
    searches_tiles: bool
    """Whether the detector searches enlarged tiles for small objects of that kind. A camera cannot wait for this."""
    separates_subjects: bool
    """Whether each subject has its own ID."""
    lookahead: float
    """Seconds for which a new object is watched before it is chosen."""
    samples: tuple[float, ...]
    """Seconds ahead at which single frames may help to choose."""

    # Frames between key frames
    max_doubt: float
    """Uncertain share of a propagated mask from which the tracker checks it."""
    warps: tuple[int, int]
    """Largest color error, of 255, at which a frame gets the warped last map, and the most such frames in a row."""

    # Results
    with_ids: bool
    threshold: float
    removes_specks: bool
    flicker_radius: int | None
    """Frames on each side that vote on a loose piece or a hole. None without a vote."""
    backdrop: str


def uses_tracker(networks: Networks, clip: Clip) -> bool:
    """Whether the tracker gives the masks of a *clip* without prompts."""
    if networks.image_refiner is None:
        return networks.refines
    # In a video, a network for photographs only helps to choose the subjects.
    return networks.photo_network is not None and clip.length != 1


def source_of(networks: Networks, clip: Clip, *, has_prompts: bool) -> Clip:
    """The frames that the engine reads for a *clip*. Those after the end of a trimmed one help to choose subjects."""
    options = networks.options
    has_stored_flow = options.flow != "none" and not options.methods  # it may end with the clip
    if has_prompts or options.online or has_stored_flow or not uses_tracker(networks, clip):
        return clip
    return without_end(clip)


def options_for(options: Options, clip: Clip, *, waits: bool) -> Options:
    """The *options* with the changes that a live *clip* or a photograph needs."""
    if clip.live:
        keeps_size = waits or "flow_size" in options.given
        return options.change({"online": True, **({} if keeps_size else {"flow_size": SETTINGS.camera_flow_size})})
    if options.methods and not options.online and clip.length == 1:
        # A single image has no motion, so every method and direction would give the same view.
        return options.change({"flow": "none", "flow_weights": None})
    return options


def make_plan(networks: Networks, clip: Clip, *, has_prompts: bool = False, waits: bool = True) -> EnginePlan:
    """The plan for a *clip*.

    Args:
        waits: whether its frames wait for the large networks. Those of a camera do not.
    """
    clip = source_of(networks, clip, has_prompts=has_prompts)
    options = options_for(networks.options, clip, waits=waits)
    preset, online, fps = preset_of(options), options.online, float(clip.fps)
    tracks = has_prompts or uses_tracker(networks, clip)
    propagates = tracks and networks.propagation is not None
    with_ids = has_prompts or options.choice is not None
    side = options.refine_size or _tracker_side(options, clip, networks)
    bulky, thin = preset.propagation_scales
    sparse = tracks and options.keyframes
    interval = _regular_interval(options, fps) if sparse else 1
    counts_seconds = propagates and "keyframe_interval" not in options.given
    schedule = _schedule(options, fps, interval, counts_seconds=counts_seconds, with_ids=with_ids)
    votes_on_flicker = tracks and options.clean and networks.refines and not online
    return EnginePlan(
        gsanet_chooses=options.kind is None and networks.gsanet_chooses,
        view=options.views(clip.height, clip.width, networks.config)[0],
        tracker_side=side,
        propagation_sides=(round(bulky * side), round(thin * side)),
        link_side=_link_side(options, propagates=propagates, waits=waits, with_ids=with_ids),
        online=online,
        interval=interval,
        counts_seconds=counts_seconds,
        schedule=schedule if sparse and not online else None,
        second_pass=tracks and not online and clip.length != 1,
        keeps_images=preset.keeps_images and SETTINGS.lookahead * fps <= WINDOW,
        kind=options.kind,
        searches_tiles=options.kind is not None and waits,
        separates_subjects=options.choice is not None,
        lookahead=0 if online else SETTINGS.lookahead,
        samples=() if online else preset.samples,
        max_doubt=1 - options.keyframe_overlap,
        warps=preset.warps,
        with_ids=with_ids,
        threshold=options.threshold,
        removes_specks=options.clean,
        flicker_radius=min(WINDOW // 2, round(SETTINGS.lookahead / 3 * fps)) if votes_on_flicker else None,
        backdrop=options.backdrop,
    )


def _tracker_side(options: Options, clip: Clip, networks: Networks) -> int:
    """The long side of GSA-Net's input. A model with frozen encoders has a larger one than the tracker needs."""
    config = networks.config
    if config.frozen_encoders:
        config = replace(config, size=networks.model.tracker_size, square=False)
    views = options.views(clip.height, clip.width, config)
    return min(max(views[0].size), MAX_REFINE_SIDE)


def _regular_interval(options: Options, fps: float) -> int:
    """Unless the user sets the interval, a high frame rate adds no key frames."""
    factor = 1 if "keyframe_interval" in options.given else max(1, round(fps / _USUAL_FPS))
    return min(WINDOW, factor * options.keyframe_interval)


def _schedule(options: Options, fps: float, interval: int, *, counts_seconds: bool, with_ids: bool) -> Schedule:
    factor = preset_of(options).tolerance
    longest_in_time = max(1, round(factor * SETTINGS.longest_distance * fps / interval))
    return Schedule(
        first_distance=1 if with_ids else 2,  # objects may cross while the subjects of a shot are chosen
        longest_distance=longest_in_time if counts_seconds else SETTINGS.longest_skip,
        longest_choice=factor * SETTINGS.longest_choice,
        tolerance=(1 - options.keyframe_overlap) * factor,
        large_area=1 if options.kind is None else SETTINGS.large_area,
    )


def _link_side(options: Options, *, propagates: bool, waits: bool, with_ids: bool) -> int | None:
    if options.flow not in DIS_METHODS or (waits and not propagates):  # warped maps need exact flow
        return None
    if propagates and not waits:
        return SETTINGS.camera_link_side
    # Fine links tell similar objects apart where they cross.
    return options.flow_size if with_ids else round(preset_of(options).link_scale * options.flow_size)
