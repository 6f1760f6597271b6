"""Chooses the pipeline for a clip."""

from typing import Any

from gsanet.segment.engine.paper_pipeline import PaperPipeline
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.load import Networks
from gsanet.video.clip import Clip


def open_pipeline(networks: Networks, clip: Clip, **arguments: Any) -> Pipeline:
    """The pipeline for the *networks*. Other *arguments* and errors as for :class:`Pipeline`."""
    if networks.image_refiner is None:
        tracks = networks.options.refine is not None
    else:  # in a video, a network for photographs only helps to choose the subjects
        tracks = isinstance(networks.image_refiner, ImageNetwork) and clip.length != 1
    return (TrackingPipeline if tracks else PaperPipeline)(networks, clip, **arguments)
