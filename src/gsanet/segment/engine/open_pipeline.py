"""Chooses the pipeline for a clip."""

from typing import Any

from gsanet.segment.engine.paper_pipeline import PaperPipeline
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.engine.plan import uses_tracker
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.networks.load import Networks
from gsanet.video.clip import Clip


def open_pipeline(networks: Networks, clip: Clip, **arguments: Any) -> Pipeline:
    """The pipeline for the *networks*. Other *arguments* and errors as for :class:`Pipeline`."""
    return (TrackingPipeline if uses_tracker(networks, clip) else PaperPipeline)(networks, clip, **arguments)
