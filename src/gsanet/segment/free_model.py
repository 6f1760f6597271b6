"""The model ``free`` in a Segmenter: its options, its edges, and its time on a CPU."""

import logging
import math
from collections.abc import Generator
from contextlib import closing

from gsanet.runtime.free import FreeRuntime
from gsanet.runtime.interface import Runtime
from gsanet.segment.networks.load import load_free_network
from gsanet.segment.options import Options
from gsanet.segment.result import FrameResult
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


def warn_of_duration(clip: Clip, options: Options, device: str) -> None:
    """Logs how long the model ``free`` takes for a video on a CPU."""
    if not options.free_weights or device != "cpu" or (length := clip.length) == 1:
        return
    keyframes = (length or float(clip.fps)) / (options.keyframe_interval if options.sparse else 1)
    seconds = math.ceil(keyframes) * load_free_network(device, options.refine_size).seconds_per_keyframe
    duration = f"{math.ceil(seconds)} s" if seconds < 120 else f"{round(seconds / 60)} minutes"
    part = clip.name if length else f"each second of {clip.name}"
    log.warning("the model free is made for a GPU: %s takes about %s here, more with fast motion", part, duration)


def with_free_edges(results: Generator[FrameResult, None, None]) -> Generator[FrameResult, None, None]:
    """The *results*, whose cut-outs then avoid the packaged network for edges."""
    with closing(results):
        for result in results:
            result.free_weights = True
            yield result
