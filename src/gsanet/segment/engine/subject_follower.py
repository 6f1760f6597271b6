"""Follows the subjects of a clip without prompts, each as an object of its own (docs/engine.md)."""

from collections.abc import Callable, Sequence

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.association import (
    Masks,
    around,
    associate,
    divide_frame,
    only_hands,
    share_in,
    unknown_objects,
)
from gsanet.segment.engine.follower import Hint, MapsByObject, ObjectFollower, Predictions, compete
from gsanet.segment.engine.objects import ClipObject, ObjectManager, Role
from gsanet.segment.label_images import Ids, visible_ids
from gsanet.segment.motion.frames import Keyframe, ObjectMaps
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.tracker import (
    INPUT_SIDE,
    MARGIN,
    EncodedCrop,
    FrameFeatures,
    ScoredMap,
    Tracker,
    box_around,
)
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, distance_to, fill_holes, iou_at_least, large_components, object_mask
from gsanet.utils.timing import timed
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize


class SubjectFollower(ObjectFollower):
    """Adds what is chosen in the key frames to the objects, and follows each one while it is visible.

    Args:
        with_ids: whether each subject has its own map in the results. Otherwise, all share ID 1.
        objects: the list of the clip, if it has objects or IDs already.
        gsanet_chooses: as for :class:`ObjectFollower`.
    """

    def __init__(
        self,
        network: Tracker,
        input_side: int = INPUT_SIDE,
        *,
        with_ids: bool = False,
        objects: ObjectManager | None = None,
        gsanet_chooses: bool = False,
    ) -> None:
        super().__init__(objects or ObjectManager(), network, input_side, gsanet_chooses=gsanet_chooses)
        self._with_ids = with_ids
        self._last_found = 0.0
        """Time of the last key frame in which a subject was found."""

    def start_shot(self, frame: Keyframe) -> ObjectMaps:
        for item in self._objects:
            self._objects.retire(item)
        if frame.stored_mask is not None:
            self._restore(frame, frame.stored_mask)
        return self.step(frame)

    def _restore(self, frame: Keyframe, ids: Ids) -> None:
        """Continues the objects that a stopped run has stored for this *frame*, by their *ids* (H,W)."""
        features = FrameFeatures.of(frame, self._network)
        box = box_around([(ids > 0).astype(np.float32)], (), features.size, MARGIN)
        for id in visible_ids(ids):
            item, crop = self._objects.restore(id), features.crop(box, self.input_side)
            item.probability, item.last_seen = (ids == id).astype(np.float32), frame.info.time
            # A frame does not read its own entry of the memory.
            item.memory.add(frame.info.index - 1, self._network.remember(crop, crop.take(item.probability)))
        self._last_found = frame.info.time

    @timed("refine")
    def step(self, frame: Keyframe) -> ObjectMaps:
        maps = self._segment_keyframe(frame)
        self._identify(frame, maps)
        return self._by_id(maps)

    @timed("refine")
    def track(self, frame: Keyframe, accept: Callable[[ObjectMaps], bool]) -> ObjectMaps | None:
        """Like :meth:`step` with the tracker alone. None, and no change, if an object is lost or *accept* refuses."""
        expected = {item: frame.from_keyframe(item.probability) for item in self._objects}
        hints = {item: Hint.from_map(item, probability) for item, probability in expected.items()}
        if not hints or any(hint.is_lost for hint in hints.values()):
            return None
        segmented = self._segment(frame, hints, certain=np.stack([*expected.values()]))
        if not accept(self._by_id(self._finish(frame, segmented))):
            return None
        for item in self._objects:
            item.last_seen = self._last_found = frame.info.time
        return self._by_id(self._finish_keyframe(frame, segmented))

    def _segment_keyframe(self, frame: Keyframe) -> MapsByObject:
        """The map of each object in a key frame."""
        found = frame.get_foreground()
        expected = {item: frame.from_keyframe(resize(item.probability, found.shape[:2])) for item in self._objects}
        if not (expected or object_mask(found).any()):
            frame.predicted_iou = 1.0  # the shot has no object yet
            return {}
        regions: Masks = {}

        def predict(crop: EncodedCrop) -> Predictions:
            nonlocal regions
            objects, regions = self._predict_keyframe(frame, crop, expected)
            return objects

        known, certain = _plan_crop(frame, expected)
        is_wide = not any(item.memory for item in expected)
        segmented = self._segment_around(frame, known, predict, certain, is_wide=is_wide)
        self._end_objects(frame, segmented.objects, regions)
        for item, prediction in segmented.objects.items():
            if item not in expected and object_mask(prediction.probability).any():
                self._objects.add(item).last_seen = frame.info.time
        followed = {item: segmented.objects[item] for item in self._objects if item in segmented.objects}
        return self._finish_keyframe(frame, segmented._replace(objects=followed))

    def _predict_keyframe(
        self, frame: Keyframe, crop: EncodedCrop, expected: MapsByObject
    ) -> tuple[Predictions, Masks]:
        """Segments the followed objects and the new ones. Also returns the region of each subject that was found."""
        foreground, detections = object_mask(frame.get_foreground()), frame.detections
        subjects = {item: object_mask(probability) for item, probability in expected.items()}
        recalled: Predictions = {}
        is_unclear = len(detections) > 1 or not _follows_flow([*subjects.values()], foreground)
        if is_unclear and not self._gsanet_chooses:  # the memory says who is where
            known = {item: Hint(less_certain(expected[item])) for item in subjects if item.memory}
            recalled = self._predict(frame, crop, known)
            maps = compete({item: prediction.probability for item, prediction in recalled.items()})
            subjects |= {item: object_mask(crop.paste(part, foreground.shape[:2])) for item, part in maps.items()}
        seeds = associate(subjects, detections, foreground)
        takes_all = self._gsanet_chooses or not any(item.memory for item in subjects)
        if takes_all or (not seeds and self._are_gone(recalled, frame.info.time)):  # rule "waiting"
            seeds |= unknown_objects(seeds, foreground)
        regions = divide_frame(seeds)
        hints = {
            item: _subject_hint(frame, item, region)
            for item, region in regions.items()
            if frame.subjects is not None or item not in recalled
        }
        hints |= {item: Hint(expected[item]) for item in subjects if item not in regions and item not in recalled}
        objects = recalled | self._predict(frame, crop, hints)
        if frame.subjects is not None:
            difference = None if frame.frame_difference is None else crop.take(frame.frame_difference)
            for item, region in regions.items():
                detected = crop.take(frame.subjects * region)
                objects[item] = _drop_loose_pieces(objects[item], detected, difference)
        for item, prediction in recalled.items():
            if objects[item].iou:  # the mask of a subject gets a low score if it leaves out other subjects
                objects[item] = objects[item]._replace(iou=max(prediction.iou, objects[item].iou))
        return objects, regions

    def _are_gone(self, recalled: Predictions, time: float) -> bool:
        """Whether an unknown object may follow the *recalled* subjects. A person or an animal may only be hidden."""
        may_stay = any(found.iou >= SETTINGS.certain or item.role is Role.LIVING for item, found in recalled.items())
        return not may_stay or time - self._last_found >= SETTINGS.searched

    def _end_objects(self, frame: Keyframe, objects: Predictions, regions: Masks) -> None:
        """Hides the *objects* that were not found, if they are unsure. Stops following those that are gone.

        While no subject is found, the search for all objects goes on.
        GSA-Net loses a resting product as soon as a hand moves, so hands end no unknown object.
        """
        time = frame.info.time
        ends_unknown = regions and not only_hands(thing.probability for thing in frame.detections if thing.is_living)
        self._last_found = time if regions else self._last_found
        for item in self._objects:
            if item in objects and item not in regions:
                minimum = SETTINGS.min_score if item.role is Role.UNKNOWN else SETTINGS.certain
                if objects[item].iou < minimum:  # rule "unsure object"
                    objects[item] = objects[item].hidden()
            if ends_unknown and item.role is Role.UNKNOWN and item not in regions:  # rule "retired unknown"
                self._objects.retire(item)  # only GSA-Net has spoken for it
            elif not regions or (item in objects and object_mask(objects[item].probability).any()):
                item.last_seen = time
            elif time - item.last_seen >= SETTINGS.searched:
                self._objects.retire(item)

    def _identify(self, frame: Keyframe, maps: MapsByObject) -> None:
        """Gives IDs to the new subjects in the *maps* of a key frame, the largest one first."""
        if not self._with_ids:
            return
        time, masks = frame.info.time, {item: object_mask(probability) for item, probability in maps.items()}
        for item in sorted(masks, key=lambda item: -np.count_nonzero(masks[item])):
            if masks[item].any() and (not item.id or time - item.arrived <= SETTINGS.searched):
                view = Appearance.of(frame.image, _without_belongings(frame, masks[item]), self._network)
                self._objects.identify(item, view, time)

    def _result_id(self, item: ClipObject) -> int:
        return item.id if self._with_ids else 1


def _subject_hint(frame: Keyframe, item: ClipObject, region: Mask) -> Hint:
    """What was found and chosen in the *region* (h,w) of a subject.

    A thing does not get the detector's map, which would leave out a hand or a person that it has missed.
    The interior of that map is set to 1. The decoder opens real gaps, but would keep a false one at a print.
    """
    found, detected = frame.get_foreground() * region, None
    if frame.subjects is not None:
        detected = frame.subjects * (region & (item.role is not Role.THING))  # rule "withheld detection"
        outside = ~fill_holes(object_mask(detected))
        detected = np.maximum(detected, region & ~around(outside))  # rule "filled interior"
        found = np.maximum(found, detected)
    return Hint(less_certain(found) if item.memory else found, detected, region)


def _drop_loose_pieces(found: ScoredMap, detected: ProbMap, difference: ProbMap | None) -> ScoredMap:
    """Drops the pieces that lie apart from the *detected* subject, unless they may be thrown. All maps are of one crop.

    A thrown ball shows in the frame *difference*.
    """
    mask, kept = object_mask(found.probability), object_mask(detected)
    if not kept.any():
        return found
    for piece in large_components(mask | kept, 0):
        rests = difference is not None and 1 - difference[piece].mean() >= SETTINGS.still  # rule "resting piece"
        if kept[piece].any() or not rests:
            kept |= piece
    if not (loose := mask & ~kept).any():
        return found
    return found._replace(probability=found.probability * (distance_to(loose) >= distance_to(kept)))


def _without_belongings(frame: Keyframe, mask: Mask) -> Mask:
    """The part of a subject's *mask* (h,w) that its detection shows, if it has one. Belongings change between shots."""
    things = [resize(thing.probability, mask.shape[:2]) for thing in frame.detections]
    detected = mask & np.any([object_mask(probability) for probability in things], axis=0)
    return detected if share_in(mask, detected) >= SETTINGS.same_object else mask


def _follows_flow(expected: Sequence[Mask], foreground: Mask) -> bool:
    """Whether a single subject is *expected*, and is the *foreground*. All masks are (h,w)."""
    return len(expected) == 1 and bool(foreground.any()) and iou_at_least(expected[0], foreground, SETTINGS.same_object)


def _plan_crop(frame: Keyframe, expected: MapsByObject) -> tuple[list[ProbMap], Maps | None]:
    """The maps that the crop of a key frame covers, and those that are nearly final. The frame may have none."""
    found, foreground = frame.get_foreground(), object_mask(frame.get_foreground())
    known = [found, *(thing.probability for thing in frame.detections)]
    known += [warped for warped in expected.values() if share_in(object_mask(warped), foreground) < THRESHOLD]
    together = np.max([0 * found, *expected.values()], axis=0)
    if iou_at_least(object_mask(together), foreground, SETTINGS.same_object):
        return known, np.stack([np.float32(0.5) * (together + found), *[*expected.values()][1:]])
    return known + [item.probability for item in expected], None  # a part may be missing
