"""Renders things on backdrops, with their true alpha."""

import cv2
import numpy as np
from PIL import Image, ImageDraw, ImageFont

from gsanet import FrameResult
from gsanet.segment.backdrop.finder import BackdropFinder

SIZE = HEIGHT, WIDTH = 216, 384
WHITE, GREEN, MAGENTA, WALL, BROWN = (255, 255, 255), (0, 177, 64), (255, 0, 255), (214, 205, 190), (110, 60, 30)
NOTHING = np.zeros(SIZE, np.float32)


def shape(kind, *arguments, **options):
    """Alpha of what a method of PIL's ImageDraw draws, with smooth edges."""
    image = Image.new("L", (4 * WIDTH, 4 * HEIGHT))
    getattr(ImageDraw.Draw(image), kind)([4 * value for value in arguments[0]], *arguments[1:], fill=255, **options)
    return np.asarray(image.reduce(4), np.float32) / 255


def letters(x, y, text="Bodega 48"):
    return shape("text", (x, y), text, font=ImageFont.load_default(4 * 26))


DISC = shape("ellipse", (60, 60, 160, 160))
BUST = np.maximum(shape("ellipse", (160, 40, 225, 120)), shape("ellipse", (125, 110, 260, 330)))
"""A person whom the bottom of the frame cuts off."""


def flat(color):
    return np.full((*SIZE, 3), color, np.float32)


def lit(color):
    """A surface with a vignette, a gradient and noise."""
    y, x = np.mgrid[-1 : 1 : HEIGHT * 1j, -1 : 1 : WIDTH * 1j]
    light = 1 - 0.08 * (x * x + y * y) - 0.04 * y
    return flat(color) * light[..., None] + np.random.default_rng(0).normal(0, 1.5, (*SIZE, 3))


def textured(color):
    noise = np.random.default_rng(1).normal(0, 30, (HEIGHT // 6, WIDTH // 6, 1)).astype(np.float32)
    return flat(color) + cv2.resize(noise, SIZE[::-1])[..., None]


def compose(background, *layers):
    """An image of *layers*, each an alpha with a color or an image."""
    for alpha, colors in layers:
        background = background + alpha[..., None] * (np.asarray(colors) - background)
    return np.rint(background).clip(0, 255).astype(np.uint8)


def keyed(image, found, finder=None, alpha=None):
    """The result of a frame in which the networks have *found* a map."""
    probability, backdrop, _ = (finder or BackdropFinder()).key(image, found, alpha)
    arguments = {"backdrop": backdrop, "backdrop_choice": "none", "source_alpha": alpha}
    return FrameResult(0, 0, "", image, probability, image, {}, image.shape[:2], **arguments)


def alpha_error(result, alpha):
    """Sum of the errors of alpha, relative to that of the true *alpha*."""
    return np.abs(result.matte / 65535 - alpha).sum() / alpha.sum()
