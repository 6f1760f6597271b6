"""What the second network is told about each object of a key frame without prompts."""

from collections.abc import Sequence

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.association import Masks, around, share_in
from gsanet.segment.engine.follower import Hint, Hints, MapsByObject
from gsanet.segment.engine.objects import ClipObject, Role
from gsanet.segment.motion.frames import Choice, FrameState
from gsanet.utils.masks import THRESHOLD, object_mask
from gsanet.video.images.io import Mask


def subject_hint(frame: FrameState, item: ClipObject, region: Mask) -> Hint:
    """What was found and chosen in the *region* (h,w) of a subject.

    A thing does not get the head's map, which would leave out a hand or a person that the head has missed.
    """
    found = frame.get_found() * region
    detected = None if frame.subjects is None else frame.subjects * (region & (item.role is not Role.THING))
    return Hint(less_certain(found) if item.memory else found, detected, region)


def belonging_hints(frame: FrameState, expected: MapsByObject, regions: Masks) -> Hints:
    """For the followed belongings, and for a new object at each detected one that no followed thing covers.

    Args:
        expected: the last map (h,w) of each followed object, warped to the frame.
        regions: of the subjects. A new belonging goes to the one in whose region most of it lies.
    """
    hints = {item: Hint(less_certain(probability)) for item, probability in expected.items() if item.owner}
    things = [object_mask(own) for item, own in expected.items() if item.role in (Role.BELONGING, Role.THING)]
    for thing in frame.detected(Choice.BELONGING) if regions else ():
        mask = object_mask(thing.probability)
        if share_in(mask, np.any(things, axis=0)) < THRESHOLD:
            owner = max(regions, key=lambda item: share_in(mask, regions[item]))
            hints[ClipObject(Role.BELONGING, owner=owner)] = Hint(thing.probability, reach=around(mask))
    return hints


def distractor_hints(frame: FrameState, expected: MapsByObject, resting: Sequence[Mask]) -> Hints:
    """For the neighbors that stay out, as one object. Subjects that are *resting* now (h,w) are not among them."""
    staying = [*resting, *(object_mask(probability) for item, probability in expected.items() if item.owner)]
    neighbors = [
        thing.probability
        for thing in frame.detected(Choice.NEIGHBOR)
        if all(share_in(object_mask(thing.probability), mask) < THRESHOLD for mask in staying)
    ]
    if not neighbors:
        return {}
    item = next((own for own in expected if own.role is Role.DISTRACTOR), ClipObject(Role.DISTRACTOR))
    together = np.max(neighbors, axis=0)
    return {item: Hint(less_certain(together) if item.memory else together, reach=around(object_mask(together)))}
