"""Views of objects, to train the network that corrects masks: crops of images and videos, with features of DINOv2.

The features take more time than everything else, so they are computed once and stored. Views of one group show the same
objects: the network learns to find them again.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.data.augment import Augmentation, color_jitter, random_warp, warp_image, warp_mask
from gsanet.data.cache import Arrays, open_cache
from gsanet.data.datasets import DistractorSet
from gsanet.data.layout import Video
from gsanet.data.sample import decode_frame
from gsanet.data.shadows import add_shadow, match_colors
from gsanet.data.synthetic import Distractor, Scene
from gsanet.utils.processes import Progress
from gsanet.utils.types import ImageArray
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.images.io import Mask

IMAGE_VIEWS = 2
"""Views of each image. Each is a different crop, with other colors."""

VIDEO_VIEWS = 12
"""Frames of each video, evenly spaced."""

_VERSION = "views 7"

SHADOWS = 0.35
"""Share of the groups with a dark place beside the object."""

MATCHING_COLORS = 0.5
"""Share of the views in which colors beside the outline match (:func:`~gsanet.data.shadows.match_colors`)."""

COPIES = 0.3
"""Share of the groups whose first distractor is a copy of the prominent object, in a video from another frame."""

HOLDING = 0.35
"""Share of the groups in which a small object overlaps the prominent one, like a ball or a cup in a hand."""

HELD_VISIBLE = 0.85
"""Share of the views of such a group that show the small object."""

BARS = 0.15
"""Share of the groups with poles or a fence in front of the object."""

_MIN_AREA = 0.01
"""Smallest distractor that counts as an object of its own, as a fraction of the view."""


class View(NamedTuple):
    """Image with its objects."""

    image: ImageArray
    """(h,w,3)"""
    masks: NDArray[np.uint8]
    """(K,h,w), 0 and 255: the prominent object first, then large distractors. Their order is the same in a group."""
    predicted: NDArray[np.uint8]
    """Mask that the image model predicts, (h,w), 0 to 255."""
    held: NDArray[np.uint8]
    """Small object in front of the prominent one, (h,w), 0 and 255. It is none of the *masks*."""
    confusable: NDArray[np.uint8]
    """Pixels that a video model often takes for the prominent object: its shadow, and bars in front of it, (h,w)."""
    has_copy: NDArray[np.uint8]
    """(1,): 1 if the first distractor is a copy of the prominent object."""
    features: NDArray[np.float16]
    """Features of the patches, (n,C)"""

    def similar_object(self, number: int) -> Mask | None:
        """Mask (h,w) of the object that looks like object *number*, if there is one."""
        return self.masks[1 - number] > 0 if self.has_copy.any() and number < 2 else None


class ViewGroup(NamedTuple):
    """Source of a group of views."""

    source: int | Video
    """Number of an image, or a video."""
    size: tuple[int, int]
    """(h,w) of the views"""


Encoder = Callable[[NDArray[np.uint8]], tuple[NDArray[np.uint8], NDArray[np.float16]]]
"""Images (V,h,w,3) -> masks that the image model predicts (V,h,w), and features (V,n,C)."""


class ViewStore:
    """Groups of views on disk.

    Args:
        encode: called only if a group is not stored yet.
        stamp: settings that change the views.
    """

    def __init__(
        self,
        groups: Sequence[ViewGroup],
        distractors: DistractorSet,
        augmentation: Augmentation,
        encode: Encoder,
        cache: Path,
        stamp: Sequence[object],
        progress: Progress | None = None,
    ) -> None:
        self.groups = groups
        images = distractors.images.item_names
        names = [(g.source.name if isinstance(g.source, Video) else images[g.source], g.size) for g in groups]
        load = partial(_store, encode, distractors, augmentation)
        key = (_VERSION, augmentation, distractors.probability, distractors.motion, names)
        self._arrays = open_cache(cache, list(enumerate(groups)), load, key, stamp, progress)

    def __getitem__(self, number: int) -> list[View]:
        views = zip(*(iter(self._arrays[number]),) * len(View._fields), strict=True)
        return [View._make((*arrays, features.view(np.float16))) for *arrays, features in views]


def _store(
    encode: Encoder, distractors: DistractorSet, augmentation: Augmentation, numbered_group: tuple[int, ViewGroup]
) -> Arrays:
    """Renders a group of views as a flat tuple of uint8 arrays."""
    number, group = numbered_group
    rng = np.random.default_rng(number)
    if isinstance(group.source, Video):
        augmentation = replace(augmentation, flip=0.0)  # videos do not flip from frame to frame
    has_copy = rng.random() < COPIES
    scenes = _scenes(rng, group.source, distractors, augmentation if has_copy else None)
    rendered = [_render(rng, scene, confusable, group.size, augmentation) for scene, confusable in scenes]
    # All views have the same objects, also where a distractor is hidden.
    large = np.max([[mask.mean() / 255 for mask in masks[1:-2]] for _, masks in rendered], axis=0) >= _MIN_AREA
    kept = [0, *(1 + np.flatnonzero(large))]
    copy_is_large = np.array([has_copy and large[:1].any()], np.uint8)
    predicted, features = encode(np.stack([image for image, _ in rendered]))
    arrays: list[NDArray[np.uint8]] = []
    for (image, masks), prediction, tokens in zip(rendered, predicted, np.ascontiguousarray(features), strict=True):
        arrays += [image, masks[kept], prediction, *masks[-2:], copy_is_large, tokens.view(np.uint8)]
    return tuple(arrays)


def _scenes(
    rng: np.random.Generator, source: int | Video, distractors: DistractorSet, copy_colors: Augmentation | None
) -> list[tuple[Scene, Mask]]:
    """Scenes with the same objects: an image several times, or frames of a video, with the same distractors.

    The last distractor of each is :attr:`View.held`. Each comes with :attr:`View.confusable`. Both are often empty.

    Args:
        copy_colors: changes the colors of a copy of the object, which is the first distractor. None: there is no copy.
    """
    if isinstance(source, Video):
        frames = [frame for frame in source.frames if frame.gt]
        chosen = np.linspace(0, len(frames) - 1, min(VIDEO_VIEWS, len(frames))).round().astype(int)
        arrays = [decode_frame((frames[i].rgb, frames[i].gt), 640) for i in chosen]
    else:
        arrays = [distractors.images.arrays(source)] * IMAGE_VIEWS
    numbers = distractors.draw(rng)
    has_shadow, is_holding, has_bars = rng.random(3) < (SHADOWS, HOLDING, BARS)
    other_image, other_mask = distractors.images.arrays(int(rng.integers(len(distractors.images))))
    seed = int(rng.integers(2**32))
    visible = [(image, mask) for image, mask in arrays if mask.any()]
    scenes = []
    for image, mask in arrays:
        scene = Scene(image, mask > 0)
        if copy_colors is not None and visible:
            copy, copy_mask = visible[int(rng.integers(len(visible)))]
            recolored = color_jitter(np.random.default_rng(seed), copy, copy_colors)
            scene = scene.paste(rng, recolored, copy_mask > 0, front=False)
        for number in numbers:
            scene = distractors.put(rng, scene, number)
        if rng.random() < MATCHING_COLORS:
            scene = replace(scene, image=match_colors(rng, scene.image, scene.mask))
        confusable = np.zeros_like(scene.mask)
        if has_shadow:
            image, confusable = add_shadow(rng, scene.image, scene.mask)
            scene = replace(scene, image=image)
        if is_holding and other_mask.any() and rng.random() < HELD_VISIBLE:
            scene = scene.paste(rng, other_image, other_mask > 0, front=True, held=True)
        else:
            scene = replace(scene, distractors=(*scene.distractors, Distractor(np.zeros_like(scene.mask), True)))
        if has_bars:
            whole, scene = scene.mask, scene.behind_bars(rng, other_image)
            confusable |= whole & ~scene.mask
        scenes.append((scene, confusable & ~scene.distractors[-1].mask))
    return scenes


def _render(
    rng: np.random.Generator, scene: Scene, confusable: Mask, size: tuple[int, int], augmentation: Augmentation
) -> tuple[ImageArray, NDArray[np.uint8]]:
    """Random crop of a scene: image (h,w,3), and the masks of the object, its distractors and *confusable* (K,h,w)."""
    warp = random_warp(rng, (scene.mask.shape[0], scene.mask.shape[1]), size, augmentation, scene.mask)
    image = brighten_shadows(color_jitter(rng, warp_image(scene.image, warp, size), augmentation))
    masks = [warp_mask(mask, warp, size) for mask in (scene.mask, *(d.mask for d in scene.distractors), confusable)]
    return image, np.stack(masks).astype(np.uint8) * np.uint8(255)
