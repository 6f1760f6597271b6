"""The records that pass through the inference pipeline."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, TypeAlias

from gsanet.flow.color_wheel import Flow
from gsanet.runtime.interface import Reference
from gsanet.segment.motion.inputs import FrameInputs
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.clip import Frame

References: TypeAlias = Callable[[], Sequence[Sequence[Reference]]]
"""Returns the encoded reference frames, for each view. The first call may wait until they are encoded."""


def _no_references() -> Sequence[Sequence[Reference]]:
    return []


@dataclass(frozen=True, slots=True)
class FrameInfo:
    """Metadata of a frame, with its image if there is memory for it."""

    index: int
    time: float
    """Seconds since the first frame."""
    name: str
    size: tuple[int, int]
    """(H,W)"""
    image: ImageArray | None = None
    """RGB (H,W,3)."""

    @classmethod
    def of(cls, frame: Frame, *, keep_image: bool) -> FrameInfo:
        """Metadata of a decoded frame."""
        height, width = frame.image.shape[:2]
        return cls(frame.index, frame.time, frame.name, (height, width), frame.image if keep_image else None)


class FlowLink(NamedTuple):
    """Optical flow between a frame and the one before it, with its confidence.

    All arrays have the size at which flow between frames is computed (``flow_size``).
    """

    backward_flow: Flow
    """From the frame to the one before, (h,w,2)."""
    backward_confidence: ProbMap
    """For each pixel of the frame, 0 to 1, (h,w)."""
    forward_flow: Flow | None = None
    """From the frame before to this one, (h,w,2). Only if later frames may be used."""
    forward_confidence: ProbMap | None = None
    """For each pixel of the frame before, 0 to 1, (h,w)."""


@dataclass(slots=True)
class FrameState:
    """One frame on its way through the pipeline. Each stage fills in its fields.

    A stage must not change a frame that it has yielded: the next stage may work on it in another thread.
    """

    info: FrameInfo
    inputs: FrameInputs | None
    """None as soon as the frame needs no further prediction."""
    link: FlowLink | None = None
    """None for the first frame of a shot."""
    duplicates: tuple[FrameInfo, ...] = ()
    """Following frames with the same image. They get the same result."""
    is_keyframe: bool = True
    """The object is segmented anew in this frame, and not warped from the frames around it."""
    is_own_reference: bool = False
    """The first masks do not wait until references from the whole clip are read."""
    references: References = _no_references
    found: ProbMap | None = None
    """What the first network finds, if it was asked."""
    probability: ProbMap | None = None
    """The final map."""
    slots: dict[str, ProbMap] = field(default_factory=dict)
    """Slot maps by name, if they were requested."""
    render_flow: Callable[[], ImageArray] | None = None
    """Draws the flow image."""

    def get_inputs(self) -> FrameInputs:
        """The network inputs. Only valid before :meth:`finish`."""
        assert self.inputs is not None, "this frame needs no further prediction"
        return self.inputs

    def get_probability(self) -> ProbMap:
        """The final map. Only valid after :meth:`finish`."""
        assert self.probability is not None, "this stage comes after the network"
        return self.probability

    def finish(self, probability: ProbMap) -> None:
        """Stores the map and frees what only further predictions would need."""
        self.probability = probability
        self.inputs = self.found = None
        self.references = _no_references
