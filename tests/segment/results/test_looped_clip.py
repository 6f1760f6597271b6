"""Videos that repeat behind the subject."""

from fractions import Fraction

import numpy as np
import pytest

from gsanet.results.render.looped_clip import LoopedClip, ignore_note
from gsanet.video import VideoWriter
from gsanet.video.writers.formats import VP9_ALPHA


@pytest.mark.parametrize("fps", [Fraction(24), Fraction(30000, 1001), Fraction(60)], ids=str)
@pytest.mark.parametrize("digits", [3, 9], ids=["rounded clip", "exact clip"])
def test_a_webm_shows_each_frame_once_in_every_loop(tmp_path, fps, digits):
    with VideoWriter(tmp_path / "title.webm", fps, format=VP9_ALPHA) as writer:
        for _ in range(8):
            writer.write(np.zeros((16, 16, 4), np.uint8))
    loop = LoopedClip(str(tmp_path / "title.webm"), Fraction(1), ignore_note)
    for index in range(160):
        loop.advance(round(float((index + 1) / fps), digits))
        assert loop.frame.index == index % 8
