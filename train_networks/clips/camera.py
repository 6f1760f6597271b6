"""The faults of a camera: exposure, colors, colored light, low resolution, noise and compression."""

from colorsys import hsv_to_rgb

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.types import ImageArray
from gsanet.video.resize import limit_size, resize

_TINTED, _TINT_FRAMES = 0.07, 6
"""Share of the clips in colored stage light, and the frames after which its color changes."""


class Recorder:
    """Gives all frames of a clip the same random faults. Their noise depends only on the time."""

    def __init__(self, rng: Generator) -> None:
        gain = rng.uniform(0.35, 1.1) if rng.random() < 0.25 else rng.uniform(0.9, 1.1)
        saturation = rng.choice([0, 0.6, 1, 1.2], p=[0.06, 0.17, 0.67, 0.1])
        self._mix = gain * rng.normal(1, 0.04, (3, 1)) * (saturation * np.eye(3) + (1 - saturation) / 3)
        self._flicker, self._noise = rng.choice([0, 0, 0.01, 0.03]), rng.uniform(0, 3)
        self._resolution = rng.uniform(0.3, 0.8) if rng.random() < 0.15 else 1
        self._quality, self._seed = int(rng.integers(60, 101)), int(rng.integers(2**31))
        self._tint_saturation = rng.uniform(0.4, 0.85) * (rng.random() < _TINTED)

    def __call__(self, image: ImageArray, time: int) -> ImageArray:
        """The recorded *image* (H,W,3) of a frame."""
        rng = np.random.default_rng((self._seed, time % 2**31))
        small = limit_size(image, round(self._resolution * max(image.shape)))
        noise = np.float32(self._noise) * rng.standard_normal(small.shape[:2], np.float32)
        hue = np.random.default_rng((self._seed, time // _TINT_FRAMES % 2**31)).random()
        tint = np.array(hsv_to_rgb(hue, self._tint_saturation, 1))[:, None]
        exposed = cv2.transform(small, tint * self._mix * rng.normal(1, self._flicker))
        noisy = cv2.add(exposed, cv2.merge([noise] * 3), dtype=cv2.CV_8U)
        encoded = cv2.imencode(".jpg", noisy[..., ::-1], (cv2.IMWRITE_JPEG_QUALITY, self._quality))[1]
        return resize(np.asarray(cv2.imdecode(encoded, cv2.IMREAD_COLOR))[..., ::-1].copy(), image.shape[:2])
