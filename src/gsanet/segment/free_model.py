"""Warns of the time that the model ``free`` takes on a CPU."""

import logging
import math

from gsanet.segment.networks.load import load_free_network
from gsanet.segment.options import Options
from gsanet.video.clip import Clip

log = logging.getLogger("gsanet")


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
