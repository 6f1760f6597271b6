"""The inference pipeline of one clip: frames in, probability maps out.

A :class:`FrameState` passes through all stages of :meth:`Pipeline.run`. Each stage is a generator over the one before
it and fills in its own fields.
"""

from collections.abc import Generator, Iterable, Iterator, Sequence
from contextlib import ExitStack, closing, nullcontext, suppress
from dataclasses import replace
from functools import cached_property, reduce

import numpy as np

from gsanet.flow.dis import DIS_METHODS
from gsanet.runtime.interface import Runtime
from gsanet.segment.backdrop.finder import BackdropFinder, KeyedFrame
from gsanet.segment.engine.cleaning import remove_specks
from gsanet.segment.engine.follower import Follower, add_maps
from gsanet.segment.engine.frame_by_frame import FrameByFrame
from gsanet.segment.engine.live import follow_camera
from gsanet.segment.engine.loop import follow
from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.engine.separate_things import SeparateThings
from gsanet.segment.engine.smoothing import LOOKAHEAD, smooth_over_time
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.engine.subjects import choose_subjects, with_mask_of
from gsanet.segment.label_images import Ids, label_pixels
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FrameInfo, FrameState, ObjectMaps
from gsanet.segment.motion.large_frames import NETWORK_SIDE, reread_images
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.planning import plan_frames, skip_quiet_keyframes
from gsanet.segment.networks.finder import FramePredictor
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.load import (
    ImageRefiner,
    load_free_network,
    load_mask_network,
    load_propagation_network,
    load_refinement_network,
)
from gsanet.segment.networks.prominence import with_prominent_subjects
from gsanet.segment.networks.references import (
    ReferenceBank,
    assign_references,
    build_reference_bank,
    no_references,
    sample_frames,
)
from gsanet.segment.networks.second_network import FrameFeatures, SecondNetwork
from gsanet.segment.options import NO_BACKDROP, Options
from gsanet.segment.result import FrameResult, list_objects, no_image
from gsanet.segment.settings import SETTINGS
from gsanet.utils.errors import GsanetError
from gsanet.utils.limits import MAX_REFINE_SIDE
from gsanet.utils.masks import object_mask
from gsanet.utils.threads import prefetch
from gsanet.video.clip import Clip, Frame
from gsanet.video.queues import queue_depth
from gsanet.video.resize import limited_size, resize
from gsanet.video.writers.formats import LARGE

CLOSE_TIMEOUT = 1.0
"""Seconds that closing a live clip waits for its next frame."""


class Pipeline:
    """Runs inference on one clip. :meth:`run` yields one result per frame.

    Args:
        batch: frames per forward pass.
        slots: whether results have slot maps.
        images: whether results have the frames' images. Large images are decoded a second time for it.
        threads: whether to decode ahead and to process several frames in parallel. Without threads, each frame passes
            all stages before the next one is read: for live frames and for profiling.
        wait: whether the frames of a live clip wait for the large networks (:meth:`gsanet.Segmenter.live`).

    Raises:
        GsanetError: an option is invalid.
    """

    def __init__(
        self,
        runtime: Runtime,
        clip: Clip,
        options: Options,
        *,
        batch: int = 1,
        slots: bool = False,
        images: bool = True,
        threads: bool = True,
        wait: bool | None = True,
    ) -> None:
        if clip.live:
            options = options.change({"online": True})
        elif options.methods and not options.online and clip.length == 1:
            # A single image has no motion, so every method and direction would give the same view.
            options = options.change({"flow": "none", "flow_weights": None})
        self.options, self.clip = options, clip
        self.views = options.views(clip.height, clip.width, runtime.config)
        exact = runtime.precision == "float32"
        self.flow_source = open_flow_source(options, clip, runtime.device, "float32" if exact else "auto")
        self._runtime, self._threads, self._wait = runtime, threads, wait
        self._objects = ObjectManager()
        self._lookahead = 0 if options.online else SETTINGS.lookahead
        pixels = clip.height * clip.width
        self.device = runtime.device
        self._refiner = (
            load_refinement_network(options.refine, self.device, options.refine_size) if options.refine else None
        )
        self._network = self._following_network()
        self._propagation = load_propagation_network(self._network, options.matting)
        self.refiner_side = options.refine_size or min(max(self.views[0].size), MAX_REFINE_SIDE)
        """Size of the second network's input (:meth:`SecondNetwork.encode`)."""
        self._interval = options.keyframe_interval if options.sparse else 1
        self._skips = bool(self._refiner) and options.sparse and not options.online
        """Whether quiet scenes get fewer key frames."""
        is_large = pixels > LARGE and not clip.live
        self._reread_images = is_large and images
        """Whether results get their images from a second decoder."""
        self._image_side: int | None = None
        if is_large or not (images or options.choice or self._refiner):
            reads_images = self._refiner or options.choice or options.backdrop != NO_BACKDROP
            self._image_side = NETWORK_SIDE if reads_images else 0
        self._queue_size = max(1, min(2 * batch, queue_depth("decoded", clip)))
        self._predictor = FramePredictor(
            runtime,
            self.views,
            wait=options.sparse and not (clip.live or self._skips),
            slots=slots,
            batch=batch,
            # All threads work on the newest frame of a live clip.
            workers=1 if clip.live or not threads else runtime.workers,
            instead=load_free_network(self.device, options.refine_size) if options.free_weights else None,
        )

    def _following_network(self) -> SecondNetwork | None:
        """The network that follows the objects. In a video, one for photographs only helps to choose them."""
        if isinstance(self._refiner, ImageNetwork) and self.clip.length != 1:
            return load_mask_network(device=self.device)
        return None if isinstance(self._refiner, ImageRefiner) else self._refiner

    def run(self) -> Generator[FrameResult, None, None]:
        """Yields the results in frame order. Closing this generator stops all threads and closes the clip."""
        options, follower = self.options, self._follower()
        smooths = options.smooth and not self._refiner
        linker = FlowLinker(lookahead=smooths and not options.online)
        with ExitStack() as stack:
            if self._wait:
                states = self._find(self.clip, linker, self._image_side, skips=self._skips)
                if self._threads and self._refiner and not self.clip.live:
                    states = prefetch(states, queue_depth("found", self.clip))
                chosen = self._choose(stack.enter_context(closing(states)))
                frames = self._finish(follow(chosen, follower, options, self._propagation))
            else:
                states = stack.enter_context(closing(self._plan(self.clip, linker, self._image_side)))
                live = follow_camera(
                    states, self._find_subjects, follower, options, self._propagation, may_wait=self._wait is None
                )
                frames = self._finish(stack.enter_context(closing(live)))
            if smooths:
                size = limited_size((self.clip.height, self.clip.width), self.flow_source.size)
                frames = smooth_over_time(frames, size, 0 if options.online else LOOKAHEAD)
            if options.choice and self._network is None:
                frames = self._with_objects(frames)
            yield from self._results(frames, linker)

    def find(self, frames: Iterable[Frame]) -> Generator[FrameState, None, None]:
        """What the first network finds in the key frames of consecutive *frames*. Frames have images."""
        return self._find(frames, FlowLinker(lookahead=False), image_side=None)

    def _plan(
        self, frames: Iterable[Frame], linker: FlowLinker, image_side: int | None
    ) -> Generator[FrameState, None, None]:
        """The *frames* with their links. The regular key frames are marked."""
        # Maps that are warped need exact flow, but a camera cannot wait for it.
        lazy = self.options.flow in DIS_METHODS and (self._propagation is not None or not self._wait)
        brighten = bool(self._refiner)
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
            states = assign_references(planned, self.references)
            if skips:
                change = SETTINGS.quiet * (1 - self.options.keyframe_overlap)
                longest = SETTINGS.longest_skip * self._interval
                states = skip_quiet_keyframes(states, self._predictor.find, change, longest)
            with closing(self._predictor.predict_frames(states)) as found:  # first, because it reads `planned`
                yield from found

    def _find_subjects(self, keyframes: Iterable[FrameState]) -> Iterator[FrameState]:
        return self._choose(self._predictor.predict_frames(assign_references(keyframes, self.references)))

    @cached_property
    def references(self) -> ReferenceBank:
        """Frames of the clip that show the first network what else is in it. Beside a second one, they gain nothing."""
        if self._refiner:
            return no_references(self.views)
        count, encode = self._runtime.config.references, self._runtime.encode_references
        return build_reference_bank(self.clip, self.views, self.flow_source, count, encode, self.options.online)

    def _sample(self, after: FrameInfo, times: Sequence[float]) -> Iterator[FrameState]:
        """The frames at these *times* in seconds *after* one, with what the first network finds. Online, none."""
        last = 0 if self.options.online else (self.clip.length or 0) - 2
        indices = {min(last, after.index + round(seconds * self.clip.fps)) for seconds in times}
        later = sorted(index for index in indices if index > after.index)
        frames = sample_frames(self.clip, later, self.views, self.flow_source, image_side=NETWORK_SIDE, brighten=True)
        with suppress(GsanetError):  # the pipeline reports a damaged frame when it gets there
            for frame in frames:
                frame.references = self.references(frame)
                frame.found = self._predictor.find(frame)
                yield frame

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

    def _choose(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Adds the subjects to what the first network has found."""
        network, refiner = self._network, self._refiner
        kind = self.options.choice.kind if self.options.choice else None
        if network is None:
            return iter(frames)
        if isinstance(refiner, ImageNetwork):
            return (with_mask_of(frame, lambda own: refiner(own.image)) for frame in frames)
        if self.options.free_weights and kind is None:
            return with_prominent_subjects(frames, network)
        if self.clip.length == 1 and kind is None:
            frames = (
                with_mask_of(frame, lambda own: network.find_prominent(FrameFeatures.of(own, network)))
                for frame in frames
            )
        return choose_subjects(frames, network, self._lookahead, kind, self._sample)

    def _follower(self) -> Follower:
        if self._network is not None:
            with_ids = self.options.choice is not None
            return SubjectFollower(self._network, self.refiner_side, with_ids=with_ids, objects=self._objects)
        return FrameByFrame(self._predictor.find, self._refiner if isinstance(self._refiner, ImageRefiner) else None)

    def _finish(self, followed: Iterable[tuple[FrameState, ObjectMaps]]) -> Iterator[FrameState]:
        """Sets the final map of each frame, and those of its objects if the options ask for IDs."""
        for frame, maps in followed:
            frame.maps = maps if self.options.choice else {}
            frame.render_flow = frame.get_inputs().flow_renderer(self.views[0])
            frame.finish(reduce(add_maps, maps.values()) if maps else np.zeros(self.views[0].size, np.float32))
            yield frame

    def _with_objects(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Follows the objects in the final maps of a model that cannot follow any. These maps stay as they are."""
        network, size = load_mask_network(device=self.device), self.views[0].size
        frames = (replace(frame, found=resize(frame.get_probability(), size)) for frame in frames)
        frames = plan_frames(frames, self.options.keyframe_interval)
        follower = SubjectFollower(network, self.refiner_side, with_ids=True, objects=self._objects)
        chosen = choose_subjects(frames, network, self._lookahead)
        propagation = load_propagation_network(network, self.options.matting)
        for frame, maps in follow(chosen, follower, self.options, propagation):
            yield replace(frame, maps=maps, predicted_iou=None)
