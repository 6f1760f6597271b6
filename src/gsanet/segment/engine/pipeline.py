"""The first and the last stage of every pipeline: frames with their flow, and results."""

from abc import ABC, abstractmethod
from collections.abc import Container, Generator, Iterable, Iterator, Sequence
from contextlib import nullcontext
from typing import Literal

from gsanet.runtime.allocator import give_back_freed_memory
from gsanet.runtime.interface import Runtime
from gsanet.segment.engine.frame_results import frame_results
from gsanet.segment.engine.plan import make_plan, options_for, source_of
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FinishedFrame, FrameInfo, FrameState
from gsanet.segment.motion.keyframes import WINDOW, window_length
from gsanet.segment.motion.large_frames import NETWORK_SIDE, frames_from, reread_images
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import NO_BACKDROP, InputView
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.utils.threads import prefetch
from gsanet.video.clip import Clip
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
        batch: frames per forward pass of GSA-Net alone.
        slots: as for :meth:`gsanet.Segmenter.stream`.
        images: whether results have the frames' images. Large images are decoded a second time for it.
        threads: whether to decode ahead and to process several frames in parallel. Without threads, each frame passes
            all stages before the next one is read: for live frames and for profiling.
        wait: whether the frames of a live clip wait for the large networks (:meth:`gsanet.Segmenter.live`).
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
        resume: ResumePoint | None = None,
    ) -> None:
        self.networks, self.clip, runtime = networks, clip, networks.gsanet
        self._source = source_of(networks, clip, has_prompts=bool(self._given_frames))
        self.options = options_for(networks.options, self._source, waits=bool(wait))
        self.plan = plan = make_plan(networks, clip, has_prompts=bool(self._given_frames), waits=bool(wait))
        precision = "float32" if runtime is None or runtime.precision == "float32" else "auto"
        self.flow_source = open_flow_source(self.options, clip, runtime.device if runtime else "cpu", precision)
        self._batch, self._slots, self._threads, self._wait, self.resume = batch, slots, threads, wait, resume
        self._start = resume.last.index if resume else 0
        self._used_ids = [resume.highest_id] if resume else []
        is_large = clip.height * clip.width > LARGE and not clip.live
        self._reread_images = is_large and images
        """Whether results get their images from a second decoder."""
        self._image_side: int | None = None
        needs_images = plan.with_ids or networks.refines
        if is_large or not (images or needs_images):
            self._image_side = NETWORK_SIDE if needs_images or plan.backdrop != NO_BACKDROP else 0

    @abstractmethod
    def run(self) -> Generator[FrameResult]:
        """Yields the results in frame order. Closing this generator stops all threads and closes the clip."""

    @property
    def _runtime(self) -> Runtime:
        assert self.networks.gsanet is not None, "only a correction runs without GSA-Net"
        return self.networks.gsanet

    @property
    def _workers(self) -> int:
        """Frames on which GSA-Net runs in parallel. All threads work on the newest frame of a live clip."""
        return self._runtime.workers if self._threads and not self.clip.live else 1

    def _frames_with_flow(self, views: Sequence[InputView], *, forward_links: bool = False) -> FrameStream:
        """Decodes the frames, and links them. Each has the images and the flow of the *views*."""
        linker = FlowLinker(lookahead=forward_links)
        linker.shot = self.resume.last.shot if self.resume else 0
        frames = compute_flow(
            frames_from(self._source, self._start),
            views,
            self.flow_source,
            linker,
            image_side=self._image_side,
            brighten=self.networks.refines,
            link_side=self.plan.link_side,
            distinct=self._given_frames,
        )
        if not self._threads:
            return frames
        depth = max(1, min(2 * self._batch, queue_depth("decoded", self.clip)))
        return prefetch(frames, depth, CLOSE_TIMEOUT if self.clip.live else None)

    def _results(self, frames: Iterable[FinishedFrame]) -> Iterator[FrameResult]:
        with (
            reread_images(self.clip, self._start) if self._reread_images else nullcontext(self._kept_image) as image_of
        ):
            yield from frame_results(
                map(_trim_heap, frames),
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


def _trim_heap(frame: FinishedFrame) -> FinishedFrame:
    if frame.info.index % _TRIM_INTERVAL == 0 and window_length(frame) < WINDOW:
        give_back_freed_memory()
    return frame
