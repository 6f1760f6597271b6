"""Masks between keyframes."""

import numpy as np
import pytest
from bright import Bright, red_square
from hypothesis import given
from hypothesis import strategies as st
from states import empty_shot, frame_state, moving, plan_for, square

from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.shot import follow, run_shots
from gsanet.segment.motion.frames import Keyframe
from gsanet.segment.motion.keyframes import mark_keyframes
from gsanet.segment.options import Options
from gsanet.segment.segmenter import Segmenter

pytestmark = pytest.mark.fake_networks

INTERVAL = 4

OVERLAP = 0.85


def numbered(count, cuts=(0,)):
    for i in range(count):
        yield frame_state(i, None if i in cuts else moving(0), is_keyframe=i % INTERVAL == 0 or i in cuts)


def test_intervals_end_with_a_keyframe_or_the_shot():
    intervals = run_shots(numbered(15, cuts=(0, 7, 9, 10)), empty_shot)
    indices = [[frame.info.index for frame in interval] for interval in intervals]
    assert indices == [[0], [1, 2, 3, 4], [5, 6], [7], [8], [9], [10], [11, 12], [13, 14]]


def test_frames_before_an_error_are_kept():
    def broken():
        yield from numbered(6)
        raise OSError("the disk")

    intervals = run_shots(broken(), empty_shot)
    assert [[*next(intervals)][-1].info.index for _ in range(3)] == [0, 4, 5]
    with pytest.raises(OSError, match="the disk"):
        next(intervals)


def fill_all(positions, cuts=(0,)):
    """Maps of a square at *positions*, and the frames on which the network ran. The flow is zero."""
    asked = []

    class Squares(Follower):
        def step(self, frame):
            asked.append(frame.info.index)
            return {1: square(positions[frame.info.index])}

        def segment_between(self, frame, expected):
            return self.step(frame)

    filled = list(follow(numbered(len(positions), cuts), Squares(), plan_for(Options(keyframe_overlap=OVERLAP)), None))
    assert [frame.info.index for frame in filled] == list(range(len(positions)))
    return [frame.maps[1] for frame in filled], sorted(asked)


def test_only_uncertain_frames_are_predicted():
    still = [8.0] * 9
    maps, predicted = fill_all(still)
    assert predicted == [0, 4, 8]
    np.testing.assert_array_equal(maps, [square(8)] * 9)
    # The square jumps in the second interval.
    jump = [8.0] * 7 + [20.0] * 2
    maps, predicted = fill_all(jump)
    assert predicted == [0, 4, 5, 6, 7, 8]
    np.testing.assert_array_equal(maps, [square(left) for left in jump])
    assert fill_all([2.0 * i for i in range(9)])[1] == list(range(9)), "no two key frames agree"


def test_no_propagation_across_a_cut():
    positions = [8.0] * 6 + [20.0] * 6
    maps, predicted = fill_all(positions, cuts=(0, 6))
    assert predicted == [0, 4, 5, 6, 8, 11]
    np.testing.assert_array_equal(maps, [square(left) for left in positions])


def test_options_set_the_number_of_key_frames(tiny_runtime):
    segmenter = Segmenter(tiny_runtime, size=256, online=True)

    def count_passes(**changes):
        segmenter.runtime = network = Bright(tiny_runtime)
        segmenter.segment(red_square(17, 1), **changes)
        return len(network.sizes)

    # Online, the second frame is a key frame, too.
    assert [count_passes(), count_passes(keyframe_interval=4), count_passes(keyframes=False)] == [4, 6, 17]


def test_each_interval_and_each_shot_begin_with_a_keyframe():
    """Frames without a link to the frame before are the first of a shot."""
    frames = [frame_state(i, None if i in (2, 6) else moving(0), is_keyframe=False) for i in range(2, 12)]
    planned = list(mark_keyframes(frames, interval=4))
    assert [frame.info.index for frame in planned if isinstance(frame, Keyframe)] == [2, 4, 6, 8]


@given(st.sets(st.integers(1, 29)), st.integers(0, 29), st.integers(1, 8))
def test_a_run_that_starts_later_has_the_same_key_frames(cuts, start, interval):
    def keyframes(first):
        links = {index: None if index in {first, *cuts} else moving(0) for index in range(first, 30)}
        frames = mark_keyframes((frame_state(*item, is_keyframe=False) for item in links.items()), interval)
        return {frame.info.index for frame in frames if isinstance(frame, Keyframe)}

    assert keyframes(start) == {start} | {index for index in keyframes(0) if index > start}
