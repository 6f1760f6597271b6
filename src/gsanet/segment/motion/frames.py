"""The records of a frame: on its way through the engine, as a key frame, and with its final map."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.flow.color_wheel import Flow
from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.motion.inputs import FrameInputs
from gsanet.segment.options import InputView
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.clip import Frame
from gsanet.video.color.yuv import Pixels, YuvImage, as_rgb, reduce_quickly, resized_rgb
from gsanet.video.resize import limited_size, resize

type ObjectMaps = dict[int, ProbMap]
"""The map (h,w) of each object in a frame, by its ID. All have one size. An absent object may have none."""

type Remembered = dict[int, dict[int, Any]]
"""Entries for the memory of the tracker, by the index of a key frame and by the ID of an object."""


@dataclass(frozen=True, slots=True)
class FrameInfo:
    """Metadata of a frame, with its image if there is memory for it."""

    index: int
    time: float
    """Seconds since the first frame."""
    name: str
    size: tuple[int, int]
    """(H,W)"""
    image: Pixels | None = None
    """That of a large frame may be reduced."""
    alpha: ImageArray | None = None
    """Of a transparent source, (H,W)."""

    @classmethod
    def of(cls, frame: Frame, image_side: int | None = None) -> FrameInfo:
        """Metadata of a decoded frame. Its image is reduced to the long side *image_side*; 0 keeps no image."""
        image = frame.pixels
        if image_side and (size := limited_size(frame.size, image_side)) != frame.size:
            image = image.resized(size) if isinstance(image, YuvImage) else resize(image, size)
        return cls(frame.index, frame.time, frame.name, frame.size, None if image_side == 0 else image, frame.alpha)


type Reread = Callable[[FrameInfo], Pixels]
"""Decodes the image of a frame again (:mod:`gsanet.segment.motion.large_frames`)."""


class FlowLink(NamedTuple):
    """Optical flow between a frame and the one before it, with its confidence.

    All arrays have one size, whose long side is ``flow_size`` at most.
    """

    backward_flow: Flow
    """From the frame to the one before, (h,w,2)."""
    backward_confidence: ProbMap | None
    """For each pixel of the frame, 0 to 1, (h,w). None as soon as no stage needs it."""
    forward_flow: Flow | None = None
    """From the frame before to this one, (h,w,2). Only for smoothing."""
    forward_confidence: ProbMap | None = None
    """For each pixel of the frame before, 0 to 1, (h,w)."""

    @property
    def backward(self) -> AccumulatedFlow:
        """The backward flow with its confidence."""
        assert self.backward_confidence is not None, "the shot has released the confidence"
        return AccumulatedFlow(self.backward_flow, self.backward_confidence)


class DetectedSubject(NamedTuple):
    """A subject in a key frame, without its belongings."""

    probability: ProbMap
    """Coarse map, with the size of :attr:`Keyframe.saliency`."""
    is_living: bool


@dataclass
class FrameState:
    """A frame that waits for its maps.

    A stage must not change a frame that it has yielded: the next stage may work on it in another thread.
    """

    info: FrameInfo
    reduced: ImageArray
    """The one reduced copy of its image, RGB, whose long side is ``flow_size`` at most."""
    link: FlowLink | None = None
    """None for the first frame of a shot."""
    inputs: FrameInputs = field(default_factory=FrameInputs)
    duplicates: tuple[FrameInfo, ...] = ()
    """Following frames with the same image. They get the same result."""
    shot: int = 0
    """Number of its shot. After a flash, that of the shot before it continues."""
    maps: ObjectMaps = field(default_factory=dict)
    """The final maps of its objects."""
    predicted_iou: float | None = None
    """By the tracker. A frame that it has skipped has that of a key frame."""
    slots: dict[str, ProbMap] = field(default_factory=dict)
    """Slot maps by name, if they were requested."""
    features: object = None
    """What the tracker has computed (``FrameFeatures.of``)."""
    _reread: Reread | None = None

    @property
    def image(self) -> ImageArray:
        """RGB (H,W,3) of :attr:`pixels`. Only the large networks need it. It is not kept, to save memory."""
        return as_rgb(self.pixels)

    @property
    def pixels(self) -> Pixels:
        """The image. Only valid if the tracker runs."""
        assert self.info.image is not None, "the pipeline keeps no images"
        return self.info.image

    def release_image(self, reread: Reread) -> None:
        """Frees the image of a skipped frame until :meth:`restore_image`, which calls *reread*."""
        self.info, self._reread = replace(self.info, image=None), reread
        self.inputs = replace(self.inputs, images={})

    def restore_image(self) -> None:
        """Decodes the image again, if it was released."""
        if self._reread is not None:
            self.info, self._reread = replace(self.info, image=self._reread(self.info)), None

    def resized(self, size: tuple[int, int]) -> ImageArray:
        """RGB with *size* (h,w). That of a large frame comes from the reduced copy, if it has enough pixels."""
        if size[0] <= len(self.reduced) <= self.info.size[0] / 2:
            return reduce_quickly(self.reduced, size)
        return resized_rgb(self.pixels, size)

    def as_keyframe(self, **changes: Any) -> Keyframe:
        """A copy that is a key frame, with some fields changed."""
        return Keyframe(**vars(self) | changes)

    def finish(self, probability: ProbMap, view: InputView) -> FinishedFrame:
        """What remains of it beside its final map. Its result shows the flow of this *view*."""
        flow = self.inputs.flow_renderer(view)
        return FinishedFrame(
            self.info, self.reduced, self.link, probability, flow, self.duplicates, self.shot, self.slots
        )


@dataclass
class Keyframe(FrameState):
    """A frame on which the large networks run. Each stage fills in its fields."""

    # Schedule
    to_keyframe: AccumulatedFlow | None = None
    """The flow to the key frame before it. None at the start of a shot."""
    shows_motion: bool = True
    """False for the first frame of a shot, online. Its object is a guess, and is not remembered."""
    is_confirmed: bool = False
    """The tracker alone has segmented it, and has found the expected objects."""
    saliency: ProbMap | None = None
    """What GSA-Net finds, if it was asked."""

    # Prompts and stopped runs
    from_user: bool = False
    """The tracker follows the objects of a user's prompts in it, and not the subjects."""
    is_given: bool = False
    """It has a prompt, so its maps hold exactly."""
    stored_mask: NDArray[np.uint16] | None = None
    """Object IDs (H,W), if a stopped run has ended with this frame. Its objects continue."""

    # Choice of subjects
    subjects: ProbMap | None = None
    """The chosen things with their belongings, also unsure ones without a detection. None if no choice was made."""
    foreground: ProbMap | None = None
    """The saliency with the chosen subjects, and without known background. None if no choice was made."""
    detections: Sequence[DetectedSubject] = ()
    frame_difference: ProbMap | None = None
    """The pixels that have another color in a neighboring key frame, after the camera's motion. None without one."""

    # First pass
    first_maps: ObjectMaps = field(default_factory=dict)
    neighbors: Remembered = field(default_factory=dict)
    """This key frame and the nearest ones, for the second pass."""
    next_keyframe: Keyframe | None = None
    """Of the first frame of a shot, with the maps of the first pass."""

    _camera: CameraTracker | None = None

    def camera(self, foreground: ProbMap) -> CameraTracker:
        """Finds its background in other frames. The *foreground* (h,w) of the first call holds."""
        if self._camera is None:
            self._camera = CameraTracker(self.pixels, foreground)
        return self._camera

    def from_keyframe(self, probability: ProbMap) -> ProbMap:
        """Warps a map (h,w) of the key frame before it to this one. At the start of a shot, it stays as it is."""
        return probability if self.to_keyframe is None else self.to_keyframe.warp(probability)

    def get_foreground(self) -> ProbMap:
        """:attr:`foreground`, or the saliency without a choice."""
        foreground = self.saliency if self.foreground is None else self.foreground
        assert foreground is not None, "GSA-Net has not seen this frame"
        return foreground


@dataclass(frozen=True)
class FinishedFrame:
    """A frame with its final map. Fields without a comment are those of :class:`FrameState`."""

    info: FrameInfo
    reduced: ImageArray
    link: FlowLink | None
    probability: ProbMap
    """The map of all objects together."""
    render_flow: Callable[[], ImageArray]
    """Draws the flow image."""
    duplicates: tuple[FrameInfo, ...] = ()
    shot: int = 0
    slots: dict[str, ProbMap] = field(default_factory=dict)
    predicted_iou: float | None = None
    maps: ObjectMaps = field(default_factory=dict)
    """Only if the results have IDs."""
    from_user: bool = False
    """Its objects are those of a user's prompts, and not the subjects."""
