"""Whole things of a frame, which a user adds or removes with one click."""

from collections.abc import Iterable, Iterator
from typing import Any

import cv2
import numpy as np

from gsanet.segment.label_images import Ids
from gsanet.segment.networks.detector import Kind
from gsanet.segment.networks.tracker import FULL_FRAME, FrameFeatures
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import distance_to, large_components, object_mask, overlapping_components
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize_mask


def list_things(found: Iterable[tuple[Kind, Mask]], ids: Ids) -> list[dict[str, Any]]:
    """The things of :func:`segment_things` that are no object of their own in *ids* (H,W), from left to right."""
    things = []
    for kind, mask in found:
        small_ids = cv2.resize(ids, mask.shape[::-1], interpolation=cv2.INTER_NEAREST_EXACT).astype(np.uint16)
        id = int(np.bincount(small_ids[mask]).argmax())
        if not (id and mask[small_ids == id].mean() > SETTINGS.whole_object):
            scale = np.divide(ids.shape, mask.shape)[::-1]
            point = cv2.minMaxLoc(distance_to(~mask))[3]
            lines = cv2.findContours(mask.view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_TC89_L1)[0]
            (at,), *outline = (((np.reshape(xy, (-1, 2)) + 0.5) * scale).round(1).tolist() for xy in (point, *lines))
            things.append({"kind": kind.name.lower(), "point": at, "object": id, "outline": outline})
    return sorted(things, key=lambda thing: thing["point"])


def thing_at(frame: FrameFeatures, pixel: tuple[int, int]) -> Mask | None:
    """Mask (H,W) of the thing at a *pixel* (row, column) of a *frame*. None if there is none."""
    for kind, small in segment_things(frame, clear=False):
        if (mask := resize_mask(small, frame.size))[pixel]:
            closer = overlapping_components(object_mask(frame.refine(mask.astype(np.float32))), mask)
            return (
                closer & (distance_to(mask) <= SETTINGS.coarse_rim * max(mask.shape)) if kind == Kind.OTHER else closer
            )
    return None


def segment_things(frame: FrameFeatures, *, clear: bool = True) -> Iterator[tuple[Kind, Mask]]:
    """Kinds and masks (h,w) of the things, which do not overlap. With *clear*, only large ones with a high score.

    People and animals may have several parts. Of other things, each part is listed: the network proposes a row of cups
    as one thing.
    """
    crop = frame.crop(FULL_FRAME)
    taken = np.zeros(crop.rgb.shape[:2], bool)
    for thing in frame.things:
        coarse, is_other = crop.take(thing.probability), thing.kind == Kind.OTHER
        is_reliable = thing.score >= (SETTINGS.candidate if is_other else SETTINGS.reliable)
        whole = overlapping_components(object_mask(frame.network.segment(crop, coarse)) & ~taken, object_mask(coarse))
        for mask in large_components(whole, SETTINGS.large_component) if is_other else [whole]:
            if not clear or (is_reliable and mask.mean() >= SETTINGS.listed_area):
                yield thing.kind, mask
        taken |= whole
