"""Reads written videos."""

import av
import numpy as np


def rgba(file):
    """All frames, (T,H,W,4)."""
    with av.open(str(file)) as video:
        return np.array([frame.to_ndarray(format="rgba") for frame in video.decode(video=0)])
