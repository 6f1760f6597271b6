"""The inference pipeline of one clip: frames in, probability maps out.

A :class:`FrameState` passes through all stages of :meth:`Pipeline.run`. Each stage is a generator over the one before
it and fills in its own fields.
"""

from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager
from functools import cached_property, partial
from typing import TypeAlias

from gsanet.runtime.interface import Runtime, Timer, untimed
from gsanet.segment.engine.cleaning import remove_specks
from gsanet.segment.engine.follower import Follower, ObjectFollower
from gsanet.segment.engine.frame_by_frame import FrameByFrame
from gsanet.segment.engine.loop import follow
from gsanet.segment.engine.settings import SETTINGS
from gsanet.segment.engine.smoothing import LOOKAHEAD, smooth_over_time
from gsanet.segment.engine.subjects import choose_subjects, with_mask_of
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FlowLink, FrameInfo, FrameState
from gsanet.segment.motion.large_frames import NETWORK_SIDE, queue_size, reread_images
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.networks.finder import FramePredictor
from gsanet.segment.networks.image_network import ImageNetwork
from gsanet.segment.networks.load import ImageRefiner, load_mask_network, load_refinement_network
from gsanet.segment.networks.references import ReferenceBank, assign_references, build_reference_bank
from gsanet.segment.options import Options
from gsanet.segment.result import FrameResult, no_image
from gsanet.utils.limits import MAX_REFINE_SIDE
from gsanet.utils.threads import prefetch
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip, Frame
from gsanet.video.resize import limited_size
from gsanet.video.writers.formats import LARGE

LinkedResult: TypeAlias = tuple[FrameResult, FlowLink | None]
"""A result and the link to the result before it. The link is None at the start of a shot, after a flash, and for a
duplicate of the frame before."""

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
        timer: called with the name of each stage (:data:`gsanet.results.profile.STAGES`).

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
        timer: Timer = untimed,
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
        self._lazy_references = options.sparse and not options.online
        """The first key frames are their own references, so the first mask is ready 0.4 s sooner on two cores."""
        self._runtime, self._threads, self._timer = runtime, threads, timer
        pixels = clip.height * clip.width
        self.device = runtime.device
        self._refiner = options.refine and load_refinement_network(options.refine, self.device, options.refine_size)
        self.refiner_side = options.refine_size or min(max(self.views[0].size), MAX_REFINE_SIDE)
        """Size of the second network's input (:meth:`SecondNetwork.encode`)."""
        self._brighten = bool(self._refiner)
        """Whether the first network sees dark frames brighter, too. Its own scores are of frames as they are."""
        is_large = pixels > LARGE and not clip.live
        self._reread_images = is_large and (images or options.choice is not None)
        """Whether results get their images from a second decoder."""
        self._image_side: int | None = None
        if is_large or not (images or options.choice or self._refiner):
            self._image_side = NETWORK_SIDE if self._refiner else 0
        self._queue_size = max(1, queue_size(pixels, 2 * batch))
        self._predictor = FramePredictor(
            runtime,
            self.views,
            wait=options.sparse and not clip.live,
            slots=slots,
            batch=batch,
            # All threads work on the newest frame of a live clip.
            workers=1 if clip.live or not threads else runtime.workers,
            timer=timer,
        )

    def run(self) -> Generator[LinkedResult, None, None]:
        """Yields the results in frame order. Closing this generator stops all threads and closes the clip."""
        linker = FlowLinker(lookahead=not self.options.online)
        states = self._find(self._decode(), linker, self._image_side)
        if self._threads and self._refiner and self.device != "cpu" and not self.clip.live:
            states = prefetch(states, 1)  # on a GPU, both networks then run at the same time
        with closing(states) as found:
            frames = self._follow(found)
            if self.options.smooth and not self._refiner:
                size = limited_size((self.clip.height, self.clip.width), self.flow_source.size)
                frames = smooth_over_time(frames, size, 0 if self.options.online else LOOKAHEAD, self._timer)
            yield from self._results(frames, linker)

    def find(self, frames: Iterable[Frame]) -> Generator[FrameState, None, None]:
        """What the first network finds in the key frames of consecutive *frames*.

        Frames have images, and forward flow in their links.
        """
        return self._find(frames, FlowLinker(lookahead=True), image_side=None)

    def _find(
        self, frames: Iterable[Frame], linker: FlowLinker, image_side: int | None
    ) -> Generator[FrameState, None, None]:
        interval = self.options.keyframe_interval if self.options.sparse else 1
        with ExitStack() as stack:  # closed in reverse order: a stage may still read from the one before it
            states = compute_flow(
                frames,
                self.views,
                self.flow_source,
                linker,
                image_side=image_side,
                brighten=self._brighten,
                timer=self._timer,
            )
            if self._threads:
                states = prefetch(states, self._queue_size, CLOSE_TIMEOUT if self.clip.live else None)
            stack.enter_context(closing(states))
            planned = plan_frames(states, interval, own_references=self._lazy_references, online=self.options.online)
            states = self._predictor.predict_frames(assign_references(planned, self.references, self.views))
            stack.enter_context(closing(states))
            yield from states

    def _decode(self) -> Iterator[Frame]:
        frames = iter(self.clip)
        while True:
            with self._timer("decode"):
                frame = next(frames, None)
            if frame is None:
                return
            yield frame
            del frame  # frees its image before the next one is decoded

    @cached_property
    def references(self) -> ReferenceBank:
        """Frames of the clip that show the first network what else is in it."""
        count, online = self._runtime.config.references, self.options.online
        encode = partial(self._runtime.encode_references, single_thread=self._lazy_references)
        return build_reference_bank(
            self.clip, self.views, self.flow_source, count, encode, online, self._lazy_references, self._brighten
        )

    def _results(self, frames: Iterable[FrameState], linker: FlowLinker) -> Iterator[LinkedResult]:
        """One result for each frame and for each of its duplicates."""
        shot = -1
        with self._frame_images() as image_of:
            for frame in frames:
                if frame.link is None:
                    shot += -1 if frame.info.index in linker.after_flash else 1
                assert frame.render_flow is not None
                probability = frame.get_probability()
                if self.options.clean:
                    with self._timer("smooth"):
                        probability = remove_specks(probability, self.options.threshold)
                for info in (frame.info, *frame.duplicates):
                    image = image_of(info)
                    result = FrameResult(
                        info.index,
                        info.time,
                        info.name,
                        no_image if image is None else image,
                        probability,
                        frame.render_flow,
                        frame.slots,
                        size=info.size,
                        shot=shot,
                        threshold=self.options.threshold,
                    )
                    yield result, frame.link if info is frame.info else None

    def _follow(self, frames: Iterable[FrameState]) -> Iterator[FrameState]:
        """Sets the final map of each frame."""
        options, refiner, is_photo = self.options, self._refiner, self.clip.length == 1
        kind = options.choice.kind if options.choice else None
        follower: Follower
        if not refiner:
            follower = FrameByFrame(self._predictor.find)
        elif isinstance(refiner, ImageRefiner) and (is_photo or not isinstance(refiner, ImageNetwork)):
            follower = FrameByFrame(self._predictor.find, refiner)
        else:
            network = load_mask_network(device=self.device) if isinstance(refiner, ImageNetwork) else refiner
            follower = ObjectFollower(network, input_side=self.refiner_side)
            if isinstance(refiner, ImageNetwork):
                frames = (with_mask_of(frame, refiner) for frame in frames)
            elif is_photo and kind is None:
                frames = (with_mask_of(frame, network.find_prominent) for frame in frames)
            else:
                lookahead = 0 if options.online else SETTINGS.lookahead
                frames = choose_subjects(frames, network, lookahead, kind, self._timer)
        for frame, maps in follow(frames, follower, options, timer=self._timer if refiner else untimed):
            frame.finish(maps[0])
            yield frame

    @contextmanager
    def _frame_images(self) -> Iterator[Callable[[FrameInfo], ImageArray | None]]:
        """Yields a function that returns the image of each result's frame, called in frame order."""
        if not self._reread_images:
            yield lambda info: info.image if self._image_side is None else None
            return
        with reread_images(self.clip) as image_of:

            def timed(info: FrameInfo) -> ImageArray:
                with self._timer("decode"):
                    return image_of(info)

            yield timed


def plan_frames(
    frames: Iterable[FrameState], interval: int, *, own_references: bool, online: bool = False
) -> Iterator[FrameState]:
    """Decides what each frame needs.

    One frame of each interval and the first frame of each shot are key frames. They depend only on frame indices and
    shot cuts, wherever in the clip *frames* begin.

    Args:
        own_references: the first interval of the clip does not wait for references from the whole clip.
        online: the first frame of a shot shows no motion, so the second one is a key frame, too.
    """
    previous_block = -1
    has_motion = True
    starts_clip = False
    for number, frame in enumerate(frames):
        block = frame.info.index // interval
        starts_clip = starts_clip or frame.info.index == 0
        frame.is_keyframe = block != previous_block or frame.link is None or not has_motion
        frame.shows_motion = has_motion = not (online and frame.link is None)
        frame.is_own_reference = own_references and starts_clip and number <= interval
        previous_block = block
        yield frame
