"""The model ``free`` in a Segmenter: its options, and its time on a CPU."""

import logging
import math

from gsanet.runtime.free import FreeRuntime
from gsanet.runtime.interface import Runtime
from gsanet.segment.networks.load import load_free_network
from gsanet.segment.options import Options
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip
from gsanet.weights.packaged import FREE

log = logging.getLogger("gsanet")


def options_for(runtime: Runtime, options: Options) -> Options:
    """The *options* with the tracker that the model of *runtime* needs.

    Raises:
        GsanetError: they mix the model ``free`` with other weights.
    """
    if isinstance(runtime, FreeRuntime):
        return options.with_free_weights()
    if options.free_weights:
        raise GsanetError(f"refine {FREE} is a part of the model {FREE}: choose this model, and leave out refine")
    return options


def warn_of_duration(clip: Clip, options: Options, device: str) -> None:
    """Logs how long the model ``free`` takes for a video on a CPU. With fast motion, each frame is a key frame."""
    if not options.free_weights or device != "cpu" or (length := clip.length) == 1:
        return
    most = length or math.ceil(clip.fps)
    fewest = min(most, math.ceil((most - 1) / options.keyframe_interval) + 1) if options.sparse else most
    seconds = load_free_network(device, options.refine_size).seconds_per_keyframe
    shortest, longest = _duration(fewest * seconds), _duration(most * seconds)
    duration = f"about {longest}" if shortest == longest else f"from {shortest} to {longest} with fast motion"
    part = clip.name if length else f"each second of {clip.name}"
    log.warning("the model free is made for a GPU: on this CPU, %s takes %s", part, duration)


def _duration(seconds: float) -> str:
    return f"{math.ceil(seconds)} s" if seconds < 120 else f"{round(seconds / 60)} minutes"
