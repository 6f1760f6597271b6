"""Training sample: its specification, and how it is made from decoded images.

A sample depends only on its :class:`SampleSpec`. Every process and every resumed run gets the same sample from the same
spec. Training can therefore resume at any step.
"""

from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor

from gsanet.data.augment import Augmentation, color_jitter, plain_warp, random_warp, warp_flow, warp_image, warp_mask
from gsanet.data.background_motion import freeze_parts
from gsanet.data.cache import Arrays
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.flow.color_wheel import STILL, Flow, flow_to_picture
from gsanet.flow.dis import PRESETS, DISFlow
from gsanet.utils.config import NonNegativeFloat, NonNegativeInt, Probability, config_dataclass
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb
from gsanet.video.resize import limit_size, resize, resize_mask


class SampleSpec(NamedTuple):
    seed: tuple[int, ...]
    """Seed of all random choices."""
    items: tuple[int, ...]
    """Indices of images, or numbers of frames of one video."""
    size: tuple[int, int]
    """Output size (h,w)."""
    source: int = 0
    """Index of the dataset in a :class:`gsanet.data.datasets.MixedDataset`."""


class Sample(NamedTuple):
    """Tensors of one or more training images."""

    rgb: Tensor
    """uint8 (K,3,h,w)"""
    flow: Tensor
    """uint8 (K,3,h,w); (K,0,h,w) without flow"""
    mask: Tensor
    """uint8 (K,1,h/s,w/s), 0..255: fraction of object pixels in each block of s x s pixels"""


def collate[Tensors: tuple[Tensor, ...]](samples: Sequence[Tensors]) -> Tensors:
    """Concatenate the samples of a step into one batch (sum K, ...). Groups stay together."""
    return type(samples[0])(*(torch.cat(tensors) for tensors in zip(*samples, strict=True)))


@config_dataclass
class FlowVariation:
    """Augmentation of the flow, in addition to the warp of its frame."""

    gaps: tuple[int, ...] = ()
    """Distances in frames for DIS flow computed during training; negative: backward. Empty: the images in ``FLOW/``."""
    require_folder: bool = False
    """Whether a dataset without ``FLOW/`` is an error. Otherwise training computes DIS flow to the next frame. Only
    without ``gaps``."""
    long_side: NonNegativeInt = 0
    """Maximum side of the frames for computed flow, as in the inference; 0: size of the decoded frames."""
    dis: tuple[str, ...] = ("medium",)
    """Presets of DIS (:data:`gsanet.flow.dis.PRESETS`). Each computed flow uses a random preset."""
    noise: NonNegativeFloat = 0.0
    """Maximum standard deviation of noise on both frames before the flow is computed, in gray levels of 255. Rendered
    frames have no noise of their own."""
    rest: Probability = 0.0
    """Probability that parts of the object move with the background, like a foot on the ground."""
    global_motion: NonNegativeFloat = 0.0
    """Maximum added camera motion, as a fraction of the largest motion in the frame."""
    blank: Probability = 0.0
    """Probability of zero flow, because real videos do not always have motion."""

    def __post_init__(self) -> None:
        if 0 in self.gaps:
            raise ValueError(f"gaps must not hold 0, the frame itself, got {self.gaps}")
        if not self.dis or not set(self.dis) <= set(PRESETS):
            raise ValueError(f"dis must list presets of DIS ({', '.join(PRESETS)}), got {self.dis}")

    def draw_dis(self, rng: np.random.Generator) -> Callable[[ImageArray, ImageArray], Flow]:
        """Choose the DIS method for one flow. A single preset without noise uses no random number."""
        dis = DISFlow(self.dis[0] if len(self.dis) == 1 else str(rng.choice(self.dis)))
        if not self.noise:
            return dis
        amount = self.noise * rng.random()
        return lambda first, second: dis(add_noise(rng, first, amount), add_noise(rng, second, amount))


def add_noise(rng: np.random.Generator, image: ImageArray, amount: float) -> ImageArray:
    """Add gray noise with standard deviation *amount* to *image* (h,w,3)."""
    noise = amount * rng.standard_normal((*image.shape[:2], 1), np.float32)
    return np.clip(image + noise + np.float32(0.5), 0, 255).astype(np.uint8)


def window_around(rng: np.random.Generator, mask: Mask, size: tuple[int, int]) -> tuple[slice, slice]:
    """Crop window around the object: a slice of rows and a slice of columns.

    Its aspect ratio is the geometric mean of those of the image and of *size* (h,w). Resizing then stretches the crop,
    which costs less quality than cutting off half of a portrait.
    """
    h, w = mask.shape
    ratio = np.sqrt((size[1] / size[0]) / (w / h))
    ch, cw = (round(h / ratio), w) if ratio > 1 else (h, round(w * ratio))
    top, left = int(rng.integers(h - ch + 1)), int(rng.integers(w - cw + 1))
    y, x = np.nonzero(mask)
    if len(y):
        # Shift the window as little as possible, until the center of the object is well inside.
        top = int(np.clip(top, np.median(y) - 0.7 * ch, np.median(y) - 0.3 * ch))
        left = int(np.clip(left, np.median(x) - 0.7 * cw, np.median(x) - 0.3 * cw))
        top, left = min(max(top, 0), h - ch), min(max(left, 0), w - cw)
    return slice(top, top + ch), slice(left, left + cw)


def make_frame(
    rng: np.random.Generator,
    rgb: NDArray[np.uint8],
    flow: Flow | None,
    gt: NDArray[np.uint8],
    size: tuple[int, int],
    augmentation: Augmentation | None,
    variation: FlowVariation | None = None,
    still: float = STILL,
) -> tuple[NDArray[np.uint8], ...]:
    """Augment one frame.

    Returns:
        Image (h,w,3), flow image (h,w,3) if there is flow, and mask (h,w) with values 0 and 255.
    """
    source = rgb.shape[:2]
    warp = plain_warp(source, size) if augmentation is None else random_warp(rng, source, size, augmentation, gt > 0)
    image = warp_image(rgb, warp, size)
    if augmentation is not None:
        image = color_jitter(rng, image, augmentation)
    mask = warp_mask(gt > 0, warp, size).astype(np.uint8) * np.uint8(255)
    if flow is None:
        return image, mask
    warped_flow = warp_flow(flow, warp, size)
    if variation is not None and augmentation is not None:
        warped_flow = _vary_flow(rng, warped_flow, mask > 0, variation)
    return image, flow_to_picture(warped_flow, still), mask


def _vary_flow(rng: np.random.Generator, flow: Flow, mask: Mask, variation: FlowVariation) -> Flow:
    if rng.random() < variation.blank:
        return np.zeros_like(flow)
    if variation.rest and rng.random() < variation.rest:
        flow = freeze_parts(rng, flow, mask)
    amount = variation.global_motion * rng.random()
    if amount == 0:
        return flow
    h, w = flow.shape[:2]
    scale = amount * float(np.sqrt(np.square(flow).sum(-1).max()))
    y, x = np.mgrid[-1 : 1 : h * 1j, -1 : 1 : w * 1j].astype(np.float32)
    shift = rng.normal(0, 0.5, 2) * scale
    zoom, rotation = rng.normal(0, 0.25, 2) * scale
    camera = np.stack([shift[0] + zoom * x - rotation * y, shift[1] + rotation * x + zoom * y], -1)
    return flow + camera.astype(np.float32)


def stack(frames: Sequence[tuple[NDArray[np.uint8], ...]], stride: int) -> Sample:
    """Convert frames of :func:`make_frame` to tensors. Masks are averaged over blocks of *stride* x *stride* pixels."""
    *images, masks = zip(*frames, strict=True)
    rgb, *flow = (torch.from_numpy(np.stack(group)).permute(0, 3, 1, 2) for group in images)
    h, w = masks[0].shape
    small_masks = np.stack([resize(mask, (h // stride, w // stride)) for mask in masks])
    return Sample(rgb, flow[0] if flow else rgb[:, :0], torch.from_numpy(small_masks).unsqueeze(1))


def decode_frame(files: tuple[Any, ...], long_side: int) -> Arrays:
    """Decode a frame and limit its size to *long_side*.

    Args:
        files: image, mask, and flow image. The last two may be None, and the last may be left out.

    Returns:
        Image, mask (0 and 255; all 0 without a file), and the flow image if there is one.
    """
    rgb, gt, *flow_images = files
    image = read_rgb(rgb)
    mask = read_mask_annotation(gt).astype(np.uint8) * np.uint8(255) if gt else np.zeros(image.shape[:2], np.uint8)
    if image.shape[:2] != mask.shape:
        (height, width), (frame_height, frame_width) = mask.shape, image.shape[:2]
        raise GsanetError(
            f"{gt} is {width}x{height} and its image {rgb} is {frame_width}x{frame_height}: resize them to one size"
        )
    image = limit_size(image, long_side)
    size = (image.shape[0], image.shape[1])
    # Flow is resized like a mask: the average color of opposite motions would mean a third direction.
    return (image, resize_mask(mask, size), *(resize_mask(read_rgb(flow), size) for flow in flow_images if flow))
