"""Chooses the pipeline for a clip."""

from typing import Any

from gsanet.runtime.interface import Runtime
from gsanet.segment.engine.paper_pipeline import PaperPipeline
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options
from gsanet.video.clip import Clip


def open_pipeline(runtime: Runtime, clip: Clip, options: Options, **arguments: Any) -> Pipeline:
    """The pipeline that the *options* ask for. Other *arguments* and errors as for :class:`Pipeline`."""
    networks = Networks.of(runtime, options)
    if networks.image_refiner is None:
        tracks = options.refine is not None
    else:  # in a video, a network for photographs only helps to choose the subjects
        tracks = isinstance(networks.image_refiner, ImageNetwork) and clip.length != 1
    return (TrackingPipeline if tracks else PaperPipeline)(networks, clip, **arguments)
