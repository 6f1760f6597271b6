"""Turns clicks into changes of a mask. The command line, the REST service and its page call :func:`apply_clicks`."""

from collections.abc import Sequence

import cv2
import numpy as np

from gsanet.data.prompts import draw_box
from gsanet.segment.label_images import Ids, nearest_label
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.detector import find_living
from gsanet.segment.networks.tracker import FULL_FRAME, Click, FrameFeatures, box_around
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, iou_at_least, large_components, object_mask, overlapping_components
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize


def apply_clicks(frame: FrameFeatures, ids: Ids, clicks: Sequence[Click], *, replace: bool = False) -> Ids:
    """The object IDs (H,W) of a *frame* after clicks.

    A click on the object adds what is there. A click beside it removes a part, or one of several objects.
    A box removes the objects and loose pieces that lie mostly in it, or else the part that reaches into it.

    Args:
        replace: the clicks choose another object, which gets ID 1. The result is empty if there is none.
    """
    if not clicks:
        return ids
    if not ids.any() or (replace and any(click.on_object for click in clicks)):
        return _object_at(frame, clicks).astype(np.uint16)
    corrections = []
    for click in clicks:
        if click.width and not click.on_object:
            box = click.region(ids.shape)
            if (pieces := pieces_in(box, ids)).any() and ids[~pieces].any():
                ids = np.where(pieces, np.uint16(0), ids)
                continue
            click = _move_into(box & (ids > 0), click)
        click = click._replace(width=0, height=0)
        clicked = (ids > 0) & (ids == ids[click.pixel(ids.shape)])
        if not click.on_object and clicked.any() and ids[~clicked].any() and _means_all(frame, clicked, click):
            ids = np.where(clicked, np.uint16(0), ids)
            continue
        corrections.append(click)
    return np.where(correct_mask(frame, ids > 0, corrections), nearest_label(ids), np.uint16(0))


def warn_of_missed_clicks(clip: Clip, clicks: Sequence[Click], before: Mask, after: Mask) -> None:
    """Warns of each of the *clicks* that has not changed the mask (H,W) as it says."""
    shown = [click for click in clicks if click.on_object]
    for click in shown or clicks:  # beside a click on the object, the others only limit what it adds
        region = click.region(before.shape)
        place = f"{'box around' if click.width else 'point'} {click.x:g},{click.y:g}"
        if click.on_object and not (after & region).any():
            clip.add_warning(f"the {place} has added nothing: put it on the middle of the part, or paint a mask")
        elif not (click.on_object or (before & ~after & region).any()):
            clip.add_warning(f"the excluded {place} has removed nothing: put it on the part that should go")


def pieces_in(box: Mask, ids: Ids) -> Mask:
    """The connected components of each object that lie mostly in a *box*, (H,W)."""
    pieces = np.zeros_like(box)
    for id in np.unique(ids[box & (ids > 0)]):
        for piece in large_components(overlapping_components(ids == id, box), 0):
            if box[piece].mean() > 0.5:
                pieces |= piece
    return pieces


def _move_into(mask: Mask, click: Click) -> Click:
    """Moves a *click* beside a *mask* (H,W) to its innermost pixel."""
    if mask[click.pixel(mask.shape)] or not mask.any():
        return click
    x, y = cv2.minMaxLoc(cv2.distanceTransform(mask.view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_3))[3]
    return click._replace(x=x, y=y)


def _object_at(frame: FrameFeatures, clicks: Sequence[Click]) -> Mask:
    """Mask (H,W) of the object at *clicks*."""
    shown = [click for click in clicks if click.on_object]
    size, beside = frame.size, [click for click in clicks if not click.on_object]
    points = [click for click in shown if not click.width]
    living = find_living(frame.things, size) if points else []
    on_living = {click: own for click in points for own in living if own[click.pixel(size)] > THRESHOLD}
    mask = np.zeros(size, bool)
    if on_living:  # a point on a person or an animal means all of it
        mask = object_mask(frame.refine(np.max([*on_living.values()], axis=0), [*on_living, *beside]))
    if not on_living or len(on_living) < len(set(shown)):
        mask |= object_mask(segment_at_clicks(frame, [own for own in clicks if own not in on_living]))
    return mask & (not points or any(mask[click.pixel(size)] for click in points))


def correct_mask(frame: FrameFeatures, mask: Mask, clicks: Sequence[Click]) -> Mask:
    """Corrects the *mask* (H,W) of an object in a *frame* by clicks.

    Each click changes one connected region, and keeps what earlier clicks have done elsewhere (Chen et al.,
    "FocalClick", CVPR 2022).
    """
    # Requests list the clicks on the object first, also those that take back a part of what others remove.
    clicks = [*clicks, *(click for click in clicks if click.on_object and mask[click.pixel(mask.shape)])]
    for count, click in enumerate(clicks, start=1):
        if mask[click.pixel(mask.shape)] != click.on_object:
            mask = mask ^ (_added_part if click.on_object else _removed_part)(frame, mask, clicks[:count])
    return mask


def _added_part(frame: FrameFeatures, mask: Mask, clicks: Sequence[Click]) -> Mask:
    """What the last of the *clicks* adds to the *mask* (H,W): a part of the object, or a separate object."""
    click, part = clicks[-1], _changed_region(frame, mask, clicks)
    if (_components_at(mask | part, [click]) & mask).any():
        return part
    beside = [other for other in clicks if not other.on_object]
    box = box_around([], [click], frame.size)
    whole = object_mask(segment_at_clicks(frame, [click, *beside], box=box))
    return part | _components_at(whole & ~mask, [click])


def _removed_part(frame: FrameFeatures, mask: Mask, clicks: Sequence[Click]) -> Mask:
    """What the last of the *clicks* removes from the *mask* (H,W): the smallest thing that fits.

    A separate component goes as a whole, unless the click is beside a thing in it, as on the shadow of a person.
    """
    click, kept = clicks[-1], [other for other in clicks if other.on_object and mask[other.pixel(mask.shape)]]
    component = _components_at(mask, [click])
    if not iou_at_least(component, mask, SETTINGS.max_removed) and not _components_at(component, kept).any():
        if not _holds_other_thing(frame, component, click) or _means_all(frame, component, click):
            return component
        # Rule "spared thing". Beside other objects, the network would drop this one as a whole.
        mask, clicks = component, [other for other in clicks if not other.on_object]
    part = _changed_region(frame, mask, clicks)
    _, pieces = cv2.connectedComponents((component & ~part).view(np.uint8))
    areas = np.bincount(pieces[pieces > 0], minlength=1)
    is_leftover = areas < min(SETTINGS.leftover * np.count_nonzero(part), areas.max())
    is_leftover[[0, *(pieces[other.pixel(mask.shape)] for other in kept)]] = False
    return part | is_leftover[pieces]


def _holds_other_thing(frame: FrameFeatures, region: Mask, click: Click) -> bool:
    """Whether a *region* (H,W) has most of a thing that a *click* is not on. A person's belongings do not count."""
    pixel = click.pixel(frame.size)
    masks = [(own, object_mask(resize(own.probability, frame.size))) for own in frame.things if own.is_candidate]
    is_on_living = any(thing.is_living and mask[pixel] for thing, mask in masks)
    others = (mask for thing, mask in masks if not mask[pixel] and (thing.is_living or not is_on_living))
    return any(2 * np.count_nonzero(mask & region) > np.count_nonzero(mask) for mask in others)


def _means_all(frame: FrameFeatures, region: Mask, click: Click) -> bool:
    """Whether the object at a *click* covers most of a *region* (H,W)."""
    return bool(_object_at(frame, [click._replace(on_object=True)])[region].mean() > 0.5)


def _changed_region(frame: FrameFeatures, mask: Mask, clicks: Sequence[Click]) -> Mask:
    """The region at the last of the *clicks* in which the network changes the *mask* (H,W)."""
    probability = frame.refine(mask.astype(np.float32), clicks)
    on_object = clicks[-1].on_object
    return _components_at((object_mask(probability) == on_object) & (mask != on_object), clicks[-1:])


def segment_at_clicks(frame: FrameFeatures, clicks: Sequence[Click], box: CropBox = FULL_FRAME) -> ProbMap:
    """Probability map (H,W) of the object at *clicks* in a *frame*. The second pass is a crop around it.

    Args:
        box: the part of the image for the first pass. If only boxes show the object, it is a crop around them.
    """
    size = frame.size
    shown = [click for click in clicks if click.on_object]
    in_boxes = bool(shown) and all(click.width for click in shown)
    known = np.full(size, 0 if in_boxes else 0.5, np.float32)
    for x, y, on_object, width, height in clicks:
        drawn = draw_box((x - width / 2, y - height / 2, width, height), size) if width else np.float32(0)
        known = np.where(drawn > 0, drawn * on_object, known)
    probability = frame.refine(known, clicks, box=None if in_boxes else box)
    clicked = _components_at(object_mask(probability), shown)  # without other prominent objects
    return frame.refine(np.where(clicked, probability, np.float32(0)) if clicked.any() else probability, clicks)


def _components_at(mask: Mask, clicks: Sequence[Click]) -> Mask:
    """The connected components of *mask* (H,W) that have a click; empty if none has."""
    clicked = np.zeros_like(mask)
    for click in clicks:
        clicked[click.pixel(mask.shape)] = True
    return overlapping_components(mask, clicked)
