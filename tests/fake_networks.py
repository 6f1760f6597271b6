"""A fake tracker in the place of the bundled one. As a script, this is the command line with it."""

import sys

import cv2
import numpy as np

from gsanet.cli.main import main
from gsanet.segment.networks import load
from gsanet.segment.networks.crops import crop_input_size
from gsanet.segment.networks.tracker import INPUT_SIDE, EncodedCrop, Tracker
from gsanet.utils.startup import stop_signal
from gsanet.video.resize import resize
from gsanet.weights.packaged import REFINER

WITH_FAKE_NETWORKS = [sys.executable, __file__]
"""Takes the place of ``python -m gsanet``."""

CLICK_RADIUS = 0.06
"""Relative to the width of the frame."""


class FakeTracker(Tracker):
    """Returns its soft mask, and detects nothing. A click adds or removes a disk."""

    def encode(self, image, box, side=INPUT_SIDE, expected=None):
        size = image.shape[:2]
        rgb = resize(image[box.pixels(size)], crop_input_size(box, size, 112, 28))
        return EncodedCrop(box, size, rgb, np.ones((4, 4, 2), np.float32))

    def segment(self, crop, mask, clicks=(), memory=()):
        probability = (mask > 0.501).astype(np.float32)
        radius = round(CLICK_RADIUS * mask.shape[1] / (crop.box.right - crop.box.left))
        for click in (crop.move(click) for click in clicks if not click.width):
            cv2.circle(probability, (int(click.x), int(click.y)), radius, int(click.on_object), cv2.FILLED)
        return probability

    def find_prominent(self, frame):
        return np.full(frame.size, 0.5, np.float32)


_REAL = load.load_tracker, load.load_propagation_network


def _load_tracker(refine=None, *arguments):
    return FakeTracker() if refine in (None, REFINER) else _REAL[0](refine, *arguments)


def _load_propagation(tracker, *arguments):
    return None if isinstance(tracker, FakeTracker) else _REAL[1](tracker, *arguments)


def use_fake_networks(on):
    """Gives each ``Networks`` the fake tracker and no propagation network, unless it names another tracker."""
    load.load_tracker, load.load_propagation_network = (_load_tracker, _load_propagation) if on else _REAL


if __name__ in ("__main__", "__mp_main__"):  # worker processes import the script by the second name
    use_fake_networks(True)
if __name__ == "__main__":
    sys.argv[0] = "gsanet"  # only this program handles signals
    stop_signal.install()
    main()
