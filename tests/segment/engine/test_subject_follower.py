"""Each subject is an object of its own. The tracker is a fake one, which knows things by their colors."""

import numpy as np
import pytest
from follow_network import SIZE, Network, overlap
from states import moving

from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.motion.frames import DetectedSubject, FrameInfo, Keyframe
from gsanet.segment.networks.tracker import ScoredMap

RED, GREEN, BLUE = (255, 0, 0), (0, 255, 0), (0, 0, 255)


def box(left, width=32, top=30):
    mask = np.zeros(SIZE, bool)
    mask[top : top + 32, left : left + width] = True
    return mask


HERE, BESIDE, THERE = box(20), box(52, 24), box(110, 28)


class ByColor(Network):
    """Takes the colors in the memory. For a subject or without a memory, it takes the colors of the soft mask."""

    def __init__(self):
        super().__init__()
        self.memories, self.encoded = [], 0

    def encode(self, image, box, side=364, expected=None):
        self.encoded += 1
        return super().encode(image, box, 112, expected)

    def describe(self, image, box, side):
        return np.ones((4, 4, 2), np.float32)

    def remember(self, crop, mask):
        return self._colors_in(crop, mask)

    def predict(self, crop, mask, clicks=(), memory=()):
        self.memories.append([*memory])
        wanted = set().union(*memory) if memory and crop.detected is None else self._colors_in(crop, mask)
        probability = np.isin(self._colors(crop), [*wanted]).astype(np.float32)
        return ScoredMap(probability, 0.9, float(probability.any()))

    @staticmethod
    def _colors(crop):
        return (crop.rgb > 200) @ np.array([1, 2, 4])

    def _colors_in(self, crop, mask):
        colors = self._colors(crop)
        return {color for color in (1, 2, 4) if (colors == color).any() and mask[colors == color].mean() > 0.5}


def frame(index, things, subjects=(), *, found=None, is_cut=False, **fields):
    """A key frame with *things*, which are masks by color. Key frames are 0.2 seconds apart."""
    image = np.full((*SIZE, 3), 128, np.uint8)
    for color, mask in things.items():
        image[mask] = color
    chosen = np.any([np.zeros(SIZE, bool), *subjects], axis=0).astype(np.float32)
    found = chosen if found is None else np.maximum(chosen, found)
    detections = [DetectedSubject(mask.astype(np.float32), True) for mask in subjects]
    link = None if is_cut or not index else moving(0)
    info = FrameInfo(index, index / 5, "", SIZE, image)
    return Keyframe(info, None, link, saliency=found, detections=detections, subjects=chosen, **fields)


def follow(*frames, network=None, with_ids=True):
    """For each frame, the masks that are not empty, by ID."""
    follower = SubjectFollower(network or ByColor(), with_ids=with_ids)
    maps = ((follower.step if own.link else follower.start_shot)(own) for own in frames)
    return [{id: own > 0.5 for id, own in by_id.items() if (own > 0.5).any()} for by_id in maps]


def assert_shows(masks, expected):
    assert masks.keys() == expected.keys()
    assert all(overlap(masks[id], mask) > 0.8 for id, mask in expected.items())


def test_a_second_subject_enters_and_the_first_one_keeps_its_memory_and_id():
    network, both = ByColor(), {RED: THERE, GREEN: HERE}
    alone = [frame(index, {RED: THERE}, [THERE]) for index in range(3)]
    *_, before, after = follow(*alone, frame(3, both, [HERE, THERE]), network=network)
    assert_shows(before, {1: THERE})
    assert_shows(after, {1: THERE, 2: HERE})
    assert network.memories[-2:] == [[{1}] * 3, []]


def test_subjects_share_the_encoder_and_without_ids_one_map():
    network = ByColor()
    frames = (frame(index, {RED: HERE, GREEN: THERE}, [HERE, THERE]) for index in range(3))
    assert_shows(follow(*frames, network=network, with_ids=False)[-1], {1: HERE | THERE})
    assert network.encoded == 3


def test_two_people_keep_their_ids_when_the_head_sees_one():
    both = {RED: HERE, GREEN: BESIDE}
    assert_shows(follow(frame(0, both, [BESIDE, HERE]), frame(1, both, [HERE | BESIDE]))[1], {1: HERE, 2: BESIDE})


def test_two_people_get_their_own_ids_when_the_head_first_sees_two():
    both = {RED: HERE, GREEN: BESIDE}
    assert_shows(follow(frame(0, both, [HERE | BESIDE]), frame(1, both, [HERE, BESIDE]))[1], {1: HERE, 2: BESIDE})


def test_the_memory_keeps_the_ids_where_the_flow_fails():
    first, swapped = {RED: HERE, GREEN: THERE}, {RED: THERE, GREEN: HERE}
    assert_shows(follow(frame(0, first, [HERE, THERE]), frame(1, swapped, [HERE, THERE]))[1], {1: THERE, 2: HERE})


def test_a_subject_stays_while_it_rests_beside_another_one():
    both = {RED: HERE, GREEN: THERE}
    resting = (frame(index, both, [HERE]) for index in range(1, 12))
    assert_shows(follow(frame(0, both, [HERE, THERE]), *resting)[-1], {1: HERE, 2: THERE})


@pytest.mark.parametrize("is_cut", [False, True])
@pytest.mark.parametrize(("color", "id"), [(GREEN, 2), (BLUE, 3)])
def test_a_subject_that_returns_gets_its_id_back_and_a_stranger_a_new_one(color, id, is_cut):
    alone = (frame(index, {RED: HERE}, [HERE]) for index in range(1, 11))
    last = frame(11, {RED: HERE, color: THERE}, [HERE, THERE], is_cut=is_cut)
    masks = follow(frame(0, {RED: HERE, GREEN: THERE}, [HERE, THERE]), *alone, last)
    assert_shows(masks[-2], {1: HERE})
    assert_shows(masks[-1], {1: HERE, id: THERE})


def test_a_belonging_has_the_id_of_its_owner():
    state = frame(0, {RED: HERE, GREEN: BESIDE}, [HERE], found=BESIDE)
    state.subjects = state.saliency
    assert_shows(follow(state)[0], {1: HERE | BESIDE})


def test_separate_unknown_things_are_objects_too():
    assert_shows(follow(frame(0, {RED: HERE, GREEN: THERE}, found=HERE | THERE))[0], {1: HERE, 2: THERE})


def test_the_memory_finds_an_object_that_gsanet_misses():
    masks = follow(frame(0, {RED: HERE}, found=HERE), *(frame(index, {RED: HERE}) for index in range(1, 12)))
    assert_shows(masks[-1], {1: HERE})


@pytest.mark.parametrize(("top", "stays"), [(0, True), (30, False)], ids=["hand", "whole body"])
def test_an_unknown_thing_that_gsanet_loses_stays_only_beside_a_hand(top, stays):
    newcomer = box(110, 28, top)
    later = (frame(index, {RED: HERE, GREEN: newcomer}, [newcomer]) for index in range(1, 4))
    masks = follow(frame(0, {RED: HERE}, found=HERE), *later)
    assert_shows(masks[-1], {1: HERE, 2: newcomer} if stays else {2: newcomer})


@pytest.mark.parametrize(("subjects", "delay"), [([], 0), ([HERE], 7)], ids=["after a thing", "after a person"])
def test_an_unknown_thing_follows_at_once_unless_a_person_may_be_hidden(subjects, delay):
    later = (frame(index, {GREEN: THERE}, found=THERE) for index in range(1, 10))
    _, *masks = follow(frame(0, {RED: HERE}, subjects, found=HERE), *later)
    assert [[*own] for own in masks] == [[]] * delay + [[2]] * (9 - delay)


@pytest.mark.parametrize(("shows_motion", "iou", "memory"), [(True, 0.9, [{1}]), (False, 0.9, []), (True, 0.4, [{1}])])
def test_only_a_key_frame_with_motion_is_remembered(shows_motion, iou, memory):
    class Scoring(ByColor):
        def predict(self, *arguments, **options):
            return super().predict(*arguments, **options)._replace(iou=iou)

    network, first = Scoring(), frame(0, {RED: HERE}, [HERE], shows_motion=shows_motion)
    follower = SubjectFollower(network)
    follower.segment_between(frame(1, {RED: HERE}), follower.start_shot(first))
    follower.step(frame(2, {RED: HERE}, [HERE]))
    assert network.memories[-1] == memory and first.predicted_iou == pytest.approx(iou)


def test_frames_of_a_shot_without_an_object_stay_empty():
    network = ByColor()
    follower = SubjectFollower(network)
    assert follower.start_shot(frame(0, {RED: HERE})) == {} == follower.segment_between(frame(1, {RED: HERE}), {})
    assert not network.encoded


@pytest.mark.parametrize(("part", "iou"), [(np.s_[38:54, 28:44], 0.75), (np.s_[30:62, 20:21], 1)], ids=["print", "rim"])
def test_only_a_wide_undecided_part_lowers_the_predicted_iou(part, iou):
    probability = HERE.astype(np.float32)
    probability[part] = 0.6

    class Undecided(Network):
        def predict(self, crop, mask, clicks=(), memory=()):
            return ScoredMap(crop.take(probability), 1, 1)

    follow(state := frame(0, {RED: HERE}, [HERE]), network=Undecided(), with_ids=False)
    assert state.predicted_iou == pytest.approx(iou, abs=0.03)


def test_the_first_crop_widens_for_a_part_that_was_not_found():
    mug = HERE.copy()
    mug[40:50, 52:72] = True
    assert follow(frame(0, {RED: mug}, found=HERE))[0][1][45, 70]


@pytest.mark.parametrize(("changed", "expected"), [(HERE, HERE), (THERE, HERE | THERE)])
def test_a_loose_piece_of_a_person_stays_only_if_it_moves(changed, expected):
    state = frame(0, {RED: HERE, GREEN: THERE}, [HERE], found=THERE, frame_difference=changed.astype(np.float32))
    assert_shows(follow(state)[0], {1: expected})


def test_in_a_photograph_a_loose_piece_stays():
    state = frame(0, {RED: HERE, GREEN: THERE}, [HERE], found=THERE)
    assert_shows(follow(state)[0], {1: HERE | THERE})


@pytest.mark.parametrize("is_living", [True, False])
def test_only_a_person_or_an_animal_gets_the_map_of_the_head(is_living):
    class Recording(ByColor):
        def predict(self, crop, mask, clicks=(), memory=()):
            self.detected = crop.detected
            return super().predict(crop, mask, clicks, memory)

    state, network = frame(0, {RED: HERE, GREEN: BESIDE}, [HERE], found=BESIDE), Recording()
    state.detections = [state.detections[0]._replace(is_living=is_living)]
    follow(state, network=network)
    np.testing.assert_array_equal(network.detected, HERE & is_living)
