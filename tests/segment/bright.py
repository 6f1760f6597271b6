"""A network that finds bright red pixels, and a clip for it."""

import numpy as np


class Bright:
    """Returns the bright red pixels as the mask and records the size of each input."""

    def __init__(self, real):
        self._real = real
        self.sizes = []

    def __getattr__(self, name):
        return getattr(self._real, name)

    def __call__(self, pictures, references, slots=False):
        from gsanet.runtime.interface import Prediction

        self.sizes += [item.rgb.shape[:2] for item in pictures]
        return [Prediction((item.rgb[..., 0] > 127).astype(np.float32), {}) for item in pictures]


def red_square(frames, speed):
    """A red square that crosses a noisy background."""
    noise = np.random.default_rng(0).integers(0, 100, (144, 256, 3), np.uint8)
    clip = np.repeat(noise[None], frames, 0)
    for i, frame in enumerate(clip):
        left = 16 + speed * i % 160
        frame[40:88, left : left + 48] = noise[40:88, 80:128] + np.array([150, 0, 0], np.uint8)
    return clip
