"""Dark frames are brightened for the networks."""

import numpy as np

from gsanet.segment.motion.frames import FrameInfo
from gsanet.segment.motion.neighbors import FrameNeighbors, brighten_neighbors


def image_of(brightness, size=(20, 30)):
    return np.full((*size, 3), brightness, np.uint8)


def test_neighbors_change_like_the_frame():
    info = FrameInfo(0, 0.0, "00000", (20, 30))
    frame = brighten_neighbors(
        FrameNeighbors(info, image_of(40), None, image_of(80), images={(10, 15): image_of(40, (10, 15))})
    )
    assert frame.previous is None
    assert frame.images[10, 15][0, 0, 0] == frame.current[0, 0, 0] > 90
    assert frame.next.min() > frame.current.max()


def test_bright_frame_is_the_same():
    frame = FrameNeighbors(FrameInfo(0, 0.0, "00000", (20, 30)), image_of(110), None, None)
    assert brighten_neighbors(frame) is frame
