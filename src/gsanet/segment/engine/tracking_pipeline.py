"""The pipeline in which the tracker follows objects: those that a user shows, or else the subjects of each shot."""

from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, suppress
from dataclasses import replace
from functools import cached_property, partial
from itertools import chain, groupby
from math import inf
from typing import Any

import numpy as np

from gsanet.segment.engine.cleaning import finish_frame
from gsanet.segment.engine.first_pass import FirstPass
from gsanet.segment.engine.flicker import remove_flicker
from gsanet.segment.engine.live import Waiting, follow_camera
from gsanet.segment.engine.objects import ClipObject, ObjectManager, Role
from gsanet.segment.engine.pipeline import FrameStream, Pipeline
from gsanet.segment.engine.plan import source_of
from gsanet.segment.engine.prompt_follower import PromptFollower, Prompts
from gsanet.segment.engine.scheduler import KeyframeScheduler
from gsanet.segment.engine.second_pass import SecondPass
from gsanet.segment.engine.shot import Shot, follow, run_shots
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FinishedFrame, FrameInfo, FrameState, Keyframe, ObjectMaps, Reread
from gsanet.segment.motion.keyframes import mark_keyframes
from gsanet.segment.motion.large_frames import NETWORK_SIDE, reread_images
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.references import clip_references, sample_frames
from gsanet.segment.networks.saliency import SaliencyPredictor, StoredSaliency, average_saliency
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import prefetch
from gsanet.video.clip import Clip
from gsanet.video.queues import queue_depth


class TrackingPipeline(Pipeline):
    """Follows the objects of the *prompts* where these hold. Other arguments as for :class:`Pipeline`.

    Args:
        saliency: takes the place of GSA-Net.
        schedules_prompts: whether the user's objects skip regular key frames, too. A small part hardly changes the
            agreement of two masks, so the caller must carry it by other means.
    """

    def __init__(
        self,
        networks: Networks,
        clip: Clip,
        prompts: Prompts | None = None,
        saliency: StoredSaliency | None = None,
        *,
        schedules_prompts: bool = False,
        **arguments: Any,
    ) -> None:
        self._prompts, self._given_frames = prompts, prompts.frames if prompts else ()
        self._schedules_prompts = schedules_prompts
        super().__init__(networks, clip, **arguments)
        self._saliency, self._tracker = saliency or self._open_saliency(), networks.tracker
        self._used_ids += prompts.ids if prompts else ()
        self._objects = ObjectManager(self._used_ids)
        if self.resume and self.plan.separates_subjects:
            self._restore_appearances(self.resume)
        self._prompt_follower: PromptFollower | None = None
        self._last_maps: ObjectMaps = {}
        """Of the user's objects in the last frame. A click in the next frame corrects them."""

    def run(self) -> Generator[FrameResult]:
        with closing(self._frames_with_flow([self.plan.view])) as frames, closing(self._segment(frames)) as segmented:
            yield from self._results(self._until_end(segmented))

    def _segment(self, frames: Iterable[FrameState]) -> Generator[FinishedFrame]:
        if not self._wait:
            with closing(self._follow_camera(self._mark_keyframes(frames))) as followed:
                yield from (finish_frame(frame, self.plan) for frame in followed)
            return
        with reread_images(self._source, self._start) as reread:
            yield from self._follow_sections(self._with_stored_mask(frames), reread)

    def _follow_sections(self, frames: Iterable[FrameState], reread: Reread) -> Generator[FinishedFrame]:
        if (prompts := self._prompts) is None:
            yield from self._follow_subjects(frames, reread)
            return
        for (is_covered, _), group in groupby(frames, lambda frame: prompts.section(frame.info.index)):
            first, rest = next(group), group  # noqa: B031 - the rest follows the first frame
            if not is_covered:
                yield from self._follow_subjects(chain([replace(first, link=None)], rest), reread)
                continue
            with closing(self._follow_prompt(first, rest, prompts)) as followed:
                for frame in followed:
                    self._last_maps = frame.maps
                    yield finish_frame(frame, self.plan, from_user=True)

    def _follow_subjects(self, frames: Iterable[FrameState], reread: Reread) -> Generator[FinishedFrame]:
        """The shots schedule, choose and track in another thread. This one revises, propagates and cleans."""
        plan, saliency = self.plan, self._subject_saliency
        with ExitStack() as stack:
            if plan.schedule is None:  # otherwise, the scheduler chooses the key frames, and runs GSA-Net on them
                frames = stack.enter_context(closing(saliency.predict_frames(self._mark_keyframes(frames))))
            elif self._slots is True:
                frames = stack.enter_context(closing(saliency.predict_frames(frames)))
            intervals = run_shots(frames, partial(self._new_shot, self._follower(), reread), online=plan.online)
            stack.callback(intervals.close)
            if self._threads and not self.clip.live:
                depth = queue_depth("found", self.clip) // (1 if plan.online else plan.interval)
                intervals = stack.enter_context(closing(prefetch(intervals, depth)))
            finished = (finish_frame(frame, plan) for frame in chain.from_iterable(intervals))
            radius = plan.flicker_radius
            yield from finished if radius is None else remove_flicker(finished, radius, plan.threshold)

    def _new_shot(self, follower: SubjectFollower, reread: Reread) -> Shot:
        plan, tracker, find = self.plan, self._tracker, self._subject_saliency.find
        return Shot(
            SecondPass(tracker, plan.tracker_side, gsanet_chooses=plan.gsanet_chooses)
            if plan.second_pass
            else follower,
            plan,
            self.networks.propagation,
            scheduler=KeyframeScheduler(follower, find, plan.interval, plan.schedule) if plan.schedule else None,
            choice=self._new_choice(),
            # FFmpeg never frees the buffers of the most frames that have waited.
            first_pass=FirstPass(follower, tracker, long_start=not plan.keeps_images) if plan.second_pass else None,
            prepare=self._prepare,
            reread=reread if plan.schedule and not plan.keeps_images and self._image_side is None else None,
        )

    def _follower(self) -> SubjectFollower:
        side, with_ids, chooses = self.plan.tracker_side, self.plan.separates_subjects, self.plan.gsanet_chooses
        return SubjectFollower(self._tracker, side, with_ids=with_ids, objects=self._objects, gsanet_chooses=chooses)

    def _new_choice(self) -> SubjectChoice | None:
        """None if GSA-Net or a network for photographs takes the place of the detector."""
        if self.plan.gsanet_chooses or self.networks.photo_network:
            return None
        return SubjectChoice(self._tracker, self.plan, self._sample)

    def _prepare(self, frame: Keyframe) -> None:
        """Completes the saliency of a key frame."""
        if network := self.networks.photo_network:
            average_saliency(frame, network)

    def _sample(self, after: FrameInfo, times: Sequence[float]) -> Iterator[Keyframe]:
        """The frames at these *times* in seconds *after* one, with what GSA-Net finds."""
        source = source_of(self.networks, self.clip, has_prompts=False)  # also for the shots without prompts
        last = (source.length or 0) - 2
        indices = {min(last, after.index + round(seconds * self.clip.fps)) for seconds in times}
        later = sorted(index for index in indices if index > after.index)
        views = [self.plan.view]
        frames = sample_frames(source, later, views, self.flow_source, image_side=NETWORK_SIDE, brighten=True)
        with suppress(GsanetError):  # the pipeline reports a damaged frame when it gets there
            for frame in map(FrameState.as_keyframe, frames):
                frame.saliency = self._saliency.find(frame)
                yield frame

    def _follow_prompt(self, first: FrameState, rest: Iterable[FrameState], prompts: Prompts) -> FrameStream:
        """Applies the prompt of the *first* frame, and follows its objects. Without a prompt, there are none yet."""
        if (index := first.info.index) not in prompts.frames:
            yield from self._with_maps(chain([first], rest), {})
            return
        maps: ObjectMaps = {}
        if self._prompt_follower and prompts.has_clicks(index):
            maps = self._prompt_follower.step_from(first, self._last_maps)
        maps = prompts.apply(first, maps)
        first = first.as_keyframe(link=None, is_given=True, predicted_iou=1.0)
        if not (maps and prompts.is_followed(index)):
            yield from self._with_maps(chain([first], rest), maps)
            return
        first.saliency = self._saliency.find(first)
        self._prompt_follower = PromptFollower([*maps], self._tracker, prompts.memory(first), self.plan.tracker_side)
        frames, plan, network = chain([first], rest), self.plan, self.networks.propagation
        if plan.schedule and self._schedules_prompts:
            scheduler = partial(KeyframeScheduler, None, self._saliency.find, plan.interval, plan.schedule)
            yield from follow(frames, self._prompt_follower, plan, network, scheduler)
            return
        with closing(self._saliency.predict_frames(self._mark_keyframes(frames))) as found:
            yield from follow(found, self._prompt_follower, plan, network)

    def _with_maps(self, frames: Iterable[FrameState], maps: ObjectMaps) -> Iterator[FrameState]:
        """Gives all *frames* the same *maps*. GSA-Net runs only for slot maps."""
        frames = (replace(frame, maps=maps) for frame in frames)
        return self._saliency.predict_frames(frames) if self._slots is True else frames

    def _follow_camera(self, frames: Iterable[FrameState]) -> FrameStream:
        """Gives all *frames* their maps. The key frames are segmented in another thread."""
        waiting = Waiting.FILES if self._wait is None else Waiting.SHOTS
        find, fps = self._find_subjects, float(self.clip.fps)
        return follow_camera(frames, find, self._follower(), self.plan, self.networks.propagation, fps, waiting)

    def _find_subjects(self, frames: Iterable[Keyframe]) -> Iterator[Keyframe]:
        choice = None
        for frame in self._saliency.predict_frames(frames):
            self._prepare(frame)
            if frame.link is None:
                choice = self._new_choice()
            if choice:
                choice.vote(frame)
                choice.choose(frame)
            yield frame

    def keyframes(self) -> Iterator[Keyframe]:
        """The regular key frames, with their saliency. Training reads them."""
        frames = self._mark_keyframes(self._frames_with_flow([self.plan.view]))
        return self._saliency.predict_frames(frame for frame in frames if isinstance(frame, Keyframe))

    def _mark_keyframes(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        return mark_keyframes(frames, self.plan.interval, online=self.plan.online)

    def _open_saliency(self) -> SaliencyPredictor:
        features = self.networks.detector_features if self.networks.shares_encoder else None
        return SaliencyPredictor(self._runtime, self.plan.view, self._slots, self._workers, features)

    @cached_property
    def _subject_saliency(self) -> SaliencyPredictor | StoredSaliency:
        """Finds the subjects. With some models, reference frames show GSA-Net what else is in the clip."""
        saliency, plan = self._saliency, self.plan
        votes = self.networks.uses_references and plan.kind is None and not plan.online
        if not votes or isinstance(saliency, StoredSaliency):
            return saliency
        references = clip_references(self._runtime, [plan.view], self._source, self.flow_source)
        return replace(saliency, references=references[plan.view])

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
                yield frame.as_keyframe(stored_mask=last.mask.astype(np.uint16) if last.ids is None else last.ids)
            else:
                yield frame

    def _until_end(self, frames: Iterable[FinishedFrame]) -> Iterator[FinishedFrame]:
        """The *frames* of the clip, without the later ones of its source."""
        last = inf if self._source is self.clip else (self.clip.length or 0) - 1
        for frame in frames:
            if frame.info.index <= last:
                yield frame
            if frame.info.index >= last:
                return
