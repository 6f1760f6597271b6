"""Segments the most prominent object in a video. It needs no prompt.

>>> import gsanet
>>> for frame in gsanet.Segmenter.from_pretrained().stream("clip.mp4"):  # doctest: +SKIP
...     frame.mask, frame.probability, frame.image, frame.time
"""

# ruff: noqa: E402 - the signal handler comes before all other imports
from gsanet.utils.startup import stop_signal

stop_signal.install()

import os

import lazy_loader

# ONNX Runtime 1.29 and later send telemetry from the moment they are imported. Child processes inherit this setting.
os.environ.setdefault("ORT_DISABLE_TELEMETRY", "1")

# The public names are loaded on first use, so ``gsanet --help`` does not import NumPy. __init__.pyi lists them for type
# checkers. A frozen program lacks that file.
__getattr__, __dir__, __all__ = lazy_loader.attach(
    __name__,
    submod_attrs={
        "results.clip_file": ["remove", "segment_to_file"],
        "results.clip_folder": ["segment_to_folder"],
        "results.correct.command": ["correct"],
        "results.render_again": ["render"],
        "segment.live_segmenter": ["LiveSegmenter"],
        "segment.options": ["Options"],
        "segment.result": ["FrameResult"],
        "segment.segmenter": ["Segmenter"],
        "utils.errors": ["GsanetError"],
        "utils.version": ["__version__"],
        "video.open_clip": ["open_clip"],
        "video.sample_clip": ["sample_clip"],
    },
)
