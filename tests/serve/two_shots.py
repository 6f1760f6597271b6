"""A clip of two shots with colored boxes, and fake networks that tell these apart.

As a script, this is the command line with these networks.
"""

import sys
import time
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from io import BytesIO
from math import inf
from pathlib import Path
from tempfile import gettempdir
from types import SimpleNamespace
from zipfile import ZipFile

import cv2
import numpy as np
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))
import fake_networks
from gsanet.runtime.interface import Prediction
from gsanet.segment import result, segmenter
from gsanet.segment.networks import load
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import ScoredMap
from gsanet.serve.jobs import worker
from gsanet.video import VideoWriter
from real_networks import LITE

PROGRAM = [sys.executable, __file__]

SIZE, FPS, FRAMES, CUT = (96, 160), 10, 14, 7
SHOTS = range(CUT), range(CUT, FRAMES)

COLORS = {
    "red": (240, 20, 20), "green": (20, 240, 20), "cyan": (20, 240, 240),
    "blue": (20, 20, 240), "yellow": (240, 240, 20), "pink": (240, 20, 240),
}  # fmt: skip
BOXES = ("red", "green", "cyan"), ("blue", "yellow", "pink")
"""Of each shot, from left to right. The default model chooses the first two, and detects the third."""
SUBJECTS = tuple(frozenset(boxes[:2]) for boxes in BOXES)
FREE_SUBJECTS = tuple(frozenset(boxes[:1]) for boxes in BOXES)
"""Of the model ``free``. It does not even detect the other boxes."""

HOLD, HELD = "hold-after-frames", "job-is-held"
"""A job waits after the number of frames in the first file of the temporary folder, and creates the second one."""


def center(name, index):
    """Of a box in a frame: x and y."""
    shot = index >= CUT
    return 28 + 50 * BOXES[shot].index(name) + index % CUT, 56 - 16 * shot


def write_clip(path):
    with VideoWriter(path, Fraction(FPS), crf=0) as writer:
        for index in range(FRAMES):
            shot = index >= CUT
            noise = np.random.default_rng(int(shot)).integers(0, 70, (12, 20), np.uint8)
            image = np.dstack([cv2.resize(noise, SIZE[::-1]) + (30 if shot else 150)] * 3)
            for name in BOXES[shot]:
                x, y = center(name, index)
                image[y - 16 : y + 16, x - 16 : x + 16] = COLORS[name]
            writer.write(image)
    return path


def boxes_in(mask, index):
    """The names of the boxes in the mask (H,W) of a frame."""
    return {name for name in BOXES[index >= CUT] if mask[center(name, index)[::-1]]}


def read_masks(archive):
    """The masks in the bytes of a download, by the number of their frame."""
    with ZipFile(BytesIO(archive)) as files:
        return {int(name[-9:-4]): np.asarray(Image.open(files.open(name))) > 0 for name in files.namelist()}


def _pixels(image, names):
    masks = [np.abs(image - np.float32(COLORS[name])).max(2) < 70 for name in names]
    return np.any([np.zeros(image.shape[:2], bool), *masks], axis=0)


def _boxes(image, shots):
    """The map of each box of some *shots* that an *image* shows."""
    maps = (np.float32(_pixels(image, [name])) for names in shots for name in sorted(names))
    return [box for box in maps if box.mean() > 0.01]


class ColorGSANet(fake_networks.FakeGSANet):
    def __init__(self, is_free):
        super().__init__()
        self.config = replace(self.config, free_weights=is_free)
        self._subjects = [name for names in (FREE_SUBJECTS if is_free else SUBJECTS) for name in names]

    def __call__(self, inputs, references, slots=False):
        return [Prediction(np.float32(_pixels(image.rgb, self._subjects)), {}) for image in inputs]


class ColorTracker(fake_networks.FakeTracker):
    """Follows the colors in its memory."""

    def __init__(self, is_free):
        self._subjects = FREE_SUBJECTS if is_free else SUBJECTS
        self._others = [] if is_free else [boxes[2:] for boxes in BOXES]

    def detect(self, frame):
        subjects = [Detection(box, Kind.PERSON, 1.0, 5) for box in _boxes(frame.image, self._subjects)]
        return subjects + [Detection(box, Kind.OTHER, 0.9, -5) for box in _boxes(frame.image, self._others)]

    def remember(self, crop, mask):
        boxes = {name: _pixels(crop.rgb, [name]) for name in COLORS}
        return {name for name, box in boxes.items() if mask[box].sum() > 0.5 * box.sum()}

    def predict(self, crop, mask, clicks=(), memory=()):
        names = set().union(*memory) if memory and crop.detected is None else self.remember(crop, mask)
        return ScoredMap.of(np.float32(_pixels(crop.rgb, names)))

    def segment(self, crop, mask, clicks=(), memory=()):
        """A click adds or removes its box."""
        probability = super().segment(crop, mask)
        for click in map(crop.move, clicks):
            for box in (_pixels(crop.rgb, [name]) for name in COLORS):
                if box[click.pixel(box.shape)]:
                    probability[box] = click.on_object
        return probability


def _held_frames(file):
    with suppress(OSError, ValueError):
        return int(file.read_text())
    return inf


def _segment_with_hold(pipe, *arguments, segment=worker._segment):
    hold, counts = Path(gettempdir(), HOLD), []

    def send(message):
        pipe.send(message)
        counts.extend(message[1:2] if message[0] == "frames" else ())
        while message[0] == "frames" and len(counts) > _held_frames(hold):
            hold.with_name(HELD).touch()
            time.sleep(0.01)

    return segment(SimpleNamespace(send=send), *arguments)


if __name__ in ("__main__", "__mp_main__"):  # worker processes import the script by the second name
    worker._segment = _segment_with_hold
    fake_networks.use_fake_networks(True)
    segmenter.load_runtime = lambda model, *_: ColorGSANet(model == "free")
    load.load_tracker = lambda files, _: ColorTracker(files != LITE.tracker)
    load.load_propagation = lambda *_: None
    result.open_matting = lambda *_: fake_networks.FakeMatting()
if __name__ == "__main__":
    if sys.platform == "linux":
        fake_networks._fork_workers()
    fake_networks._shorten_sample()
    sys.argv[0] = "gsanet"
    fake_networks.stop_signal.install()
    fake_networks.main()
