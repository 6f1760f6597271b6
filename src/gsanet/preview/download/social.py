"""Limits of Instagram and TikTok for uploaded videos."""

from dataclasses import replace
from fractions import Fraction
from math import ceil

import numpy as np

from gsanet.video.writers.formats import H264, VideoFormat

SIDES = 360, 1920
"""Minimum and maximum side in pixels."""

MIN_SECONDS = 3.0

_FPS = 23, 60
"""Minimum and maximum frame rate."""

_MAX_BYTES = 300e6

_BIT_RATES = 20_000, 16_000_000
"""Lowest and highest cap of the video's bits per second. With its buffer, no second has more than 25 Mbit."""

_BUFFER_SECONDS = 0.5

_OTHER_BITS = 160_000
"""Bits per second for the sound and the container."""


def frame_rate(fps: Fraction) -> Fraction:
    """The rate for a clip with this one. Frames of a slow clip are all repeated equally often."""
    return min(fps * ceil(_FPS[0] / fps), Fraction(_FPS[1]))


def frame_size(height: int, aspect: float, max_side: float) -> tuple[int, int]:
    """Size (h,w) for frames with this *height* and this shown *aspect* ratio. The minimum side beats *max_side*."""
    sides = np.array([height, height * aspect])
    sides *= max(min(1, min(max_side, SIDES[1]) / sides.max()), SIDES[0] / sides.min())
    rows, columns = (2 * np.round(sides / 2)).clip(*SIDES)
    return int(rows), int(columns)


def video_format(seconds: float, max_bytes: float, scale: float = 1.0) -> VideoFormat:
    """H.264 without edit lists. Its bit rate is capped, so that a video of these *seconds* has at most *max_bytes*.

    Args:
        scale: side of the frames relative to the minimum. Below 1, it lowers the cap. Smaller frames alone would save
            nothing, because the encoder fills the cap at any size.
    """
    fitting = 8 * min(max_bytes, _MAX_BYTES) / (max(seconds, MIN_SECONDS) + _BUFFER_SECONDS) - _OTHER_BITS
    rate = int(np.clip(0.95 * fitting, *_BIT_RATES) * min(1, scale))
    # Without an edit list, B-frames and the priming samples of the sound would delay their streams.
    return replace(
        H264,
        options={**H264.options, "bf": "0", "maxrate": str(rate), "bufsize": str(int(rate * _BUFFER_SECONDS))},
        container_options={**H264.container_options, "use_editlist": "0"},
        sound=replace(H264.sound, preroll=False),
    )
