"""All who need the features of a frame share them."""

from dataclasses import replace

import pytest
from follow_network import Network

from gsanet.segment.motion.frames import FrameInfo, FrameState
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.tracker import FrameFeatures
from real_networks import open_tracker

BOX = CropBox(0.2, 0.8, 0.2, 0.8)


@pytest.mark.parametrize(
    ("box", "side", "is_reused"),
    [
        (CropBox(0.22, 0.82, 0.25, 0.8), 112, True),
        (BOX, 168, False),
        (CropBox(0.2, 0.8, 0.35, 0.95), 112, False),
        (CropBox(0.4, 0.6, 0.4, 0.6), 112, False),
        (CropBox(0.3, 0.7, 0.3, 0.7), 56, False),
    ],
    ids=["similar", "more pixels", "outside", "more detail", "fewer surroundings"],
)
def test_an_earlier_crop_serves_a_similar_one(tiny_frames, box, side, is_reused):
    features = FrameFeatures(open_tracker(), tiny_frames[0])
    earlier, crop = features.crop(BOX, 112), features.crop(box, side)
    assert (crop is earlier) == is_reused
    assert crop.box == (BOX if is_reused else box)


def test_features_stay_with_a_frame_and_its_copies(tiny_frames):
    frame, network = FrameState(FrameInfo(0, 0, "", tiny_frames[0].shape[:2], tiny_frames[0]), None), Network()
    features = FrameFeatures.of(frame, network)
    assert FrameFeatures.of(replace(frame), network) is features
    assert FrameFeatures.of(frame.as_keyframe(), network) is features
