"""Rendered things that an object holds, and those behind it."""

import cv2
import numpy as np
import pytest

from gsanet.utils.masks import distance_to
from train_networks.clips.props import add_belonging

MASK = cv2.circle(np.zeros((120, 160), np.uint8), (80, 60), 35, 1, -1) > 0
IMAGE = np.random.default_rng(0).integers(256, size=(120, 160, 3), dtype=np.uint8)


@pytest.mark.parametrize("seed", range(16))
def test_a_belonging_touches_its_owner_and_changes_only_its_own_pixels(seed):
    (image, prop), (again, _) = (add_belonging(np.random.default_rng(seed), IMAGE, MASK, IMAGE[::-1]) for _ in "12")
    changed = (image != IMAGE).any(2)
    assert distance_to(MASK)[prop].min() < 2
    assert changed[prop].mean() > 0.9 and distance_to(prop)[changed].max() < 6
    np.testing.assert_array_equal(image, again)


def test_an_empty_mask_gets_no_prop():
    rng, empty = np.random.default_rng(0), np.zeros_like(MASK)
    assert not add_belonging(rng, IMAGE, empty, IMAGE)[1].any()
