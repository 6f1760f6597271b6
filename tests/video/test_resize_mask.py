"""Resized masks keep their values and positions."""

import numpy as np
import pytest

from gsanet.video.resize import resize_mask


@pytest.mark.parametrize("size", [(4, 6), (16, 24), (7, 5), (1, 1)])
def test_resized_masks_have_only_the_old_values(size):
    labels = np.random.default_rng(0).choice(np.array([0, 38, 255], np.uint8), (8, 12))
    resized = resize_mask(labels, size)
    assert resized.shape == size and resized.dtype == np.uint8 and set(np.unique(resized)) <= {0, 38, 255}
    mask = resize_mask(labels > 0, size)
    assert mask.dtype == np.bool_ and mask.shape == size
    rgb = resize_mask(np.dstack([labels] * 3), size)
    assert rgb.shape == (*size, 3)


def test_a_mask_of_the_right_size_is_not_copied():
    mask = np.zeros((4, 6), bool)
    assert resize_mask(mask, (4, 6)) is mask


def test_resized_masks_do_not_shift():
    """A centered square stays centered at every size."""
    mask = np.zeros((90, 90), bool)
    mask[30:60, 30:60] = True
    for side in (180, 60, 45):
        resized = resize_mask(mask, (side, side))
        assert np.array_equal(resized, resized[::-1, ::-1]), side


def test_samples_are_taken_at_pixel_centers():
    """At a third of the size, that is the second of three pixels."""
    labels = np.arange(90, dtype=np.uint8)[None].repeat(90, axis=0)
    np.testing.assert_array_equal(resize_mask(labels, (30, 30))[0], np.arange(1, 90, 3))


def test_object_ids_keep_their_16_bits():
    assert resize_mask(np.array([[1, 300]], np.uint16), (1, 4)).tolist() == [[1, 1, 300, 300]]
