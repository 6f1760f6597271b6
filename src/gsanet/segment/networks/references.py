"""Reference frames of a clip: which frames they are, and their encoded features (docs/method.md, sections 1 and 3)."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from gsanet.runtime.interface import Reference, Runtime
from gsanet.segment.motion.flow_source import FlowSource, compute_flow
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.options import InputView
from gsanet.video.clip import Clip

type References = Mapping[InputView, Sequence[Reference]]
"""The encoded reference frames of each view. Without any, each frame is its own reference."""


def reference_indices(length: int, count: int) -> list[int]:
    """Evenly spaced frame indices i * floor(L/R). A clip shorter than R uses each of its frames once.

    References from another shot are as good: 30 scenes joined into one clip score 89.22 J, and 89.23 on their own.
    """
    if length <= count:
        return list(range(length))
    return [i * (length // count) for i in range(count)]


def clip_references(runtime: Runtime, views: Sequence[InputView], clip: Clip, flow_source: FlowSource) -> References:
    """Encodes evenly spaced frames of a *clip*. A single image is its own reference."""
    indices = reference_indices(clip.length or 0, runtime.config.references)
    if not indices or clip.length == 1:
        return dict.fromkeys(views, ())
    inputs = [frame.inputs for frame in sample_frames(clip, indices, views, flow_source)]
    return {view: runtime.encode_references(frame.full_frame(view) for frame in inputs) for view in views}


class PastReferences:
    """References from past frames only, evenly spaced whatever the length of the clip.

    Every *stride*-th frame is added. If there are too many, every second one is removed and the stride doubles.
    So the number of encoded frames grows with the logarithm of the clip's length.
    """

    def __init__(self, runtime: Runtime, views: Sequence[InputView]) -> None:
        self._runtime, self._views, self._stride = runtime, views, 1
        self._frames: dict[int, References] = {}

    def add(self, frame: FrameState) -> References:
        """Takes the next *frame*, and returns its references."""
        index, encode = frame.info.index, self._runtime.encode_references
        if index % self._stride == 0 and len(self._frames) == self._runtime.config.references:
            self._stride *= 2
            self._frames = {other: encoded for other, encoded in self._frames.items() if other % self._stride == 0}
        if index % self._stride == 0:
            self._frames[index] = {view: encode([frame.inputs.full_frame(view)]) for view in self._views}
        return {view: [encoded[view][0] for encoded in self._frames.values()] for view in self._views}


def sample_frames(
    clip: Clip, indices: Sequence[int], views: Sequence[InputView], flow_source: FlowSource, **options: Any
) -> Iterator[FrameState]:
    """The frames with these *indices* and their flow, without links. *options* are those of :func:`compute_flow`."""
    needed = {other for index in indices for other in _with_neighbors(index, clip.length or 0, views, flow_source)}
    return compute_flow(clip.frames_at(needed), views, flow_source, only=indices, **options)


def _with_neighbors(index: int, length: int, views: Sequence[InputView], flow_source: FlowSource) -> set[int]:
    """The frame and the neighbors from which its flow may be computed.

    Few frames, because each may need a seek in the file. Three on one side, because the nearer ones may be duplicates.
    """
    indices = {index}
    if flow_source.uses_neighbors and length > 1:
        for step in {1 if view.flow_key.direction == "forward" else -1 for view in views}:
            direction = step if 0 <= index + step < length else -step
            neighbors = [index + direction * distance for distance in (1, 2, 3)]
            indices.update(neighbor for neighbor in neighbors if 0 <= neighbor < length)
    return indices
