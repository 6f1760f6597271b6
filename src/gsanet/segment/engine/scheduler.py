"""Decides when the next key frame comes, and which networks it needs (docs/engine.md).

The flow carries the masks of a key frame to the next one. While the tracker confirms them, the distance grows.
The tests of change run on regular key frames, and at once where the flow fails, as in a time lapse or a fade.
"""

from collections import deque
from collections.abc import Callable, Generator, Iterable
from itertools import chain, pairwise

import cv2
import numpy as np

from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import AccumulatedFlow, photometric_similarity
from gsanet.segment.engine.association import around, share_in
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import THRESHOLD, object_mask
from gsanet.utils.threads import DeferredErrors
from gsanet.utils.types import ProbMap
from gsanet.video.color.brightness import brightness_table
from gsanet.video.resize import resize


class KeyframeScheduler(Follower):
    """Skips the regular key frames that a *follower* does not need. Its frames must come from :meth:`schedule`.

    Both run in one thread, so the key frames do not depend on timing.

    Args:
        find: runs GSA-Net.
        interval: frames from one regular key frame to the next.
        longest: such intervals from one key frame to the next, at most.
        tolerance: scales the errors that need a key frame. Usually, it is one minus the option ``keyframe_overlap``.
        first_distance: intervals between key frames until the follower has segmented the first one of a shot.
        longest_choice: as the setting of this name.
        large_area: likewise. 1 if a small newcomer is no subject beside a large one.
    """

    def __init__(
        self,
        follower: SubjectFollower,
        find: Callable[[FrameState], ProbMap],
        interval: int,
        longest: int,
        tolerance: float,
        first_distance: int = 2,
        longest_choice: float = SETTINGS.longest_choice,
        large_area: float = 1,
    ) -> None:
        self._follower, self._find, self.input_side = follower, find, follower.input_side
        self._interval, self._longest, self._first_distance = interval, longest, first_distance
        self._longest_choice, self._large_area = longest_choice, large_area
        self._max_error = SETTINGS.disagreement * tolerance
        self._max_change = SETTINGS.new_area * tolerance
        self._max_uncertain = SETTINGS.uncertain_area * tolerance
        self._max_lost = SETTINGS.lost_flow * tolerance
        self._pending: deque[tuple[int, int]] = deque()
        """Of each key frame that waits for the follower: the first index of its shot, and its distance in intervals."""
        self._maps: ObjectMaps = {}
        """Of the last key frame that the follower has segmented."""

    def schedule(self, frames: Iterable[FrameState]) -> Generator[FrameState, None, None]:
        """Yields the *frames*. Each remaining key frame is confirmed, or has its saliency."""
        source = DeferredErrors(frames)
        flow: AccumulatedFlow | None = None  # to the last key frame
        for frame, following in pairwise(chain(source, [None])):
            assert frame is not None
            is_last = following is None or following.link is None
            if frame.link is None:
                self._begin_shot(frame)
            else:
                flow = frame.link.backward.then(flow)
                if frame.is_keyframe or is_last or self._is_lost(frame.link.backward):
                    frame.to_keyframe = flow
                    frame.is_keyframe = (
                        self._is_due(frame, is_last) or self._is_uncertain(flow) or self._has_new_content(frame, {})
                    )
            if frame.is_keyframe:
                self._add_keyframe(frame)
                flow = None
            frame.is_skipped = not (frame.is_keyframe or is_last)
            yield frame
        source.raise_deferred()

    def start_shot(self, frame: FrameState) -> ObjectMaps:
        return self._adapt(frame, self._follower.start_shot(frame))

    def step(self, frame: FrameState) -> ObjectMaps:
        return self._adapt(frame, frame.maps if frame.is_confirmed else self._follower.step(frame))

    def segment_between(self, frame: FrameState, expected: ObjectMaps) -> ObjectMaps:
        return self._follower.segment_between(frame, expected)

    def _begin_shot(self, frame: FrameState) -> None:
        self._first_index = self._key_index = frame.info.index
        self._distance = min(self._first_distance, self._longest)
        """Intervals from the last key frame to the next one."""
        self._has_agreed = False
        self._foreground = np.zeros((1, 1), np.float32)
        """Map of all objects in the last key frame. Until the follower has segmented it, this is an estimate."""
        frame.is_keyframe = True

    def _intervals_until(self, frame: FrameState) -> int:
        return frame.info.index // self._interval - self._key_index // self._interval

    def _is_due(self, frame: FrameState, is_last: bool) -> bool:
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

    def _has_new_content(self, frame: FrameState, maps: ObjectMaps) -> bool:
        """Whether the flow fails to explain a *frame* by the last key frame, beside the objects and these *maps*."""
        assert self._key_image is not None and frame.to_keyframe is not None
        images, size = [frame.get_reduced(), self._key_image], frame.get_reduced().shape[:2]
        if (table := brightness_table(images[0])) is not None:
            images = [cv2.LUT(image, table) for image in images]
        changed = photometric_similarity(images[0], images[1], resize_flow(frame.to_keyframe.flow, size)) < THRESHOLD
        before = resize(self._foreground, size)
        objects = object_mask(_union([before, frame.from_keyframe(before), *maps.values()], size))
        area = min(float(object_mask(before).mean()), self._large_area)
        return bool(np.mean(changed & ~around(objects)) > self._max_change * area)

    def _add_keyframe(self, frame: FrameState) -> None:
        """Tries the tracker alone. GSA-Net runs if there is something to decide, and later stages then run, too."""

        def is_expected(maps: ObjectMaps) -> bool:
            return self._error(frame, maps) < self._max_error and not self._has_new_content(frame, maps)

        is_settled = self._has_agreed and not self._pending and frame.info.time < self._next_choice
        if is_settled and (maps := self._follower.track(frame, is_expected)):
            frame.maps, frame.saliency, frame.is_confirmed = maps, None, True
        else:
            frame.saliency = self._find(frame)
            self._foreground = _union([frame.saliency, frame.from_keyframe(self._foreground)], frame.saliency.shape)
            self._next_choice: float = frame.info.time + self._longest_choice
        self._pending.append((self._first_index, max(1, self._intervals_until(frame))))
        self._key_index, self._key_image = frame.info.index, frame.reduced

    def _error(self, frame: FrameState, maps: ObjectMaps) -> float:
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

    def _adapt(self, frame: FrameState, maps: ObjectMaps) -> ObjectMaps:
        """Doubles the distance if the *maps* of a key frame are as expected, and halves it otherwise. Returns them."""
        first_index, distance = self._pending.popleft()
        if first_index == self._first_index:
            # The first frame of a shot has only its predicted IoU, which cannot lengthen the distance.
            agrees = self._error(frame, maps) < self._max_error
            self._has_agreed = agrees and frame.link is not None
            self._distance = min(2 * distance, self._longest) if agrees else max(1, distance // 2)
        if not self._pending:
            self._foreground = _union(maps.values(), next(iter(maps.values()), self._foreground).shape)
        self._maps = maps
        return maps


def _iou(first: ProbMap, second: ProbMap) -> float:
    """Of the masks of two maps (h,w). It is 1 if both are empty."""
    mask, other = object_mask(first), object_mask(second)
    return float(1 + (mask & other).sum()) / float(1 + (mask | other).sum())


def _union(maps: Iterable[ProbMap], size: tuple[int, ...]) -> ProbMap:
    """The maximum of *maps* of any size, with *size* (h,w)."""
    return np.max([np.zeros(size, np.float32), *(resize(own, (size[0], size[1])) for own in maps)], axis=0)
