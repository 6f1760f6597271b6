"""Masks of the bundled GSA-Net on the sample clip, compared with stored masks.

To store new masks, run ``GSANET_GOLDEN=write pytest tests/segment/test_golden.py`` and check them by eye.
"""

from __future__ import annotations

import os
from pathlib import Path

import numpy as np
import pytest

from gsanet import Options, Segmenter, open_clip, sample_clip
from gsanet.video.images.io import read_mask, write_mask, write_rgb

GOLDEN = Path(__file__).parent / "golden"
FAILURES = Path(__file__).parents[1] / "failures"
"""Images of the differences: white is in both masks, red only in the stored one, green only in the new one."""

FRAMES = range(0, 120, 10)
MIN_IOU = 0.99


def frames():
    """Every tenth frame. Neighboring frames would have almost the same masks."""
    return [frame.image for frame in open_clip(sample_clip()).frames_at(FRAMES)]


def difference(mask, golden, image):
    colors = np.zeros((*mask.shape, 3), np.uint8)
    colors[mask & golden], colors[golden & ~mask], colors[mask & ~golden] = 255, (255, 0, 0), (0, 255, 0)
    return np.concatenate((image, colors), axis=1)


@pytest.mark.process
@pytest.mark.parametrize("runtime", ["onnx", pytest.param("torch", marks=pytest.mark.slow)])
def test_masks_of_gsanet(runtime):
    images = frames()
    masks = Segmenter.from_pretrained(options=Options(), runtime=runtime, precision="float32").segment(images)
    compare_with_stored([GOLDEN / f"{number:05d}.png" for number in FRAMES], masks, images, runtime)


def compare_with_stored(files, masks, images, runtime):
    if os.environ.get("GSANET_GOLDEN") == "write":
        GOLDEN.mkdir(exist_ok=True)
        for file, mask in zip(files, masks, strict=True):
            write_mask(file, mask)
    failed = {}
    for file, mask, image in zip(files, masks, images, strict=True):
        golden = read_mask(file)
        union = (mask | golden).sum()
        iou = float((mask & golden).sum() / union) if union else 1.0
        if iou < MIN_IOU:
            failed[file.stem] = round(iou, 4)
            FAILURES.mkdir(exist_ok=True)
            write_rgb(FAILURES / f"{runtime}-{file.name}", difference(mask, golden, image))
    assert not failed, f"IoU below {MIN_IOU}: {failed}; look in {FAILURES}"
