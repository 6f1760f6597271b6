"""The changed pixels of a corrected frame in the frames around it."""

import numpy as np
import pytest
from follow_network import SIZE, moving_square, square_at

from gsanet import open_clip
from gsanet.results.correct.mends import CorrectedFrame, Mends
from gsanet.segment.result import result_from_masks
from gsanet.utils.masks import eroded

NOTHING = np.zeros(SIZE, bool)


def painted(mask):
    return CorrectedFrame(mask.astype(np.uint16), mask)


def test_a_mend_moves_with_its_object_in_both_directions():
    mends = Mends(open_clip(moving_square()), {4: painted(square_at(4))})
    for index in (8, 0, 5, 3):
        kept, removed = mends.at(index, SIZE)
        assert kept[eroded(square_at(index), 8)].all() and not kept[~square_at(index)].any() and not removed.any()


@pytest.mark.parametrize("changed", [np.s_[5:, 20:72, 40:100], np.s_[5:]], ids=["covered", "cut"])
def test_a_mend_ends_when_its_pixels_change(changed):
    frames = moving_square()
    frames[changed] = 0
    mends = Mends(open_clip(frames), {0: painted(square_at(0))})
    assert [mends.at(index, SIZE).kept.any() for index in range(9)] == [True] * 5 + [False] * 4


@pytest.mark.parametrize("agrees", [True, False])
def test_a_mend_passes_another_corrected_frame_if_its_mask_agrees(agrees):
    other = CorrectedFrame(square_at(4) * np.uint16(agrees), NOTHING)
    assert Mends(open_clip(moving_square()), {0: painted(square_at(0)), 4: other}).at(6, SIZE).kept.any() == agrees


def test_painted_background_does_not_stay_behind():
    clip, rough = open_clip(moving_square()), square_at(0) | np.roll(square_at(0), -16, axis=1)
    (frame,) = clip.frames_at([8])
    followed = result_from_masks(frame, square_at(8).astype(np.float32), np.ones(SIZE, np.uint16))
    np.testing.assert_array_equal(Mends(clip, {0: painted(rough)}).apply(followed).mask, square_at(8))
