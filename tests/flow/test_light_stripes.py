"""Flow of videos with moving light stripes."""

import cv2
import numpy as np
import pytest

from gsanet.flow.dis import DISFlow
from gsanet.flow.light_stripes import match_brightness

HEIGHT, WIDTH, PAN = 180, 320, 3


def panned_frames(strength, upright=False):
    """Two frames of a texture that moves to the left, under stripes that move down."""
    noise = np.random.default_rng(0).integers(0, 256, (HEIGHT, WIDTH + PAN), dtype=np.uint8)
    texture = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 60, 180, cv2.NORM_MINMAX)
    frames = []
    for time, image in enumerate((texture[:, :-PAN], texture[:, PAN:])):
        angle = 2 * np.pi * (4 * np.arange(HEIGHT) / HEIGHT - 0.2 * time)
        striped = image * (1 + strength * np.sin(angle))[:, None]
        frame = np.dstack([striped.astype(np.uint8)] * 3)
        frames.append(np.ascontiguousarray(frame.transpose(1, 0, 2)) if upright else frame)
    return frames


@pytest.mark.parametrize("upright", [False, True])
def test_flow_follows_the_scene_and_not_the_stripes(upright):
    first, second = panned_frames(0.4, upright)
    expected = (0, -PAN) if upright else (-PAN, 0)
    errors = [
        np.linalg.norm(DISFlow()(first, other) - expected, axis=2)[20:-20, 20:-20].mean()
        for other in (second, match_brightness(first, second))
    ]
    assert errors[1] < 0.5 < errors[0]


def test_frames_without_stripes_do_not_change():
    first, second = panned_frames(0)
    assert match_brightness(first, second) is second
