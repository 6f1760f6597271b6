"""Maps of all frames of a clip, whose object is segmented in key frames."""

import numpy as np
import pytest
from states import SHAPE, frame_state, moving, square

from gsanet.segment.engine.follower import ObjectFollower
from gsanet.segment.engine.loop import propagate
from gsanet.segment.engine.online import propagate_online

SPEED = 1


def clip(count, cuts=(0,), interval=4):
    """A moving square, of which the first network finds the upper half."""
    for index in range(count):
        half = square(4 + SPEED * index)
        half[9:] = 0
        link = None if index in cuts else moving(SPEED)
        yield frame_state(index, link, found=half, is_keyframe=index % interval == 0 or index in cuts)


class WholeSquare(ObjectFollower):
    """Finds the whole square. The only pixel of an image is the index of its frame."""

    size, network = SHAPE, None

    def __init__(self):
        self.frames, self.changes, self.quiet = [], [], []

    def start_shot(self):
        self.changes.append("shot")

    def step(self, image, last, found=None, is_quiet=False):
        self.frames.append(image.item())
        self.quiet.append(is_quiet)
        return square(4 + SPEED * image.item(), self.size)[None]

    def segment_between(self, frame, image, expected):
        return self.step(image, expected)

    def revise(self, number, probability, later):
        self.changes.append((number, float(np.abs(later - probability).max())))
        return probability


def image_of(info):
    return np.array([[info.index]])


def run(frames, follower, **options):
    return [(frame, maps[0]) for frame, maps in propagate(frames, follower, image_of=image_of, **options)]


def test_frames_between_follow_from_key_frames():
    follower = WholeSquare()
    frames = run(clip(9), follower)
    assert follower.frames == [0, 4, 8]
    assert [frame.info.index for frame, _ in frames] == [*range(9)]
    np.testing.assert_array_equal([probability for _, probability in frames], [square(4 + SPEED * i) for i in range(9)])


def test_a_large_object_does_not_hide_that_a_small_one_has_jumped():
    class Two(WholeSquare):
        def step(self, image, last, found=None, is_quiet=False):
            small = np.zeros((1, *SHAPE), np.float32)
            small[0, 0, 10 * (image.item() > 1)] = 1
            return np.concatenate([super().step(image, last), small])

    follower = Two()
    run(clip(5), follower, given={0: follower.step(np.array([[0]]), None)}, overlap=0.75)
    assert 2 in follower.frames


def test_shots_of_one_frame():
    follower = WholeSquare()
    frames = run(clip(8, cuts=(0, 5, 7)), follower)
    assert [frame.info.index for frame, _ in frames] == [*range(8)]
    assert follower.frames == [0, 4, 5, 6, 7]


def test_first_key_frames_of_a_shot_are_revised():
    class Revising(WholeSquare):
        def revise(self, number, probability, later):
            super().revise(number, probability, later)
            return np.zeros(SHAPE, np.float32) if number == 0 else probability

    follower = Revising()
    frames = run(clip(30, cuts=(0, 18)), follower)
    revised = ["shot", (2, 0), (1, 0), (0, 0)]
    assert follower.changes == 2 * revised, "the later map is warped to the earlier frame"
    assert [probability.any() for _, probability in frames[:13:4]] == [False, True, True, True]
    assert not frames[18][1].any()
    assert 0 < frames[2][1][9, 8] < 1


def test_a_scene_is_quiet_where_the_flow_explains_it():
    frames, follower = [*clip(9)], WholeSquare()
    frames[6].link.backward_confidence[:] = 0.7
    run(frames, follower)
    assert follower.quiet == [False, True, False]


def test_maps_may_be_finer_than_the_flow():
    class Fine(WholeSquare):
        size = (3 * SHAPE[0], 3 * SHAPE[1])

    between = [probability for _, probability in run(clip(5), Fine())][1:4]
    np.testing.assert_array_equal(np.array(between) > 0.5, [square(4 + SPEED * i, Fine.size) > 0.5 for i in (1, 2, 3)])


def test_frames_before_an_error_are_kept():
    def broken():
        yield from clip(3)
        raise OSError("the disk")

    frames = propagate(broken(), WholeSquare(), image_of=image_of)
    assert [next(frames)[1].sum() for _ in range(3)] == [square(4).sum()] * 3
    with pytest.raises(OSError, match="the disk"):
        next(frames)


def run_online(frames, follower, overlap=0):
    """Yields each mask. `follower.asked` gets the frames of the first network."""
    follower.asked = []

    def find(frame):
        follower.asked.append(frame.info.index)
        return frame.found

    return (maps[0] > 0.5 for _, maps in propagate_online(frames, follower, find, image_of, overlap))


def test_masks_follow_from_past_key_frames_when_no_frame_may_wait():
    follower, read = WholeSquare(), []
    for index, mask in enumerate(
        run_online((read.append(frame) or frame for frame in clip(10, cuts=(0, 6))), follower)
    ):
        assert len(read) == index + 1
        np.testing.assert_array_equal(mask, square(4 + SPEED * index) > 0.5)
    assert follower.frames == follower.asked == [0, 1, 4, 6, 7, 8]
    assert follower.changes == 4 * ["shot"], "the first frame with motion starts anew"


@pytest.mark.parametrize(("overlap", "segmented"), [(0, [0, 1, 8]), (0.75, [0, 1, 5, 8])])
def test_online_the_networks_run_where_the_flow_loses_the_object(overlap, segmented):
    frames, follower = [*clip(9, interval=8)], WholeSquare()
    frames[3].link.backward_confidence[:, -3:] = 0  # far from the object
    frames[5].link.backward_confidence[square(4 + SPEED * 5) > 0] = 0.5
    assert len([*run_online(frames, follower, overlap)]) == 9
    assert follower.frames == follower.asked == segmented


def test_online_an_object_is_found_in_the_frame_in_which_it_enters():
    frames, follower = [*clip(9, interval=8)], WholeSquare()
    for frame in frames[:3]:
        frame.found[:] = 0
    assert len([*run_online(frames, follower)]) == 9
    assert follower.asked == [0, 1, 2, 3, 8]
