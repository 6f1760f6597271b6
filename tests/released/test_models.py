"""Exported models of earlier releases still give the same masks."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from gsanet import Segmenter
from gsanet.flow.dis import DISFlow
from tiny import moving_square

HERE = Path(__file__).parent


@pytest.mark.parametrize(
    "model",
    [
        "f62eafd/exported",
        "f62eafd/exported/step_64x96.onnx",
        "f62eafd/exported/references_64x96.onnx",
        "6fc2cfd/exported.onnx",
        "ed6623d/exported.onnx",
    ],
)
@pytest.mark.fake_networks
def test_exported_model_gives_the_masks_of_its_release(model, monkeypatch):
    revision = HERE / model.split("/")[0]
    frames = moving_square(6, 64, 96)
    # DIS differs slightly between versions of OpenCV, and random weights amplify that. This is the flow of OpenCV 5.0.
    flows = dict(zip(map(bytes, frames), np.load(HERE / "moving_square_flow.npz")["flow"], strict=True))
    monkeypatch.setattr(DISFlow, "__call__", lambda _, first, second: flows[bytes(first)].astype(np.float32))
    packed_masks = np.load(revision / "exported_masks.npz")["masks"]
    expected = np.unpackbits(packed_masks, count=frames[..., 0].size).reshape(frames.shape[:3]).astype(bool)
    # The first revision had no crops, no key frames and no mask cleaning.
    segmenter = Segmenter.from_pretrained(HERE / model, quality="plain", flow="dis")
    masks = segmenter.segment(frames)
    assert masks.shape == expected.shape
    assert (masks != expected).mean() < 0.01


@pytest.mark.fake_networks
def test_exported_model_of_fixed_size_accepts_other_frame_sizes():
    frames = moving_square(5, 96, 72)
    masks = Segmenter.from_pretrained(HERE / "f62eafd" / "exported").segment(frames)
    assert masks.shape == frames.shape[:3]
    assert 0 < masks.mean() < 1
