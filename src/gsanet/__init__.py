"""Segments the most prominent object in a video. It needs no prompt.

>>> import gsanet
>>> for frame in gsanet.Segmenter.from_pretrained().stream("clip.mp4"):  # doctest: +SKIP
...     frame.mask, frame.probability, frame.image, frame.time
"""

# ruff: noqa: E402 - the signal handler comes before all other imports
from gsanet.utils.startup import stop_signal

stop_signal.install()

import os
from importlib import import_module
from typing import TYPE_CHECKING, Any

from gsanet.utils.version import __version__ as __version__

if TYPE_CHECKING:
    from gsanet.results.clip_file import remove as remove
    from gsanet.results.clip_file import segment_to_file as segment_to_file
    from gsanet.results.clip_folder import segment_to_folder as segment_to_folder
    from gsanet.results.render_again import render as render
    from gsanet.segment.options import Options as Options
    from gsanet.segment.result import FrameResult as FrameResult
    from gsanet.segment.segmenter import LiveSegmenter as LiveSegmenter
    from gsanet.segment.segmenter import Segmenter as Segmenter
    from gsanet.utils.errors import GsanetError as GsanetError
    from gsanet.video.open_clip import open_clip as open_clip
    from gsanet.video.sample_clip import sample_clip as sample_clip

_HOMES = {
    "FrameResult": "segment.result",
    "GsanetError": "utils.errors",
    "LiveSegmenter": "segment.segmenter",
    "Options": "segment.options",
    "Segmenter": "segment.segmenter",
    "open_clip": "video.open_clip",
    "remove": "results.clip_file",
    "render": "results.render_again",
    "sample_clip": "video.sample_clip",
    "segment_to_file": "results.clip_file",
    "segment_to_folder": "results.clip_folder",
}
"""Module of each public name. Names are loaded on first use, so ``gsanet --help`` does not import NumPy."""

# ONNX Runtime 1.29 and later send telemetry from the moment they are imported. Child processes inherit this setting.
os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")


__all__ = ["__version__", *_HOMES]


def __getattr__(name: str) -> Any:
    if name in _HOMES:
        return getattr(import_module(f"gsanet.{_HOMES[name]}"), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__})
