"""Segments clips, and starts live sessions: the Python API."""

import atexit
import os
from collections.abc import Callable, Generator, Mapping
from contextlib import closing, suppress
from copy import copy
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Literal, Unpack
from weakref import WeakSet

import numpy as np
from numpy.typing import NDArray

from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.runtime.interface import Precision, Runtime, RuntimeName
from gsanet.runtime.load import load_runtime, make_runtime
from gsanet.segment.engine.open_pipeline import open_pipeline
from gsanet.segment.engine.private_pipeline import check_private_choice
from gsanet.segment.gpu_check import then_check_gpu
from gsanet.segment.live_segmenter import LiveSegmenter
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import OptionChanges, Options, Quality
from gsanet.segment.presets import preset, preset_of
from gsanet.segment.progress import with_progress
from gsanet.segment.prompts.guidance import follow_prompts, run_pipeline
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.selection.chosen_objects import is_decided
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import DEFAULT_FPS, check_fps
from gsanet.video.open_clip import Source, open_clip
from gsanet.video.readers.memory import to_frames

if TYPE_CHECKING:
    from gsanet.model.network import GSANet

_open_streams: WeakSet[Generator[FrameResult]] = WeakSet()


@atexit.register
def _close_streams() -> None:
    """Stops the threads of unfinished streams. Otherwise Python ends them inside OpenCV, and the process crashes."""
    for results in list(_open_streams):
        with suppress(ValueError):  # another thread is reading it
            results.close()


class Segmenter:
    """Segments clips with one model. Several clips may be in progress. Create one Segmenter per process.

    >>> segmenter = Segmenter.from_pretrained()
    >>> for frame in segmenter.stream("clip.mp4"): ...  # doctest: +SKIP

    Args:
        model: a PyTorch network, which is set to eval mode and moved to the device in place, or the
            :attr:`runtime` of another segmenter.
        options: if None, those of the preset with *changes*.
        quality: the preset: ``fast``, ``balanced`` (the default) or ``best`` (:data:`gsanet.segment.presets.QUALITY`).
        device: ``auto``, ``cpu``, ``webgpu``, ``cuda``, ``cuda:1`` ...
        precision: for PyTorch: ``auto`` (bfloat16 where the device computes in it), ``float32`` or ``bfloat16``.
        runtime: ``torch``, ``onnx`` (exports the network once, into the cache folder) or ``auto``: ``torch``.
        batch: frames per forward pass if GSA-Net runs alone; a value for the device if None.
        name: of the model, for the summary.
        changes: fields of :class:`~gsanet.segment.options.Options`, such as ``flow="none"`` or ``flip=True``.

    Raises:
        GsanetError: the device, the precision or an option is invalid.
    """

    def __init__(
        self,
        model: GSANet | Runtime,
        options: Options | None = None,
        *,
        quality: Quality | None = None,
        device: str = "auto",
        precision: Precision = "auto",
        runtime: RuntimeName = "auto",
        batch: int | None = None,
        name: str = "",
        **changes: Unpack[OptionChanges],
    ) -> None:
        options = _resolve_options(options, quality, changes)
        self.runtime = make_runtime(model, device, precision, runtime)
        self.options = options
        self.name = name or self.runtime.config.backbone
        self.batch = _check_batch(self.runtime.batch if batch is None else batch)
        self._process = os.getpid()

    @property
    def options(self) -> Options:
        """Options of all clips. They name the networks of the model."""
        return self._options

    @options.setter
    def options(self, options: Options) -> None:
        self._options = Networks.of(self.runtime, options).options

    @property
    def networks(self) -> Networks:
        """All networks of this segmenter, with their device."""
        return Networks.of(self.runtime, self.options)

    @classmethod
    def from_pretrained(
        cls,
        name_or_path: str | os.PathLike[str] = DEFAULT_MODEL,
        options: Options | None = None,
        *,
        quality: Quality | None = None,
        runtime: RuntimeName = "auto",
        device: str = "auto",
        precision: Precision = "auto",
        batch: int | None = None,
        name: str = "",
        **changes: Unpack[OptionChanges],
    ) -> Segmenter:
        """A segmenter with trained weights.

        Args:
            name_or_path: a name inside the package, the folder of a model, a file, a repository on the hub
                (``owner/name``), or an exported model (ONNX). ``free`` is the model for commercial use.
            runtime: ``onnx`` (ONNX Runtime), ``torch`` (PyTorch; ``gsanet[torch]``), or
                ``auto`` (:func:`gsanet.runtime.load.load_runtime`).
            precision: also ``int8``: ONNX Runtime, with the weights in the package.
            name: for the summary; *name_or_path* if not given.

        The other arguments are those of :class:`Segmenter`.

        Raises:
            GsanetError: the weights do not exist, or this runtime cannot run them.
        """
        options = _resolve_options(options, quality, changes)  # invalid options fail before the model is loaded
        model = load_runtime(name_or_path, runtime, device, precision)
        return cls(model, options, batch=batch, name=name or os.fspath(name_or_path))

    def with_options(self, **changes: Unpack[OptionChanges]) -> Segmenter:
        """A segmenter with the same model and other options. Both may be used."""
        changed = copy(self)
        changed.options = self.options.change(changes)
        return changed

    def stream(
        self,
        source: Source,
        *,
        batch: int | None = None,
        slots: bool | Literal["keyframes"] = False,
        images: bool = True,
        resume: ResumePoint | None = None,
        progress: Callable[[int, int | None], object] | None = None,
        **changes: Unpack[OptionChanges],
    ) -> Generator[FrameResult]:
        """Segments a clip frame by frame. Memory does not grow with the length of the clip.

        Args:
            source: anything that :func:`gsanet.open_clip` takes: a path, an array (T,H,W,3), a list of frames, or any
                iterable of frames (H,W,3). An iterable is segmented online. An array may also be one image (H,W,3),
                uint16, or float from 0 to 1.
            batch: replaces that of the segmenter.
            slots: whether results have slot maps. With ``keyframes``, only key frames do, which costs no time.
            images: whether results have the images of the frames. Without them, less memory is needed. Images above
                2560x1440 are decoded a second time.
            resume: state of a stopped run. Results start after its last frame, numbered as in the whole clip.
            progress: called with the number of finished frames and the number of all frames, if it is known. While a
                frame takes long, it gets the same number again, at first 0. Its exceptions cancel the run.
            changes: fields of the options, which replace those of the segmenter.

        Returns:
            A generator. Closing it early stops its threads and closes the clip.

        Raises:
            GsanetError: the source cannot be read, or an option is invalid. This call raises it, not the first frame.
        """
        self._require_own_process()
        batch_size = self.batch if batch is None else _check_batch(batch)
        clip = open_clip(to_frames(source))
        networks = self.with_options(**changes).networks
        options = networks.options
        options.warn_without_effect()
        arguments: dict[str, Any] = {"batch": batch_size, "slots": slots, "images": images}
        if resume is not None and _can_continue(networks, resume):
            arguments["resume"] = resume
        if options.has_prompts or options.hint:
            results = follow_prompts(networks, clip, **arguments)
        else:
            results = run_pipeline(open_pipeline(networks, clip, **arguments))
        if resume is not None:
            results = _after(resume.last.index, results)
        if progress is not None:
            progress(0, clip.length)
        results = then_check_gpu(with_progress(results, clip.length, progress), networks)
        _open_streams.add(results)
        return results

    def segment(
        self,
        source: Source,
        *,
        batch: int | None = None,
        slots: bool = False,
        images: bool = False,
        **changes: Unpack[OptionChanges],
    ) -> NDArray[np.bool_]:
        """All masks of a clip, (T,H,W). One image has T = 1. Takes the arguments of :meth:`stream`."""
        results = self.stream(source, batch=batch, slots=slots, images=images, **changes)
        return np.stack([frame.mask for frame in results])

    def live(
        self,
        *,
        fps: Fraction | float = DEFAULT_FPS,
        slots: bool = False,
        wait: bool | None = None,
        private: bool = False,
        **changes: Unpack[OptionChanges],
    ) -> LiveSegmenter:
        """A session for single frames, from a camera or a game loop: pass each to :meth:`LiveSegmenter.step`.

        Args:
            fps: frames per second, for steps without a time.
            slots: whether results have slot maps.
            wait: whether a step waits for the large networks. If not, they run in another thread, and only the
                propagation network runs in the step. Masks then depend on the speed of the machine. None: with the
                preset ``fast``, only frames that come faster than *fps* wait.
                Sessions with slot maps, tracked objects or GSA-Net alone always wait.
            private: keeps the room out of the masks, as ``gsanet live`` does. No step waits, and masks are empty
                until a person, an animal or a moving thing is found. Results have no IDs.
            changes: fields of the options, which replace those of the segmenter.

        Raises:
            GsanetError: an option is invalid, or *fps* is not above 0.
        """
        self._require_own_process()
        networks = Networks.of(self.runtime, self.options.change({**changes, "online": True}))
        options = networks.options
        if options.has_prompts:
            raise GsanetError("a live session takes no masks or excluded points: pass the frames to Segmenter.stream")
        options.warn_without_effect()
        if private:
            if slots or wait:
                raise GsanetError("a private session never waits: leave out slots and wait")
            check_private_choice(options.choice)
            if not networks.refines:
                raise GsanetError("a private session needs the tracker: choose another quality or refine")
            wait = False
        elif slots or options.choice or (wait is None and preset_of(options).live_waits):
            wait = True
        return LiveSegmenter(networks, check_fps(fps), slots, wait, private)

    def _require_own_process(self) -> None:
        if self.runtime.name == "torch" and os.getpid() != self._process:
            raise GsanetError(
                "this Segmenter belongs to another process, and a fork does not copy the threads of PyTorch: create "
                'one in each process, start processes with multiprocessing.get_context("spawn"), or use runtime="onnx"'
            )


def _can_continue(networks: Networks, resume: ResumePoint) -> bool:
    """Whether the engine can start where a run has stopped. Otherwise, it needs the earlier frames for their IDs."""
    options = networks.options
    if options.choice is None or options.has_prompts or resume.last.from_user:
        return True
    return networks.refines and is_decided(options.choice, resume)


def _after(index: int, results: Generator[FrameResult]) -> Generator[FrameResult]:
    with closing(results):
        yield from (result for result in results if result.index > index)


def _resolve_options(options: Options | None, quality: Quality | None, changes: Mapping[str, Any]) -> Options:
    if options is None:
        return preset(quality, changes)
    if quality is not None:
        raise GsanetError("give options or a quality, not both: a preset is a set of options")
    return options.change(changes)


def _check_batch(batch: int) -> int:
    if batch < 1:
        raise GsanetError(f"batch must be at least 1, got {batch}")
    return batch
