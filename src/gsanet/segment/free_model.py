"""Connects the model ``free`` to the engine: its options, its subjects, and its time on a CPU."""

import logging
import math
from collections.abc import Iterable, Iterator
from dataclasses import replace

from gsanet.runtime.free import FreeRuntime
from gsanet.runtime.interface import Runtime
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.load import load_free_network
from gsanet.segment.networks.mask_network import SecondNetwork
from gsanet.segment.networks.prominence import choose_prominent
from gsanet.segment.networks.things import RELIABLE, Kind
from gsanet.segment.options import Options
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.weights.packaged import FREE

log = logging.getLogger("gsanet")


def options_for(runtime: Runtime, options: Options) -> Options:
    """The *options* with the second network that the model of *runtime* needs.

    Raises:
        GsanetError: they mix the model ``free`` with other weights.
    """
    if isinstance(runtime, FreeRuntime):
        return options.with_free_weights()
    if options.free_weights:
        raise GsanetError(f"refine {FREE} is a part of the model {FREE}: choose this model, and leave out refine")
    return options


def with_prominent_subjects(frames: Iterable[FrameState], network: SecondNetwork) -> Iterator[FrameState]:
    """Marks what was found in a key frame as its subjects, if it is people or animals."""
    for frame in frames:
        is_searched = frame.is_keyframe and frame.found is not None
        things = choose_prominent(network.find_things(frame.image)) if is_searched else []
        is_living = any(thing.kind != Kind.OTHER and thing.score >= RELIABLE for thing in things)
        yield replace(frame, subjects=frame.found) if is_living else frame


def warn_of_duration(clip: Clip, options: Options, device: str) -> None:
    """Logs how long the model ``free`` takes for a video on a CPU."""
    if not options.free_weights or device != "cpu" or (length := clip.length) == 1:
        return
    keyframes = (length or float(clip.fps)) / (options.keyframe_interval if options.sparse else 1)
    seconds = math.ceil(keyframes) * load_free_network(device, options.refine_size).seconds_per_keyframe
    duration = f"{math.ceil(seconds)} s" if seconds < 120 else f"{round(seconds / 60)} minutes"
    part = clip.name if length else f"each second of {clip.name}"
    log.warning("the model free is made for a GPU: %s takes about %s here, more with fast motion", part, duration)
