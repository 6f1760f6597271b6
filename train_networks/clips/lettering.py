"""Renders the words of a title."""

from string import ascii_lowercase

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.masks import bounding_box
from train_networks.clips.layers import Sprite
from train_networks.clips.library import pick

FONTS = (cv2.FONT_HERSHEY_SIMPLEX, cv2.FONT_HERSHEY_DUPLEX, cv2.FONT_HERSHEY_TRIPLEX, cv2.FONT_HERSHEY_SCRIPT_COMPLEX)

_CANVAS = (600, 2000)
"""Height and width in which three lines fit."""


def render_lettering(rng: Generator, backdrop_color: np.ndarray, id: int) -> Sprite:
    """One to three lines in a color that stands out from the backdrop. Together, they are the thing *id*."""
    alpha, baseline, is_centered = np.zeros(_CANVAS, np.uint8), 0, rng.random() < 0.5
    for _ in range(rng.integers(1, 4)):
        words = ("".join(rng.choice([*ascii_lowercase], rng.integers(2, 8))) for _ in range(rng.integers(1, 3)))
        text = pick(rng, (str.title, str.upper, str.lower))(" ".join(words))
        font, scale, thickness = pick(rng, FONTS), rng.uniform(1.5, 3.5), int(rng.integers(2, 9))
        (width, height), _ = cv2.getTextSize(text, font, scale, thickness)
        baseline += round(height * rng.uniform(1.1, 2))
        left = (_CANVAS[1] - width) // 2 if is_centered else 20
        cv2.putText(alpha, text, (left, baseline), font, scale, 255, thickness, cv2.LINE_AA)
    boldness = int(rng.integers(1, 6))
    alpha = np.asarray(cv2.dilate(alpha, np.ones((boldness, boldness), np.uint8)))[bounding_box(alpha > 0, margin=4)]
    color = (backdrop_color + rng.uniform(60, 196, 3)) % 256
    if rng.random() < 0.4:
        color = np.full(3, 255 * (backdrop_color.mean() < 128))
    return Sprite.of(np.full((*alpha.shape, 3), color, np.uint8), alpha, id)
