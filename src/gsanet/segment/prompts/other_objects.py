"""Objects beside the one in a user's mask: distractors, and the objects of earlier masks."""

from collections.abc import Mapping
from itertools import pairwise

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.networks.tracker import FULL_FRAME, FrameFeatures, Tracker
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import iou_at_least, object_mask, overlapping_components
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize


def find_distractors(frame: FrameFeatures, found: ProbMap, objects: Mask) -> Mask:
    """Mask (H,W) of what GSA-Net has *found* (h,w) apart from the *objects* (H,W) that a user has shown.

    What touches them may be a part that a roughly painted mask lacks.
    """
    mask = object_mask(resize(found, (objects.shape[0], objects.shape[1])))
    beside = mask & ~overlapping_components(mask, objects)
    if np.count_nonzero(beside) <= SETTINGS.large_component * np.count_nonzero(objects):
        return np.zeros_like(objects)
    return object_mask(frame.refine(beside.astype(np.float32))) & ~objects


def with_earlier_objects(
    clip: Clip, masks: Mapping[int, NDArray[np.integer]], network: Tracker
) -> dict[int, NDArray[np.integer]]:
    """The *masks* (H,W) by frame. One that shows a new object gets the earlier objects that are still there."""
    completed = dict(masks)
    for before, index in pairwise(sorted(masks)):
        earlier, mask = completed[before], masks[index]
        if not (earlier.any() and mask.any()) or iou_at_least(earlier > 0, mask > 0, SETTINGS.apart):
            continue
        ids = np.unique(earlier[earlier > 0])
        # In a crop around the earlier object, the memory would lack the new one, which is background there.
        known, crop = (network.encode(frame.image, FULL_FRAME) for frame in clip.frames_at([before, index]))
        found = np.zeros(mask.shape, np.uint16)
        for id in ids:
            memory = network.remember(known, known.take((earlier == id).astype(np.float32)))
            in_crop = network.predict(crop, np.full(crop.rgb.shape[:2], 0.5, np.float32), memory=[memory])
            if in_crop.visibility >= SETTINGS.returned:
                found[object_mask(crop.paste(in_crop.probability, crop.frame_size))] = id
        if found.any() and not iou_at_least(found > 0, mask > 0, SETTINGS.apart):
            objects = ObjectManager(np.union1d(ids, mask))
            for id in np.intersect1d(ids, mask):
                found[mask == id] = objects.new_id()
            completed[index] = np.where((mask > 0) & ~np.isin(mask, ids), mask, found).astype(np.uint16)
    return completed
