"""What the second network is told about each object of a key frame without prompts."""

from collections.abc import Sequence

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.association import Masks, around, lacks_parts, share_in
from gsanet.segment.engine.follower import Hint, Hints, MapsByObject
from gsanet.segment.engine.objects import ClipObject, Role
from gsanet.segment.motion.frames import Choice, FrameState
from gsanet.utils.masks import THRESHOLD, distance_to, large_components, object_mask
from gsanet.video.images.io import Mask


def subject_hint(frame: FrameState, item: ClipObject, region: Mask) -> Hint:
    """What was found and chosen in the *region* (h,w) of a subject. The other subjects are its background."""
    evidence = frame.evidence
    if evidence is not None and item.role is Role.LIVING:
        region = _drop_pieces_larger_than_subject(
            region, object_mask(frame.get_found()), object_mask(evidence.subjects)
        )
    found = frame.get_found() * region
    if evidence is not None and item.role is Role.THING:
        # The weights for subjects know only people and animals as whole. Of a thing, they drop the parts that rest.
        moves_whole = evidence.subjects[region].any() and not lacks_parts(object_mask(evidence.found), found)
        evidence = evidence._replace(found=found, subjects=0 * found) if moves_whole else None
    if evidence is not None:
        evidence = evidence._replace(
            found=evidence.found * region,
            subjects=evidence.subjects * region,
            background=np.maximum(evidence.background, frame.get_found() - found),
        )
    return Hint(less_certain(found) if item.memory else found, evidence, region)


def _drop_pieces_larger_than_subject(region: Mask, found: Mask, detected: Mask) -> Mask:
    """The *region* of a subject without the *found* pieces that lie apart from its detection, and are larger.

    A thrown ball is smaller. The weights for subjects would take a larger piece instead of the subject.
    """
    area = np.count_nonzero(detected & region)
    for piece in large_components(found & region, 0) if area else ():
        if piece.sum() > area and not around(detected)[piece].any():
            region = region & (distance_to(piece) > distance_to(detected))
    return region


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
