"""Maps of all frames of a clip, whose object is segmented in key frames."""

import numpy as np
import pytest
from states import SHAPE, frame_state, moving, plan_for, square

from gsanet import Options
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.shot import follow
from gsanet.segment.motion.keyframes import mark_keyframes

SPEED = 1


def clip(count, cuts=(0,), interval=4):
    """A moving square, of which GSA-Net finds the upper half."""
    for index in range(count):
        half = square(4 + SPEED * index)
        half[9:] = 0
        link = None if index in cuts else moving(SPEED)
        yield frame_state(index, link, found=half, is_keyframe=index % interval == 0 or index in cuts)


class WholeSquare(Follower):
    """Finds the whole square."""

    size = SHAPE

    def __init__(self):
        self.frames = []

    def step(self, frame):
        self.frames.append(frame.info.index)
        return {1: square(4 + SPEED * frame.info.index, self.size)}

    def segment_between(self, frame, expected):
        return self.step(frame)


def run(frames, follower, overlap=0, online=False):
    options = Options(keyframe_overlap=overlap, online=online)
    return ((frame, frame.maps[1]) for frame in follow(frames, follower, plan_for(options), None))


def test_frames_between_follow_from_key_frames():
    follower = WholeSquare()
    frames = [*run(clip(9), follower)]
    assert follower.frames == [0, 4, 8]
    assert [frame.info.index for frame, _ in frames] == [*range(9)]
    np.testing.assert_array_equal([probability for _, probability in frames], [square(4 + SPEED * i) for i in range(9)])


def test_a_large_object_does_not_hide_that_a_small_one_has_jumped():
    class Two(WholeSquare):
        def step(self, frame):
            small = np.zeros(SHAPE, np.float32)
            small[0, 10 * (frame.info.index > 1)] = 1
            return super().step(frame) | {2: small}

    follower = Two()
    list(run(clip(5), follower, overlap=0.75))
    assert 2 in follower.frames


def test_objects_may_enter_and_leave():
    class Changing(WholeSquare):
        def step(self, frame):
            return super().step(frame) if 2 < frame.info.index < 10 else {}

    followed = follow(clip(17), Changing(), plan_for(Options(keyframe_overlap=0.9)), None)
    assert [frame.info.index for frame in followed if np.max(frame.maps.get(1, 0)) > 0.4] == [*range(3, 10)]


def test_shots_of_one_frame():
    follower = WholeSquare()
    frames = [*run(clip(8, cuts=(0, 5, 7)), follower)]
    assert [frame.info.index for frame, _ in frames] == [*range(8)]
    assert follower.frames == [0, 4, 5, 6, 7]


def test_maps_may_be_finer_than_the_flow():
    class Fine(WholeSquare):
        size = (3 * SHAPE[0], 3 * SHAPE[1])

    between = [probability for _, probability in run(clip(5), Fine())][1:4]
    np.testing.assert_array_equal(np.array(between) > 0.5, [square(4 + SPEED * i, Fine.size) > 0.5 for i in (1, 2, 3)])


def test_frames_before_an_error_are_kept():
    def broken():
        yield from clip(3)
        raise OSError("the disk")

    frames = run(broken(), WholeSquare())
    assert [next(frames)[1].sum() for _ in range(3)] == [square(4).sum()] * 3
    with pytest.raises(OSError, match="the disk"):
        next(frames)


def test_masks_follow_from_past_key_frames_when_no_frame_may_wait():
    follower, read = WholeSquare(), []
    planned = mark_keyframes(clip(10, cuts=(0, 6), interval=100), 4, online=True)
    for index, (_, probability) in enumerate(run((read.append(x) or x for x in planned), follower, online=True)):
        assert len(read) == index + 1
        np.testing.assert_array_equal(probability > 0.5, square(4 + SPEED * index) > 0.5)
    assert follower.frames == [0, 1, 4, 6, 7, 8], "the first frame with motion is a key frame"


@pytest.mark.parametrize(("overlap", "segmented"), [(0, [0, 8]), (0.75, [0, 5, 8])])
def test_online_the_network_runs_where_the_flow_loses_the_object(overlap, segmented):
    frames, follower = [*clip(9, interval=8)], WholeSquare()
    frames[3].link.backward_confidence[:, -3:] = 0  # far from the object
    frames[5].link.backward_confidence[square(4 + SPEED * 5) > 0] = 0.5
    assert len([*run(frames, follower, overlap=overlap, online=True)]) == 9
    assert follower.frames == segmented


def test_frames_far_from_the_next_key_frame_do_not_wait_for_it():
    read, follower = [], WholeSquare()
    frames = (read.append(frame) or frame for frame in clip(101, interval=100))
    assert max(len(read) - done for done, _ in enumerate(run(frames, follower))) == 32 + 1  # one may show a cut
    assert follower.frames == [0, 100]


@pytest.mark.parametrize(("overlap", "segmented"), [(0.8, [0, 8]), (0.92, [0, 5, 8]), (0.97, [0, 2, 4, 6, 8])])
def test_the_network_runs_before_the_warped_mask_has_drifted_too_far(overlap, segmented):
    class Growing(WholeSquare):
        def step(self, frame):
            maps = super().step(frame)
            maps[1][12, 12:18] = frame.info.index == 8
            return maps

    follower = Growing()
    list(follow(clip(9, interval=8), follower, plan_for(Options(keyframe_overlap=overlap)), None))
    assert sorted(follower.frames) == segmented


@pytest.mark.parametrize(("online", "ious"), [(False, [0.5, 0.9, 0.9, 0.9, 0.9]), (True, [0.5, 0.5, 0.5, 0.5, 0.9])])
def test_warped_frames_have_the_predicted_iou_of_a_segmented_one(online, ious):
    class Scoring(WholeSquare):
        def step(self, frame):
            frame.predicted_iou = 0.9 if frame.info.index else 0.5
            return super().step(frame)

    followed = follow(clip(5), Scoring(), plan_for(Options(online=online, keyframe_overlap=0)), None)
    assert [frame.predicted_iou for frame in followed] == ious
