"""Light at the outline of objects, and masks that include dark places beside them."""

import cv2
import numpy as np
import pytest

from train_networks.clips.shadows import add_shadow, match_colors

SIZE = (84, 112)


@pytest.fixture
def disk():
    drawn = np.zeros(SIZE, np.uint8)
    return cv2.circle(drawn, (56, 42), 20, 1, cv2.FILLED) > 0


def test_a_shadow_touches_the_object(disk):
    image = np.full((*SIZE, 3), 200, np.uint8)
    for seed in range(20):
        darker, shadow = add_shadow(np.random.default_rng(seed), image, disk)
        assert shadow.any() and not (shadow & disk).any()
        assert (cv2.dilate(shadow.astype(np.uint8), np.ones((3, 3))) > 0)[disk].any()
        assert darker[shadow].mean() < 100 and darker[~disk & ~shadow].mean() > 180


@pytest.mark.parametrize("mask", [np.zeros(SIZE, np.bool_), np.ones(SIZE, np.bool_)])
def test_without_an_outline_nothing_changes(mask):
    image = np.full((*SIZE, 3), 200, np.uint8)
    same, shadow = add_shadow(np.random.default_rng(0), image, mask)
    assert (same == image).all() and not shadow.any()
    assert (match_colors(np.random.default_rng(0), image, mask) == image).all()


def test_colors_match_on_one_side_of_the_outline(disk):
    image = np.where(disk[..., None], np.uint8([200, 60, 60]), np.uint8([40, 40, 160]))
    sides = []
    for seed in range(40):
        tinted = match_colors(np.random.default_rng(seed), image, disk)
        changed = (tinted != image).any(-1)
        if not changed.any():  # the part does not reach the outline
            continue
        sides.append(set(disk[changed]))
        color, other = image[changed][0].astype(int), image[disk != disk[changed][0]][0].astype(int)
        nearest = np.abs(tinted[changed].astype(int) - other).sum(-1).min()
        assert nearest < np.abs(color - other).sum()
    assert {True} in sides and {False} in sides and {True, False} not in sides
