"""Frames of clips."""

import copyreg
import pickle

import numpy as np

from gsanet.video.clip import Frame

IMAGE = np.arange(24, dtype=np.uint8).reshape(2, 4, 3)


class FrameOf9f2fe005:
    """Pickles as a frame of that revision does."""

    def __reduce__(self):
        return copyreg._reconstructor, (Frame, object, None), {"index": 3, "time": 0.5, "name": "a", "image": IMAGE}


def test_pickled_frames_of_all_releases_open():
    for stored in (FrameOf9f2fe005(), Frame(3, 0.5, "a", IMAGE)):
        frame = pickle.loads(pickle.dumps(stored))
        assert (frame.index, frame.time, frame.name, frame.size, frame.alpha) == (3, 0.5, "a", (2, 4), None)
        assert np.array_equal(frame.image, IMAGE)
