"""Specks are removed, and small holes are filled."""

import numpy as np
import pytest
from states import SHAPE, frame_state, plan_for

from gsanet.segment.engine.cleaning import finish_frame, join_objects, remove_specks
from gsanet.segment.segmenter import Segmenter

SIZE = (60, 90)
OBJECT = (slice(10, 50), slice(10, 60))
"""2000 pixels."""


def object_with(value=None, *part):
    mask = np.zeros(SIZE, bool)
    mask[OBJECT] = True
    if value is not None:
        mask[part] = value
    return mask


def clean(mask, threshold=0.5):
    return remove_specks(np.where(mask, 0.9, 0.1).astype(np.float32), threshold) > threshold


@pytest.mark.parametrize("threshold", [0.2, 0.5, 0.8])
@pytest.mark.parametrize(
    "changed",
    [object_with(True, slice(20, 23), slice(70, 73)), object_with(False, 20, slice(20, 23))],
    ids=["speck", "hole"],
)
def test_specks_and_small_holes_go(changed, threshold):
    np.testing.assert_array_equal(clean(changed, threshold), object_with())


@pytest.mark.parametrize(
    "mask",
    [
        object_with(True, slice(20, 24), slice(70, 73)),  # an ear that a hand separates from the head
        object_with(False, slice(20, 22), slice(20, 23)),
        object_with(False, 10, slice(20, 22)),  # part of the outline
        np.zeros(SIZE, bool),
        np.ones(SIZE, bool),
    ],
    ids=["part", "hole", "outline", "nothing", "everything"],
)
def test_all_else_stays(mask):
    np.testing.assert_array_equal(clean(mask), mask)


def test_gap_at_the_edge_of_the_frame_stays():
    mask = np.ones(SIZE, bool)
    mask[0, 20:22] = False
    np.testing.assert_array_equal(clean(mask), mask)


def test_hole_with_a_speck_in_it_is_filled():
    mask = np.ones((180, 270), bool)
    mask[20:23, 20:23] = False
    mask[21, 21] = True
    assert clean(mask).all()


@pytest.mark.fake_networks
def test_option_clean(tiny_runtime, tiny_frames):
    segmenter = Segmenter(tiny_runtime)
    cleaned, plain = segmenter.segment(tiny_frames), segmenter.segment(tiny_frames, clean=False)
    assert (cleaned != plain).any()


def test_only_the_seam_between_two_objects_is_filled():
    left, right = np.zeros((2, 360, 640), np.float32)
    left[:, 100:300], left[:, 200:202], right[:180, 302:400], right[180:, 312:400] = 1, 0, 1, 1
    joined = join_objects([left, right])
    assert joined[:180, 202:400].all() and not joined[:, 200:202].any() and not joined[180:, 300:312].any()


@pytest.mark.parametrize(
    ("from_user", "is_given", "stays"), [(False, False, False), (True, False, True), (True, True, True)]
)
def test_a_small_object_of_a_user_is_no_speck(from_user, is_given, stays):
    large, small = np.zeros((2, *SHAPE), np.float32)
    large[:, :20] = small[5, 30] = 1
    frame = frame_state(0).as_keyframe(maps={1: large, 2: small}, is_given=is_given)
    assert (finish_frame(frame, plan_for(), from_user=from_user).probability[5, 30] > 0.5) == stays
