"""Finds one of several objects again, such as the second of two children.

Both networks prefer a single object, so the one that moves less would leave the mask. In a crop of its own, it has no
rival.
"""

from collections.abc import Sequence

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.inference.mask_network import MaskNetwork, MemoryFrame, box_around
from gsanet.utils.masks import large_components, object_mask, overlapping_components
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize

_MIN_AREA = 0.2
"""Of an object, relative to the largest one. Smaller ones are often things in the background that look like it."""

_MAX_OBJECTS = 3
"""Only the largest objects are held. Each one may take as long as the whole frame."""

_KEPT = 0.8
"""An object is lost if the new mask has a smaller part of it."""

_MIN_CERTAINTY = 0.85
"""Minimum mean probability of an object that is found again."""


def with_lost_objects(
    network: MaskNetwork,
    image: ImageArray,
    probability: ProbMap,
    last: ProbMap,
    memory: Sequence[MemoryFrame],
    input_side: int,
) -> ProbMap:
    """The map *probability* (h,w) of an *image* (H,W,3), with the separate objects of the last frame that it lacks.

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
