"""The maps that a released revision predicts with the stored trackers of earlier ones.

Run it with the source of that release, and never edit what it wrote:

    PYTHONPATH=RELEASE/src python tests/released/make_tracker_maps.py tests/released/REVISION/tracker_maps.npz
"""

import sys
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import Click
from gsanet.segment.options import Options

HERE = Path(__file__).parent
WITHOUT_MEMORY, WITH_PARTS = HERE / "ed6623d/tracker/mine.onnx", HERE / "2815c0c9/tracker/mine.onnx"

SQUARE = np.zeros((64, 64), bool)
SQUARE[20:44, 20:44] = True
IMAGE = np.random.default_rng(0).integers(0, 60, (64, 64, 3), np.uint8) + np.uint8(127) * SQUARE[..., None]
"""Like the images on which the trackers were trained."""

INCOMPLETE = (SQUARE & (np.arange(64) >= 28)[:, None]).astype(np.float32)
"""The square without its upper third."""


def predict(file: Path, clicks: Sequence[Click] = (), *, remember: bool = False) -> np.ndarray:
    """The map (64,64) of a tracker for the incomplete square. With *remember*, its memory has the whole one."""
    tracker = Networks(Options(refine=file)).tracker
    crop = tracker.encode(IMAGE, CropBox(0, 1, 0, 1), 84)
    memory = [tracker.remember(crop, crop.take(SQUARE.astype(np.float32)))] if remember else []
    return crop.paste(tracker.segment(crop, crop.take(INCOMPLETE), clicks, memory), SQUARE.shape)


CASES = {
    "without_memory": lambda: Networks(Options(refine=WITHOUT_MEMORY)).image_refiner(IMAGE, INCOMPLETE),
    "mask": lambda: predict(WITH_PARTS),
    "memory": lambda: predict(WITH_PARTS, remember=True),
    "click": lambda: predict(WITH_PARTS, [Click(32, 22)]),
}

if __name__ == "__main__":
    np.savez_compressed(sys.argv[1], **{name: case().astype(np.float16) for name, case in CASES.items()})
