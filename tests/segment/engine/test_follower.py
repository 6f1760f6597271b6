"""The objects of a user. The tracker is a fake one; test_presets.py has the real one."""

import numpy as np
import pytest
from follow_network import SIZE, Network, overlap
from states import moving

from gsanet.segment.engine.objects import ObjectMemory
from gsanet.segment.engine.prompt_follower import KnownFrame, PromptFollower
from gsanet.segment.motion.frames import FrameInfo, Keyframe
from gsanet.segment.networks.tracker import FULL_FRAME, ScoredMap

IMAGE = np.zeros((*SIZE, 3), np.uint8)


def square(left):
    found = np.zeros((1, *SIZE), np.float32)
    found[0, 30:62, left : left + 32] = 1
    return found


HERE, THERE = square(20), square(100)


def frame(index, found=None, **fields):
    """Key frames are 0.2 seconds apart."""
    info = FrameInfo(index, index / 5, "", SIZE, IMAGE)
    return Keyframe(info, None, moving(0) if index else None, saliency=None if found is None else found[0], **fields)


def with_prompt(network, known):
    return PromptFollower([1], network, [known])


def test_distractors_do_not_widen_the_crop():
    class Recording(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            self.box = crop.box
            return super().segment(crop, mask)

    network = Recording()
    follower = with_prompt(network, KnownFrame(IMAGE, HERE, THERE[0]))
    follower.step(frame(1))
    maps = follower.step(frame(2))  # the distractor is lost now
    assert network.box.right < 0.5 and overlap(maps[1] > 0.5, HERE[0] > 0) > 0.9


@pytest.mark.parametrize("before", [HERE, 0 * HERE], ids=["followed", "lost"])
@pytest.mark.parametrize(("visibility", "shows"), [(0.4, False), (0.6, True)])
def test_the_tracker_decides_whether_an_object_shows(before, visibility, shows):
    class Finding(Network):
        def predict(self, crop, mask, clicks=(), memory=()):
            return ScoredMap(crop.take(HERE[0]), 0.9, visibility)

    assert with_prompt(Finding(), KnownFrame(IMAGE, before)).step(frame(1))[1].any() == shows


class Scoring(Network):
    """Returns the expected mask with fixed scores."""

    def __init__(self, iou, visibility):
        super().__init__()
        self.scores = iou, visibility

    def predict(self, crop, mask, clicks=(), memory=()):
        return ScoredMap(self.segment(crop, mask), *self.scores)


def test_a_hidden_object_has_an_empty_mask_that_is_sure():
    state = frame(1)
    assert not with_prompt(Scoring(0.9, 0.05), KnownFrame(IMAGE, HERE)).step(state)[1].any()
    assert state.predicted_iou == pytest.approx(0.95)


def test_an_unsure_object_is_searched_in_the_full_frame():
    class Moved(Network):
        def predict(self, crop, mask, clicks=(), memory=()):
            is_search = crop.box == FULL_FRAME
            return ScoredMap(crop.take((THERE if is_search else HERE)[0]), 0.9 if is_search else 0.3, 1)

    maps = with_prompt(Moved(), KnownFrame(IMAGE, HERE)).step(frame(1))[1]
    assert overlap(maps > 0.5, THERE > 0) > 0.9


def test_the_memory_is_spread_over_the_shot():
    memory = ObjectMemory()
    for time in range(40):
        memory.add(time, time)
    times = memory.read(40)
    assert len(times) == 5
    assert times[0] == 0 and times[-1] == 39
    assert max(np.diff(times)) <= 20


class RecordingDetected(Network):
    def segment(self, crop, mask, clicks=(), memory=()):
        self.detected = crop.detected
        return super().segment(crop, mask)


def test_an_object_of_a_user_is_no_subject():
    network = RecordingDetected()
    with_prompt(network, KnownFrame(IMAGE, HERE)).step(frame(1, subjects=HERE[0]))
    assert network.detected is None
