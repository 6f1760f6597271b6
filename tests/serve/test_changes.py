"""Changes of a clicked frame in the frames after it."""

import cv2
import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from gsanet import open_clip
from gsanet.results.correct.changes import ClickedChanges, clear_differences
from gsanet.results.correct.mends import CorrectedFrame, Mends
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import distance_to, wide_parts


def squares(*places):
    """IDs with a square of 20 pixels for each (left, ID)."""
    ids = np.zeros((60, 400), np.uint16)
    for left, id in places:
        ids[20:40, left : left + 20] = id
    return ids


def test_a_part_moves_fast_and_leaves_other_differences_alone():
    changes = ClickedChanges.between(squares((0, 1)), squares((0, 1), (20, 1)))
    for left in (10, 50, 90):
        gained, lost = changes.regions(squares((left, 1), (350, 1)), squares((left, 1), (left + 20, 1), (300, 1)))
        assert gained[30, left + 30] and not gained[30, 310] and not lost.any()


def test_a_stroke_moves_with_the_image_and_mends_a_later_hole_in_its_shot():
    image = cv2.resize(np.random.default_rng(0).integers(0, 255, (10, 60, 3), np.uint8), (400, 60))
    whole = np.ones((60, 400), np.uint16)
    clip = open_clip([np.roll(image, shift, axis=1) for shift in range(0, 44, 4)])
    mend = Mends(clip, {0: CorrectedFrame(whole, squares((100, 1)) > 0)}).at(10, whole.shape)
    changes = ClickedChanges.between(whole, whole)
    with_holes = whole - squares((100, 1), (140, 1))
    gained, lost = changes.regions(with_holes, whole, mend)
    assert gained[30, 150] and not gained[30, 110] and not lost.any()
    assert not np.any(changes.regions(with_holes, whole, mend, in_other_shot=True))


def test_whole_objects_may_return_anywhere():
    changes = ClickedChanges.between(squares((0, 1), (40, 2)), squares((0, 1), (80, 3)))
    assert not np.any(changes.regions(squares((0, 1)), squares((0, 1))))
    gained, lost = changes.regions(squares((0, 1), (300, 2)), squares((0, 1), (360, 3)))
    assert gained[30, 370] and lost[30, 310]


@given(st.integers(0, 2**32 - 1))
def test_clear_differences_are_wide_or_far_from_the_other_mask(seed):
    noise = np.random.default_rng(seed).random((2, 6, 40))
    old = (cv2.resize(noise[0], (400, 60)) > 0.6).astype(np.uint16)
    new = old.copy()
    new[10:50, 100:160] = cv2.resize(noise[1], (60, 40)) > 0.6
    is_far = ((new > 0) & (distance_to(old > 0) > 2)) | ((old > 0) & (distance_to(new > 0) > 2))
    assert np.array_equal(clear_differences(old, new), is_far | wide_parts(old != new, SETTINGS.coarse_rim))
