"""Chooses and follows the subjects of a camera whose room must not show (docs/engine.md).

A clip always has a subject, and later frames can vote on it. A camera may show an empty room for hours.
"""

from collections.abc import Callable
from functools import reduce
from typing import NamedTuple

import numpy as np

from gsanet.flow.warping import color_similarity
from gsanet.segment.engine.association import around, share_in
from gsanet.segment.engine.follower import add_maps
from gsanet.segment.engine.objects import ClipObject, Role
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.motion.frames import DetectedSubject, Keyframe, ObjectMaps
from gsanet.segment.networks.detector import Detection, Kind, find_living
from gsanet.segment.networks.tracker import FrameFeatures, Tracker
from gsanet.segment.object_choice import ObjectChoice
from gsanet.segment.propagation.background import MaskedImage, align_plate, match_exposure
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, iou_at_least, large_components, object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize


class _Snapshot(NamedTuple):
    """A reduced key frame (h,w,3), with all detected people and animals."""

    image: ImageArray
    living: list[Detection]

    @property
    def covered(self) -> ProbMap:
        """Their map (h,w)."""
        return _sum_maps([thing.probability for thing in self.living], self.image.shape[:2])

    def changes_since(self, last: _Snapshot, foreground: ProbMap) -> Mask:
        """The pixels (h,w) that have changed, unless the camera's motion explains it, or somebody has uncovered them.

        Args:
            foreground: map (h,w) of what does not show the camera's motion.
        """
        aligned = align_plate(MaskedImage(last.image, last.covered), CameraTracker(self.image, foreground))
        reliable = _sum_maps(find_living(self.living, self.image.shape[:2]), self.image.shape[:2])
        uncovered = around(object_mask(aligned.probability)) & ~object_mask(reliable)
        return _changed_pixels(self.image, last.image) & _changed_pixels(self.image, aligned.image) & ~uncovered


class PrivateFollower(SubjectFollower):
    """Follows the people and animals near the camera. Without them, it follows what stands out and keeps moving.

    Args:
        find: runs GSA-Net.
        choice: a kind, the largest subject, or all subjects at any distance.
        gsanet_chooses: as for its base class. GSA-Net's map counts only on people, animals and moving things.
    """

    def __init__(
        self,
        network: Tracker,
        input_side: int,
        find: Callable[[Keyframe], ProbMap],
        choice: ObjectChoice | None,
        gsanet_chooses: bool = False,
    ) -> None:
        super().__init__(network, input_side, gsanet_chooses=gsanet_chooses)
        self._find, self._choice, self._kind = find, choice, choice.kind if choice else None

    def start_shot(self, frame: Keyframe) -> ObjectMaps:
        self._last: _Snapshot | None = None
        self._had_motion = False
        self._had_rival = False
        """Whether the largest subject was ever chosen among several."""
        self._largest = 0.0
        """Share of the frame of the largest person or animal so far."""
        self._chosen_at: dict[ClipObject, float] = {}
        return super().start_shot(frame)

    def step(self, frame: Keyframe) -> ObjectMaps:
        time, size = frame.info.time, frame.reduced.shape[:2]
        frame.detections = self._choose(frame)
        frame.foreground = frame.subjects = _sum_maps([subject.probability for subject in frame.detections], size)
        chosen = object_mask(frame.subjects)
        for item in self._objects:
            if time - self._chosen_at[item] > SETTINGS.resting_time:  # rule "timeout"
                self._objects.retire(item)
        maps = super().step(frame)
        for item in self._objects:
            if share_in(object_mask(resize(item.probability, size)), chosen) >= SETTINGS.same_object:
                self._chosen_at[item] = time
        self._chosen_at = {item: self._chosen_at.get(item, time) for item in self._objects}
        return maps

    def _choose(self, frame: Keyframe) -> list[DetectedSubject]:
        size, kind = frame.reduced.shape[:2], self._kind
        things = FrameFeatures.of(frame, self._network).things
        living = [thing for thing in things if thing.kind != Kind.OTHER and thing.score >= SETTINGS.candidate]
        living = [thing._replace(probability=resize(thing.probability, size)) for thing in living]
        now = _Snapshot(frame.reduced, living)
        last, self._last = self._last or now, now
        changed = now.changes_since(last, now.covered)
        followed = [object_mask(resize(item.probability, size)) for item in self._objects if item.role is Role.LIVING]
        living = [thing for thing in living if kind in (None, thing.kind)]
        areas = [object_mask(thing.probability).mean() for thing in living if thing.is_living]
        self._largest = max([self._largest, *areas])
        resting_area = max(SETTINGS.resting_area, self._largest / 2)  # rule "coat"
        living = [thing for thing in living if _is_alive(thing, changed, followed, resting_area)]  # rule "portrait"
        if self._gsanet_chooses and living:
            frame.saliency = self._find(frame)  # it is read twice
        moving = (
            [] if (living and not self._gsanet_chooses) or kind is not None else self._moving_things(frame, now, last)
        )
        # Rule "distance"
        subjects = [DetectedSubject(thing.probability, is_living=True) for thing in self._nearest(living, followed)]
        if self._gsanet_chooses and subjects:
            subjects = _found_parts(resize(self._find(frame), size), subjects)
        # A screen that lights up changes only once.
        if self._had_motion or any(item.role is Role.THING for item in self._objects):  # rule "repeated motion"
            subjects += moving
        self._had_motion = bool(moving)
        if self._choice and self._choice.is_largest:
            # Followed pixels count twice, so that two similar people do not take turns.
            weight = 1 + np.any([np.zeros(size, bool), *followed], axis=0)  # rule "incumbent"
            largest = sorted(subjects, key=lambda subject: float((weight * subject.probability).sum()))[-1:]
            self._had_rival |= len(subjects) > 1
            return [self._without_neighbor(frame, subject) for subject in largest] if self._had_rival else largest
        return subjects

    def _without_neighbor(self, frame: Keyframe, subject: DetectedSubject) -> DetectedSubject:
        """Limits a detection to the followed subject, if it has much more. The detector joins people who touch."""
        size, mask = subject.probability.shape[:2], object_mask(subject.probability)
        for item in self._objects:
            if item.role is Role.LIVING:
                expected = object_mask(resize(frame.from_keyframe(item.probability), size))
                near = around(expected)
                # Rule "joined neighbor"
                if share_in(expected, mask) > THRESHOLD and (mask & ~near).sum() > SETTINGS.near_area * expected.sum():
                    return subject._replace(probability=subject.probability * near)
        return subject

    def _moving_things(self, frame: Keyframe, now: _Snapshot, last: _Snapshot) -> list[DetectedSubject]:
        """The pieces of GSA-Net's map that move. It does not run if nothing has changed."""
        if _changed_pixels(now.image, last.image).mean() < SETTINGS.lost:
            return []
        found = resize(self._find(frame), now.image.shape[:2])
        changed = now.changes_since(last, found)
        pieces = large_components(object_mask(found), SETTINGS.min_component)
        return [DetectedSubject(found * piece, is_living=False) for piece in pieces if _is_moving(piece, changed)]

    def _nearest(self, living: list[Detection], followed: list[Mask]) -> list[Detection]:
        """Leaves out people who are far behind another subject. The detector may have missed a *followed* one.

        The size of an animal does not tell its distance.
        """
        if self._choice and self._choice.is_all:
            return living
        largest = max([0, *(_area(thing.probability) for thing in living), *(int(mask.sum()) for mask in followed)])
        min_area = SETTINGS.near_area * largest
        return [thing for thing in living if thing.kind == Kind.ANIMAL or _area(thing.probability) >= min_area]


def _found_parts(found: ProbMap, subjects: list[DetectedSubject]) -> list[DetectedSubject]:
    """What GSA-Net has *found* (h,w) on each of the *subjects*."""
    parts = (found * around(object_mask(subject.probability)) for subject in subjects)
    return [DetectedSubject(part, is_living=False) for part in parts if object_mask(part).any()]


def _is_moving(mask: Mask, changed: Mask) -> bool:
    """Whether more of a *mask* (h,w) has *changed* than of the rest. Light changes both."""
    return share_in(mask, changed) - share_in(~mask, changed) >= SETTINGS.moving


def _is_alive(thing: Detection, changed: Mask, followed: list[Mask], resting_area: float) -> bool:
    """Whether a detected person or animal is no picture, toy or coat.

    Args:
        resting_area: minimum share of the frame of one that has not moved.
    """
    mask = object_mask(thing.probability)
    is_obvious = thing.is_living and mask.mean() >= resting_area
    is_followed = any(iou_at_least(mask, other, SETTINGS.same_object) for other in followed)
    return bool(is_obvious or is_followed or _is_moving(mask, changed))


def _area(probability: ProbMap) -> int:
    return int(object_mask(probability).sum())


def _changed_pixels(image: ImageArray, other: ImageArray) -> Mask:
    """The pixels (h,w) of two images that differ, after the camera's change of exposure and white balance."""
    return color_similarity(image, match_exposure(other, image)) < THRESHOLD


def _sum_maps(maps: list[ProbMap], size: tuple[int, int]) -> ProbMap:
    return reduce(add_maps, maps, np.zeros(size, np.float32))
