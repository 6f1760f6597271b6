"""Turns clicks into changes of a mask. The command line, the REST service and its page call :func:`apply_clicks`."""

from collections.abc import Sequence

import cv2
import numpy as np

from gsanet.data.prompts import draw_box
from gsanet.segment.inference.inputs import CropBox
from gsanet.segment.inference.mask_network import FULL_FRAME, Click, MaskNetwork, box_around
from gsanet.segment.result import Ids, nearest_label
from gsanet.segment.splitting import part_at_click
from gsanet.utils.masks import iou_at_least, object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask

_LARGE_CHANGE = 0.7
"""A correction is large if the masks before and after it have a smaller intersection over union."""

_MAX_REMOVED = 0.7
"""A click beside the object removes at most this part of its mask. It never removes the object itself."""


def apply_clicks(
    network: MaskNetwork, image: ImageArray, ids: Ids, clicks: Sequence[Click], *, replace: bool = False
) -> Ids:
    """The object IDs (H,W) of an *image* (H,W,3) after clicks.

    A click on the object adds what is there. A click beside it removes a part, or one of several objects.

    Args:
        replace: the clicks choose another object, which gets ID 1. The result is empty if there is none.
    """
    if not clicks:
        return ids
    if not ids.any() or (replace and any(click.on_object for click in clicks)):
        return _object_at(network, image, ids, clicks).astype(np.uint16)
    corrections = []
    for click in clicks:
        clicked = (ids > 0) & (ids == ids[click.pixel(ids.shape)])
        if not click.on_object and clicked.any() and ids[~clicked].any():
            found = _object_at(network, image, ids, [click._replace(on_object=True)])
            if found[clicked].mean() > 0.5:  # it means all of the object
                ids = np.where(clicked, np.uint16(0), ids)
                continue
        corrections.append(click)
    return np.where(correct_mask(network, image, ids > 0, corrections), nearest_label(ids), np.uint16(0))


def _object_at(network: MaskNetwork, image: ImageArray, ids: Ids, clicks: Sequence[Click]) -> Mask:
    """Mask (H,W) of the object at *clicks*, without the other objects in *ids* (H,W)."""
    shown = [click for click in clicks if click.on_object]
    pixels = [click.pixel(ids.shape) for click in shown if not click.width]
    known = np.full(ids.shape, 0 if shown and not pixels else 0.5, np.float32)
    for x, y, on_object, width, height in clicks:
        box = draw_box((x - width / 2, y - height / 2, width, height), ids.shape) if width else np.float32(0)
        known = np.where(box > 0, box * on_object, known)
    known[(ids > 0) & ~np.isin(ids, [ids[click.pixel(ids.shape)] for click in shown])] = 0
    mask = object_mask(segment_at_clicks(network, image, clicks, known))
    return mask & (not pixels or any(mask[pixel] for pixel in pixels))


def correct_mask(network: MaskNetwork, image: ImageArray, mask: Mask, clicks: Sequence[Click]) -> Mask:
    """Corrects the *mask* (H,W) of an object in *image* (H,W,3) by clicks."""
    beside = [click for click in clicks if not click.on_object]
    removed = np.zeros_like(mask)
    corrections = [click for click in clicks if click.on_object]
    for click in beside:
        part = _removed_part(network, image, mask & ~removed, click, clicks)
        removed |= part
        if not part.any():
            corrections.append(click)
    corrected = mask & ~removed
    if not corrections:
        return corrected
    probability = network(image, corrected.astype(np.float32), clicks)
    if not iou_at_least(corrected, object_mask(probability), _LARGE_CHANGE):  # the object continues outside the mask
        probability = network(image, probability, clicks)
    corrected = object_mask(probability) & ~removed
    for click in corrections:
        if click.on_object and not (_components_at_clicks(corrected, [click]) & mask).any():  # a separate object
            box = box_around([], [click], (image.shape[0], image.shape[1]))
            added = object_mask(segment_at_clicks(network, image, [click, *beside], box=box))
            corrected = corrected | _components_at_clicks(added, [click])
    return corrected


def _removed_part(network: MaskNetwork, image: ImageArray, mask: Mask, click: Click, clicks: Sequence[Click]) -> Mask:
    """What a click beside the object removes from the *mask* (H,W): what is there, unless it is most of the mask."""
    here = click._replace(on_object=True)
    part = _components_at_clicks(mask, [here])
    if part.any() and iou_at_least(part, mask, _MAX_REMOVED):  # it touches the object
        kept = [other for other in clicks if _components_at_clicks(mask, [other]).any()]
        part = part_at_click(network, image, mask, here, kept)
    return np.zeros_like(mask) if iou_at_least(part, mask, _MAX_REMOVED) else part


def segment_at_clicks(
    network: MaskNetwork,
    image: ImageArray,
    clicks: Sequence[Click],
    known: ProbMap | None = None,
    box: CropBox = FULL_FRAME,
) -> ProbMap:
    """Probability map (H,W) of the object at *clicks* in *image* (H,W,3). The second pass is a crop around it.

    Args:
        known: where the object may be, (H,W); 0.5 if nothing is known, and 0 for other objects.
        box: the part of the image for the first pass.
    """
    if known is None:
        known = np.full(image.shape[:2], 0.5, np.float32)
    probability = network(image, known, clicks, box=box)
    other = known == 0
    if 2 * np.count_nonzero(object_mask(probability) & other) < np.count_nonzero(other):  # it only touches them
        probability[other] = 0
    clicked = _components_at_clicks(object_mask(probability), clicks)  # without other prominent objects
    return network(image, np.where(clicked, probability, np.float32(0)) if clicked.any() else probability, clicks)


def _components_at_clicks(mask: Mask, clicks: Sequence[Click]) -> Mask:
    """The connected components of *mask* (H,W) that have a click on the object; empty if none has."""
    _, labels = cv2.connectedComponents(mask.view(np.uint8))
    clicked = {labels[click.pixel(mask.shape)] for click in clicks if click.on_object} - {0}
    return np.isin(labels, list(clicked))
