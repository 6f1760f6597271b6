"""Finds the whole object where the first network is uncertain.

If little moves, or the camera is held by hand, the first network finds other parts of the object in each frame. Similar
patches of several frames then share what it has found. Clicks on the result show the second network the object.
"""

from collections.abc import Iterator, Sequence
from itertools import islice

import cv2
import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.inference.crops import paste_crop
from gsanet.segment.inference.mask_network import Click, EncodedCrop, MaskNetwork, box_around
from gsanet.utils.masks import THRESHOLD, distance_to, object_mask, wide_parts
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_CERTAIN = 0.1
"""Maximum difference of a certain probability from 0 or 1."""

_MIN_WIDTH = 0.03
"""Of an uncertain region, relative to the frame. Outlines and thin parts are always uncertain."""

_MAX_UNCERTAIN = 0.25
"""Maximum share of uncertain regions in what the first network finds. Clear objects have less than 0.2."""

_SIDE = 280
"""Side of the second network's input. More pixels find no more."""

_ROUNDS = 2
"""In the second round, the frames share the whole objects of the first one."""

_SHARPNESS = 10
"""Factor of the cosine similarity of two patches before the softmax."""

_BACKGROUND = 0.3
"""Maximum probability at clicks beside the object."""

_MIN_RADIUS = 7
"""Minimum distance of a click from the outline, in pixels of the input: half a patch."""

_CLICKS = 16, 4
"""Number of clicks on the object, and beside it."""


def is_uncertain(found: Sequence[ProbMap]) -> bool:
    """Whether most maps (h,w) of the first network have wide regions that are neither object nor background."""
    areas = [wide_parts((own > _CERTAIN) & (own < 1 - _CERTAIN), _MIN_WIDTH).sum() for own in found]
    uncertain = [area > _MAX_UNCERTAIN * (own > _CERTAIN).sum() for area, own in zip(areas, found, strict=True)]
    return 2 * sum(map(bool, uncertain)) > len(found)


def whole_objects(network: MaskNetwork, images: Sequence[ImageArray], found: Sequence[ProbMap]) -> Maps:
    """Maps (T,h,w) of the object of which the first network has *found* parts (h,w) in T *images* (H,W,3)."""
    network, possible = network.for_clicks, [(own > _CERTAIN).astype(np.float32) for own in found]
    box = box_around(possible, (), (images[0].shape[0], images[0].shape[1]))
    crops = [network.encode(image, box, _SIDE) for image in images]
    maps = np.stack(found)
    for _ in range(_ROUNDS):
        shared = _share_between_similar_patches(crops, maps)
        maps = np.stack(
            [_segment_with_clicks(network, *pair, found[0].shape) for pair in zip(crops, shared, strict=True)]
        )
    return maps


def _segment_with_clicks(network: MaskNetwork, crop: EncodedCrop, patches: ProbMap, size: tuple[int, ...]) -> ProbMap:
    """Map of the full frame, of this *size*, with the object that the map of the crop's *patches* shows."""
    expected, in_frame = resize(patches, (crop.rgb.shape[0], crop.rgb.shape[1])), np.zeros(size, np.float32)
    if clicks := [*islice(_spread_clicks(crop, object_mask(expected), on_object=True), _CLICKS[0])]:
        clicks += islice(_spread_clicks(crop, expected < _BACKGROUND, on_object=False), _CLICKS[1])
        paste_crop(in_frame, network.segment(crop, less_certain(expected), clicks), crop.box)
    return in_frame


def _share_between_similar_patches(crops: Sequence[EncodedCrop], found: Maps) -> Maps:
    """For each patch of T *crops*, the mean of *found* at similar patches, (T,h/14,w/14). The object has about 1."""
    features = np.stack([crop.patch_features for crop in crops])
    count, height, width, channels = features.shape
    keys = (features / np.linalg.norm(features, axis=-1, keepdims=True)).reshape(-1, channels)
    weights = np.exp(_SHARPNESS * (keys @ keys.T - 1))
    values = np.stack([resize(crop.take(own), (height, width)) for crop, own in zip(crops, found, strict=True)])
    mean = weights @ np.minimum(values.ravel(), THRESHOLD) / weights.sum(1)  # or one certain part would be the object
    level = max(float(np.median(mean[mean >= mean.max() / 2])), _CERTAIN)
    shared: Maps = np.minimum(mean / level, 1).reshape(count, height, width)
    return shared


def _spread_clicks(crop: EncodedCrop, mask: Mask, *, on_object: bool) -> Iterator[Click]:
    """Clicks in the middle of ever smaller circles that fill the *mask* (h,w) of a *crop*."""
    rows, columns = crop.box.pixels(crop.frame_size)
    scale_y, scale_x = (rows.stop - rows.start) / mask.shape[0], (columns.stop - columns.start) / mask.shape[1]
    outside = np.pad(~mask, 1, constant_values=True)
    while True:
        _, radius, _, (x, y) = cv2.minMaxLoc(distance_to(outside))
        if radius < _MIN_RADIUS:
            return
        yield Click(columns.start + scale_x * (x - 0.5), rows.start + scale_y * (y - 0.5), on_object)
        cv2.circle(outside.view(np.uint8), (x, y), int(radius), 1, cv2.FILLED)
