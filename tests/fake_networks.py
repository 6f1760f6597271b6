"""Fake networks in the place of the bundled ones. As a script, this is the command line with them."""

import multiprocessing
import sys
from functools import cache
from itertools import islice
from pathlib import Path
from tempfile import gettempdir
from types import SimpleNamespace

import cv2
import numpy as np

from gsanet.cli.main import main
from gsanet.migrations.tracker import SUBJECT_WEIGHTS
from gsanet.model_files.file_hash import hash_weights
from gsanet.model_files.header import read_config
from gsanet.model_files.packaged import find_weights
from gsanet.runtime.interface import Prediction, Runtime
from gsanet.runtime.load import load_runtime
from gsanet.segment import result, segmenter
from gsanet.segment.matting.network import CELL, INPUTS, open_matting
from gsanet.segment.networks import load
from gsanet.segment.networks.crops import crop_input_size
from gsanet.segment.networks.load import load_propagation, load_tracker
from gsanet.segment.networks.tracker import INPUT_SIDE, EncodedCrop, Tracker
from gsanet.utils import worker_process
from gsanet.utils.startup import stop_signal
from gsanet.video.resize import resize
from real_networks import LITE
from waiting import wait_until

WITH_FAKE_NETWORKS = [sys.executable, __file__]
"""Takes the place of ``python -m gsanet``."""

_ITERATIONS = [f"iteration{number}_{slot}" for number in range(3) for slot in ("fg", "bg")]  # as the tiny model
SLOT_MAPS = [
    f"{kind}_{stream}" for stream in ("rgb", "flow") for kind in ("coarse_fg", "fine_fg", "fine_not_bg", *_ITERATIONS)
]

PAUSE = "pause-fake-tracker"
"""The tracker waits while the temporary folder of its process has this file. A job then cannot end too early."""

CLICK_RADIUS = 0.06
"""Relative to the width of the frame."""


class FakeGSANet(Runtime):
    """Finds a region near the center that is brighter or darker than most: the moving square, or the rabbit."""

    name, device, precision = "onnx", "cpu", "float32"
    batch = workers = 1

    def __init__(self):
        with find_weights("lite") as file:
            self.config, self.weights = read_config(file), hash_weights(file)

    def encode_references(self, inputs):
        return list(inputs)

    def __call__(self, inputs, references, slots=False):
        maps = [_central_region(image.rgb) for image in inputs]
        return [Prediction(own, dict.fromkeys(SLOT_MAPS if slots else (), own[::16, ::16])) for own in maps]


def _central_region(rgb):
    whiteness = cv2.blur(rgb.min(2), (9, 9))
    _, labels = cv2.connectedComponents((np.abs(whiteness - np.median(whiteness)) > 50).view(np.uint8))
    centrality = np.outer(*map(np.hanning, labels.shape))
    chosen = 1 + np.bincount(labels.ravel(), centrality.ravel(), minlength=2)[1:].argmax()
    return (labels == chosen).astype(np.float32)


class FakeMatting:
    """Returns the probability as alpha."""

    inputs = INPUTS

    def run(self, names, inputs):
        height, width = inputs["probability"].shape[2:]
        return inputs["probability"].copy(), np.zeros((1, height // CELL, width // CELL, 3), np.float32)


class FakeTracker(Tracker):
    """Returns its soft mask, and detects nothing. A click adds or removes a disk."""

    subject_weights = SUBJECT_WEIGHTS  # for subclasses that detect

    def encode(self, image, box, side=INPUT_SIDE, expected=None):
        wait_until(lambda: not Path(gettempdir(), PAUSE).exists())
        size = image.shape[:2]
        rgb = resize(image[box.pixels(size)], crop_input_size(box, size, 112, 28))
        return EncodedCrop(box, size, rgb, np.ones((4, 4, 2), np.float32))

    def segment(self, crop, mask, clicks=(), memory=()):
        probability = (mask > 0.501).astype(np.float32)
        radius = round(CLICK_RADIUS * mask.shape[1] / (crop.box.right - crop.box.left))
        for click in (crop.move(click) for click in clicks if not click.width):
            cv2.circle(probability, (int(click.x), int(click.y)), radius, int(click.on_object), cv2.FILLED)
        return probability


@cache
def _shared(kind):
    """As with the real networks, a process has one of each kind."""
    return kind()


def _load_runtime(model="lite", runtime="auto", device="auto", precision="auto"):
    is_default = model == "lite" and runtime == device == precision == "auto"
    return _shared(FakeGSANet) if is_default else load_runtime(model, runtime, device, precision)


def _load_tracker(files, devices):
    return _shared(FakeTracker) if files == LITE.tracker else load_tracker(files, devices)


def _load_propagation(files, device):
    return None if files == LITE.propagation else load_propagation(files, device)


def _open_matting(file, device):
    return FakeMatting() if file == LITE.matting else open_matting(file, device)


def use_fake_networks(on):
    """Replaces each network that the options leave at its default. Flow takes the place of the propagation network."""
    segmenter.load_runtime = _load_runtime if on else load_runtime
    load.load_tracker = _load_tracker if on else load_tracker
    load.load_propagation = _load_propagation if on else load_propagation
    result.open_matting = _open_matting if on else open_matting


def _fork_workers():
    """A server starts four processes, and another one after each cancelled job. These share their imports."""
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload(["gsanet.serve.jobs.queue"])
    worker_process.multiprocessing = SimpleNamespace(get_context=lambda method: context)


def _shorten_sample():
    """Writing the sample takes most of a start. Only tests of ``gsanet serve`` play it."""
    from gsanet.serve.jobs import sample

    all_results = sample.sample_results
    sample.sample_results = lambda: islice(all_results(), 2)


if __name__ in ("__main__", "__mp_main__"):  # worker processes import the script by the second name
    use_fake_networks(True)
if __name__ == "__main__":
    if sys.platform == "linux":
        _fork_workers()
    if sys.argv[1] == "app":
        _shorten_sample()
    sys.argv[0] = "gsanet"  # only this program handles signals
    stop_signal.install()
    main()
