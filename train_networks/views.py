"""Two key frames of each clip, encoded once by the frozen DINOv2. The detector and the decoder both train on them."""

from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from gsanet.data.augment import Augmentation, color_jitter
from gsanet.data.sample import SampleSpec
from gsanet.segment.networks.tracker import MARGIN, WIDE_MARGIN
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray, Maps, Place, ProbMap
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, resize, resize_mask
from train_networks.clips.layers import Size
from train_networks.clips.library import Library, pick
from train_networks.clips.shots import Style, draw_clip
from train_networks.encoder import encode_for_training
from train_networks.first_network import find_moving
from train_networks.labels.photographs import Ids, Instance, with_belongings
from train_networks.stage import ModuleStage

SIZES = ((196, 364), (280, 280), (224, 336), (336, 224), (224, 336), (280, 280), (364, 196))
"""Of the views of consecutive clips. The engine gives the detector about as many pixels."""

STYLE = Style(photographs=0.55, videos=0.12, sides=(0.25, 1.5), arms=0.1, titles=0.03, calls=0.03)

MISLEADING = (
    Style(photographs=0.5, videos=0, sides=(0.7, 1.5), still=1),
    Style(photographs=0, videos=0, sides=(0.3, 0.6), still=0, floor="glossy"),
    Style(photographs=1, videos=0, sides=(0.4, 1), hollows=1),
    *[Style(photographs=0, videos=0, sides=(0.2, 0.6), still=0, floor="sunlit")] * 3,
)
"""Clips in which GSA-Net finds too much: the background of a resting subject, a reflection, and shadows."""

SMALL = Style(photographs=0.3, videos=0.12, sides=(0.07, 0.25))
"""Distant subjects. Their crops are enlarged, and thus blurred."""

WITH_GAPS = Style(photographs=0, videos=0, sides=(0.7, 1.3), arms=0.2, still=0.4, has_passers=False, has_gaps=True)
"""Presenters and dancers. Without them, the tracker learns to fill the gap between an arm and the body."""

STYLES = (*[STYLE] * 14, *MISLEADING, *[SMALL] * 2, *[WITH_GAPS] * 8)
"""Of consecutive clips."""

FRAME_SCALE = 1.75
"""Sides of the frames relative to those of the views."""

MIN_CROP = 0.25
"""Side of a crop relative to that of the frame."""

CHANGED, COLORS = 0.6, Augmentation(jitter=0.25, grey=0, blur=0.25)
"""Share of the second views that are mirrored, with other colors. Real objects change more than bent photographs."""

WITH_FIRST_NETWORK = 0.4
"""Share of the ordinary clips on which it runs. It takes as long as the encoder."""


class View(NamedTuple):
    """A frame or its crop."""

    rgb: ImageArray
    """(H,W,3)"""
    ids: Ids
    features: Maps
    """(H/14,W/14,2C)"""
    found: ProbMap
    """The map (h,w) of GSA-Net. It is 0 if that has not run."""


class StoredViews(NamedTuple):
    """The views of a clip: a whole frame, and a crop of another one. Most fields have an entry for each."""

    jpeg: NDArray[np.uint8]
    """Both images, one above the other."""
    ids: Ids
    features: NDArray[np.int8]
    feature_scales: Maps
    """Factor of each channel."""
    found: NDArray[np.uint8]
    instances: Maps
    """The fields of the :class:`Instance` of each ID from 1, (K,4)."""
    focus: NDArray[np.int64]
    """ID of the thing in the middle of the crop."""

    @classmethod
    def pack(cls, views: list[View], things: dict[int, Instance], focus: int) -> StoredViews:
        """Compresses two *views*."""
        rgb, ids, features, found = map(np.stack, zip(*views, strict=True))
        scales = np.abs(features).max((1, 2)) / 127 + np.float32(1e-6)
        rows = [things.get(id, Instance(0)) for id in range(1, max(things) + 1)]
        return cls(
            np.asarray(cv2.imencode(".jpg", np.vstack([*rgb])[..., ::-1], (cv2.IMWRITE_JPEG_QUALITY, 95))[1]),
            ids,
            np.rint(features / scales[:, None, None]).astype(np.int8),
            scales,
            np.rint(255 * found).astype(np.uint8),
            np.array(rows, np.float32),
            np.array(focus),
        )

    @property
    def things(self) -> dict[int, Instance]:
        """By their ID."""
        rows = enumerate(self.instances.tolist(), 1)
        return {id: Instance(int(kind), int(owner), value, bool(exact)) for id, (kind, owner, value, exact) in rows}

    def view(self, number: int) -> View:
        """View 0 or 1."""
        bgr = np.split(np.asarray(cv2.imdecode(self.jpeg, cv2.IMREAD_COLOR)), 2)[number]
        rgb = np.asarray(cv2.cvtColor(bgr, cv2.COLOR_BGR2RGB))
        features = self.features[number] * self.feature_scales[number]
        return View(rgb, self.ids[number], features, self.found[number] / np.float32(255))


def size_of(number: int) -> Size:
    """Of the views of the clip with this *number*."""
    return SIZES[number % len(SIZES)]


def group_by_size(numbers: Sequence[int]) -> dict[Size, list[int]]:
    """The *numbers* of clips, for each of the :data:`SIZES`."""
    return {size: [number for number in numbers if size_of(number) == size] for size in SIZES}


def draw_views(rng: Generator, library: Library, number: int, model: str) -> StoredViews:
    """Renders and encodes two views of the clip with this *number*. They get the maps of the GSA-Net of a *model*."""
    size, style = size_of(number), STYLES[number % len(STYLES)]
    clip = draw_clip(rng, library, (round(FRAME_SCALE * size[0]), round(FRAME_SCALE * size[1])), style)
    times = (0, int(rng.choice([4, 8, 8, 16, 24])))
    frames = [clip.render(time) for time in times]
    ids = [frame.ids() for frame in frames]
    visible = [id for id in clip.things if min(np.mean(own == id) for own in ids) > 0.002]
    is_misleading = style in MISLEADING
    focus = pick(rng, visible) if visible and not is_misleading and rng.random() < 0.25 else clip.subject
    shown = np.isin(ids[1], with_belongings(clip.things, [focus]))
    if style.floor == "glossy":  # the engine's crop would include the reflection
        shown = np.logical_or.accumulate(shown)
    elif style.floor == "sunlit":
        shown |= object_mask(clip.shadows(times[1]))
    places = (np.s_[:, :], _crop_around(rng, shown))
    has_found, views = is_misleading or rng.random() < WITH_FIRST_NETWORK, []
    for time, (image, _), own_ids, place in zip(times, frames, ids, places, strict=True):
        rgb = brighten_shadows(resize(image[place], size), limit_size(image, max(size)))
        found = find_moving(model, clip, time, image) if has_found else np.zeros((2, 2), np.float32)
        found = resize(found, clip.size)
        if style.floor == "sunlit":  # GSA-Net takes real shadows far more often than rendered ones
            with_shadow = object_mask(clip.shadows(time)) | (own_ids == focus)
            found = np.maximum(found, cv2.GaussianBlur(with_shadow.astype(np.float32), (0, 0), 2))
        found = resize(found[place], (size[0] // 2, size[1] // 2))
        own_ids = resize_mask(own_ids[place], size)
        if time and rng.random() < CHANGED:
            rgb, own_ids, found = color_jitter(rng, rgb[:, ::-1].copy(), COLORS), own_ids[:, ::-1], found[:, ::-1]
        views.append(View(rgb, own_ids, encode_for_training(rgb), found))
    return StoredViews.pack(views, clip.things, focus)


def _crop_around(rng: Generator, mask: Mask) -> Place:
    """A crop with the aspect ratio of the frame."""
    left, top, width, height = cv2.boundingRect(mask.view(np.uint8) if mask.any() else np.ones_like(mask, np.uint8))
    size = np.array(mask.shape)
    share = np.clip(rng.uniform(0.9 * MARGIN, WIDE_MARGIN) * max((height, width) / size), MIN_CROP, 1)
    sides = np.rint(share * size).astype(int)
    corner = (top + height / 2, left + width / 2) + sides * (rng.normal(0, 0.03, 2) - 0.5)
    top, left = corner.clip(0, size - sides).astype(int).tolist()
    return np.s_[top : top + sides[0], left : left + sides[1]]


class ViewStage(ModuleStage[StoredViews]):
    """Trains on stored views. The views of a step have one size."""

    @cached_property
    def _by_size(self) -> dict[Size, list[int]]:
        return group_by_size(self.sample_names)

    def draw(self, rng: np.random.Generator, step: int, index: int, size: Size) -> SampleSpec:
        """Two clips of the same size."""
        size = size_of(pick(np.random.default_rng((self.recipe.seed, step)), self.sample_names))
        numbers = self._by_size[size]
        return SampleSpec((self.recipe.seed, step, index), (pick(rng, numbers), pick(rng, numbers)), size)
