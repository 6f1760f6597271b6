"""Limits of Instagram and TikTok."""

from fractions import Fraction
from math import inf

import av
import numpy as np

from gsanet.preview.download import social
from gsanet.video import VideoWriter


def test_sides_keep_their_limits_at_any_size():
    sizes = [social.frame_size(2160, 16 / 9, side) for side in (480, 1280, inf)]
    assert sizes == [(360, 640), (720, 1280), (1080, 1920)]


def test_a_second_of_noise_has_less_than_25_megabits(tmp_path):
    with VideoWriter(tmp_path / "a.mp4", Fraction(60), format=social.video_format(1, inf)) as writer:
        for frame in np.random.default_rng(0).integers(0, 256, (60, 360, 640, 3), np.uint8):
            writer.write(frame)
    with av.open(str(tmp_path / "a.mp4")) as file:
        assert 10e6 < 8 * sum(packet.size for packet in file.demux()) < 25e6


def test_a_long_video_fits_into_300_megabytes():
    assert 250e6 < (int(social.video_format(900, inf).options["maxrate"]) + 128_000) * 900 / 8 < 300e6
