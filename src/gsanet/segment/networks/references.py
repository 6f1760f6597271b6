"""Reference frames of a clip: which frames they are, and their encoded features (docs/method.md, sections 1 and 3)."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any

from gsanet.runtime.interface import NetworkInput, Reference
from gsanet.segment.motion.flow_source import FlowSource, compute_flow
from gsanet.segment.motion.frames import FrameState, References
from gsanet.segment.options import InputView
from gsanet.video.clip import Clip

Encode = Callable[[Iterable[NetworkInput]], list[Reference]]
"""Encodes the reference frames of one view. The inputs may be made while it runs."""

ReferenceBank = Callable[[FrameState], References]
"""Returns the references of each frame of a clip. It is called in frame order."""


def reference_indices(length: int, count: int) -> list[int]:
    """Evenly spaced frame indices i * floor(L/R). A clip shorter than R uses each of its frames once.

    References from another shot are as good: 30 scenes joined into one clip score 89.22 J, and 89.23 on their own.
    """
    if length <= count:
        return list(range(length))
    return [i * (length // count) for i in range(count)]


class OnlineReferenceBank:
    """References from past frames only, evenly spaced whatever the length of the clip.

    Every *stride*-th frame is added. If the bank is full, every second reference is removed and the stride doubles. So
    the number of encoded frames grows with the logarithm of the clip's length, and the bank at frame t depends only on
    t.

    Attributes:
        indices: of the reference frames.
        features: for each view, one for each reference frame.
    """

    def __init__(self, views: Sequence[InputView], count: int, encode: Encode) -> None:
        self.indices: list[int] = []
        self.features: list[list[Reference]] = [[] for _ in views]
        self._views, self._count, self._encode = views, count, encode
        self._stride = 1

    def __call__(self, frame: FrameState) -> References:
        index = frame.info.index
        if index % self._stride:
            return self.features
        if len(self.indices) == self._count:
            self._stride *= 2
            positions = [i for i, number in enumerate(self.indices) if number % self._stride == 0]
            self.indices = [self.indices[i] for i in positions]
            self.features = [[view[i] for i in positions] for view in self.features]
        if index % self._stride == 0:
            encoded = [self._encode([frame.get_inputs().full_frame(view)]) for view in self._views]
            self.features = [[*old, *new] for old, new in zip(self.features, encoded, strict=True)]
            self.indices.append(index)
        return self.features  # a new list, so frames that are in progress keep their references


def build_reference_bank(
    clip: Clip, views: Sequence[InputView], flow_source: FlowSource, count: int, encode: Encode, online: bool = False
) -> ReferenceBank:
    """Builds the bank of a clip: fixed if its frames can be read by index, otherwise online.

    The flow of a reference frame is computed from its neighbors, which are read with it.

    Args:
        online: use past frames only.
    """
    length = None if online or clip.live else clip.length
    if not length:
        return OnlineReferenceBank(views, count, encode)
    if length == 1:
        return no_references(views)
    inputs = [frame.get_inputs() for frame in sample_frames(clip, reference_indices(length, count), views, flow_source)]
    features = [encode(frame.full_frame(view) for frame in inputs) for view in views]
    return lambda _: features


def sample_frames(
    clip: Clip, indices: Sequence[int], views: Sequence[InputView], flow_source: FlowSource, **options: Any
) -> Iterator[FrameState]:
    """The frames with these *indices*, without links. *options* are those of :func:`compute_flow`."""
    needed = {other for index in indices for other in _with_neighbors(index, clip.length or 0, views, flow_source)}
    return compute_flow(clip.frames_at(needed), views, flow_source, only=indices, **options)


def no_references(views: Sequence[InputView]) -> ReferenceBank:
    """A bank without frames: the network takes each frame itself, as for a single image."""
    empty: References = [[] for _ in views]
    return lambda _: empty


def assign_references(frames: Iterable[FrameState], bank: ReferenceBank) -> Iterator[FrameState]:
    """Sets the references of each frame."""
    for frame in frames:
        frame.references = bank(frame)
        yield frame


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
