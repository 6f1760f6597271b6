"""Decides when the next key frame comes, and which networks it needs (docs/engine.md).

The flow carries the masks of a key frame to the next one. While the tracker confirms them, the distance grows.
The tests of change run on regular key frames, and at once where the flow fails, as in a time lapse or a fade.
"""

from collections import deque
from collections.abc import Callable, Iterable

import cv2
import numpy as np

from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import AccumulatedFlow, photometric_similarity
from gsanet.segment.engine.association import around, share_in
from gsanet.segment.engine.plan import Schedule
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.motion.frames import FrameState, Keyframe, ObjectMaps
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.color.brightness import brightness_table
from gsanet.video.resize import resize


class KeyframeScheduler:
    """Skips the regular key frames of one shot that the tracker does not need.

    Args:
        follower: may confirm a key frame, which saves the call of *find*.
        find: runs GSA-Net, or reads a stored map.
        interval: frames from one regular key frame to the next.
    """

    def __init__(
        self, follower: SubjectFollower | None, find: Callable[[Keyframe], ProbMap], interval: int, limits: Schedule
    ) -> None:
        self._follower, self._find, self._interval, self._limits = follower, find, interval, limits
        self._max_error = SETTINGS.disagreement * limits.tolerance
        self._max_change = SETTINGS.new_area * limits.tolerance
        self._max_uncertain = SETTINGS.uncertain_area * limits.tolerance
        self._max_lost = SETTINGS.lost_flow * limits.tolerance
        self._distance = min(limits.first_distance, limits.longest_distance)
        """Intervals from the last key frame to the next one."""
        self._block = -1
        """Number of the interval of the last frame."""
        self._has_agreed = False
        self._pending: deque[int] = deque()
        """The distance of each key frame that waits for the follower, in intervals."""
        self._maps: ObjectMaps = {}
        """Of the last key frame that the follower has segmented."""
        self._foreground = np.zeros((1, 1), np.float32)
        """Map of all objects in the last key frame. Until the follower has segmented it, this is an estimate."""

    def schedule(self, frame: FrameState, flow: AccumulatedFlow | None, *, is_last: bool) -> FrameState:
        """The next *frame*, as a key frame if one is needed. That one is confirmed, or has its saliency.

        Args:
            flow: to the last key frame.
        """
        block, candidate = frame.info.index // self._interval, frame.as_keyframe(to_keyframe=flow)
        is_regular, self._block = block != self._block, block
        if frame.link is None or flow is None:
            self._first_index = self._key_index = frame.info.index
            return self._add_keyframe(candidate)
        if is_regular or is_last or self._is_lost(frame.link.backward):  # rule "lost flow"
            is_needed = self._is_due(candidate, is_last) or self._is_uncertain(flow)  # rule "unreliable flow"
            if is_needed or self._has_new_content(candidate, {}):
                return self._add_keyframe(candidate)
        return frame

    def adapt(self, frame: Keyframe, maps: ObjectMaps) -> None:
        """Doubles the distance if the *maps* of a key frame are as expected, and halves it otherwise."""
        distance = self._pending.popleft()
        agrees = self._error(frame, maps) < self._max_error
        # The first frame of a shot has only its predicted IoU, so the tracker alone cannot confirm the next one.
        self._has_agreed = agrees and frame.link is not None
        self._distance = min(2 * distance, self._limits.longest_distance) if agrees else max(1, distance // 2)
        if not self._pending:
            self._foreground = _union(maps.values(), next(iter(maps.values()), self._foreground).shape)
        self._maps = maps

    def _intervals_until(self, frame: Keyframe) -> int:
        return frame.info.index // self._interval - self._key_index // self._interval

    def _is_due(self, frame: Keyframe, is_last: bool) -> bool:
        """Each shot has at least two key frames, so that the tracker can correct GSA-Net."""
        return self._intervals_until(frame) >= self._distance or (is_last and self._key_index == self._first_index)

    def _is_uncertain(self, flow: AccumulatedFlow) -> bool:
        """Whether the *flow* to the last key frame has lost much. Propagation then loses a hand before the body."""
        return bool(np.mean(flow.confidence < THRESHOLD) > self._max_uncertain * object_mask(self._foreground).mean())

    def _is_lost(self, link: AccumulatedFlow) -> bool:
        """Whether the flow to the previous frame alone is uncertain, around the objects or in the whole frame."""
        if not self._is_uncertain(link):
            return False
        unreliable = link.confidence < THRESHOLD
        objects = object_mask(resize(self._foreground, unreliable.shape[:2]))
        return max(float(unreliable.mean()), share_in(around(objects), unreliable)) > self._max_lost

    def _has_new_content(self, frame: Keyframe, maps: ObjectMaps) -> bool:
        """Whether the flow fails to explain a *frame* by the last key frame, beside the objects and these *maps*."""
        assert frame.to_keyframe is not None
        images, size = [frame.reduced, self._key_image], frame.reduced.shape[:2]
        if (table := brightness_table(images[0])) is not None:
            images = [cv2.LUT(image, table) for image in images]
        changed = photometric_similarity(images[0], images[1], resize_flow(frame.to_keyframe.flow, size)) < THRESHOLD
        before = resize(self._foreground, size)
        objects = object_mask(_union([before, frame.from_keyframe(before), *maps.values()], size))
        area = min(float(object_mask(before).mean()), self._limits.large_area)  # rule "small newcomer"
        return bool(np.mean(changed & ~around(objects)) > self._max_change * area)  # rule "new content"

    def _add_keyframe(self, frame: Keyframe) -> Keyframe:
        """Tries the tracker alone. GSA-Net runs if there is something to decide, and later stages then run, too."""

        def is_expected(maps: ObjectMaps) -> bool:
            return self._error(frame, maps) < self._max_error and not self._has_new_content(frame, maps)

        is_settled = self._has_agreed and not self._pending and frame.info.time < self._next_choice
        if is_settled and self._follower and (maps := self._follower.track(frame, is_expected)):
            frame.first_maps, frame.is_confirmed = maps, True
        else:
            frame.saliency = self._find(frame)
            self._foreground = _union([frame.saliency, frame.from_keyframe(self._foreground)], frame.saliency.shape)
            self._next_choice: float = frame.info.time + self._limits.longest_choice
        self._pending.append(max(1, self._intervals_until(frame)))
        self._key_index, self._key_image = frame.info.index, frame.reduced
        return frame

    def _error(self, frame: Keyframe, maps: ObjectMaps) -> float:
        """One minus the lowest IoU of the *maps* of a key frame: with the last ones, or as predicted.

        The last maps count warped or as they are. The flow drifts while a talker gestures and stays in place.
        """
        ious = [1.0 if frame.predicted_iou is None else frame.predicted_iou]
        if frame.link is None:
            return 1 - ious[0]
        if maps.keys() != self._maps.keys():
            return 1.0
        for id, probability in maps.items():
            last = resize(self._maps[id], probability.shape[:2])
            ious.append(max(_iou(probability, expected) for expected in (last, frame.from_keyframe(last))))
        return 1 - min(ious)


def _iou(first: ProbMap, second: ProbMap) -> float:
    """Of the masks of two maps (h,w). It is 1 if both are empty."""
    mask, other = object_mask(first), object_mask(second)
    return float(1 + (mask & other).sum()) / float(1 + (mask | other).sum())


def _union(maps: Iterable[ProbMap], size: tuple[int, ...]) -> ProbMap:
    """The maximum of *maps* of any size, with *size* (h,w)."""
    return np.max(
        [np.zeros(size, np.float32), *(resize(probability, (size[0], size[1])) for probability in maps)], axis=0
    )
