"""The memory of the follower. The second network is a fake one; test_presets.py has the real one."""

import numpy as np
import pytest
from follow_network import SIZE, Network, overlap
from states import moving

from gsanet.segment.engine.objects import ObjectManager, ObjectMemory, ObjectState
from gsanet.segment.engine.prompt_follower import KnownFrame, PromptFollower
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.motion.evidence_maps import NO_EVIDENCE
from gsanet.segment.motion.frames import FrameInfo, FrameState
from gsanet.segment.networks.mask_network import FULL_FRAME, ScoredMap

IMAGE = np.zeros((*SIZE, 3), np.uint8)


def square(left):
    found = np.zeros((1, *SIZE), np.float32)
    found[0, 30:62, left : left + 32] = 1
    return found


HERE, THERE = square(20), square(100)


def frame(index, found=None, **fields):
    """Key frames are 0.2 seconds apart."""
    info = FrameInfo(index, index / 5, "", SIZE, IMAGE)
    return FrameState(info, None, moving(0) if index else None, found=None if found is None else found[0], **fields)


class Stubborn(Network):
    """Returns the first object in its memory, and without a memory the expected mask."""

    def remember(self, crop, mask):
        return crop.paste(mask, SIZE)

    def segment(self, crop, mask, clicks=(), memory=()):
        return crop.take(memory[0]) if memory else super().segment(crop, mask)


def with_prompt(network, known):
    objects = ObjectManager()
    objects.add(ObjectState.GIVEN, id=1)
    return PromptFollower(objects, network, [known])


def shown(*frames):
    """For each frame, whether its mask shows the two squares."""
    follower, last, seen = SubjectFollower(ObjectManager(), Stubborn()), np.zeros_like(HERE), []
    for state in frames:
        last = follower.step(state, last)
        seen.append(tuple(bool(last[own > 0].mean() > 0.5) for own in (HERE, THERE)))
    return seen


def test_another_object_replaces_the_first_one_after_half_a_second():
    found = (HERE, THERE, THERE, HERE, THERE, THERE, THERE, THERE)
    assert shown(*map(frame, range(8), found)) == [(True, False)] * 7 + [(False, True)]


@pytest.mark.parametrize("is_subject", [True, False])
def test_only_a_whole_subject_joins_at_once(is_subject):
    both = HERE + THERE
    assert shown(frame(0, HERE), frame(1, both, subjects=both[0] * is_subject))[1] == (True, is_subject)


def test_the_memory_finds_a_subject_that_the_first_network_misses():
    assert shown(frame(0, HERE), *(frame(index, 0 * HERE) for index in range(1, 6))) == [(True, False)] * 6


def test_later_key_frames_correct_the_first_one():
    assert shown(frame(0, HERE + THERE, previews=[frame(1, HERE)])) == [(True, False)]


@pytest.mark.parametrize(("subject", "is_kept"), [(HERE, True), (THERE, False)])
def test_the_mask_of_a_later_key_frame_is_dropped_if_it_lacks_the_subject(subject, is_kept):
    later = frame(1, HERE)
    shown(frame(0, subject, subjects=subject[0], previews=[later]))
    assert (later.probability is not None) == is_kept


def test_a_frame_without_motion_is_not_remembered():
    assert shown(frame(0, HERE, shows_motion=False), frame(1, THERE))[1] == (False, True)


def test_a_frame_between_key_frames_is_not_remembered():
    follower = SubjectFollower(ObjectManager(), Stubborn())
    follower.segment_between(frame(1), HERE)
    assert overlap(follower.step(frame(2, THERE), HERE) > 0.5, THERE > 0) > 0.9


def test_frames_of_a_shot_without_an_object_stay_empty():
    class Finding(Network):
        """Finds an object by itself where nothing is known."""

        def segment(self, crop, mask, clicks=(), memory=()):
            return (mask > 0.4).astype(np.float32)

    follower, nothing = SubjectFollower(ObjectManager(), Finding()), np.zeros_like(HERE)
    last = follower.step(frame(0, nothing), nothing)
    assert not last.any() and not follower.segment_between(frame(1), last).any()


def test_distractors_do_not_widen_the_crop():
    class Recording(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            self.box = crop.box
            return super().segment(crop, mask)

    network = Recording()
    follower = with_prompt(network, KnownFrame(IMAGE, HERE, THERE[0]))
    maps = follower.step(frame(1), np.concatenate([HERE, THERE]))
    maps = follower.step(frame(2), maps)  # the distractor is lost now
    assert network.box.right < 0.5 and overlap(maps[0] > 0.5, HERE[0] > 0) > 0.9


@pytest.mark.parametrize(
    ("certainty", "stays", "is_back"), [(0.6, False, False), (0.75, True, False), (0.9, True, True)]
)
def test_a_given_object_must_be_more_certain_to_come_back_than_to_stay(certainty, stays, is_back):
    class Finding(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(HERE[0]) * np.float32(certainty)

    follower = with_prompt(Finding(), KnownFrame(IMAGE, HERE))
    assert follower.step(frame(1), HERE).any() == stays
    assert follower.step(frame(2), np.zeros_like(HERE)).any() == is_back


class Scoring(Network):
    """Returns the expected mask with fixed scores, and counts the frames in the memory."""

    def __init__(self, iou, visibility):
        super().__init__()
        self.scores = iou, visibility

    def predict(self, crop, mask, clicks=(), memory=()):
        self.remembered = len(memory)
        return ScoredMap(self.segment(crop, mask), *self.scores)


@pytest.mark.parametrize(("iou", "remembered"), [(0.9, 1), (0.4, 0)])
def test_the_predicted_iou_decides_whether_a_frame_is_remembered(iou, remembered):
    network, first = Scoring(iou, 1), frame(0, HERE)
    follower = SubjectFollower(ObjectManager(), network)
    follower.step(frame(1, HERE), follower.step(first, np.zeros_like(HERE)))
    assert network.remembered == remembered and first.predicted_iou == pytest.approx(iou)


@pytest.mark.parametrize(("part", "iou"), [(np.s_[38:54, 28:44], 0.75), (np.s_[30:62, 20:21], 1)], ids=["print", "rim"])
def test_only_a_wide_undecided_part_lowers_the_predicted_iou(part, iou):
    probability = HERE[0].copy()
    probability[part] = 0.6

    class Undecided(Network):
        def predict(self, crop, mask, clicks=(), memory=()):
            return ScoredMap(crop.take(probability), 1, 1)

    SubjectFollower(ObjectManager(), Undecided()).step(state := frame(0, HERE), 0 * HERE)
    assert state.predicted_iou == pytest.approx(iou, abs=0.03)


def test_a_hidden_object_has_an_empty_mask_that_is_sure():
    state = frame(1)
    assert not with_prompt(Scoring(0.9, 0.05), KnownFrame(IMAGE, HERE)).step(state, HERE).any()
    assert state.predicted_iou == pytest.approx(0.95)


def test_an_unsure_object_is_searched_in_the_full_frame():
    class Moved(Network):
        def predict(self, crop, mask, clicks=(), memory=()):
            is_search = crop.box == FULL_FRAME
            return ScoredMap(crop.take((THERE if is_search else HERE)[0]), 0.9 if is_search else 0.3, 1)

    maps = with_prompt(Moved(), KnownFrame(IMAGE, HERE)).step(frame(1), HERE)
    assert overlap(maps > 0.5, THERE > 0) > 0.9


def test_the_memory_is_spread_over_the_shot():
    memory = ObjectMemory()
    for time in range(40):
        memory.add(time, time)
    times = memory.read(40)
    assert len(times) == 5
    assert times[0] == 0 and times[-1] == 39
    assert max(np.diff(times)) <= 20


class RecordingEvidence(Network):
    def segment(self, crop, mask, clicks=(), memory=()):
        self.evidence = crop.evidence
        return super().segment(crop, mask)


EVIDENCE = NO_EVIDENCE._replace(found=HERE[0])


def test_subjects_get_their_evidence_unless_they_are_lost():
    network = RecordingEvidence()
    follower = SubjectFollower(ObjectManager(), network)
    follower.step(frame(0, HERE, evidence=EVIDENCE), 0 * HERE)
    assert network.evidence is EVIDENCE
    follower.segment_between(frame(1, is_keyframe=False), HERE)
    assert network.evidence is NO_EVIDENCE
    follower.step(frame(2, THERE, evidence=EVIDENCE), 0 * HERE)
    assert network.evidence is None


def test_an_object_of_a_user_gets_no_evidence():
    network = RecordingEvidence()
    with_prompt(network, KnownFrame(IMAGE, HERE)).step(frame(1, evidence=EVIDENCE), HERE)
    assert network.evidence is None


def test_the_first_crop_widens_for_a_part_that_was_not_found():
    mug = HERE[0].copy()
    mug[40:50, 52:72] = 1

    class Finding(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(mug)

    maps = SubjectFollower(ObjectManager(), Finding()).step(frame(0, HERE), 0 * HERE)
    assert maps[0, 45, 70] > 0.5


@pytest.mark.parametrize(
    ("found", "subjects", "evidence"), [(HERE, None, EVIDENCE), (THERE, THERE[0], EVIDENCE), (THERE, None, None)]
)
def test_the_memory_alone_judges_what_is_neither_the_last_object_nor_a_subject(found, subjects, evidence):
    network = RecordingEvidence()
    follower = SubjectFollower(ObjectManager(), network)
    follower.step(frame(0, HERE, evidence=EVIDENCE), 0 * HERE)
    follower.step(frame(1, found, evidence=EVIDENCE, subjects=subjects), HERE)
    assert network.evidence is evidence


@pytest.mark.parametrize(
    ("changed", "shows_room", "is_kept"), [(HERE, True, False), (THERE, True, True), (HERE, False, True)]
)
def test_a_loose_piece_is_dropped_if_it_rests_with_the_room(changed, shows_room, is_kept):
    evidence = NO_EVIDENCE._replace(subjects=HERE[0], changed=changed[0])
    assert shown(frame(0, HERE + THERE, evidence=evidence, shows_room=shows_room)) == [(True, is_kept)]


def test_a_single_later_key_frame_is_finished_with_a_memory():
    class NeedingMemory(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take((HERE + THERE if memory else HERE)[0])

    later = frame(1, HERE + THERE)
    SubjectFollower(ObjectManager(), NeedingMemory()).step(frame(0, HERE + THERE, previews=[later]), 0 * HERE)
    assert later.probability[THERE[0] > 0].mean() > 0.5
