"""Corrections reuse the features of the first run."""

from copy import copy

import numpy as np
import pytest

from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks import feature_store
from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.options import Options
from gsanet.segment.prompts.follow import link_frames
from gsanet.video import ArrayClip

BOX = CropBox(0.2, 0.8, 0.2, 0.8)


@pytest.fixture
def store(tiny_frames):
    store = feature_store.FeatureStore(copy(load_mask_network()))
    store.network.encode(tiny_frames[0], BOX, 112)
    return store


@pytest.mark.parametrize(
    ("index", "box", "is_reused"),
    [
        (0, CropBox(0.22, 0.82, 0.25, 0.8), True),
        (1, CropBox(0.22, 0.82, 0.25, 0.8), False),
        (0, CropBox(0.2, 0.8, 0.35, 0.95), False),
        (0, CropBox(0.4, 0.6, 0.4, 0.6), False),
    ],
    ids=["similar", "other frame", "outside", "more detail"],
)
def test_a_stored_crop_serves_a_similar_one(store, tiny_frames, index, box, is_reused):
    crop = store.encode(tiny_frames[index], box, 112)
    assert crop.box == (BOX if is_reused else box)
    np.testing.assert_allclose(
        crop.features, store.network.encode(tiny_frames[index], crop.box, 112).features, atol=0.02
    )


def test_old_crops_make_room(store, tiny_frames, monkeypatch):
    monkeypatch.setattr(feature_store, "MAX_BYTES", 200_000)
    store.encode(tiny_frames[1], BOX, 112)
    near = BOX._replace(top=0.21)
    assert [store.encode(tiny_frames[index], near, 112).box for index in (1, 0)] == [BOX, near]


def test_a_part_of_a_clip_has_the_key_frames_of_the_whole(tiny_frames):
    frames = link_frames(ArrayClip(tiny_frames[3:]), Options(keyframe_interval=4), offset=3)
    assert [3 + frame.info.index for frame in frames if frame.is_keyframe] == [3, 4, 8]
