"""Says which of the followed objects each detection of a key frame shows, and which detections are new objects."""

from collections.abc import Iterable, Mapping, Sequence

import numpy as np

from gsanet.segment.engine.objects import ClipObject, Role
from gsanet.segment.label_images import nearest_label
from gsanet.segment.motion.frames import DetectedSubject
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import distance_to, iou_at_least, large_components, object_mask, wide_parts
from gsanet.utils.types import ProbMap
from gsanet.video.images.io import Mask

type Masks = Mapping[ClipObject, Mask]
"""A mask (h,w) for each object."""


def share_in(mask: Mask, other: Mask) -> float:
    """The share of a *mask* (h,w) that lies in an *other* one. 0 if it is empty."""
    return int(np.count_nonzero(mask & other)) / max(1, int(np.count_nonzero(mask)))


def reaches_in(mask: Mask) -> bool:
    """Whether a *mask* (h,w) enters from the top or a side, as a hand does. A close-up is also cut at the bottom."""
    return bool(mask[0].any() or mask[:, [0, -1]].any()) and not mask[-1].any()


def only_hands(living: Iterable[ProbMap]) -> bool:
    """Whether there are maps (h,w) of *living* subjects, and all of them reach in."""
    return {reaches_in(object_mask(probability)) for probability in living} == {True}  # rule "hands"


def around(mask: Mask) -> Mask:
    """A coarse *mask* (h,w) with the pixels to which its true outline may reach."""
    return distance_to(mask) < SETTINGS.part_width * mask.shape[1]


def lacks_parts(mask: Mask, subjects: ProbMap) -> bool:
    """Whether a *mask* (h,w) lacks larger parts of the *subjects* (h,w)."""
    whole = object_mask(subjects)
    return bool(wide_parts(whole & ~mask, SETTINGS.part_width).sum() > SETTINGS.missing * whole.sum())


def match_masks(earlier: Sequence[Mask], later: Sequence[Mask], *, with_parts: bool = False) -> dict[int, int]:
    """Pairs the masks (h,w) that show the same object: index in *later* -> index in *earlier*.

    The *earlier* masks choose in their order. If the oldest object comes first, it keeps a mask that shows two.

    Args:
        with_parts: whether a mask also matches a much larger one that covers it, such as a rider with the bicycle.
    """

    def is_same(first: Mask, second: Mask) -> bool:
        if with_parts:
            return max(share_in(first, second), share_in(second, first)) >= SETTINGS.same_object
        return bool(second.any()) and iou_at_least(first, second, SETTINGS.same_object)

    pairs: dict[int, int] = {}
    for old, first in enumerate(earlier):
        ious = {
            new: np.count_nonzero(first & second) / np.count_nonzero(first | second)
            for new, second in enumerate(later)
            if new not in pairs and is_same(first, second)
        }
        if ious:
            pairs[max(ious, key=ious.__getitem__)] = old
    return pairs


def associate(expected: Masks, subjects: Sequence[DetectedSubject], foreground: Mask) -> dict[ClipObject, Mask]:
    """The pixels (h,w) that surely show each object of a key frame. An object that was not found has no entry.

    A detection without an object becomes a new one. A followed object takes the role of its detection.

    Args:
        expected: where the followed subjects are.
        subjects: the chosen whole things.
        foreground: these, and all that GSA-Net finds.
    """
    followed, masks = [*expected], [object_mask(thing.probability) for thing in subjects]
    matches = match_masks([*expected.values()], masks, with_parts=True)
    seeds = {
        item: expected[item]
        for number, item in enumerate(followed)
        if number in matches.values() or share_in(expected[item], foreground) >= SETTINGS.same_object
    }
    taken = np.any([np.zeros_like(foreground), *seeds.values()], axis=0)
    for number, (thing, mask) in enumerate(zip(subjects, masks, strict=True)):
        item = followed[matches[number]] if number in matches else ClipObject(Role.THING)
        if item.role is not Role.LIVING:
            item.role = Role.LIVING if thing.is_living else Role.THING
        if item.memory:
            seeds[item] = seeds[item] | (mask & ~taken)
        else:  # the memories of the others may show it as a part of them, so its detection comes last
            seeds.pop(item, None)
            seeds[item] = mask
    return seeds


def unknown_objects(seeds: Masks, foreground: Mask) -> dict[ClipObject, Mask]:
    """A new object for each piece of the *foreground* (h,w) that has none of the *seeds*.

    Beside a person or an animal, there is none. Only their map tells a thrown ball from a reflection.
    """
    if any(item.role is Role.LIVING for item in seeds):  # rule "no unknown beside people"
        return {}
    pieces = large_components(foreground, SETTINGS.min_component)
    unexplained = (piece for piece in pieces if not any(mask[piece].any() for mask in seeds.values()))
    return {ClipObject(Role.UNKNOWN): piece for piece in unexplained}


def divide_frame(seeds: Masks) -> dict[ClipObject, Mask]:
    """Gives each pixel to the object with the nearest of the *seeds*. Where seeds overlap, the later one holds."""
    if not seeds:
        return {}
    labels = np.zeros(next(iter(seeds.values())).shape, np.uint16)
    for label, mask in enumerate(seeds.values(), start=1):
        labels[mask] = label
    nearest = nearest_label(labels) if len(seeds) > 1 else np.ones_like(labels)
    return {item: nearest == label for label, item in enumerate(seeds, start=1) if (labels == label).any()}
