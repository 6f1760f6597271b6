"""The pipeline of the default presets: the detector and GSA-Net choose the subjects, and the tracker follows them."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Any

from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.pipeline import Pipeline
from gsanet.segment.engine.second_pass import SecondPass
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.engine.subjects import choose_subjects, with_mask_of
from gsanet.segment.motion.frames import FrameInfo, FrameState, ObjectMaps
from gsanet.segment.motion.large_frames import NETWORK_SIDE
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.prominence import with_prominent_subjects
from gsanet.segment.networks.references import sample_frames
from gsanet.segment.networks.saliency import ProminencePredictor
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip


class TrackingPipeline(Pipeline):
    """Arguments as for :class:`Pipeline`."""

    def __init__(self, networks: Networks, clip: Clip, **arguments: Any) -> None:
        super().__init__(networks, clip, **arguments)
        self._tracker = networks.tracker
        if self.options.free_weights:
            self._predictor = ProminencePredictor(**vars(self._predictor), tracker=self._tracker)

    @property
    def _propagation(self) -> PropagationNetwork | None:
        return self.networks.propagation

    def _follower(self) -> Follower:
        with_ids = self.options.choice is not None
        return SubjectFollower(self._tracker, self.tracker_side, with_ids=with_ids, objects=self._objects)

    def _follow(self, frames: Iterable[FrameState], follower: Follower) -> Iterator[tuple[FrameState, ObjectMaps]]:
        if self.options.online or self.clip.length == 1:
            return super()._follow(frames, follower)
        second = SecondPass(follower, self._tracker)
        return super()._follow(second.read_ahead(frames), second)

    def _choose(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        tracker, refiner = self._tracker, self.networks.image_refiner
        kind = self.options.choice.kind if self.options.choice else None
        if isinstance(refiner, ImageNetwork):
            return (with_mask_of(frame, lambda own: refiner(own.image)) for frame in frames)
        if self.options.free_weights and kind is None:
            return with_prominent_subjects(frames, tracker)
        if self.clip.length == 1 and kind is None:
            frames = (
                with_mask_of(frame, lambda own: tracker.find_prominent(FrameFeatures.of(own, tracker)))
                for frame in frames
            )
        return choose_subjects(frames, tracker, self._lookahead, kind, self._sample)

    def _sample(self, after: FrameInfo, times: Sequence[float]) -> Iterator[FrameState]:
        """The frames at these *times* in seconds *after* one, with what GSA-Net finds. Online, none."""
        last = 0 if self.options.online else (self.clip.length or 0) - 2
        indices = {min(last, after.index + round(seconds * self.clip.fps)) for seconds in times}
        later = sorted(index for index in indices if index > after.index)
        frames = sample_frames(self.clip, later, self.views, self.flow_source, image_side=NETWORK_SIDE, brighten=True)
        with suppress(GsanetError):  # the pipeline reports a damaged frame when it gets there
            for frame in frames:
                frame.saliency = self._predictor.find(frame)
                yield frame
