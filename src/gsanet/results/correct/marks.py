"""Applies the clicks and strokes of a correction to the object IDs of one frame."""

from collections.abc import Sequence
from dataclasses import replace
from functools import reduce

import numpy as np

from gsanet.results.correct.options import BoxMark, Correction, Mark
from gsanet.results.correct.strokes import paint, painted_pixels
from gsanet.results.correct.things import thing_at
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.label_images import Ids, most_common_id, nearest_label, visible_ids
from gsanet.segment.networks.tracker import FULL_FRAME, Click, FrameFeatures, Tracker
from gsanet.segment.prompts.clicks import apply_clicks, pieces_in, segment_at_clicks
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import dilated, distance_to, large_components, object_mask, overlapping_components, wide_parts
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask

_CLICK_SIDE = 224
"""Size of crops that are encoded after a click (:meth:`Tracker.encode`). They take a quarter of the time."""

_MIN_SHARE = 0.3
"""Minimum share of an encoded crop that a smaller one must have to use its features. Otherwise, they are too coarse."""


def features_for_clicks(network: Tracker, image: ImageArray) -> FrameFeatures:
    """The features of an image (H,W,3), with the full frame. It serves most clicks, so that the client hardly waits."""
    features = FrameFeatures(network.unquantized(), image, _CLICK_SIDE, _MIN_SHARE)
    features.encode(FULL_FRAME)
    return features


def corrected_ids(frame: FrameFeatures, ids: Ids, correction: Correction, earlier: Sequence[Mark] = ()) -> Ids:
    """The object IDs (H,W) of a *frame* after a correction. The strokes in its *earlier* marks hold."""
    if correction.shows_other_object:
        ids, earlier = np.zeros_like(ids), ()
    marks = correction.all_marks
    unordered = marks[: len(marks) - len(correction.marks)]
    ids = _apply_together(frame, kept_objects(ids, correction), unordered, correction, earlier)
    ordered = replace(correction, object=None) if correction.shows_other_object else correction
    return _apply_in_order(frame, ids, ordered, [*earlier, *unordered])


def kept_objects(ids: Ids, correction: Correction) -> Ids:
    """The *ids* (H,W) of the objects that a correction keeps."""
    return ids if correction.objects is None else ids * np.isin(ids, correction.objects)


def _apply_in_order(frame: FrameFeatures, before: Ids, correction: Correction, earlier: Sequence[Mark]) -> Ids:
    """Applies the option ``marks``. No mark changes what the marks before it have done, except at its own place."""
    ids, clicks = before, list[Click]()
    for count, mark in enumerate(correction.marks, 1):
        mask = ids > 0
        if mark.width:
            changed = paint(mask, mark)
        elif isinstance(mark, BoxMark):
            changed = _apply_box(frame, ids, to_click(mark))
        else:
            clicks = [*(click for click in clicks if mask[click.pixel(frame.size)] == click.on_object), to_click(mark)]
            clicked = _after_last_click(frame, ids, clicks, correction)
            painted = painted_pixels([*earlier, *correction.marks[:count]], frame.size) & ~_new_objects(clicked, ids)
            changed = np.where(painted | (mask == mark.keep), mask, clicked > 0)
            if correction.whole:  # a whole thing is an object, also where it touches another one
                before = clicked
        ids = _with_ids(changed, before, correction.object)
    return ids


def _apply_box(frame: FrameFeatures, ids: Ids, box: Click) -> Mask:
    """The mask (H,W) with the thing in a *box*, or without it and the loose pieces there."""
    mask, region = ids > 0, box.region(frame.size)
    thing = object_mask(segment_at_clicks(frame, [box._replace(on_object=True)]))
    if box.on_object:
        return mask | overlapping_components(thing & ~mask, region)
    with_rim = dilated(thing, round(SETTINGS.coarse_rim * max(frame.size)))
    return mask & ~(with_rim & region) & ~pieces_in(region, ids)


def _after_last_click(frame: FrameFeatures, ids: Ids, clicks: Sequence[Click], correction: Correction) -> Ids:
    """The network also sees the earlier *clicks*, unless they would undo the last one."""
    if len(clicks) > 1 and not correction.whole:
        clicked = _clicked_ids(frame, ids, clicks, correction)
        if bool(clicked[clicks[-1].pixel(frame.size)]) == clicks[-1].on_object:
            return clicked
    return _clicked_ids(frame, ids, clicks[-1:], correction)


def _apply_together(
    frame: FrameFeatures, ids: Ids, marks: Sequence[Mark], correction: Correction, earlier: Sequence[Mark]
) -> Ids:
    """Applies the *marks* of the options ``strokes``, ``hint`` and ``exclude``, which have no common order.

    Strokes come before clicks. So a stroke can cut off a part, which a click then removes. Clicks that choose another
    object come first.
    """
    clicks, strokes = [to_click(mark) for mark in marks if not mark.width], [mark for mark in marks if mark.width]
    if correction.shows_other_object:
        return _painted_ids(_clicked_ids(frame, ids, clicks, correction), strokes, None)
    painted = _painted_ids(ids, strokes, correction.object)
    clicked = _clicked_ids(frame, painted, clicks, correction)
    held = painted_pixels([*earlier, *marks], frame.size) & ~_new_objects(clicked, painted)
    return np.where(held | painted_pixels(marks, frame.size), painted, clicked)


def _new_objects(ids: Ids, before: Ids) -> Mask:
    """The pixels (H,W) of the objects that clicks have added. Earlier strokes were not meant for them."""
    return ~np.isin(ids, [0, *visible_ids(before)])


def _painted_ids(ids: Ids, strokes: Sequence[Mark], id: int | None) -> Ids:
    """The object IDs (H,W) after *strokes*.

    Args:
        id: of the added pixels. Without it, connected ones join the nearest object, and all others form one new object.
    """
    mask = reduce(paint, strokes, ids > 0)
    kept, added = ids * mask, mask & (ids == 0)
    painted = np.where(added, np.uint16(id or ids.max() + 1), kept)
    if id or not (added.any() and kept.any()):
        return painted
    return np.where(overlapping_components(mask, kept > 0), nearest_label(kept), painted)


def to_click(mark: Mark) -> Click:
    """A *mark* that is no stroke, as the tracker takes it."""
    return Click(*mark.points[0], mark.keep, *(mark.size if isinstance(mark, BoxMark) else ()))


def _clicked_ids(frame: FrameFeatures, ids: Ids, clicks: Sequence[Click], correction: Correction) -> Ids:
    """The object IDs (H,W) of a *frame* after some *clicks* of a correction."""
    if not (ids.any() or any(click.on_object for click in clicks)):
        return ids
    if not correction.whole:
        clicked = apply_clicks(frame, ids, clicks)
        if correction.object and not correction.replace:
            return np.where((clicked > 0) & (ids == 0), np.uint16(correction.object), clicked)
        return _with_new_objects(clicked, ids) if ids.any() else clicked
    for click in clicks:
        if (mask := thing_at(frame, click.pixel(ids.shape))) is None:
            continue
        if not click.on_object:  # thin remains of its border go with it
            is_far = distance_to(mask) > SETTINGS.removed_width * ids.shape[1]
            stays = wide_parts((ids > 0) & ~mask, SETTINGS.coarse_rim) | is_far
            ids = np.where(stays, ids, np.uint16(0))
        elif 2 * np.count_nonzero(ids[mask]) < mask.sum():
            ids = np.where(mask, np.uint16(correction.object or ids.max() + 1), ids)
    return ids


def _with_new_objects(ids: Ids, before: Ids) -> Ids:
    """The *ids* (H,W) with a new one for each region that touches no object from *before*."""
    ids, separate = ids.copy(), (ids > 0) & ~overlapping_components(ids > 0, before > 0)
    for id, region in enumerate(large_components(separate, 0), int(before.max()) + 1):
        ids[region] = id
    return ids


def _with_ids(mask: Mask, before: Ids, id: int | None) -> Ids:
    """The object IDs (H,W) of a changed *mask*. Its old pixels keep the IDs that they had *before*.

    Args:
        id: of the added pixels. Without it, each added region joins the object that it touches most, or is a new one.
    """
    ids = before * mask
    added = mask & (ids == 0)
    if id or not (before.any() and added.any()):
        return np.where(added, np.uint16(id or 1), ids)
    objects = ObjectManager(visible_ids(before))
    for region in large_components(added, 0):
        ids[region] = most_common_id(ids[dilated(region, 1)]) or objects.new_id()
    return ids
