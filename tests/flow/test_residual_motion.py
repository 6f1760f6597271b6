"""The motion of things without that of the camera."""

import numpy as np
import pytest

from gsanet.flow.residual_motion import residual_motion


def test_a_zoom_and_a_pan_are_taken_out():
    rows, columns = np.indices((120, 200), np.float32)
    flow = 0.03 * np.dstack([columns - 100, rows - 60]) + np.float32([5, -2])
    flow[30:80, 40:100] += (3, 4)
    expected = np.zeros((120, 200))
    expected[30:80, 40:100] = 5
    np.testing.assert_allclose(residual_motion(flow), expected, atol=0.01)


@pytest.mark.parametrize("size", [(1, 1), (8, 20), (4, 300)])
def test_a_flow_that_is_too_small_for_a_homography_has_no_motion(size):
    np.testing.assert_array_equal(residual_motion(np.ones((*size, 2), np.float32)), np.zeros(size))
