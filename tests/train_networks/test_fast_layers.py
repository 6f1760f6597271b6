"""The faster layers of training compute what those of the engine do."""

import pytest
import torch

from gsanet import open_clip, sample_clip
from gsanet.model.mask_refiner import _PatchEmbedding
from gsanet.video.resize import resize
from train_networks import encoder
from train_networks.tracker.stage import NOISE


@pytest.mark.process
def test_features_in_bfloat16_differ_from_those_of_clips_by_less_than_the_noise(monkeypatch):
    monkeypatch.setattr(encoder, "has_bfloat16", lambda: True)
    (frame,) = open_clip(sample_clip()).frames_at([0])
    rgb = resize(frame.image, (84, 140))
    assert 0 < (encoder.encode_for_training(rgb) - encoder.encode(rgb)).std() < NOISE


def test_patches_have_the_same_embedding_in_training():
    layer, maps = _PatchEmbedding(5, bias=True), torch.rand(2, 1, 28, 42)
    torch.testing.assert_close(layer.train()(maps), layer.eval()(maps))
