"""Optical flow for each frame: computed, read from a folder, or zero."""

from collections import deque
from collections.abc import Container, Generator, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise, starmap
from pathlib import Path
from typing import Protocol

import cv2
import numpy as np

from gsanet.data.layout import FLOW, RAW
from gsanet.flow.base import FlowMethod
from gsanet.flow.color_wheel import Flow, picture_to_flow
from gsanet.flow.dis import DISFlow
from gsanet.flow.flo_files import list_vectors, read_vectors
from gsanet.flow.light_stripes import match_brightness
from gsanet.flow.methods import flow_methods
from gsanet.flow.round_view import fill_outside_view
from gsanet.flow.sequence import pair_with_neighbor
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.motion.inputs import FrameInputs
from gsanet.segment.motion.links import FLASH, FlowLinker
from gsanet.segment.motion.neighbors import (
    FrameNeighbors,
    brighten_neighbors,
    limit_neighbors,
    network_image,
    with_neighbors,
)
from gsanet.segment.options import LINK_SCALE, FlowKey, InputView, Options
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import checkpoint
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip, Frame
from gsanet.video.color.brightness import brightness_table
from gsanet.video.color.yuv import Pixels
from gsanet.video.images.io import read_rgb
from gsanet.video.inputs.frame_names import natural_key
from gsanet.video.inputs.image_sequence import list_images


class FlowSource(Protocol):
    """Returns the optical flow of a frame."""

    uses_neighbors: bool
    """Whether the flow is computed from the frames beside it."""
    lookahead: bool
    """Whether it needs :attr:`FrameNeighbors.next`."""
    in_pixels: bool
    """Whether vectors are in pixels of their own grid. Otherwise the longest vector of a frame has length 1."""
    size: int
    """Long side of the images from which flow is computed, at most."""

    def __call__(self, frame: FrameNeighbors, flow_key: FlowKey) -> Flow:
        """(h,w,2), of any size."""


class ComputedFlow:
    """Flow by one or more of :data:`gsanet.flow.methods.METHODS`.

    Backward flow is negated, so that both directions say where things go.

    Args:
        methods: by name.
        size: :attr:`FlowSource.size`.
        causal: use no later frames.
    """

    uses_neighbors = True
    in_pixels = True

    def __init__(self, methods: Mapping[str, FlowMethod], size: int, *, causal: bool) -> None:
        self._methods = methods
        self.size = size
        self.lookahead = not causal
        self.first_method = next(iter(methods))
        """Its flow also links the frames (:class:`FlowLinker`)."""

    def __call__(self, frame: FrameNeighbors, flow_key: FlowKey) -> Flow:
        step = pair_with_neighbor(frame.previous, frame.current, frame.next, flow_key.direction)
        method = self._methods[flow_key.method]
        if step.other is None:
            return step.orient(None, "forward")
        flow = method(step.frame, match_brightness(step.frame, step.other))
        flow = fill_outside_view(flow, step.frame, step.other)
        return step.orient(flow, "forward")


_LINK_FLOW = ComputedFlow({"": DISFlow("link")}, 0, causal=False)


class ZeroFlow:
    """Zero flow, for ``--flow none``."""

    uses_neighbors = False
    lookahead = False
    in_pixels = True

    def __init__(self, size: int) -> None:
        self.size = size

    def __call__(self, frame: FrameNeighbors, flow_key: FlowKey) -> Flow:
        return np.zeros((*frame.current.shape[:2], 2), np.float32)


class FlowFolder:
    """Flow files named like the frames: vectors if there are any, otherwise flow images.

    Many programs write no flow for the last frame. It gets the flow of the frame before it.

    Raises:
        GsanetError: the folder has no flow for this clip.
    """

    uses_neighbors = False
    lookahead = False

    def __init__(self, folder: Path, clip: Clip, size: int) -> None:
        self.size = size
        self._last_index = (clip.length or 0) - 1
        self._files, self.in_pixels = flow_files(folder, clip.name)
        self._folder = next(iter(self._files.values())).parent

    def __call__(self, frame: FrameNeighbors, flow_key: FlowKey) -> Flow:
        name = frame.info.name
        file = self._files.get(name)
        if file is None and frame.info.index == self._last_index:
            latest = max(self._files, key=natural_key)
            file = self._files[latest] if natural_key(latest) < natural_key(name) else None
        if file is None:
            raise GsanetError(f"no flow image for frame {name} in {self._folder}")
        return read_vectors(file) if self.in_pixels else picture_to_flow(read_rgb(file))


def flow_files(folder: Path, clip: str) -> tuple[dict[str, Path], bool]:
    """Finds the flow files of a clip.

    Returns:
        A path for each frame name, and whether the files hold vectors in pixels.

    Raises:
        GsanetError: there are none.
    """
    candidates = [root / subfolder for root in (folder / clip, folder) for subfolder in (FLOW + RAW, FLOW, "")]
    for candidate in candidates:
        if files := list_vectors(candidate):
            return files, True
        if files := list_images(candidate, empty=True):
            return files, False
    raise GsanetError(f"no flow images for {clip}: looked in {', '.join(map(str, candidates))}")


def open_flow_source(options: Options, clip: Clip, device: str = "auto", precision: str = "auto") -> FlowSource:
    """Opens the flow source that *options* name.

    Args:
        device: for methods that are neural networks.
        precision: likewise.

    Raises:
        GsanetError: the method cannot run, or the folder has no flow for this clip.
    """
    if options.flow == "none":
        return ZeroFlow(options.flow_size)
    if options.methods:
        methods = flow_methods(options.methods, weights=options.flow_weights, device=device, precision=precision)
        return ComputedFlow(methods, options.flow_size, causal=options.online)
    return FlowFolder(Path(options.flow), clip, options.flow_size)


def compute_flow(
    frames: Iterable[Frame],
    views: Sequence[InputView],
    source: FlowSource,
    linker: FlowLinker | None = None,
    *,
    only: Container[int] | None = None,
    image_side: int | None = 0,
    brighten: bool = False,
    link_side: int | None = None,
    distinct: Container[int] = (),
) -> Generator[FrameState]:
    """First stage of the pipeline: each frame with its resized images, its flow and its link to the frame before.

    Args:
        linker: without it, frames have no links.
        only: indices of the frames to yield. The others only serve as neighbors.
        image_side: as for :meth:`FrameInfo.of`.
        brighten: whether to brighten dark frames.
        link_side: long side of coarse flow for the links. With it, the *views* get their flow only when it is used.
        distinct: as for :func:`with_neighbors`.
    """
    defers_images = link_side is not None and image_side is None  # the frame keeps its image anyway
    sizes = [] if defers_images else [view.size for view in views]
    for frame in with_neighbors(frames, source.lookahead, source.size, sizes, image_side, distinct):
        checkpoint()
        if only is not None and not any(info.index in only for info in (frame.info, *frame.duplicates)):
            continue
        reduced = frame.current
        with timed("flow"):
            if brighten:
                frame = brighten_neighbors(frame)
            if link_side is not None:
                flows: Mapping[FlowKey, Flow] = _LazyFlows(source, frame)
                coarse = limit_neighbors(frame, link_side)
                link = None if linker is None else linker(coarse, backward=_coarse_flow(coarse))
            else:
                flows = {key: source(frame, key) for key in dict.fromkeys(view.flow_key for view in views)}
                link = None if linker is None else linker(frame, *available_flow(frame, flows, source))
        images = frame.images
        if defers_images and frame.info.image is not None:
            images = _LazyImages(frame.info.image, reduced, brighten)
        inputs = FrameInputs(images, flows, source.in_pixels)
        yield FrameState(frame.info, reduced, link, inputs, frame.duplicates, linker.shot if linker else 0)


def find_shots(clip: Clip, flow_size: int) -> Iterator[range]:
    """Yields the frame indices of each shot. It runs no network. *flow_size* is the option of this name."""
    starts, end = deque([0]), 0
    shot, linker, side = 0, FlowLinker(lookahead=False), round(LINK_SCALE * flow_size)
    for frame in compute_flow(clip, (), ZeroFlow(flow_size), linker, brighten=True, link_side=side):
        if frame.shot > shot:
            starts.append(frame.info.index)
        elif frame.shot < shot:  # the last cut was a flash
            starts.pop()
        shot, end = frame.shot, frame.info.index + 1
        if len(starts) > 1 and end - starts[1] > FLASH:
            yield range(starts.popleft(), starts[0])
    yield from starmap(range, pairwise([*starts, end]))


def _coarse_flow(frame: FrameNeighbors) -> Flow | None:
    """Flow to the frame before, if there is one. It is exact enough for cuts, key frames and propagation."""
    if frame.previous is None:
        return None
    return np.negative(_LINK_FLOW(frame, FlowKey("backward", _LINK_FLOW.first_method)))


class _LazyImages(dict[tuple[int, int], ImageArray]):
    """Resizes a frame for GSA-Net at the first use. Most frames have none."""

    def __init__(self, pixels: Pixels, reduced: ImageArray, brighten: bool) -> None:
        self._pixels, self._reduced, self._brighten = pixels, reduced, brighten

    def __missing__(self, size: tuple[int, int]) -> ImageArray:
        image = network_image(self._pixels, self._reduced, size)
        table = brightness_table(self._reduced) if self._brighten else None
        return self.setdefault(size, image if table is None else cv2.LUT(image, table))


class _LazyFlows(dict[FlowKey, Flow]):
    """Computes each flow of a frame at its first use. Only the small images stay in memory for it."""

    def __init__(self, source: FlowSource, frame: FrameNeighbors) -> None:
        self._source = source
        self._frame = frame._replace(info=replace(frame.info, image=None), duplicates=(), images={})

    @timed("flow")
    def __missing__(self, key: FlowKey) -> Flow:
        return self.setdefault(key, self._source(self._frame, key))


def available_flow(
    frame: FrameNeighbors, flows: Mapping[FlowKey, Flow], source: FlowSource
) -> tuple[Flow | None, Flow | None]:
    """Flow to the next frame and to the one before, by the first method. None where *flows* do not have it."""
    if not isinstance(source, ComputedFlow):
        return None, None
    backward = flows.get(FlowKey("backward", source.first_method)) if frame.previous is not None else None
    # `flows` hold backward flow negated.
    return flows.get(FlowKey("forward", source.first_method)), None if backward is None else np.float32(0) - backward
