"""Writes a clip as phones store it, for short_clips.py."""

import struct
from itertools import islice
from pathlib import Path

import av
import numpy as np

from gsanet import open_clip
from gsanet.video.color.hdr import HLG
from gsanet.video.resize import resize

_BT709, _BT2020 = 1, 9

_TO_2020 = np.array([[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.0880, 0.8956]], np.float32)

_IDENTITY = struct.pack(">9i", 1 << 16, 0, 0, 0, 1 << 16, 0, 0, 0, 1 << 30)
_CLOCKWISE = struct.pack(">9i", 0, 1 << 16, 0, -1 << 16, 0, 0, 0, 0, 1 << 30)


def write_phone_clip(
    source: Path,
    file: Path,
    *,
    frames: int = 48,
    width: int = 1080,
    fps: int = 30,
    rotated: bool = False,
    hdr: bool = False,
) -> Path:
    """Writes the middle of a clip in 9:16: H.264, or with *hdr* HEVC with 10 bits and HLG."""
    height, colors = width * 16 // 9, _BT2020 if hdr else _BT709
    with av.open(str(file), "w") as container:
        options = {"crf": "20", "preset": "veryfast", "x265-params": "log-level=none"}
        stream = container.add_stream("libx265" if hdr else "libx264", fps, options)
        stream.width, stream.height = (height, width) if rotated else (width, height)
        stream.pix_fmt, context = "yuv420p10le" if hdr else "yuv420p", stream.codec_context
        context.colorspace, context.color_primaries, context.color_trc = colors, colors, HLG if hdr else _BT709
        for frame in islice(open_clip(source), frames):
            rows, columns = frame.size
            margin = max(0, columns - rows * 9 // 16) // 2
            image = resize(frame.image[:, margin : columns - margin], (height, width))
            image = np.ascontiguousarray(np.rot90(image, int(rotated)))
            rgb = av.VideoFrame.from_ndarray(_to_hlg(image), "rgb48le") if hdr else av.VideoFrame.from_ndarray(image)
            container.mux(stream.encode(rgb.reformat(format=stream.pix_fmt, dst_colorspace=colors)))
        container.mux(stream.encode(None))
    if rotated:  # the last matrix is that of the track
        file.write_bytes(_CLOCKWISE.join(file.read_bytes().rsplit(_IDENTITY, 1)))
    return file


def _to_hlg(image: np.ndarray) -> np.ndarray:
    """Encodes RGB with white at 75 % of the signal (ITU-R BT.2408)."""
    light = 0.265 * (image / np.float32(255)) ** 2.4 @ _TO_2020.T
    bright = 0.17883277 * np.log(np.maximum(12 * light, 1) - 0.28466892) + 0.55991073
    return np.rint(65535 * np.where(light <= 1 / 12, np.sqrt(3 * light), bright)).astype(np.uint16)
