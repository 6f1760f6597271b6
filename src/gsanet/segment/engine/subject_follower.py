"""Follows the subjects of a clip without prompts."""

from collections.abc import Sequence
from typing import Any

import numpy as np

from gsanet.data.prompts import less_certain
from gsanet.segment.engine.evidence import touching_or_moving
from gsanet.segment.engine.follower import CropPrediction, ObjectFollower
from gsanet.segment.engine.objects import ClipObject, ObjectManager, ObjectState
from gsanet.segment.engine.subjects import lacks_parts
from gsanet.segment.motion.evidence_maps import NO_EVIDENCE, EvidenceMaps
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.networks.mask_network import INPUT_SIDE, SecondNetwork
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import distance_to, iou_at_least, object_mask
from gsanet.utils.timing import timed
from gsanet.utils.types import Maps, ProbMap
from gsanet.video.resize import resize


class SubjectFollower(ObjectFollower):
    """Adds the foreground to the *objects*, and follows it. When the subjects change, its memory starts anew."""

    def __init__(self, objects: ObjectManager, network: SecondNetwork, input_side: int = INPUT_SIDE) -> None:
        self._foreground = objects.add(ObjectState.FOREGROUND)
        super().__init__(objects, network, input_side)

    def start_shot(self) -> None:
        super().start_shot()
        self._erased: Sequence[Any] = ()
        """The memory that the last key frame has erased. The frames before this one still show its object."""
        self._missed_since: float | None = None
        """Time of the first of the key frames in a row whose mask shows something else than what was found."""

    @timed("refine")
    def step(self, frame: FrameState, last: Maps) -> Maps:
        if frame.found is None:
            return self._segment_keyframe(frame, last)
        self._erased = ()
        found = resize(frame.found, (last.shape[1], last.shape[2]))
        self._remember_previews(frame)
        if self._foreground.memory:
            maps = self._segment_with_memory(frame, last, found)
            if self._has_missed(frame, maps[0]):
                return self._restart(frame, found)
            if len(frame.previews) == 1:  # it had no memory, and its errors would pass on to this frame
                self._remember_previews(frame)
            return maps
        if object_mask(found).any():
            return self._restart(frame, found)
        frame.predicted_iou = 1.0  # the shot has no object yet
        return np.zeros_like(last)

    def _remember_previews(self, frame: FrameState) -> None:
        """Segments the next key frames of a shot's first frame, so that this one has a memory, too."""
        last_maps = self._last_maps
        for later in reversed(frame.previews[: SETTINGS.previews]):
            if later.found is not None and object_mask(later.found).any():
                shown = less_certain(later.found) if self._foreground.memory else later.found
                later.probability = self._segment_keyframe(later, shown[None], certain=later.found[None])[0]
                self._last_maps = last_maps

    def _segment_with_memory(self, frame: FrameState, last: Maps, found: ProbMap) -> Maps:
        """Segments a key frame with the memory. After the subject has left, only the memory can bring it back."""
        is_same = iou_at_least(object_mask(last[0]), object_mask(found), SETTINGS.same_object)
        is_stranger = frame.link is not None and not is_same and not frame.has_subjects
        if is_stranger:  # the weights for subjects would trust what was found more than the memory
            frame.evidence = None
        has_left = is_stranger and not object_mask(last).any()
        certain = np.float32(0.5) * (last + found) if is_same else None
        return self._segment_keyframe(frame, last if has_left else less_certain(found)[None], certain)

    def _finish_keyframe(self, frame: FrameState, segmented: CropPrediction) -> Maps:
        """Drops the pieces of the room that only the second network has separated from the subjects."""
        crop, (probability,) = segmented.crop, segmented.maps
        if frame.shows_room and crop.evidence is not None:
            kept = touching_or_moving(probability, crop.take(crop.evidence.subjects), crop.take(crop.evidence.changed))
            if (loose := object_mask(probability) & ~kept).any():
                probability[distance_to(loose) < distance_to(kept)] = 0
        return super()._finish_keyframe(frame, segmented)

    def _restart(self, frame: FrameState, found: ProbMap) -> Maps:
        """Erases the memory, and segments what was *found* (h,w)."""
        erased = self._foreground.memory.before(frame.info.index)
        self.start_shot()
        for later in frame.previews:  # their masks were the memory, and would mislead the propagation network
            later.probability = None
        maps = self._segment_keyframe(frame, found[None])
        self._erased = erased
        return maps

    def _has_missed(self, frame: FrameState, probability: ProbMap) -> bool:
        """Whether the memory leads away from the subjects: it shows something else, or lacks a part of them."""
        assert frame.found is not None
        mask = object_mask(resize(probability, (frame.found.shape[0], frame.found.shape[1])))
        if frame.subjects is not None and lacks_parts(mask, frame.subjects):
            return True
        found = object_mask(frame.found)
        if (mask & found).sum() >= SETTINGS.covered * found.sum():
            self._missed_since = None
        elif self._missed_since is None:
            self._missed_since = frame.info.time
        return self._missed_since is not None and frame.info.time - self._missed_since >= SETTINGS.patience

    def _evidence(self, frame: FrameState) -> EvidenceMaps | None:
        return frame.evidence if frame.is_keyframe else NO_EVIDENCE

    def _read_memory(self, item: ClipObject, index: int) -> list[Any]:
        return [*self._erased, *item.memory.read(index)]
