"""Chooses the pipeline for a clip."""

from typing import Any

from gsanet.segment.engine.paper_pipeline import PaperPipeline
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.engine.plan import uses_tracker
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.networks.load import Networks
from gsanet.video.clip import Clip


def open_pipeline(networks: Networks, clip: Clip, *, wait: bool | None = True, **arguments: Any) -> Pipeline:
    """The pipeline for the *networks*. Arguments and errors as for :class:`Pipeline`. GSA-Net alone always waits."""
    if uses_tracker(networks, clip):
        return TrackingPipeline(networks, clip, wait=wait, **arguments)
    return PaperPipeline(networks, clip, **arguments)
