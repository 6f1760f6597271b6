"""Light at the outline of objects, and masks that include dark places beside them."""

import cv2
import numpy as np
import pytest

from gsanet.compat import data_refiner_dataset as refiner_dataset
from gsanet.compat.data_refiner_dataset import RefinerDataset
from gsanet.compat.data_refiner_views import View
from gsanet.data.sample import SampleSpec
from gsanet.data.shadows import add_reflection, add_shadow, match_colors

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


def test_masks_include_the_shadow_and_the_truth_does_not(disk, monkeypatch):
    monkeypatch.setattr(refiner_dataset, "CONFUSED", 1)
    monkeypatch.setattr(refiner_dataset, "CONFUSION_REMEMBERED", 1)
    for other_error in ("HIDDEN", "UNKNOWN", "PREDICTED", "MOSTLY_LOST"):
        monkeypatch.setattr(refiner_dataset, other_error, 0)
    monkeypatch.setattr(refiner_dataset, "add_mask_errors", lambda rng, image, mask: mask.astype(np.float32))
    image, shadow = add_shadow(np.random.default_rng(0), np.full((*SIZE, 3), 200, np.uint8), disk)
    masks = np.uint8(255) * np.stack([disk, shadow])
    held, features = np.zeros_like(masks[0]), np.zeros((48, 2), np.float16)
    view = View(image, masks[:1], masks[0], held, masks[1], np.zeros(1, np.uint8), features)
    dataset = RefinerDataset([[view, view]])
    for index in range(10):
        sample = dataset[SampleSpec((0, 2, index), (0, 0), SIZE)]  # the third step has three earlier frames
        clicked = sample.clicks[0, 0].numpy() != 0
        assert (sample.image[0, 3].numpy()[shadow & ~clicked] > 127).all()
        assert (sample.memory_masks[0].numpy()[:, shadow] > 127).all()
        assert sample.mask[0, 0].numpy()[shadow[::2, ::2]].mean() < 64


def test_a_reflection_is_a_faint_mirror_image_below_the_object():
    mask = np.zeros((60, 40), bool)
    mask[10:30, 15:25] = mask[10:15, 5:15] = True
    image = np.where(mask[..., None], np.uint8(240), np.uint8(40)).repeat(3, -1)
    glossy, reflection = add_reflection(np.random.default_rng(0), image, mask)
    np.testing.assert_array_equal(glossy[mask], image[mask])
    assert reflection[46, 10] and not reflection[33, 10] and not (reflection & mask).any()
    assert 80 < glossy[38, 20, 0] < 190
