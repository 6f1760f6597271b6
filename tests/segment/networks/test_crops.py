"""Crops around the object for the tracker."""

import numpy as np
import pytest

from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.crops import (
    MIN_CROP,
    crop_around,
    crop_input_size,
    object_box,
    paste_crop,
    touches_crop_edge,
)


def box_probability(top, bottom, left, right, size=(40, 80)):
    probability = np.zeros(size, np.float32)
    probability[top:bottom, left:right] = 0.9
    return probability


def test_box_contains_the_object_and_its_larger_parts():
    probability = box_probability(10, 20, 20, 40)
    probability[30:35, 60:70] = 0.8  # a quarter of the largest
    probability[0:2, 0:2] = 0.8  # a fiftieth
    assert object_box(probability) == CropBox(10 / 40, 35 / 40, 20 / 80, 70 / 80)
    assert object_box(np.zeros((40, 80), np.float32)) is None


def test_crop_has_a_margin_and_stays_in_the_frame():
    box = crop_around([CropBox(0.4, 0.6, 0.0, 0.3), None], 1.7)
    assert box.bottom - box.top == pytest.approx(1.7 * 0.2)
    assert (box.left, box.right) == (0, pytest.approx(1.7 * 0.3))
    assert (box.top + box.bottom) / 2 == pytest.approx(0.5)
    tiny = crop_around([CropBox(0.98, 1.0, 0.5, 0.51)], 1.7)
    assert tiny.bottom == pytest.approx(1)
    assert tiny.bottom - tiny.top == pytest.approx(MIN_CROP)
    wide = crop_around([CropBox(0.45, 0.55, 0.0, 1.0)], 1.7)
    assert (wide.left, wide.right) == (0, 1)


def test_no_crop_for_a_large_or_missing_object():
    assert crop_around([CropBox(0.2, 0.8, 0.2, 0.8)], 1.7) is None
    assert crop_around([None, None], 1.7) is None


def test_crop_input_has_the_pixels_of_the_square():
    for box in (CropBox(0, 0.3, 0, 0.3), CropBox(0, 0.8, 0, 0.3), CropBox(0, 0.3, 0, 0.8)):
        height, width = crop_input_size(box, (480, 854), 364, 28)
        assert height % 28 == width % 28 == 0
        assert 0.8 < height * width / 364**2 < 1.25
        proportion = (box.right - box.left) * 854 / ((box.bottom - box.top) * 480)
        assert 0.75 < width / height / proportion < 1.34


def test_crop_is_pasted_where_it_was_cut():
    truth = box_probability(20, 40, 100, 120, (80, 160))
    crop = np.repeat(np.repeat(truth[20:60, 80:160], 2, 0), 2, 1)  # twice as fine
    pasted = np.zeros((160, 320), np.float32)
    paste_crop(pasted, crop, CropBox(0.25, 0.75, 0.5, 1.0))
    np.testing.assert_allclose(pasted, np.repeat(np.repeat(truth, 2, 0), 2, 1), atol=1e-6)


def test_object_that_touches_the_edge_of_its_crop():
    box = CropBox(0, 0.5, 0.25, 0.75)
    assert not touches_crop_edge(box_probability(0, 10, 20, 60), box), "the frame ends at the same edge"
    assert not touches_crop_edge(box_probability(5, 39, 1, 79), box)
    assert touches_crop_edge(box_probability(5, 40, 30, 50), box)
    assert touches_crop_edge(box_probability(5, 20, 0, 50), box) and touches_crop_edge(
        box_probability(5, 20, 60, 80), box
    )
