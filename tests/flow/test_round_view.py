"""Flow of videos with a round view on a black background."""

import cv2
import numpy as np
import pytest

from gsanet.flow.dis import DISFlow
from gsanet.flow.round_view import fill_outside_view

HEIGHT, WIDTH, PAN = 180, 320, 4


def panned_frames() -> tuple[np.ndarray, np.ndarray]:
    """Two frames of a texture that moves to the left."""
    noise = np.random.default_rng(0).integers(0, 256, (HEIGHT, WIDTH + PAN), dtype=np.uint8)
    texture = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 60, 235, cv2.NORM_MINMAX)
    first, second = texture[:, :-PAN], texture[:, PAN:]
    return np.dstack([first] * 3), np.dstack([second] * 3)


@pytest.mark.parametrize("radius", [80, 100])
def test_black_area_moves_with_the_background(radius):
    view = np.zeros((HEIGHT, WIDTH, 1), np.uint8)
    cv2.circle(view, (WIDTH // 2, HEIGHT // 2), radius, 1, -1)
    first, second = (image * view for image in panned_frames())
    flow = DISFlow()(first, second)
    filled = fill_outside_view(flow, first, second)
    assert abs(flow[5, 5, 0]) < 1
    np.testing.assert_allclose(filled[5, 5], (-PAN, 0), atol=0.5)
    np.testing.assert_array_equal(filled[80:100, 140:180], flow[80:100, 140:180])


@pytest.mark.parametrize("kind", ["full", "bars", "lit object", "black"])
def test_other_frames_keep_their_flow(kind: str) -> None:
    view = np.ones((HEIGHT, WIDTH, 1), np.uint8)
    if kind == "bars":
        view[:20] = view[-20:] = 0
    elif kind != "full":
        view[:] = 0
    if kind == "lit object":
        cv2.line(view, (60, 30), (250, 150), 1, 30)
        cv2.line(view, (60, 150), (250, 30), 1, 30)
    first, second = (image * view for image in panned_frames())
    flow = np.zeros((HEIGHT, WIDTH, 2), np.float32)
    assert fill_outside_view(flow, first, second) is flow
