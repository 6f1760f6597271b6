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
from gsanet.data.mask_file import read_raw
from gsanet.data.mask_rules import to_object_ids
from gsanet.data.props import add_belonging, add_furniture
from gsanet.data.sample import decode_frame
from gsanet.data.shadows import add_reflection, add_shadow, match_colors
from gsanet.data.synthetic import Distractor, Scene
from gsanet.utils.masks import distance_to, wide_parts
from gsanet.utils.processes import Progress
from gsanet.utils.types import ImageArray
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize_mask

IMAGE_VIEWS = 2
"""Views of each image. Each is a different crop, with other colors."""

VIDEO_VIEWS = 12
"""Random frames of each video."""

_VERSION = "views 10"

SHADOWS, REFLECTIONS = 0.25, 0.2
"""Shares of the groups with a dark place beside the object, and with its reflection below it."""

MATCHING_COLORS = 0.5
"""Share of the views in which colors beside the outline match (:func:`~gsanet.data.shadows.match_colors`)."""

COPIES = 0.25
"""Share of the groups whose first distractor is a copy of the prominent object, in a video from another frame."""

HOLDING = 0.35
"""Share of the groups in which a small object overlaps the prominent one, like a ball or a cup in a hand."""

HELD_VISIBLE = 0.7
"""Share of the views of such a group that show the small object."""

BELONGINGS, FURNITURE = 0.45, 0.25
"""Shares of the groups with a prop that is a part of the prominent object, and with one behind it."""

BARS = 0.12
"""Share of the groups with poles or a fence in front of the object."""

_BELONGING_VISIBLE = 0.85
"""Share of the views of a group that show its belonging. A person may pick it up during a clip."""

_MIN_AREA = 0.007
"""Smallest distractor or segment that counts as an object of its own, as a fraction of the view."""

_GAP = 0.0125
"""Distance by which the outlines of segments and of the prominent object may differ, relative to the image."""


class View(NamedTuple):
    """Image with its objects."""

    image: ImageArray
    """(h,w,3)"""
    masks: NDArray[np.uint8]
    """(K,h,w), 0 and 255: the prominent object first, then large segments and distractors, in the same order in all
    views of a group. A segment may be a part of the prominent object."""
    predicted: NDArray[np.uint8]
    """Mask that the image model predicts, (h,w), 0 to 255."""
    held: NDArray[np.uint8]
    """Small object in front of the prominent one, (h,w), 0 and 255. It is none of the *masks*."""
    confusable: NDArray[np.uint8]
    """Pixels that a video model often takes for the prominent object: shadow, reflection, furniture, bars, (h,w)."""
    copy: NDArray[np.uint8]
    """(1,): number of the mask of a copy of the prominent object; 0 without one."""
    features: NDArray[np.float16]
    """Features of the patches, (n,C)"""

    def similar_object(self, number: int) -> Mask | None:
        """Mask (h,w) of the object that looks like object *number*, if there is one."""
        copy = int(self.copy[0])
        return self.masks[copy - number] > 0 if copy and number in (0, copy) else None

    def is_part(self, number: int) -> bool:
        """Whether mask *number* is a part of the prominent object."""
        return bool(number and (self.masks[number] & self.masks[0]).any())


class ViewGroup(NamedTuple):
    """Source of a group of views."""

    source: int | Video
    """Number of an image, or a video."""
    size: tuple[int, int]
    """(h,w) of the views"""
    segments: Path | None = None
    """Label image of further things in the image."""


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
        names = [(g.source.name if isinstance(g.source, Video) else images[g.source], *g[1:]) for g in groups]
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
    arrays, segments = _read_group(rng, group, distractors)
    has_copy = rng.random() < COPIES
    scenes = _scenes(rng, arrays, segments, distractors, augmentation if has_copy else None)
    rendered = [_render(rng, scene, confusable, group.size, augmentation) for scene, confusable in scenes]
    # All views have the same objects, also where a distractor is hidden.
    large = np.max([[mask.mean() / 255 for mask in masks[1:-2]] for _, masks in rendered], axis=0) >= _MIN_AREA
    kept = [0, *(1 + np.flatnonzero(large))]
    pasted = 2 + len(segments)  # the copy follows the belonging
    copy = np.array([kept.index(pasted) if has_copy and pasted in kept else 0], np.uint8)
    predicted, features = encode(np.stack([image for image, _ in rendered]))
    stored: list[NDArray[np.uint8]] = []
    for (image, masks), prediction, tokens in zip(rendered, predicted, np.ascontiguousarray(features), strict=True):
        stored += [image, masks[kept], prediction, *masks[-2:], copy, tokens.view(np.uint8)]
    return tuple(stored)


def _read_group(
    rng: np.random.Generator, group: ViewGroup, distractors: DistractorSet
) -> tuple[list[Arrays], list[Mask]]:
    """Image and mask for each view, and the masks of the segments in an image."""
    if isinstance(group.source, Video):
        frames = [frame for frame in group.source.frames if frame.gt]
        chosen = rng.permutation(len(frames))[:VIDEO_VIEWS]
        return [decode_frame((frames[i].rgb, frames[i].gt), 640) for i in chosen], []
    image, mask = distractors.images.arrays(group.source)
    ids = to_object_ids(read_raw(group.segments), group.segments) if group.segments else np.zeros((1, 1), np.uint16)
    labels = resize_mask(ids.astype(np.uint8), (mask.shape[0], mask.shape[1]))
    segments = [_snap_to_outline(labels == label, mask > 0) for label in np.unique(labels) if label]
    return [(image, mask)] * IMAGE_VIEWS, segments


def _snap_to_outline(segment: Mask, mask: Mask) -> Mask:
    """A segment (h,w) that lies inside the *mask* of the object or outside it, without a narrow gap at its outline."""
    side = mask if mask[segment].mean() > 0.5 else ~mask
    rest = side & ~segment
    return side & (segment | ~wide_parts(rest, _GAP) & (distance_to(segment) < _GAP * mask.shape[1]))


def _scenes(
    rng: np.random.Generator,
    arrays: Sequence[Arrays],
    segments: Sequence[Mask],
    distractors: DistractorSet,
    copy_colors: Augmentation | None,
) -> list[tuple[Scene, Mask]]:
    """Scenes with the same objects, one for each image and mask in *arrays*.

    Their distractors are the *segments*, a belonging, pasted objects, and :attr:`View.held`. Each scene comes with
    :attr:`View.confusable`. Many of these masks are empty.

    Args:
        copy_colors: changes the colors of a copy of the object, which is pasted first. None: there is no copy.
    """
    numbers = distractors.draw(rng)
    has_shadow, has_reflection, is_holding, has_bars = rng.random(4) < (SHADOWS, REFLECTIONS, HOLDING, BARS)
    other_image, other_mask = distractors.images.arrays(int(rng.integers(len(distractors.images))))
    seed = int(rng.integers(2**32))
    has_belonging, has_furniture = rng.random(2) < (BELONGINGS, FURNITURE)
    visible = [(image, mask) for image, mask in arrays if mask.any()]
    scenes = []
    for image, mask in arrays:
        furniture = belonging = np.zeros(mask.shape, bool)
        if has_furniture:
            image, furniture = add_furniture(np.random.default_rng(seed + 1), image, mask > 0)
        if has_belonging and rng.random() < _BELONGING_VISIBLE:
            image, belonging = add_belonging(
                np.random.default_rng(seed), image, mask > 0, other_image, rng.normal(0, 0.4)
            )
        parts = [*(segment & ~furniture & ~belonging for segment in segments), belonging]
        scene = Scene(image, (mask > 0) | belonging, tuple(Distractor(part, False) for part in parts))
        if copy_colors is not None and visible:
            copy, copy_mask = visible[int(rng.integers(len(visible)))]
            recolored = color_jitter(np.random.default_rng(seed), copy, copy_colors)
            scene = scene.paste(rng, recolored, copy_mask > 0, front=False)
        for number in numbers:
            scene = distractors.put(rng, scene, number)
        if rng.random() < MATCHING_COLORS:
            scene = replace(scene, image=match_colors(rng, scene.image, scene.mask))
        confusable = np.zeros_like(scene.mask)
        if has_shadow or has_reflection:
            image, confusable = (add_reflection if has_reflection else add_shadow)(rng, scene.image, scene.mask)
            scene = replace(scene, image=image)
        if is_holding and other_mask.any() and rng.random() < HELD_VISIBLE:
            scene = scene.paste(rng, other_image, other_mask > 0, front=True, held=True)
        else:
            scene = replace(scene, distractors=(*scene.distractors, Distractor(np.zeros_like(scene.mask), True)))
        if has_bars:
            whole, scene = scene.mask, scene.behind_bars(rng, other_image)
            confusable |= whole & ~scene.mask
        confusable |= furniture & ~scene.mask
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
