"""The inference pipeline of one clip: frames in, probability maps out.

It decodes and links the frames, has a subclass segment them, and turns them into results.
"""

from abc import ABC, abstractmethod
from collections.abc import Container, Generator, Iterable, Iterator
from contextlib import closing, nullcontext
from functools import cached_property
from math import inf
from typing import Literal

from gsanet.runtime.allocator import give_back_freed_memory
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.frame_results import frame_results
from gsanet.segment.engine.live import Waiting, follow_camera
from gsanet.segment.engine.plan import make_plan, options_for, source_of
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FrameInfo, FrameState
from gsanet.segment.motion.keyframes import WINDOW, window_length
from gsanet.segment.motion.large_frames import NETWORK_SIDE, frames_from, reread_images
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.planning import plan_frames
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.references import ReferenceBank, build_reference_bank
from gsanet.segment.networks.saliency import SaliencyPredictor, StoredSaliency
from gsanet.segment.options import NO_BACKDROP
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.utils.threads import prefetch
from gsanet.video.clip import Clip, Frame
from gsanet.video.color.yuv import Pixels
from gsanet.video.queues import queue_depth
from gsanet.video.writers.formats import LARGE

CLOSE_TIMEOUT = 1.0
"""Seconds that closing a live clip waits for its next frame."""

_TRIM_INTERVAL = 8
"""Large frames leave gaps in the heap. These return to the system after this many frames."""

type FrameStream = Generator[FrameState]


class Pipeline(ABC):
    """Runs inference on one clip. :meth:`run` yields one result per frame. Subclasses say what the objects are.

    Args:
        batch: frames per forward pass.
        slots: as for :meth:`gsanet.Segmenter.stream`.
        images: whether results have the frames' images. Large images are decoded a second time for it.
        threads: whether to decode ahead and to process several frames in parallel. Without threads, each frame passes
            all stages before the next one is read: for live frames and for profiling.
        wait: whether the frames of a live clip wait for the large networks (:meth:`gsanet.Segmenter.live`).
        saliency: takes the place of GSA-Net.
        resume: the run starts with the last frame of this stopped run, and continues its shot and its objects.

    Raises:
        GsanetError: an option is invalid.
    """

    _given_frames: Container[int] = ()
    """Indices of the frames with a prompt."""

    def __init__(
        self,
        networks: Networks,
        clip: Clip,
        *,
        batch: int = 1,
        slots: bool | Literal["keyframes"] = False,
        images: bool = True,
        threads: bool = True,
        wait: bool | None = True,
        saliency: StoredSaliency | None = None,
        resume: ResumePoint | None = None,
    ) -> None:
        self.networks, self.clip, runtime = networks, clip, networks.gsanet
        self._source = source_of(networks, clip, has_prompts=bool(self._given_frames))
        self.options = options_for(networks.options, self._source, waits=bool(wait))
        self.plan = plan = make_plan(networks, clip, has_prompts=bool(self._given_frames), waits=bool(wait))
        precision = "float32" if runtime is None or runtime.precision == "float32" else "auto"
        self.flow_source = open_flow_source(self.options, clip, runtime.device if runtime else "cpu", precision)
        self._threads, self._wait, self.resume = threads, wait, resume
        self._start = resume.last.index if resume else 0
        self._has_all_slots = bool(slots) and slots != "keyframes"
        self._used_ids = [resume.highest_id] if resume else []
        is_large = clip.height * clip.width > LARGE and not clip.live
        self._reread_images = is_large and images
        """Whether results get their images from a second decoder."""
        self._image_side: int | None = None
        if is_large or not (images or plan.with_ids or plan.refines):
            reads_images = plan.refines or plan.with_ids or plan.backdrop != NO_BACKDROP
            self._image_side = NETWORK_SIDE if reads_images else 0
        self._queue_size = max(1, min(2 * batch, queue_depth("decoded", clip)))
        self._saliency = saliency or self._open_saliency(batch, slots)

    def _open_saliency(self, batch: int, slots: bool | Literal["keyframes"]) -> SaliencyPredictor:
        runtime = self.networks.gsanet
        assert runtime is not None
        return SaliencyPredictor(
            runtime,
            self.plan.views,
            wait=self.plan.interval > 1 and not (self.clip.live or self.plan.refines),
            slots=self._has_all_slots,
            keyframe_slots=bool(slots),
            batch=batch,
            # All threads work on the newest frame of a live clip.
            workers=1 if self.clip.live or not self._threads else runtime.workers,
            features=self.networks.detector_features if self.networks.shares_encoder else None,
        )

    @property
    def _propagation(self) -> PropagationNetwork | None:
        """Segments the frames between key frames. Without it, maps are warped along the flow."""
        return self.networks.propagation if self.plan.propagates else None

    @cached_property
    def _references(self) -> ReferenceBank:
        """Frames of the clip that show GSA-Net what else is in it."""
        runtime = self.networks.gsanet
        assert runtime is not None
        count, encode = runtime.config.references, runtime.encode_references
        return build_reference_bank(self._source, self.plan.views, self.flow_source, count, encode, self.plan.online)

    def _follow_camera(self, frames: Iterable[FrameState]) -> FrameStream:
        """Gives all *frames* their maps. The key frames are segmented in another thread."""
        waiting = Waiting.FILES if self._wait is None else Waiting.SHOTS
        find, fps = self._find_subjects, float(self.clip.fps)
        return follow_camera(frames, find, self._follower(), self.plan, self._propagation, fps, waiting)

    def _find_subjects(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Adds to the key frames what the follower needs."""
        return self._find(frames)

    @abstractmethod
    def _follower(self) -> Follower:
        """Gives the maps of the key frames."""

    @abstractmethod
    def _segment(self, frames: Iterable[FrameState]) -> FrameStream:
        """All *frames*, finished and clean."""

    def run(self) -> Generator[FrameResult]:
        """Yields the results in frame order. Closing this generator stops all threads and closes the clip."""
        linker = FlowLinker(lookahead=self.plan.smooths and not self.plan.online)
        linker.shot = self.resume.last.shot if self.resume else 0
        with (
            closing(self._link(frames_from(self._source, self._start), linker)) as linked,
            closing(self._segment(linked)) as segmented,
        ):
            yield from self._results(map(_trim_heap, self._until_end(segmented)))

    def _until_end(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """The *frames* of the clip, without the later ones of its source."""
        last = inf if self._source is self.clip else (self.clip.length or 0) - 1
        for frame in frames:
            if frame.info.index <= last:
                yield frame
            if frame.info.index >= last:
                return

    def find(self, frames: Iterable[Frame]) -> FrameStream:
        """Consecutive *frames*, with the saliency of the regular key frames."""
        return self._find(self._link(frames, FlowLinker(lookahead=False)))

    def _find(self, frames: Iterable[FrameState]) -> FrameStream:
        return self._saliency.predict_frames(frames)

    def _link(self, frames: Iterable[Frame], linker: FlowLinker) -> FrameStream:
        """The *frames* with their links and shots. The regular key frames are marked."""
        states = compute_flow(
            frames,
            self.plan.views,
            self.flow_source,
            linker,
            image_side=self._image_side,
            brighten=self.plan.refines,
            link_side=self.plan.link_side,
            distinct=self._given_frames,
        )
        if self._threads:
            states = prefetch(states, self._queue_size, CLOSE_TIMEOUT if self.clip.live else None)
        with closing(states):
            yield from plan_frames(states, self.plan.interval, online=self.plan.online)

    def _results(self, frames: Iterable[FrameState]) -> Iterator[FrameResult]:
        with (
            reread_images(self.clip, self._start) if self._reread_images else nullcontext(self._kept_image) as image_of
        ):
            yield from frame_results(
                frames,
                self.networks,
                self.plan,
                self._used_ids,
                image_of,
                is_photo=self._source.length == 1,
                is_live=self.clip.live,
                resumed=self.resume.last if self.resume else None,
            )

    def _kept_image(self, info: FrameInfo) -> Pixels | None:
        return info.image if self._image_side is None else None


def _trim_heap(frame: FrameState) -> FrameState:
    if frame.info.index % _TRIM_INTERVAL == 0 and window_length(frame) < WINDOW:
        give_back_freed_memory()
    return frame
