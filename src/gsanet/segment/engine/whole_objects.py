"""Finds the whole object where the first network is uncertain.

If little moves, or the camera is held by hand, the first network finds other parts of the object in each frame. Similar
patches of several frames then share what it has found. Clicks on the result show the second network the object.

If hardly anything moves, it finds shadows and noise, too. The object is then what stands out, as in a photograph.
"""

from collections.abc import Iterator, Sequence
from itertools import islice

import cv2
import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.networks.mask_network import FULL_FRAME, Click, EncodedCrop, MaskNetwork
from gsanet.utils.masks import CERTAIN, THRESHOLD, distance_to, object_mask, uncertain_pixels, weighted_mean, wide_parts
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_MIN_WIDTH = 0.03
"""Of an uncertain region, relative to the frame. Outlines and thin parts are always uncertain."""

_SHARE_OF_FRAME, _SHARE_OF_FOUND = 0.05, 0.25
"""Minimum area of the uncertain regions. Smaller ones are often neighbors that look like the object, and would join."""

_LOW_CONFIDENCE, _LOW_CONFIDENCE_FRAMES = 0.65, 3
"""Where hardly anything moves, what the first network finds has a lower mean probability in each of at least as many
frames. In other scenes, single frames are as faint."""

_ON_PROMINENT = 0.3
"""Minimum part of a faint map that lies on the prominent object. Otherwise the networks mean different things."""

_SIDE = 280
"""Side of the second network's input. More pixels find no more."""

_ROUNDS = 2
"""In the second round, the frames share the whole objects of the first one."""

_SHARPNESS = 10
"""Factor of the cosine similarity of two patches before the softmax."""

_BACKGROUND = 0.3
"""Maximum probability at clicks beside the object."""

_CLICKS_ON_OBJECT, _CLICKS_BESIDE = 16, 4

_MIN_RADIUS = 7
"""Minimum distance of a click from the outline, in pixels of the input: half a patch."""


def whole_objects(network: MaskNetwork, images: Sequence[ImageArray], found: Sequence[ProbMap]) -> list[ProbMap]:
    """Map (h,w) of the object in each image (H,W,3), from the parts that the first network has *found* (h,w).

    There are no maps if the first network is certain.
    """
    size = (found[0].shape[0], found[0].shape[1])
    if _has_low_confidence(found):
        prominent = [resize(network.click_network.find_prominent(image), size) for image in images]
        if np.mean([*map(weighted_mean, prominent, found)]) >= _ON_PROMINENT:
            return prominent
    if 2 * sum(map(_has_uncertain_regions, found)) <= len(found):
        return []
    network = network.click_network
    crops = [network.encode(image, FULL_FRAME, _SIDE) for image in images]
    for _ in range(_ROUNDS):
        shared = _share_between_similar_patches(crops, found)
        found = [_segment_with_clicks(network, crop, patches) for crop, patches in zip(crops, shared, strict=True)]
    return [resize(probability, size) for probability in found]


def _has_low_confidence(found: Sequence[ProbMap]) -> bool:
    """Whether the first network finds something, but is not certain of any of it."""
    certainty = max(map(weighted_mean, found, found))
    return (
        len(found) >= _LOW_CONFIDENCE_FRAMES
        and certainty < _LOW_CONFIDENCE
        and bool(object_mask(np.stack(found)).any())
    )


def _has_uncertain_regions(found: ProbMap) -> bool:
    """Whether a map (h,w) has large regions that are neither object nor background."""
    uncertain = wide_parts(uncertain_pixels(found), _MIN_WIDTH)
    return bool(uncertain.mean() > max(_SHARE_OF_FRAME, _SHARE_OF_FOUND * (found > CERTAIN).mean()))


def _share_between_similar_patches(crops: Sequence[EncodedCrop], found: Sequence[ProbMap]) -> Maps:
    """For each patch of T *crops*, the mean of *found* at similar patches, (T,h/14,w/14). The object has about 1."""
    features = np.stack([crop.patch_features for crop in crops])
    count, height, width, channels = features.shape
    keys = (features / np.linalg.norm(features, axis=-1, keepdims=True)).reshape(-1, channels)
    weights = np.exp(_SHARPNESS * (keys @ keys.T - 1))
    # Without the limit, one certain part would become the object.
    values = np.minimum([resize(probability, (height, width)) for probability in found], THRESHOLD)
    mean = weights @ values.ravel() / weights.sum(1)
    level = max(float(np.median(mean[mean >= mean.max() / 2])), CERTAIN)
    shared: Maps = np.minimum(mean / level, 1).reshape(count, height, width)
    return shared


def _segment_with_clicks(network: MaskNetwork, crop: EncodedCrop, patches: ProbMap) -> ProbMap:
    """Map (h,w) of the object that the map of the crop's *patches* shows."""
    expected = crop.take(patches)
    on_object = [*islice(_spread_clicks(crop, object_mask(expected), on_object=True), _CLICKS_ON_OBJECT)]
    if not on_object:
        return np.zeros_like(expected)
    beside = islice(_spread_clicks(crop, expected < _BACKGROUND, on_object=False), _CLICKS_BESIDE)
    return network.segment(crop, less_certain(expected), [*on_object, *beside])


def _spread_clicks(crop: EncodedCrop, mask: Mask, *, on_object: bool) -> Iterator[Click]:
    """Clicks in the middle of ever smaller circles that fill the *mask* (h,w) of the full frame."""
    scale_y, scale_x = np.divide(crop.frame_size, mask.shape)
    outside = np.pad(~mask, 1, constant_values=True)
    while True:
        _, radius, _, (x, y) = cv2.minMaxLoc(distance_to(outside))
        if radius < _MIN_RADIUS:
            return
        yield Click(scale_x * (x - 0.5), scale_y * (y - 0.5), on_object)
        cv2.circle(outside.view(np.uint8), (x, y), int(radius), 1, cv2.FILLED)
