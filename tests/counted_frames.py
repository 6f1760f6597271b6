"""A clip and a runtime for the tests that count the frames in memory."""

import threading
import weakref
from fractions import Fraction

import numpy as np

from gsanet.runtime.interface import Prediction, Runtime
from gsanet.video import Clip, Frame
from tiny import TINY


class Counting(Clip):
    """A generated clip that counts its frames in memory."""

    def __init__(self, frames, height=64, width=96):
        super().__init__("counting", None, width, height, Fraction(25))
        self._frames = frames
        self.alive = self.max_alive = 0
        self._lock = threading.Lock()

    @property
    def length(self):
        return self._frames

    def __iter__(self):
        return self.frames_at(range(self._frames))

    def frames_at(self, indices):
        for index in sorted(indices):
            image = np.full((self.height, self.width, 3), index % 256, np.uint8)
            with self._lock:
                self.alive += 1
                self.max_alive = max(self.max_alive, self.alive)
            weakref.finalize(image, self._gone)
            yield Frame(index, index / 25, f"{index:05d}", image)

    def _gone(self):
        with self._lock:
            self.alive -= 1


class EmptyRuntime(Runtime):
    """A runtime that returns empty masks."""

    name, config, device, precision, workers, batch = "torch", TINY, "cpu", "float32", 2, 1

    def encode_references(self, pictures):
        return [None for _ in pictures]

    def __call__(self, pictures, references, slots=False):
        return [Prediction(np.zeros(item.rgb.shape[:2], np.float32), {}) for item in pictures]
