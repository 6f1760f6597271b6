"""What the object of a shot is, from several frames."""

from __future__ import annotations

import numpy as np
from states import moving, square

from gsanet.segment.engine.agreement import agree_on_object
from gsanet.segment.motion.keyframes import total_backward_flow, total_forward_flow


def agreed(*found):
    """What counts as found in each frame. Everything moves 3 pixels to the right between them."""
    return agree_on_object(found, [total_backward_flow([moving(3)])] * 3, [total_forward_flow([moving(3)])] * 3)


def test_what_most_frames_show_is_the_object():
    first, second, wrong, last = agreed(square(5), square(8), square(30), square(14))
    np.testing.assert_array_equal(first, square(5))
    np.testing.assert_allclose(second, square(8), atol=1e-6)
    np.testing.assert_allclose(wrong, (square(11) + square(30)) / 2, atol=1e-6)
    np.testing.assert_allclose(last, square(14), atol=1e-6)


def test_nothing_counts_before_the_object_is_clear():
    before, clear, *_ = agreed(square(25), square(8), square(11), square(14))
    assert not before.any()
    np.testing.assert_array_equal(clear, square(8))


def test_first_frame_keeps_what_others_show_too():
    part = square(30)
    part[:, 31:] = 0
    first, *_ = agreed(0.9 * square(5) + part, square(8), square(11), square(14))
    np.testing.assert_allclose(first, 0.9 * square(5), atol=1e-6)


def test_fewer_maps_than_frames():
    first, _ = agreed(square(5), square(8))
    np.testing.assert_array_equal(first, square(5))


def test_nothing_stays_nothing():
    assert not np.any(agreed(np.zeros((24, 40), np.float32), np.full((24, 40), 0.1, np.float32))[0])


def test_maps_without_others_stay():
    (alone,) = agreed(0.4 * square(5))
    np.testing.assert_array_equal(alone, 0.4 * square(5))
