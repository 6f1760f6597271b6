"""Random errors in masks, to train the network that corrects them."""

import numpy as np
import pytest

from train_networks.mask_errors import add_mask_errors


@pytest.fixture
def scene():
    """A red square on a noisy background: image and mask."""
    image = np.random.default_rng(0).integers(0, 120, (96, 128, 3), dtype=np.uint8)
    mask = np.zeros((96, 128), bool)
    mask[30:70, 40:90] = True
    image[mask] = (200, 40, 40)
    return image, mask


def test_masks_lose_parts_and_include_surroundings(scene):
    image, mask = scene
    errors = [add_mask_errors(np.random.default_rng(seed), image, mask) for seed in range(60)]
    assert all(soft.shape == mask.shape and soft.min() >= 0 and soft.max() <= 1 for soft in errors)
    lost = [(mask & (soft < 0.5)).sum() / mask.sum() for soft in errors]
    added = [(~mask & (soft > 0.5)).sum() / mask.sum() for soft in errors]
    assert sum(share > 0.1 for share in lost) > 15 and sum(share > 0.1 for share in added) > 10


def test_same_seed_gives_the_same_errors(scene):
    first, second = (add_mask_errors(np.random.default_rng(3), *scene) for _ in range(2))
    np.testing.assert_array_equal(first, second)


def test_empty_mask_stays_empty(scene):
    image, mask = scene
    assert not add_mask_errors(np.random.default_rng(0), image, np.zeros_like(mask)).any()


def test_masks_lose_whole_limbs(scene):
    image, mask = scene
    mask[45:50, 90:120] = True
    lost = [add_mask_errors(np.random.default_rng(seed), image, mask)[46:49, 94:116].max() < 0.5 for seed in range(60)]
    assert sum(lost) > 10
