"""Video files for tests."""

from fractions import Fraction

import av
import numpy as np
import pytest


def write_video(path, frames, codec, *, gop=4, rotation=0, times=None, pix_fmt="yuv420p"):
    """Encode *frames* with PyAV. Key frames are *gop* apart, *times* are in milliseconds."""
    with av.open(str(path), "w") as container:
        stream = container.add_stream(codec, rate=25)
        stream.codec_context.width, stream.codec_context.height = frames.shape[2], frames.shape[1]
        stream.codec_context.pix_fmt = {"gif": "rgb8", "mjpeg": "yuvj420p", "png": "rgb24"}.get(codec, pix_fmt)
        stream.codec_context.gop_size = gop
        if times is not None:
            stream.time_base = stream.codec_context.time_base = Fraction(1, 1000)
        if rotation:
            if not hasattr(stream, "set_display_rotation"):
                pytest.skip("this PyAV cannot write a display matrix")
            stream.set_display_rotation(rotation)
        for i, image in enumerate(frames):
            frame = av.VideoFrame.from_ndarray(image, format="rgb24")
            if times is not None:
                frame.pts, frame.time_base = times[i], Fraction(1, 1000)
            container.mux(stream.encode(frame))
        container.mux(stream.encode(None))
    return path


def gray_ramp(count, height=64, width=96):
    """Gray frames (T,H,W,3). Each is brighter than the frame before, so its brightness identifies it."""
    clip = np.zeros((count, height, width, 3), np.uint8)
    clip += np.linspace(20, 235, count).astype(np.uint8)[:, None, None, None]
    return clip


def color_ramp():
    """RGB gradient (20,30,3), 0..1. It is brighter on the right."""
    return np.linspace(0, 1, 30)[None, :, None] * np.array([1, 0.6, 0.3]) * np.ones((20, 1, 1))
