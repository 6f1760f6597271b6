"""Patches that share a token of the tracker's encoder."""

from types import SimpleNamespace

import numpy as np

from gsanet.migrations.tracker import migrate_encoder
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.merged_patches import merge_patches, single_patches
from gsanet.segment.networks.tracker import FULL_FRAME
from real_networks import LITE


def test_patches_are_merged_where_all_masks_are_certain():
    maps = np.zeros((2, 56, 84), np.float32)
    maps[0, :, :28] = 1
    maps[1, 10, 70] = 0.5
    merged = merge_patches(maps).tolist()
    assert merged[:5] == [[0, 1, 6, 7], [2, 3, 8, 9], [12, 13, 18, 19], [14, 15, 20, 21], [16, 17, 22, 23]]
    assert merged[5:] == [[4] * 4, [5] * 4, [10] * 4, [11] * 4]


def test_a_mask_that_is_uncertain_beside_a_square_keeps_its_patches():
    maps = np.zeros((1, 56, 56), np.float32)
    maps[0, 14, 34] = 0.5
    assert len(merge_patches(maps)) == 2 + 2 * 4


def test_encoders_of_earlier_releases_get_the_image_alone():
    received = []

    def encode(inputs):
        received.append({name: value.shape for name, value in inputs.items()})
        return [np.zeros((2, 3, 8), np.float32)]

    image = np.zeros((280, 420, 3), np.uint8)
    for inputs in (["rgb"], ["rgb", "merged"]):
        encoder = migrate_encoder(SimpleNamespace(encode=encode, inputs=inputs))
        DinoTracker(None, encoder, LITE.tracker).encode(image, FULL_FRAME, side=70)
    rgb = received[0]["rgb"]
    assert received == [{"rgb": rgb}, {"rgb": rgb, "merged": (len(single_patches(rgb[1:3])), 4)}]
