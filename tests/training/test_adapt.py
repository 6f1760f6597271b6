"""Training on the model's own masks."""

import numpy as np
import pytest
import torch

from gsanet import Segmenter
from gsanet.model_files.checkpoint import load_model
from gsanet.training.adapt import adapt, sample_chunks, write_sequence
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.open_clip import open_clip


def test_long_clip_gives_chunks_over_its_length(tiny_frames, monkeypatch):
    monkeypatch.setattr("gsanet.training.adapt.MAX_FRAMES", 40)
    long = np.concatenate([tiny_frames] * 5)
    chunks = list(sample_chunks(open_clip(long)))
    np.testing.assert_array_equal(chunks, [long[:20], long[40:]])
    damaged = open_clip(long)
    monkeypatch.setattr(damaged, "frames_at", lambda indices: open_clip(long[:30]).frames_at(indices))
    np.testing.assert_array_equal(list(sample_chunks(damaged)), [long[:20]])
    short = open_clip(tiny_frames)
    assert list(sample_chunks(short)) == [short]


def test_chunks_of_large_frames_are_smaller():
    """They are in memory."""
    large = np.zeros((101, 8, 4096, 3), np.uint8)
    assert {np.shape(chunk) for chunk in sample_chunks(open_clip(large))} == {(20, 4, 2048, 3)}


@pytest.mark.fake_networks
def test_frames_without_an_object_have_no_ground_truth(tiny_model, tiny_frames, tmp_path):
    results = list(Segmenter(tiny_model, quality="plain", flow="none").stream(tiny_frames))
    results[3].probability = np.zeros((64, 96), np.float32)
    write_sequence(results, tmp_path / "clip", 640)
    images, masks = ({path.stem for path in (tmp_path / "clip" / kind).iterdir()} for kind in ("RGB", "GT"))
    assert (len(images), len(masks)) == (12, 11) and images - masks == {"00003"}


def test_result_is_the_mean_of_the_original_and_the_trained_weights(tiny_weights, tiny_clip, tmp_path):
    adapted = adapt(tiny_weights, [parse_clip(tiny_clip)], tmp_path, steps=1, quiet=True)
    original, trained = load_model(tiny_weights), load_model(tmp_path / "run" / "last.safetensors")
    assert adapted.config == original.config
    for tensors in zip(adapted.parameters(), original.parameters(), trained.parameters(), strict=True):
        mean, first, second = (tensor.detach() for tensor in tensors)
        torch.testing.assert_close(mean, (first + second) / 2, atol=1e-3, rtol=1e-3)


def test_model_learns_from_refined_masks(tiny_weights, tiny_clip, tmp_path, monkeypatch):
    """Its weights are not averaged."""
    images = []

    def network(image, probability):
        images.append(image)
        return np.ones(image.shape[:2], np.float32)

    monkeypatch.setattr("gsanet.segment.networks.load._is_tracker", lambda file, device: False)
    monkeypatch.setattr("gsanet.segment.networks.load._load_image_refiner", lambda *_: network)
    file = tmp_path / "refiner.onnx"
    file.touch()
    work = tmp_path / "work"
    adapted = adapt(tiny_weights, [parse_clip(tiny_clip)], work, steps=1, refine=file, quiet=True)
    assert images
    trained = load_model(work / "run" / "last.safetensors")
    for first, second in zip(adapted.parameters(), trained.parameters(), strict=True):
        torch.testing.assert_close(first, second)


def test_clips_without_an_object(tiny_weights, tiny_clip, tmp_path, monkeypatch):
    monkeypatch.setattr("gsanet.segment.result.FrameResult.mask", np.zeros((64, 96), np.bool_))
    with pytest.raises(GsanetError, match="found no object in these clips"):
        adapt(tiny_weights, [parse_clip(tiny_clip)], tmp_path)
