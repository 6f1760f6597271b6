"""Objects beside the main one, such as the second of two children: new ones, lost ones, and distractors."""

from collections.abc import Sequence

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.networks.mask_network import MaskNetwork, MemoryFrame, box_around
from gsanet.utils.masks import large_components, object_mask, overlapping_components
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_MIN_AREA = 0.2
"""Of an object, relative to the largest one. Smaller ones are often things in the background that look like it."""

_MAX_OBJECTS = 3
"""Only the largest objects are held. Each one may take as long as the whole frame."""

_KEPT = 0.8
"""An object is lost if the new mask has a smaller part of it."""

_NEW = 0.6
"""An object is new if the mask has a smaller part of it. The memory often lets in single limbs of a second person."""

_MIN_CERTAINTY = 0.85
"""Minimum mean probability of an object that is new, or is found again."""

_FOUND = 0.7
"""Minimum probability of a distractor's pixels, by the first network."""


def new_objects(found: ProbMap, probability: ProbMap) -> ProbMap:
    """Map (h,w) of the separate objects that the first network has *found* (h,w), and the map *probability* lacks."""
    mask, new = object_mask(resize(probability, (found.shape[0], found.shape[1]))), np.zeros_like(found)
    components = large_components(object_mask(found), _MIN_AREA)
    for component in sorted(components, key=lambda component: mask[component].sum())[:-1]:  # without the main object
        is_large = np.count_nonzero(component & ~mask) >= _MIN_AREA * np.count_nonzero(mask)
        if is_large and mask[component].mean() < _NEW and found[component].mean() >= _MIN_CERTAINTY:
            new[component] = found[component]
    return resize(new, (probability.shape[0], probability.shape[1]))


def find_distractors(network: MaskNetwork, image: ImageArray, found: ProbMap, objects: Mask) -> Mask:
    """Mask (H,W) of what the first network has *found* (h,w) apart from the *objects* (H,W) that a user has shown.

    What touches them may be a part that a roughly painted mask lacks.
    """
    mask = resize(found, (objects.shape[0], objects.shape[1])) > _FOUND
    beside = mask & ~overlapping_components(mask, objects)
    if np.count_nonzero(beside) <= _MIN_AREA * np.count_nonzero(objects):
        return np.zeros_like(objects)
    return object_mask(network(image, beside.astype(np.float32))) & ~objects


def with_lost_objects(
    network: MaskNetwork,
    image: ImageArray,
    probability: ProbMap,
    last: ProbMap,
    memory: Sequence[MemoryFrame],
    input_side: int,
) -> ProbMap:
    """The map *probability* (h,w) of an *image* (H,W,3), with the separate objects of the last frame that it lacks.

    Both networks prefer a single object, so the one that moves less would leave the mask. In a crop of its own, it has
    no rival.

    Args:
        last: map of the last frame, warped to this one, of any size.
        memory: frames that must show these objects, too.
        input_side: of the network's input (:meth:`MaskNetwork.encode`).
    """
    size = (probability.shape[0], probability.shape[1])
    objects = large_components(object_mask(resize(last, size)), _MIN_AREA)
    for before in objects[:_MAX_OBJECTS] if len(objects) > 1 else ():
        if object_mask(probability[before]).mean() >= _KEPT:
            continue
        expected = before.astype(np.float32)
        crop = network.encode(image, box_around([expected], (), (image.shape[0], image.shape[1])), input_side)
        found = crop.paste(network.segment(crop, less_certain(crop.take(expected)), memory=memory), size)
        mask = overlapping_components(object_mask(found), before)
        if mask.any() and found[mask].mean() >= _MIN_CERTAINTY:
            probability = np.maximum(probability, np.where(object_mask(found) & ~mask, np.float32(0), found))
    return probability
