"""Runs a bundled GSA-Net on a rendered clip."""

from functools import cache

from gsanet.flow.methods import flow_method
from gsanet.model.input_size import network_size
from gsanet.runtime.interface import NetworkInput
from gsanet.runtime.load import load_runtime
from gsanet.segment.motion.inputs import flow_input_image
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize
from train_networks.clips.layers import Clip

SIDE = 384
"""Of its input, as with ``balanced``."""

_load = cache(load_runtime)


def find_moving(model: str, clip: Clip, time: int, image: ImageArray) -> ProbMap:
    """The map (h,w) that the GSA-Net of a *model* gives for the *image* of a *clip* at a *time*."""
    network = _load(model, device="cpu")
    size = network_size(*clip.size, network.config, SIDE)
    image = resize(image, size)
    flow = flow_method("dis-sharp")(image, resize(clip.render(time + 1).image, size))
    return network([NetworkInput(image, flow_input_image(flow, size, True, False))], [])[0].probability
