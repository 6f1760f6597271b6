"""Segments videos and writes the results. Start reading at :mod:`gsanet.segment.segmenter`."""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from gsanet.compat.names import old_names

if TYPE_CHECKING:
    from gsanet.compat.results_functions import segment_clip as segment_clip
    from gsanet.results.clip_folder import segment_to_folder as segment_to_folder
    from gsanet.results.jobs import ClipJob as ClipJob
    from gsanet.results.jobs import plan_clips as plan_clips
    from gsanet.results.jobs import skip_finished as skip_finished
    from gsanet.segment.options import Options as Options
    from gsanet.segment.result import FrameResult as FrameResult
    from gsanet.segment.segmenter import LiveSegmenter as LiveSegmenter
    from gsanet.segment.segmenter import Segmenter as Segmenter

_MODULES = {
    "ClipJob": "results.jobs",
    "FrameResult": "segment.result",
    "LiveSegmenter": "segment.segmenter",
    "Options": "segment.options",
    "Segmenter": "segment.segmenter",
    "plan_clips": "compat.results_functions",
    "segment_clip": "compat.results_functions",
    "segment_to_folder": "results.clip_folder",
    "skip_finished": "results.jobs",
}
"""Module of each public name. Names are loaded on first use, so ``gsanet segment --help`` does not import NumPy."""

__all__ = [*_MODULES]


def __getattr__(name: str) -> Any:
    if name in _MODULES:
        return getattr(import_module(f"gsanet.{_MODULES[name]}"), name)
    if f"segment.{name}" in _MODULES.values():
        return import_module(f"{__name__}.{name}")
    return old_names(__name__, stacklevel=4)(name)
