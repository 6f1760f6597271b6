"""Masks between keyframes."""

import itertools
import threading
from types import SimpleNamespace

import numpy as np
import pytest
from bright import Bright, red_square
from states import empty_shot, frame_state, moving, plan_for, square

from gsanet.segment.engine.frame_by_frame import FrameByFrame
from gsanet.segment.engine.shot import follow, run_shots
from gsanet.segment.motion.planning import plan_frames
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

    def find(frame):
        if frame.saliency is None:
            asked.append(frame.info.index)
        return square(positions[frame.info.index])

    def frames():
        for frame in numbered(len(positions), cuts):
            frame.saliency = find(frame) if frame.is_keyframe else None
            yield frame

    filled = list(follow(frames(), FrameByFrame(find), plan_for(Options(keyframe_overlap=OVERLAP)), None))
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


@pytest.fixture
def red_segmenter(tiny_runtime):
    segmenter = Segmenter(tiny_runtime, Options(), size=256)
    network = Bright(segmenter.runtime)
    segmenter.runtime = network
    yield segmenter, network


@pytest.mark.parametrize("smooth", [False, True])
def test_network_skips_frames_of_a_slow_clip(red_segmenter, smooth):
    segmenter, network = red_segmenter
    clip = red_square(21, 1)
    masks, passes = {}, {}
    for keyframes in (True, False):
        network.sizes.clear()
        masks[keyframes] = segmenter.segment(clip, smooth=smooth, keyframes=keyframes)
        passes[keyframes] = len(network.sizes)
    assert passes[True] < 0.7 * passes[False]
    truth = clip[..., 0] > 127
    for actual in masks.values():
        assert (actual & truth).sum() / (actual | truth).sum() > 0.9


def test_network_runs_more_often_on_a_fast_clip(red_segmenter):
    segmenter, network = red_segmenter
    passes = []
    for speed in (1, 43):
        network.sizes.clear()
        segmenter.segment(red_square(21, speed))
        passes.append(len(network.sizes))
    assert passes[0] < passes[1] <= 21


def test_keyframe_options_change_the_number_of_predictions(red_segmenter):
    segmenter, network = red_segmenter

    def count_passes(**changes):
        network.sizes.clear()
        segmenter.segment(red_square(17, 43), **changes)
        return len(network.sizes)

    assert count_passes(keyframe_overlap=0, keyframe_interval=8) == 3
    assert count_passes(keyframe_overlap=0) == 5
    assert 5 < count_passes(keyframe_overlap=0.3) <= count_passes() <= count_passes(keyframe_overlap=1)


def test_keyframes_are_compared_at_the_chosen_threshold(red_segmenter):
    segmenter, network = red_segmenter

    class Faint(Bright):
        def __call__(self, pictures, references, slots=False):
            predictions = super().__call__(pictures, references, slots)
            return [prediction._replace(probability=0.4 * prediction.probability) for prediction in predictions]

    passes = []
    for threshold in (0.5, 0.3):
        segmenter.runtime = faint = Faint(network)
        segmenter.segment(red_square(17, 43), threshold=threshold)
        passes.append(len(faint.sizes))
    assert passes[0] < passes[1], "frames without an object never disagree"


@pytest.mark.parametrize(
    ("first_failure", "changes"), [(1, {}), (3, {}), (3, {"keyframe_interval": 2}), (2, {"batch": 3})]
)
def test_error_of_the_network_ends_the_stream(red_segmenter, changes, first_failure, set_torch_threads):
    earlier = set(threading.enumerate())
    set_torch_threads(4)
    gsanet_alone, network = red_segmenter
    assert gsanet_alone.runtime.workers > 1
    passes = itertools.count(1)

    class Failing(Bright):
        def __call__(self, pictures, references, slots=False):
            if next(passes) >= first_failure:
                raise MemoryError("no room")
            return super().__call__(pictures, references, slots)

    gsanet_alone.runtime = Failing(network)
    with pytest.raises(MemoryError, match="no room"):
        gsanet_alone.segment(red_square(17, 1), **changes)
    gsanet_alone.runtime = network
    stream = gsanet_alone.stream(red_square(17, 1), **changes)
    next(stream)
    stream.close()
    assert not [thread for thread in set(threading.enumerate()) - earlier if thread.name.startswith("gsanet")]


def test_slots_and_batches_change_no_mask(red_segmenter):
    segmenter, _ = red_segmenter
    clip = red_square(14, 2)
    plain = [result.probability for result in segmenter.stream(clip)]
    for changes in ({"slots": True}, {"batch": 3}):
        others = [result.probability for result in segmenter.stream(clip, **changes)]
        for first, second in zip(plain, others, strict=True):
            np.testing.assert_array_equal(first, second)


def test_gsanet_alone_skips_no_frames_online(red_segmenter):
    gsanet_alone, network = red_segmenter
    assert not gsanet_alone.options.change({"online": True}).sparse
    gsanet_alone.segment(red_square(9, 1), online=True)
    assert len(network.sizes) >= 9


def test_each_interval_and_each_shot_begin_with_a_keyframe():
    """Frames without a link to the frame before are the first of a shot."""
    frames = [SimpleNamespace(info=SimpleNamespace(index=i), link=None if i in (2, 6) else "") for i in range(2, 12)]
    planned = list(plan_frames(frames, interval=4))
    assert [frame.info.index for frame in planned if frame.is_keyframe] == [2, 4, 6, 8]
