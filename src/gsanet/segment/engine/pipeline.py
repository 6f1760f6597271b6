"""The inference pipeline of one clip: frames in, probability maps out.

A :class:`FrameState` passes through all stages of :meth:`Pipeline.run`. Each stage is a generator over the one before
it and fills in its own fields.
"""

from abc import ABC, abstractmethod
from collections.abc import Container, Generator, Iterable, Iterator
from contextlib import closing, nullcontext
from dataclasses import replace
from functools import partial
from typing import Literal, TypeAlias

import numpy as np

from gsanet.flow.dis import DIS_METHODS
from gsanet.runtime.allocator import give_back_freed_memory
from gsanet.segment.engine.cleaning import join_objects, without_specks
from gsanet.segment.engine.flicker import remove_flicker
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.frame_results import frame_results
from gsanet.segment.engine.live import Waiting, follow_camera
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FrameInfo, FrameState, ObjectMaps
from gsanet.segment.motion.keyframes import WINDOW, window_length
from gsanet.segment.motion.large_frames import NETWORK_SIDE, frames_from, reread_images
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.planning import plan_frames
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.saliency import SaliencyFunction, SaliencyPredictor
from gsanet.segment.options import NO_BACKDROP, Options
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.limits import MAX_REFINE_SIDE
from gsanet.utils.threads import prefetch
from gsanet.video.clip import Clip, Frame
from gsanet.video.color.yuv import Pixels
from gsanet.video.queues import queue_depth
from gsanet.video.writers.formats import LARGE

CLOSE_TIMEOUT = 1.0
"""Seconds that closing a live clip waits for its next frame."""

_USUAL_FPS = 30
"""The frame rate for which the presets have their intervals."""

_TRIM_INTERVAL = 8
"""Large frames leave gaps in the heap. These return to the system after this many frames."""

Followed: TypeAlias = Generator[tuple[FrameState, ObjectMaps], None, None]
"""Frames with the maps of their objects."""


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
        saliency: SaliencyFunction | None = None,
        resume: ResumePoint | None = None,
    ) -> None:
        options, runtime = networks.options, networks.gsanet
        if clip.live:
            options = options.change({"online": True})
            if not wait and "flow_size" not in options.given:
                options = options.change({"flow_size": SETTINGS.camera_flow_size})
        elif options.methods and not options.online and clip.length == 1:
            # A single image has no motion, so every method and direction would give the same view.
            options = options.change({"flow": "none", "flow_weights": None})
        self.networks, self.options, self.clip = networks, options, clip
        self.views = options.views(clip.height, clip.width, networks.config)
        precision = "float32" if runtime is None or runtime.precision == "float32" else "auto"
        self.flow_source = open_flow_source(options, clip, runtime.device if runtime else "cpu", precision)
        self._threads, self._wait, self.resume = threads, wait, resume
        self._start = resume.last.index if resume else 0
        self._has_all_slots = bool(slots) and slots != "keyframes"
        self._used_ids = [resume.highest_id] if resume else []
        self._with_ids = bool(options.choice or self._given_frames)
        self.tracker_side = options.refine_size or min(max(self.views[0].size), MAX_REFINE_SIDE)
        """Size of the tracker's input (:meth:`Tracker.encode`)."""
        self._interval = _regular_interval(options, clip)
        is_large = clip.height * clip.width > LARGE and not clip.live
        self._reread_images = is_large and images
        """Whether results get their images from a second decoder."""
        self._image_side: int | None = None
        if is_large or not (images or self._with_ids or options.refine):
            reads_images = options.refine or self._with_ids or options.backdrop != NO_BACKDROP
            self._image_side = NETWORK_SIDE if reads_images else 0
        self._queue_size = max(1, min(2 * batch, queue_depth("decoded", clip)))
        self._saliency = saliency or self._open_saliency(batch, slots)

    def _open_saliency(self, batch: int, slots: bool | Literal["keyframes"]) -> SaliencyPredictor | SaliencyFunction:
        if (runtime := self.networks.gsanet) is None:
            if self._has_all_slots:
                raise GsanetError("this model has no GSA-Net, and so no slot maps: use the model lite for them")
            return SaliencyFunction(partial(self.networks.find_saliency, view=self.views[0]))
        return SaliencyPredictor(
            runtime,
            self.views,
            wait=self.options.sparse and not (self.clip.live or self.options.refine),
            slots=self._has_all_slots,
            keyframe_slots=bool(slots),
            batch=batch,
            # All threads work on the newest frame of a live clip.
            workers=1 if self.clip.live or not self._threads else runtime.workers,
        )

    @property
    def _propagation(self) -> PropagationNetwork | None:
        """Segments the frames between key frames. Without it, maps are warped along the flow."""
        return None

    @property
    def _link_side(self) -> int | None:
        """As for :func:`compute_flow`. Fine links tell similar objects apart where they cross."""
        if self._propagation and not self._wait:
            return SETTINGS.camera_link_side
        if self._with_ids:
            return self.flow_source.size
        return self.flow_source.size // 2 if self.options.is_fast else None

    def _follow_camera(self, frames: Iterable[FrameState]) -> Followed:
        """Like :meth:`_follow`, with the key frames in another thread."""
        waiting = Waiting.FILES if self._wait is None else Waiting.SHOTS
        find, fps = self._find_subjects, float(self.clip.fps)
        return follow_camera(frames, find, self._follower(), self.options, self._propagation, fps, waiting)

    def _find_subjects(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Adds to the key frames what the follower needs."""
        return self._find(frames)

    @abstractmethod
    def _follower(self) -> Follower:
        """Gives the maps of the key frames."""

    @abstractmethod
    def _follow(self, frames: Iterable[FrameState]) -> Followed:
        """All *frames* with the maps of their objects."""

    def run(self) -> Generator[FrameResult, None, None]:
        """Yields the results in frame order. Closing this generator stops all threads and closes the clip."""
        with closing(self._segment(FlowLinker(lookahead=False))) as frames:
            yield from self._results(frames)

    def find(self, frames: Iterable[Frame]) -> Generator[FrameState, None, None]:
        """Consecutive *frames*, with the saliency of the regular key frames."""
        return self._find(self._link(frames, FlowLinker(lookahead=False)))

    def _find(self, frames: Iterable[FrameState]) -> Generator[FrameState, None, None]:
        return self._saliency.predict_frames(frames)

    def _segment(self, linker: FlowLinker) -> Generator[FrameState, None, None]:
        """The frames with their final maps, and with those of their objects if the results have IDs."""
        linker.shot = self.resume.last.shot if self.resume else 0
        linked = self._link(frames_from(self.clip, self._start), linker)
        followed = self._follow(linked) if self._wait else self._follow_camera(linked)
        with closing(linked), closing(followed):
            for frame, maps in followed:
                frame.maps = maps if self._with_ids else {}
                frame.render_flow = frame.get_inputs().flow_renderer(self.views[0])
                objects = [*maps.values()] or [np.zeros(self.views[0].size, np.float32)]
                frame.finish(np.max(objects, axis=0) if frame.is_given else join_objects(objects))
                if frame.info.index % _TRIM_INTERVAL == 0 and window_length(frame) < WINDOW:
                    give_back_freed_memory()
                yield frame

    def _link(self, frames: Iterable[Frame], linker: FlowLinker) -> Generator[FrameState, None, None]:
        """The *frames* with their links and shots. The regular key frames are marked."""
        states = compute_flow(
            frames,
            self.views,
            self.flow_source,
            linker,
            image_side=self._image_side,
            brighten=bool(self.options.refine),
            # Maps that are warped need exact flow, but a camera cannot wait for it.
            lazy=self.options.flow in DIS_METHODS and (self._propagation is not None or not self._wait),
            link_side=self._link_side,
            distinct=self._given_frames,
        )
        if self._threads:
            states = prefetch(states, self._queue_size, CLOSE_TIMEOUT if self.clip.live else None)
        with closing(states):
            yield from plan_frames(states, self._interval, online=self.options.online)

    def _clean(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Removes specks, and what flickers. That needs later frames. Without the tracker, smoothing does this job."""
        options = self.options
        cleaned = (replace(frame, probability=without_specks(frame, options.threshold)) for frame in frames)
        if options.online or not options.refine:
            return cleaned
        radius = min(WINDOW // 2, round(SETTINGS.lookahead / 3 * float(self.clip.fps)))
        return remove_flicker(cleaned, radius, options.threshold)

    def _results(self, frames: Iterable[FrameState]) -> Iterator[FrameResult]:
        frames = self._clean(frames) if self.options.clean else frames
        with (
            reread_images(self.clip, self._start) if self._reread_images else nullcontext(self._kept_image) as image_of
        ):
            yield from frame_results(
                frames,
                self.networks,
                self._used_ids,
                image_of,
                with_ids=self._with_ids,
                is_photo=self.clip.length == 1,
                is_live=self.clip.live,
                resumed=self.resume.last if self.resume else None,
            )

    def _kept_image(self, info: FrameInfo) -> Pixels | None:
        return info.image if self._image_side is None else None


def _regular_interval(options: Options, clip: Clip) -> int:
    """Frames from one regular key frame to the next. Unless the user sets it, a high frame rate adds no key frames."""
    if not options.sparse:
        return 1
    factor = 1 if "keyframe_interval" in options.given else max(1, round(clip.fps / _USUAL_FPS))
    return min(WINDOW, factor * options.keyframe_interval)
