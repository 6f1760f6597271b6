"""The distance of key frames follows the agreement of the tracker with the last masks."""

from itertools import pairwise

import numpy as np
import pytest
from states import SHAPE, empty_shot, frame_state, moving, plan_for, square, through_shots

from gsanet import Segmenter, open_clip
from gsanet.segment.engine.first_pass import FirstPass
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.plan import Schedule
from gsanet.segment.engine.scheduler import KeyframeScheduler
from gsanet.segment.engine.shot import follow
from gsanet.segment.motion.frames import Keyframe
from gsanet.segment.networks.load import Networks


class Scripted(Follower):
    """Finds a square at the place that a function gives for each frame."""

    def __init__(self, place=lambda index: 4, iou=1.0):
        self.place, self.iou = place, iou

    def step(self, frame):
        frame.predicted_iou = self.iou
        return {1: square(self.place(frame.info.index))}

    def track(self, frame, accept):
        return maps if accept(maps := self.step(frame)) else None


class Forgetful(FirstPass):
    def _remember(self, frame):
        return {}


def clip(count, cuts=(0,)):
    return [frame_state(i, None if i in cuts else moving(0), is_keyframe=False) for i in range(count)]


def schedule(frames, follower=None, large_area=1):
    """The key frames, and those of them on which GSA-Net runs."""
    follower, found = follower or Scripted(), []
    limits = Schedule(first_distance=2, longest_distance=8, longest_choice=4, tolerance=0.25, large_area=large_area)

    def find(frame):
        found.append(frame.info.index)
        return square(4)

    def new_shot():
        return empty_shot(scheduler=KeyframeScheduler(follower, find, 4, limits), first_pass=Forgetful(follower, None))

    return [frame.info.index for frame in through_shots(frames, new_shot) if getattr(frame, "first_maps", None)], found


def test_the_distance_grows_and_subjects_are_chosen_again_after_four_seconds():
    assert schedule(clip(160)) == ([0, 8, 24, 56, 88, 120, 152], [0, 8, 120])


@pytest.mark.parametrize(("iou", "expected"), [(1.0, [0, 8, 24, 56]), (0.5, [*range(0, 60, 4)])])
def test_without_a_first_pass_the_final_maps_set_the_distance(iou, expected):
    follower, found = Scripted(), []
    follower.iou = iou
    limits = Schedule(first_distance=2, longest_distance=8, longest_choice=4, tolerance=0.25, large_area=1)
    scheduler = KeyframeScheduler(None, lambda frame: found.append(frame.info.index) or square(4), 4, limits)
    follower.segment_between = lambda frame, maps: maps
    assert len([*follow(clip(60), follower, plan_for(), None, lambda: scheduler)]) == 60
    assert found == expected


def test_a_cut_starts_anew_and_a_short_shot_has_two_key_frames():
    assert schedule(clip(70, cuts=(0, 42, 45))) == ([0, 8, 24, 42, 44, 45, 52, 68], [0, 8, 42, 44, 45, 52])


def test_a_disagreement_is_decided_in_its_own_frame_and_shortens_the_distance():
    follower = Scripted(lambda index: 4 if index < 50 else 8)
    assert schedule(clip(110), follower) == ([0, 8, 24, 56, 72, 104], [0, 8, 56, 72])


def test_an_unsure_tracker_gets_all_regular_key_frames():
    assert schedule(clip(21), Scripted(iou=0.8)) == ([0, 4, 8, 12, 16, 20],) * 2


@pytest.mark.parametrize(("place", "found"), [(np.s_[10:, 34:], [0, 8, 32]), (np.s_[8:10, 6:8], [0, 8])])
def test_only_a_change_beside_the_subject_needs_a_decision(place, found):
    frames = clip(40)
    for frame in frames[30:]:
        frame.reduced[place] = 255
    assert schedule(frames)[1] == found


@pytest.mark.fake_networks
@pytest.mark.parametrize(
    ("fps", "options", "longest"), [(32, {}, 64), (64, {}, 128), (64, {"keyframe_interval": 8}, 32)]
)
def test_distances_count_in_seconds_unless_the_user_sets_the_interval(monkeypatch, fps, options, longest):
    keyframes = []

    def record(_, frames, ends_shot):
        keyframes.extend(frame.info.index for frame in frames if isinstance(frame, Keyframe))
        return ()

    monkeypatch.setattr("gsanet.segment.engine.shot.Shot._segment", record)
    monkeypatch.setattr(Networks, "propagation", object())
    frames = np.full((6 * fps, 48, 64, 3), 110, np.uint8)
    frames[:, 12:36, 20:44] = 240
    frames[::2, 16:24, 24:32] -= 3  # no duplicates
    assert not [*Segmenter.from_pretrained(size=64, **options).stream(open_clip(frames, fps=fps))]
    assert max(later - index for index, later in pairwise(keyframes)) == longest
    assert options or len(keyframes) == 5


def test_the_tracker_alone_checks_a_subject_in_which_the_flow_fails():
    frames = clip(40)
    frames[30].link.backward_confidence[7:11, 5:9] = 0
    assert schedule(frames) == ([0, 8, 24, 32], [0, 8])


@pytest.mark.parametrize("place", [np.s_[:, :14], np.s_[:, 16:]], ids=["time lapse", "fade"])
def test_a_frame_to_which_the_flow_fails_does_not_wait_for_a_regular_key_frame(place):
    frames = clip(32)
    for frame in frames[29:31]:
        frame.link.backward_confidence[place] = 0
    assert schedule(frames)[0] == [0, 8, 24, 29, 30]


@pytest.mark.parametrize(("large_area", "is_decided"), [(0.1, True), (1, False)])
def test_a_small_newcomer_beside_a_large_subject_needs_a_decision_if_it_is_wanted(large_area, is_decided):
    class Large(Scripted):
        def step(self, frame):
            return {1: np.float32(np.indices(SHAPE)[1] < 28)}

    frames = clip(60)
    for frame in frames[45:]:
        frame.reduced[10:12, 34:36] = 255
    assert (48 in schedule(frames, Large(), large_area=large_area)[1]) == is_decided
