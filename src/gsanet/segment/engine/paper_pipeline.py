"""The pipeline of the paper: the map of GSA-Net is the result. It serves ``plain`` and ``--refine none``."""

from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import replace

from gsanet.segment.engine.cleaning import Cleaner, finish_frame
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.frame_by_frame import FrameByFrame
from gsanet.segment.engine.pipeline import FrameStream, Pipeline
from gsanet.segment.engine.shot import Shot, follow, run_shots
from gsanet.segment.engine.smoothing import LOOKAHEAD, smooth_over_time
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.motion.planning import plan_frames
from gsanet.segment.networks.references import (
    assign_references,
)
from gsanet.video.resize import limited_size, resize


class PaperPipeline(Pipeline):
    """GSA-Net sees reference frames, and its maps may be smoothed. A network for single images replaces both."""

    def _segment(self, frames: Iterable[FrameState]) -> FrameStream:
        plan = self.plan
        with closing(self._follow(frames) if self._wait else self._follow_camera(frames)) as followed:
            frames = (finish_frame(frame, plan) for frame in followed)
            if plan.smooths:
                size = limited_size((self.clip.height, self.clip.width), self.flow_source.size)
                frames = smooth_over_time(frames, size, 0 if plan.online else LOOKAHEAD)
            if plan.separates_subjects:
                frames = self._with_objects(frames)
            yield from run_shots(frames, lambda: Cleaner(plan), online=plan.flicker_radius is None)

    def _follower(self) -> Follower:
        return FrameByFrame(self._saliency.find, self.networks.image_refiner)

    def _find(self, frames: Iterable[FrameState]) -> FrameStream:
        if not self.plan.refines:
            frames = assign_references(frames, self._references)
        return self._saliency.predict_frames(frames)

    def _follow(self, frames: Iterable[FrameState]) -> FrameStream:
        with closing(self._find(frames)) as found:
            yield from follow(found, self._follower(), self.plan, None)

    def _with_objects(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Gives IDs to the objects in the final maps, with the tracker. These maps stay as they are."""
        tracker, size = self.networks.tracker, self.plan.views[0].size
        frames = (replace(frame, saliency=resize(frame.get_probability(), size)) for frame in frames)
        frames = plan_frames(frames, self.plan.id_interval)
        follower = SubjectFollower(tracker, self.plan.tracker_side, with_ids=True)

        def new_shot() -> Shot:
            return Shot(follower, self.plan, self.networks.propagation, choice=SubjectChoice(tracker, self.plan))

        for interval in run_shots(frames, new_shot, online=self.plan.online):
            yield from (replace(frame, predicted_iou=None) for frame in interval)
