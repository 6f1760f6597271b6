"""The presets find the rabbit of the sample clip. Its masks are model-labelled: ``gsanet segment`` made them."""

from pathlib import Path

import numpy as np
import pytest

import gsanet
from gsanet import Segmenter, open_clip
from gsanet.evaluation import region_similarity

ASSETS = Path(gsanet.__file__).parent / "assets"


@pytest.mark.process
@pytest.mark.parametrize(
    ("quality", "online", "minimum"),
    [("fast", False, 0.9), ("balanced", False, 0.93), ("best", False, 0.93), ("balanced", True, 0.9)],
)
def test_masks_agree_with_the_stored_ones(two_networks, quality, online, minimum):
    clip, truth = open_clip(ASSETS / "bunny.mp4", start=1.2, end=1.6), open_clip(ASSETS / "bunny-masks.mp4", end=0.4)
    masks = Segmenter.from_pretrained(quality=quality, runtime="onnx", device="cpu").segment(clip, online=online)
    expected = [frame.image[..., 0] > 127 for frame in truth]
    assert np.mean([region_similarity(*pair) for pair in zip(masks, expected, strict=True)]) > minimum


def test_live_frames_between_key_frames_do_not_wait(two_networks, tiny_runtime, tiny_frames):
    with Segmenter(tiny_runtime, quality="fast", refine_size=112).live() as live:
        assert [live.step(image).index for image in tiny_frames[:10]] == [*range(10)]
