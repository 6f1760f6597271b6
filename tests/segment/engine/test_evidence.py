"""The evidence of motion in a key frame."""

from types import SimpleNamespace

import numpy as np
from movers import texture

from gsanet.segment.engine.evidence import Evidence
from gsanet.segment.motion.frames import FrameInfo, FrameState

SIZE = (160, 240)


def evidence(camera, left):
    """A bright square at the column *left* of a room. The *camera* shifts both."""
    image, found = texture(0, SIZE, 0, 160), np.zeros(SIZE, np.float32)
    image[50:110, left : left + 60], found[50:110, left : left + 60] = texture(1, (60, 60), 100, 255), 1
    info = FrameInfo(0, 0, "", SIZE, np.roll(image, camera, 1))
    return Evidence(FrameState(info, None, found=np.roll(found, camera, 1)), SimpleNamespace(find_things=lambda _: []))


def test_only_the_motion_against_the_room_counts():
    for motion in evidence(0, 120).motion(evidence(5, 126)):
        assert motion[60:100, 130:170].mean() > 0.4
        assert motion[20:140, 20:80].mean() < 0.1


def test_a_single_key_frame_shows_no_motion():
    assert not np.any(evidence(0, 120).motion(None))
