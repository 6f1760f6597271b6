"""Augmentation: one affine warp for all images of a frame, and color changes for the RGB image (docs/method.md, section
8).

Flips, crops, rotation and resizing are combined into one matrix, so each image is resampled only once. Flow is warped
as vectors and then rendered again, because colors on the wheel encode the direction.
"""

from typing import Annotated

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import Field

from gsanet.flow.color_wheel import Flow, transform_flow
from gsanet.utils.config import Probability, config_dataclass
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask

Matrix = NDArray[np.float64]


@config_dataclass
class Augmentation:
    """Strength of the augmentation. Zeros with ``crop=1`` turn everything off."""

    flip: Probability = 0.5
    """Probability of a horizontal flip."""
    crop: Annotated[float, Field(gt=0, le=1)] = 0.8
    """Minimum side of a random crop, as a fraction of the image side."""
    closer: Probability = 0.0
    """Probability of a crop around the object, which then covers about 20 to 70 % of the crop. The crop pass of the
    inference uses such crops (:mod:`gsanet.segment.networks.crops`)."""
    rotate: Annotated[float, Field(ge=0, le=180)] = 15.0
    """Maximum rotation in degrees."""
    rotate_probability: Probability = 0.2
    """Probability of a rotation."""
    jitter: Annotated[float, Field(ge=0, le=1)] = 0.3
    """Maximum relative change of brightness, contrast, color and sharpness."""
    grey: Probability = 0.0
    """Probability of converting the image to grayscale."""
    blur: Probability = 0.0
    """Probability of a Gaussian blur of up to 1.5 pixels."""


def random_warp(
    rng: np.random.Generator,
    source: tuple[int, int],
    target: tuple[int, int],
    augmentation: Augmentation,
    mask: Mask | None = None,
) -> Matrix:
    """Random 2x3 matrix that maps pixels of a *source* (h,w) image to a *target* (h,w) image.

    The matrix resizes a random crop to the target, with an optional flip and rotation. Each side of the crop is in
    [crop, 1] of the image side.

    Args:
        mask: (h,w), object mask for :attr:`Augmentation.closer`.
    """
    (h, w), (th, tw) = source, target
    # An option that is off uses no random number. Runs of versions without this option thus stay reproducible.
    closer = augmentation.closer > 0 and rng.random() < augmentation.closer
    crop = _object_window(rng, mask, tw / th) if closer and mask is not None else None
    if crop is None:
        ch, cw = h * rng.uniform(augmentation.crop, 1), w * rng.uniform(augmentation.crop, 1)
        top, left = rng.uniform(0, h - ch), rng.uniform(0, w - cw)
    else:
        top, left, ch, cw = crop
    angle = 0.0
    if rng.random() < augmentation.rotate_probability:
        angle = float(np.deg2rad(rng.uniform(-augmentation.rotate, augmentation.rotate)))
    mirror = -1.0 if rng.random() < augmentation.flip else 1.0
    return _compose((left + cw / 2, top + ch / 2), (tw / cw, th / ch), angle, mirror, target)


def _object_window(rng: np.random.Generator, mask: Mask, aspect_ratio: float) -> tuple[float, ...] | None:
    """Crop around the object: top, left, height and width. None if there is no object.

    Each side is at least 0.3 of the image side, as in the inference. The aspect ratio differs from *aspect_ratio*
    (width / height) by a factor of at most 1.4, if the image is large enough.
    """
    left, top, width, height = cv2.boundingRect(mask.view(np.uint8))
    if not width:
        return None
    image_size = np.array(mask.shape, np.float64)
    corner, object_size = np.array([top, left]), np.array([height, width])
    crop_size = np.clip(object_size * rng.uniform(1.2, 2.3) * rng.uniform(0.85, 1.15, 2), 0.3 * image_size, image_size)
    distortion = crop_size[1] / crop_size[0] / aspect_ratio
    crop_size = np.minimum(
        crop_size * np.array([max(1.0, distortion / 1.4), max(1.0, 1 / (1.4 * distortion))]), image_size
    )
    # The position of the object in the crop is random. The crop contains the whole object if possible.
    slack = crop_size - object_size
    start = corner - np.where(slack > 0, rng.uniform(0.1, 0.9, 2), rng.uniform(0, 1, 2)) * slack
    return (*np.clip(start, 0, image_size - crop_size), *crop_size)


def plain_warp(source: tuple[int, int], target: tuple[int, int]) -> Matrix:
    """Matrix that resizes (h,w) to (h,w)."""
    (h, w), (th, tw) = source, target
    return _compose((w / 2, h / 2), (tw / w, th / h), 0.0, 1.0, target)


def _compose(
    center: tuple[float, float], scale: tuple[float, float], angle: float, mirror: float, target: tuple[int, int]
) -> Matrix:
    """Matrix that moves *center* to the origin, rotates, flips, scales, and moves to the middle of *target*."""
    rotation = np.array([[np.cos(angle), -np.sin(angle)], [np.sin(angle), np.cos(angle)]])
    linear = np.diag([scale[0] * mirror, scale[1]]) @ rotation
    target_center = np.array([target[1] / 2, target[0] / 2])
    # Pixel centers have half-integer coordinates, so both sides are shifted by 0.5.
    offset = target_center - linear @ (np.array(center) - 0.5) - 0.5
    return np.concatenate([linear, offset[:, None]], axis=1)


def warp_image(image: ImageArray, matrix: Matrix, target: tuple[int, int]) -> ImageArray:
    """Warp an image (h,w,3) to *target* (h,w) with bilinear interpolation. The border is reflected."""
    return cv2.warpAffine(image, matrix, target[::-1], flags=cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT_101)


def warp_mask(mask: Mask, matrix: Matrix, target: tuple[int, int]) -> Mask:
    """Warp a mask (h,w) to *target* (h,w) with nearest-neighbor interpolation. The mask stays binary."""
    warped = cv2.warpAffine(
        mask.astype(np.uint8), matrix, target[::-1], flags=cv2.INTER_NEAREST, borderMode=cv2.BORDER_REFLECT_101
    )
    return np.asarray(warped, bool)


def warp_flow(flow: Flow, matrix: Matrix, target: tuple[int, int]) -> Flow:
    """Warp a flow field (h,w,2) to *target* (h,w). The vectors are rotated, flipped and scaled like the image."""
    warped = cv2.warpAffine(flow, matrix, target[::-1], flags=cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    return transform_flow(warped, matrix[:, :2])


def color_jitter(rng: np.random.Generator, image: ImageArray, augmentation: Augmentation) -> ImageArray:
    """Change brightness, contrast, color and sharpness, each by a random factor in [1 - jitter, 1 + jitter]."""
    amount = augmentation.jitter
    brightness, contrast, color, sharpness = rng.uniform(1 - amount, 1 + amount, 4)
    if rng.random() < augmentation.grey:
        color = np.float64(0)
    blur = rng.uniform(0.3, 1.5) if rng.random() < augmentation.blur else 0.0
    x = image.astype(np.float32)
    if amount or color != 1:
        gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY).astype(np.float32)
        # One affine function of the pixel: b * (c * (s * x + (1 - s) * gray) + (1 - c) * mean).
        gain = brightness * contrast
        offset = brightness * (1 - contrast) * float(gray.mean())
        x = cv2.addWeighted(x, gain * color, cv2.merge([gray] * 3), gain * (1 - color), offset)
    if blur:
        x = cv2.GaussianBlur(x, (0, 0), blur)
    elif amount:
        x = cv2.addWeighted(x, sharpness, cv2.blur(x, (3, 3)), 1 - sharpness, 0)
    return np.clip(x, 0, 255).astype(np.uint8)
