"""The pipeline in which the tracker follows objects: those that a user shows, or else the subjects of each shot."""

from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from itertools import chain, groupby
from typing import Any

import numpy as np

from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.loop import follow
from gsanet.segment.engine.objects import ClipObject, ObjectManager, Role
from gsanet.segment.engine.pipeline import Followed, Pipeline
from gsanet.segment.engine.prompt_follower import PromptFollower, Prompts
from gsanet.segment.engine.scheduler import KeyframeScheduler
from gsanet.segment.engine.second_pass import SecondPass
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.engine.subjects import choose_subjects
from gsanet.segment.motion.frames import FrameInfo, FrameState, ObjectMaps, Reread
from gsanet.segment.motion.keyframes import WINDOW, window_length
from gsanet.segment.motion.large_frames import NETWORK_SIDE, reread_images
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.references import sample_frames
from gsanet.segment.networks.saliency import with_mask_of
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import prefetch
from gsanet.video.clip import Clip
from gsanet.video.color.yuv import YuvImage
from gsanet.video.queues import queue_depth


class TrackingPipeline(Pipeline):
    """Follows the objects of the *prompts* where these hold. Other arguments as for :class:`Pipeline`."""

    def __init__(self, networks: Networks, clip: Clip, prompts: Prompts | None = None, **arguments: Any) -> None:
        self._prompts, self._given_frames = prompts, prompts.frames if prompts else ()
        super().__init__(networks, clip, **arguments)
        self._tracker = networks.tracker
        self._used_ids += prompts.ids if prompts else ()
        self._objects = ObjectManager(self._used_ids)
        if self.resume and self.options.choice:
            self._restore_appearances(self.resume)
        self._prompt_follower: PromptFollower | None = None
        self._last_maps: ObjectMaps = {}
        """Of the user's objects in the last frame. A click in the next frame corrects them."""

    @property
    def _propagation(self) -> PropagationNetwork | None:
        return self.networks.propagation

    def _follower(self) -> SubjectFollower:
        with_ids = self.options.choice is not None
        return SubjectFollower(self._tracker, self.tracker_side, with_ids=with_ids, objects=self._objects)

    def _follow(self, frames: Iterable[FrameState]) -> Followed:
        with reread_images(self.clip, self._start) as reread:
            yield from self._follow_sections(self._with_stored_mask(frames), reread)

    def _follow_sections(self, frames: Iterable[FrameState], reread: Reread) -> Followed:
        if (prompts := self._prompts) is None:
            yield from self._follow_subjects(frames, reread)
            return
        for (is_covered, _), group in groupby(frames, lambda frame: prompts.section(frame.info.index)):
            first, rest = next(group), group  # noqa: B031 - the rest follows the first frame
            if not is_covered:
                yield from self._follow_subjects(chain([replace(first, link=None)], rest), reread)
                continue
            for frame, maps in self._follow_prompt(first, rest, prompts):
                frame.from_user, self._last_maps = True, maps
                yield frame, maps

    def _follow_subjects(self, frames: Iterable[FrameState], reread: Reread) -> Followed:
        found, follower = self._schedule(frames, self._follower())
        with ExitStack() as stack:
            stack.enter_context(closing(found))
            # The preset fast has no matting network, and spends that memory to decode each frame once.
            keeps_images = self.options.is_fast and SETTINGS.lookahead * self.clip.fps <= WINDOW
            chosen = self._choose(found if keeps_images else self._release_images(found, reread))
            if not self.options.online and self.clip.length != 1:
                # FFmpeg never frees the buffers of the most frames that have waited.
                follower = SecondPass(follower, self._tracker, long_start=not keeps_images)
                chosen = follower.read_ahead(chosen)
            if self._threads and not self.clip.live:  # key frames in one thread, and propagation in this one
                chosen = stack.enter_context(closing(prefetch(chosen, queue_depth("found", self.clip))))
            yield from follow(chosen, follower, self.options, self._propagation)

    def _release_images(self, frames: Iterable[FrameState], reread: Reread) -> Iterator[FrameState]:
        """Lets large frames wait without their images, if these need no costly conversion of colors."""
        for frame in frames:
            is_large = window_length(frame) < WINDOW and self._image_side is None
            if frame.is_skipped and is_large and isinstance(frame.pixels, YuvImage):
                frame.release_image(reread)
            yield frame

    def _schedule(
        self, frames: Iterable[FrameState], follower: SubjectFollower
    ) -> tuple[Generator[FrameState, None, None], Follower]:
        """The *frames* with their final key frames, and the follower for them. Online, all regular ones stay."""
        if self.options.online or not self.options.sparse:
            return self._find(frames), follower
        longest, factor = SETTINGS.longest_skip, SETTINGS.fast_tolerance if self.options.is_fast else 1
        if self._propagation and "keyframe_interval" not in self.options.given:
            longest = max(1, round(factor * SETTINGS.longest_distance * float(self.clip.fps) / self._interval))
        tolerance = (1 - self.options.keyframe_overlap) * factor
        first = 1 if self._with_ids else 2  # objects may cross while the subjects of a shot are chosen
        scheduler = KeyframeScheduler(
            follower,
            self._saliency.find,
            self._interval,
            longest,
            tolerance,
            first,
            factor * SETTINGS.longest_choice,
            large_area=1 if self.options.kind is None else SETTINGS.large_area,
        )
        return scheduler.schedule(self._find(frames) if self._has_all_slots else frames), scheduler

    def _restore_appearances(self, resume: ResumePoint) -> None:
        """Lets the objects of a stopped run get their IDs again when they return. Those of the user are no subjects."""
        for id, view in resume.views.items():
            if view.from_user:
                continue
            (frame,) = self.clip.frames_at([view.index])
            appearance = Appearance.of(frame.image, np.asarray(view.ids == id), self._tracker)
            self._objects.retire(ClipObject(Role.THING, id, appearance=appearance))

    def _with_stored_mask(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Gives the last frame of a stopped run its mask."""
        last = self.resume and self.resume.last
        for frame in frames:
            if last and frame.info.index == last.index:
                frame.stored_mask = last.mask.astype(np.uint16) if last.ids is None else last.ids
            yield frame

    def _follow_prompt(self, first: FrameState, rest: Iterable[FrameState], prompts: Prompts) -> Followed:
        """Applies the prompt of the *first* frame, and follows its objects. Without a prompt, there are none yet."""
        index, maps = first.info.index, {}
        if index in prompts.frames:
            if self._prompt_follower and prompts.has_clicks(index):
                maps = self._prompt_follower.step_from(first, self._last_maps)
            maps = prompts.apply(first, maps)
            first = replace(first, link=None, is_keyframe=True, is_given=True, predicted_iou=1.0)
        if not (maps and prompts.is_followed(index)):
            finished = (replace(frame, is_keyframe=False) for frame in chain([first], rest))
            yield from ((frame, maps) for frame in self._find(finished))  # for the slot maps
            return
        first.saliency = self._saliency.find(first)
        self._prompt_follower = PromptFollower([*maps], self._tracker, prompts.memory(first), self.tracker_side)
        # All regular key frames stay. A small part that the user has corrected would hardly change the agreement.
        with closing(self._find(chain([first], rest))) as found:
            yield from follow(found, self._prompt_follower, self.options, self._propagation)

    def _find_subjects(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        return self._choose(self._find(frames))

    def _choose(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Adds the subjects to the saliency of the key frames."""
        if choice := self.networks.choice:
            return choice(frames)
        if self.clip.length == 1 and self.options.kind is None:
            frames = (with_mask_of(frame, self.networks.find_prominent) for frame in frames)
        lookahead = 0 if self.options.online else SETTINGS.lookahead
        return choose_subjects(
            frames, self._tracker, lookahead, self.options.kind, self._sample, only_things=self.networks.free_weights
        )

    def _sample(self, after: FrameInfo, times: Sequence[float]) -> Iterator[FrameState]:
        """The frames at these *times* in seconds *after* one, with what GSA-Net finds. Online, none."""
        last = 0 if self.options.online else (self.clip.length or 0) - 2
        times = times[::2] if self.options.is_fast else times
        indices = {min(last, after.index + round(seconds * self.clip.fps)) for seconds in times}
        later = sorted(index for index in indices if index > after.index)
        frames = sample_frames(self.clip, later, self.views, self.flow_source, image_side=NETWORK_SIDE, brighten=True)
        with suppress(GsanetError):  # the pipeline reports a damaged frame when it gets there
            for frame in frames:
                frame.saliency = self._saliency.find(frame)
                yield frame
