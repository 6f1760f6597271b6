"""The choice of subjects among whole things. Each image lists its things."""

from types import SimpleNamespace

import numpy as np
import pytest
from states import SHAPE, moving, square

from gsanet.segment.engine.subjects import choose_subjects
from gsanet.segment.motion.frames import FrameInfo, FrameState
from gsanet.segment.networks.things import Kind, Thing, find_things

NOTHING = np.zeros(SHAPE, np.float32)
MAN, WOMAN = (Thing(square(left), Kind.PERSON, 0.9, 3) for left in (8, 26))


def choose(things, found, lookahead=1.0, kind=None, cuts=(0,)):
    """The final map of each key frame. They are a quarter of a second apart."""
    frames = [
        FrameState(FrameInfo(t, t / 4, "", SHAPE, own), None, None if t in cuts else moving(0), found=probability)
        for t, (own, probability) in enumerate(zip(things, found, strict=True))
    ]
    return [frame.found for frame in choose_subjects(frames, SimpleNamespace(find_things=list), lookahead, kind)]


def test_a_head_gets_its_body():
    head = MAN.probability * (np.arange(SHAPE[0]) < 8)[:, None]
    np.testing.assert_array_equal(choose([[MAN]], [head]), [MAN.probability])


@pytest.mark.parametrize(("lookahead", "cuts", "is_in"), [(1, (0,), True), (0, (0,), False), (1, (0, 1), False)])
def test_a_subject_is_in_the_mask_before_it_moves(lookahead, cuts, is_in):
    found = [NOTHING, *[MAN.probability] * 3]
    assert choose([[MAN._replace(prominence=0)]] * 4, found, lookahead, cuts=cuts)[0].any() == is_in


@pytest.mark.parametrize(("frames", "prominence", "joins"), [(5, 8, True), (2, 8, False), (5, -3, False)])
def test_a_prominent_newcomer_who_stays_joins(frames, prominence, joins):
    things = [[MAN], *[[MAN, WOMAN._replace(prominence=prominence)]] * frames, [MAN]]
    np.testing.assert_array_equal(
        choose(things, [MAN.probability] * len(things))[1], MAN.probability + joins * WOMAN.probability
    )


def test_few_frames_wait_in_slow_motion():
    read = []
    frames = (FrameState(FrameInfo(t, t / 240, "", SHAPE), None, moving(0) if t else None) for t in range(240))
    next(choose_subjects((read.append(frame) or frame for frame in frames), None, 1.0))
    assert len(read) < 50


def test_a_kind_takes_all_of_it_and_nothing_else():
    things = [MAN._replace(kind=Kind.ANIMAL), WOMAN._replace(prominence=-9)]
    np.testing.assert_array_equal(choose([things], [MAN.probability], kind=Kind.PERSON), [WOMAN.probability])


def test_proposals_of_the_same_thing_give_one():
    masks, scores = np.stack([square(8), square(9), square(26), square(17)]), np.array([0.8, 0.9, 0.7, 0.1])
    outputs = [array[None] for array in (masks, np.eye(3)[[0, 0, 1, 2]], scores, scores)]
    things = find_things(SimpleNamespace(run=lambda *_: outputs), NOTHING)
    assert [(thing.kind, thing.score) for thing in things] == [(Kind.PERSON, 0.9), (Kind.ANIMAL, 0.7)]
