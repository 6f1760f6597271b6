"""Fake networks and a clip, for tests of following objects."""

from pathlib import Path
from types import SimpleNamespace

import numpy as np

from gsanet.model_files.models import TrackerFiles
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.tracker import Tracker
from gsanet.video.resize import resize

SIZE = (96, 160)
TROUSERS = (20, 20, 230)
NO_FILES = TrackerFiles(Path())


class Network(DinoTracker):
    """Returns the expected mask."""

    predict, remember_given, detect = Tracker.predict, Tracker.remember_given, Tracker.detect

    def __init__(self):
        super().__init__(None, SimpleNamespace(device="cpu"), NO_FILES)

    def features(self, rgb, merged):
        return np.ones((rgb.shape[0] // 14, rgb.shape[1] // 14, 2), np.float32)

    def segment(self, crop, mask, clicks=(), memory=()):
        return (mask > 0.5).astype(np.float32)


class ClickNetwork(Network):
    """Adds or removes the clicked pixels."""

    def segment(self, crop, mask, clicks=(), memory=()):
        drawn = crop.draw(clicks)
        return np.where(drawn, drawn > 0, mask > 0.5).astype(np.float32)


class CompletingTracker(DinoTracker):
    """Its decoder adds the :data:`TROUSERS` to each object. Its features are the colors."""

    def __init__(self):
        def run(names, inputs):
            is_blue = np.abs(inputs["rgb"].astype(int) - TROUSERS).max(-1) < 50
            return [((inputs["mask"] > 0.501) | is_blue).astype(np.float32)]

        super().__init__(SimpleNamespace(run=run), SimpleNamespace(device="cpu"), NO_FILES)

    def features(self, rgb, merged):
        colors = resize(rgb, (rgb.shape[0] // 14, rgb.shape[1] // 14)) * np.float32(np.pi / 255)
        return np.dstack([np.cos(colors), np.sin(colors)] * 2)


def moving_square():
    """A textured square that moves over a textured background, two pixels a frame."""
    rng = np.random.default_rng(0)
    background = np.kron(rng.integers(0, 256, (24, 40, 3)), np.ones((4, 4, 1))).astype(np.uint8)
    square = np.kron(rng.integers(0, 256, (8, 8, 3)), np.ones((4, 4, 1))).astype(np.uint8)
    clip = np.repeat(background[None], 9, 0)
    for i, frame in enumerate(clip):
        frame[30:62, 40 + 2 * i : 72 + 2 * i] = square
    return clip


def square_at(index):
    mask = np.zeros(SIZE, bool)
    mask[30:62, 40 + 2 * index : 72 + 2 * index] = True
    return mask


def overlap(a, b):
    return (a & b).sum() / (a | b).sum()
