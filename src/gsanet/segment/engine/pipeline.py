"""The inference pipeline of one clip: frames in, probability maps out.

A :class:`FrameState` passes through all stages of :meth:`Pipeline.run`. Each stage is a generator over the one before
it and fills in its own fields.
"""

from abc import ABC, abstractmethod
from collections.abc import Generator, Iterable, Iterator
from contextlib import closing, nullcontext
from typing import Literal

import numpy as np

from gsanet.flow.dis import DIS_METHODS
from gsanet.segment.backdrop.finder import BackdropFinder, KeyedFrame
from gsanet.segment.engine.cleaning import join_objects, remove_specks
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.live import follow_camera
from gsanet.segment.engine.loop import follow
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.engine.separate_things import SeparateThings
from gsanet.segment.label_images import Ids, label_pixels
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FrameState, ObjectMaps
from gsanet.segment.motion.large_frames import NETWORK_SIDE, reread_images
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.planning import plan_frames, skip_quiet_keyframes
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.saliency import SaliencyPredictor
from gsanet.segment.options import NO_BACKDROP
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.result import FrameResult, list_objects, no_image
from gsanet.segment.settings import SETTINGS
from gsanet.utils.limits import MAX_REFINE_SIDE
from gsanet.utils.masks import object_mask
from gsanet.utils.threads import prefetch
from gsanet.video.clip import Clip, Frame
from gsanet.video.queues import queue_depth
from gsanet.video.writers.formats import LARGE

CLOSE_TIMEOUT = 1.0
"""Seconds that closing a live clip waits for its next frame."""


class Pipeline(ABC):
    """Runs inference on one clip. :meth:`run` yields one result per frame. Subclasses say what the objects are.

    Args:
        batch: frames per forward pass.
        slots: as for :meth:`gsanet.Segmenter.stream`.
        images: whether results have the frames' images. Large images are decoded a second time for it.
        threads: whether to decode ahead and to process several frames in parallel. Without threads, each frame passes
            all stages before the next one is read: for live frames and for profiling.
        wait: whether the frames of a live clip wait for the large networks (:meth:`gsanet.Segmenter.live`).

    Raises:
        GsanetError: an option is invalid.
    """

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
    ) -> None:
        options, runtime = networks.options, networks.gsanet
        assert runtime is not None
        if clip.live:
            options = options.change({"online": True})
        elif options.methods and not options.online and clip.length == 1:
            # A single image has no motion, so every method and direction would give the same view.
            options = options.change({"flow": "none", "flow_weights": None})
        self.networks, self.options, self.clip = networks, options, clip
        self.views = options.views(clip.height, clip.width, runtime.config)
        exact = runtime.precision == "float32"
        self.flow_source = open_flow_source(options, clip, runtime.device, "float32" if exact else "auto")
        self._runtime, self._threads, self._wait = runtime, threads, wait
        self._objects = ObjectManager()
        self._lookahead = 0 if options.online else SETTINGS.lookahead
        self.tracker_side = options.refine_size or min(max(self.views[0].size), MAX_REFINE_SIDE)
        """Size of the tracker's input (:meth:`Tracker.encode`)."""
        self._interval = options.keyframe_interval if options.sparse else 1
        self._skips = bool(options.refine) and options.sparse and not options.online
        """Whether quiet scenes get fewer key frames."""
        is_large = clip.height * clip.width > LARGE and not clip.live
        self._reread_images = is_large and images
        """Whether results get their images from a second decoder."""
        self._image_side: int | None = None
        if is_large or not (images or options.choice or options.refine):
            reads_images = options.refine or options.choice or options.backdrop != NO_BACKDROP
            self._image_side = NETWORK_SIDE if reads_images else 0
        self._queue_size = max(1, min(2 * batch, queue_depth("decoded", clip)))
        self._predictor = SaliencyPredictor(
            runtime,
            self.views,
            wait=options.sparse and not (clip.live or self._skips),
            slots=bool(slots) and slots != "keyframes",
            keyframe_slots=bool(slots),
            batch=batch,
            # All threads work on the newest frame of a live clip.
            workers=1 if clip.live or not threads else runtime.workers,
        )

    @property
    def _propagation(self) -> PropagationNetwork | None:
        """Segments the frames between key frames. Without it, maps are warped along the flow."""
        return None

    @abstractmethod
    def _follower(self) -> Follower:
        """Gives the maps of the key frames."""

    def _choose(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Adds the subjects to the saliency of the key frames."""
        return iter(frames)

    def _follow(self, frames: Iterable[FrameState], follower: Follower) -> Iterator[tuple[FrameState, ObjectMaps]]:
        """All *frames* with the maps of their objects."""
        return follow(frames, follower, self.options, self._propagation)

    def _prepare(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Adds what GSA-Net needs beside the frame and its flow."""
        return iter(frames)

    def run(self) -> Generator[FrameResult, None, None]:
        """Yields the results in frame order. Closing this generator stops all threads and closes the clip."""
        linker = FlowLinker(lookahead=False)
        with closing(self._segment(linker)) as frames:
            yield from self._results(frames, linker)

    def _segment(self, linker: FlowLinker) -> Generator[FrameState, None, None]:
        """All frames with their maps."""
        options, follower = self.options, self._follower()
        if self._wait:
            states = self._find(self.clip, linker, self._image_side, skips=self._skips)
            if self._threads and options.refine and not self.clip.live:
                states = prefetch(states, queue_depth("found", self.clip))
            with closing(states):
                yield from self._finish(self._follow(self._choose(states), follower))
        else:
            states, may_wait = self._plan(self.clip, linker, self._image_side), self._wait is None
            live = follow_camera(states, self._find_subjects, follower, options, self._propagation, may_wait=may_wait)
            with closing(states), closing(live):
                yield from self._finish(live)

    def find(self, frames: Iterable[Frame]) -> Generator[FrameState, None, None]:
        """What GSA-Net finds in the key frames of consecutive *frames*. Frames have images."""
        return self._find(frames, FlowLinker(lookahead=False), image_side=None)

    def _plan(
        self, frames: Iterable[Frame], linker: FlowLinker, image_side: int | None
    ) -> Generator[FrameState, None, None]:
        """The *frames* with their links. The regular key frames are marked."""
        # Maps that are warped need exact flow, but a camera cannot wait for it.
        lazy = self.options.flow in DIS_METHODS and (self._propagation is not None or not self._wait)
        brighten = bool(self.options.refine)
        states = compute_flow(
            frames, self.views, self.flow_source, linker, image_side=image_side, brighten=brighten, lazy=lazy
        )
        if self._threads:
            states = prefetch(states, self._queue_size, CLOSE_TIMEOUT if self.clip.live else None)
        with closing(states):
            yield from plan_frames(states, self._interval, online=self.options.online)

    def _find(
        self, frames: Iterable[Frame], linker: FlowLinker, image_side: int | None, skips: bool = False
    ) -> Generator[FrameState, None, None]:
        with closing(self._plan(frames, linker, image_side)) as planned:
            states = self._prepare(planned)
            if skips:
                change = SETTINGS.quiet * (1 - self.options.keyframe_overlap)
                longest = SETTINGS.longest_skip * self._interval
                states = skip_quiet_keyframes(states, self._predictor.find, change, longest)
            with closing(self._predictor.predict_frames(states)) as found:  # first, because it reads `planned`
                yield from found

    def _find_subjects(self, keyframes: Iterable[FrameState]) -> Iterator[FrameState]:
        return self._choose(self._predictor.predict_frames(self._prepare(keyframes)))

    def _results(self, frames: Iterable[FrameState], linker: FlowLinker) -> Iterator[FrameResult]:
        """One result for each frame and for each of its duplicates."""
        shot = -1
        options, separate = self.options, SeparateThings(self._objects)
        takes_any_kind = options.choice is None or options.choice.kind is None
        finder = BackdropFinder(
            options.backdrop, options.threshold, is_photo=self.clip.length == 1, adds_things=takes_any_kind
        )
        with reread_images(self.clip) if self._reread_images else nullcontext() as reread:
            for frame in frames:
                if frame.link is None:
                    shot += -1 if frame.info.index in linker.after_flash else 1
                    finder.start_shot()
                    separate.start_shot()
                assert frame.render_flow is not None
                probability = frame.get_probability()
                if self.options.clean:
                    probability = remove_specks(probability, self.options.threshold)
                keyed = KeyedFrame(probability)
                if frame.info.image is not None:
                    keyed = finder.key(frame.info.image, probability, frame.info.alpha)
                maps = frame.maps
                if options.choice and keyed.backdrop:
                    maps = separate.add_to(maps, object_mask(keyed.probability))
                ids: Ids | None = None
                for info in (frame.info, *frame.duplicates):
                    kept = info.image if self._image_side is None else None
                    image = reread(info) if reread else kept
                    result = FrameResult(
                        info.index,
                        info.time,
                        info.name,
                        no_image if image is None else image,
                        keyed.probability,
                        frame.render_flow,
                        frame.slots,
                        size=info.size,
                        shot=shot,
                        threshold=self.options.threshold,
                        predicted_iou=keyed.corrected_iou(frame.predicted_iou),
                        backdrop=keyed.backdrop,
                        backdrop_choice=NO_BACKDROP,
                        source_alpha=info.alpha,
                    )
                    if self.options.choice:
                        ids = label_pixels(result.mask, maps) if ids is None else ids
                        result.ids, result.objects = ids.copy(), list_objects(ids)
                    yield result

    def _finish(self, followed: Iterable[tuple[FrameState, ObjectMaps]]) -> Iterator[FrameState]:
        """Sets the final map of each frame, and those of its objects if the options ask for IDs."""
        for frame, maps in followed:
            frame.maps = maps if self.options.choice else {}
            frame.render_flow = frame.get_inputs().flow_renderer(self.views[0])
            frame.finish(join_objects([*maps.values()]) if maps else np.zeros(self.views[0].size, np.float32))
            yield frame
