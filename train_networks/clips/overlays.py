"""Graphics that an editor burns into the frames: captions, name bars, logos and watermarks.

They only change colors. Over a subject they belong to it, and beside it they are background.
"""

from dataclasses import replace
from string import ascii_lowercase

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.utils.types import ImageArray
from train_networks.clips.graphics import random_paper, write
from train_networks.clips.layers import Layer, Size, Sprite
from train_networks.clips.lettering import FONTS, render_lettering
from train_networks.clips.library import pick
from train_networks.clips.motion import Motion

_WHITE, _YELLOW = (255, 255, 255), (255, 225, 40)

_CAPTION_FRAMES = (6, 20, 1000)
"""After so many frames, a caption has other words."""

_TRANSLUCENT = 0.3
"""Share of the captions and name bars that let the frame show through. Most logos do."""


def draw_overlay(rng: Generator, size: Size) -> Layer:
    """The front layer of frames of this *size*. The camera does not move it."""
    # Name bars are the hardest: they hide the outline of the subject.
    return replace(pick(rng, (caption, caption, name_bar, name_bar, logo))(rng, size), only_colors=True)


def caption(rng: Generator, size: Size) -> Layer:
    """One or two lines with a dark outline, or on a box. Most lie in the lower half, where a presenter's torso is."""
    font, scale = pick(rng, FONTS), rng.uniform(0.5, 1.6) * min(size) / 400
    color = pick(rng, (_WHITE, _WHITE, _WHITE, _YELLOW, tuple(rng.integers(256, size=3).tolist())))
    dark, has_box = tuple(rng.integers(60, size=3).tolist()), rng.random() < 0.35
    ink, paper = (dark, color) if has_box and rng.random() < 0.5 else (color, dark)
    thickness, case = max(1, round(rng.uniform(1.5, 3.5) * scale)), pick(rng, (str.upper, str.lower, str.capitalize))
    opacity, lines, line_height = _opacity(rng), int(rng.integers(1, 3)), round(36 * scale)
    seed, period = int(rng.integers(2**31)), pick(rng, _CAPTION_FRAMES)
    extent = np.array([size[1], lines * line_height], float)

    def sprite(time: int) -> Sprite:
        words = np.random.default_rng((seed, time // period % 2**31))
        rgba = np.zeros((lines * line_height, size[1], 4), np.uint8)
        for top in range(0, len(rgba), line_height):
            text = case(_random_words(words))
            width = cv2.getTextSize(text, font, scale, thickness)[0][0]
            left, letters = (size[1] - width) // 2, np.zeros(rgba.shape[:2], np.uint8)
            cv2.putText(letters, text, (left, top + 3 * line_height // 4), font, scale, 255, thickness, cv2.LINE_AA)
            behind = cv2.dilate(letters, np.ones((3, 3), np.uint8), iterations=max(1, thickness // 2))
            if has_box:
                behind[top : top + line_height, max(0, left - line_height // 4) : left + width + line_height // 4] = 255
            rgba = _paint(_paint(rgba, paper, np.asarray(behind)), ink, letters)
        return Sprite(cv2.convertScaleAbs(rgba, alpha=opacity), {})

    return Layer(sprite, Motion(extent / 2, np.array([size[1] / 2, size[0] * rng.uniform(0.3, 0.92)])))


def name_bar(rng: Generator, size: Size) -> Layer:
    """A bar with text in the lower third. It may slide in."""
    height, width = (np.array(size) * rng.uniform((0.08, 0.5), (0.2, 1))).astype(int).tolist()
    bar = random_paper(rng, (height, width))
    write(rng, bar, np.s_[height // 8 : -height // 8, height // 4 : width * 2 // 3])
    sprite = Sprite.of(bar, np.full((height, width), 255 * _opacity(rng), np.uint8))
    position = np.array([size[1] * rng.uniform(0.4, 0.6), size[0] * rng.uniform(0.72, 0.93)])
    velocity = np.array([rng.choice([0, 0, rng.uniform(2, 10)]), 0])
    return Layer(sprite, Motion(sprite.extent / 2, position - 8 * velocity, velocity=velocity))


def logo(rng: Generator, size: Size) -> Layer:
    """Words, alone or on a round badge, anywhere in the frame. A large one is a watermark."""
    words = render_lettering(rng, np.zeros(3), 0)
    if rng.random() < 0.4:
        side = round(1.25 * np.hypot(*words.extent))
        badge, alpha = random_paper(rng, (side, side)), np.zeros((side, side), np.uint8)
        write(rng, badge, np.s_[side // 3 : -side // 4, side // 8 : -side // 8])
        cv2.circle(alpha, (side // 2, side // 2), side // 2 - 1, 255, -1, cv2.LINE_AA)
        words, share = Sprite.of(badge, alpha), rng.uniform(0.1, 0.3)
    else:
        share = rng.uniform(0.2, 0.8)
    rgba = words.scaled(share * min(size) / words.extent.max()).rgba
    sprite = Sprite(cv2.convertScaleAbs(rgba, alpha=rng.choice([1, rng.uniform(0.3, 0.8)], p=[0.3, 0.7])), {})
    position, angle = size[::-1] * rng.uniform(0.12, 0.88, 2), rng.choice([0, 0, 0, -0.5])
    return Layer(sprite, Motion(sprite.extent / 2, position, angle=angle))


def _opacity(rng: Generator) -> float:
    return rng.uniform(0.4, 0.85) if rng.random() < _TRANSLUCENT else 1


def _random_words(rng: Generator) -> str:
    return " ".join("".join(rng.choice([*ascii_lowercase], rng.integers(2, 8))) for _ in range(rng.integers(1, 6)))


def _paint(rgba: ImageArray, color: tuple[int, ...], alpha: ImageArray) -> ImageArray:
    """Paints a *color* with an *alpha* (h,w) over an image (h,w,4) that is multiplied by its own alpha."""
    return np.asarray(rgba + alpha[..., None] / 255 * (np.array([*color, 255]) - rgba), np.uint8)
