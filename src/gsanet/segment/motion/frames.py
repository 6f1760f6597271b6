"""The records that pass through the inference pipeline."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.flow.color_wheel import Flow
from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.motion.inputs import FrameInputs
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
    """Coarse map, with the size of :attr:`FrameState.saliency`."""
    is_living: bool


@dataclass(slots=True)
class FrameState:
    """The one record of a frame on its way through the pipeline. Each stage fills in its fields.

    Its features and its camera tracker are computed at their first use. :meth:`finish` releases them.

    A stage must not change a frame that it has yielded: the next stage may work on it in another thread.
    """

    info: FrameInfo
    inputs: FrameInputs | None
    """None as soon as the frame needs no further prediction."""
    link: FlowLink | None = None
    """None for the first frame of a shot."""
    duplicates: tuple[FrameInfo, ...] = ()
    """Following frames with the same image. They get the same result."""
    shot: int = 0
    """Number of its shot. After a flash, that of the shot before it continues."""
    from_user: bool = False
    """Its objects are those of a user's prompts, and not the subjects."""
    is_given: bool = False
    """It has a prompt, so its maps hold exactly."""
    is_keyframe: bool = True
    """The large networks run on this frame."""
    is_skipped: bool = False
    """No large network needs this frame before the propagation reaches it."""
    is_confirmed: bool = False
    """The tracker alone has segmented this key frame, and has found the expected objects."""
    reduced: ImageArray | None = None
    """The one reduced copy of its image, RGB, whose long side is ``flow_size`` at most."""
    to_keyframe: AccumulatedFlow | None = None
    """The flow to the last key frame before this frame, if a stage has composed it."""
    shows_motion: bool = True
    """False for the first frame of a shot, online. Its object is a guess, and is not remembered."""
    stored_mask: NDArray[np.uint16] | None = None
    """Object IDs (H,W), if a stopped run has ended with this frame. Its objects continue."""
    saliency: ProbMap | None = None
    """What GSA-Net finds, if it was asked."""
    foreground: ProbMap | None = None
    """The saliency with the chosen subjects, and without known background. None if no choice was made."""
    detections: Sequence[DetectedSubject] = ()
    subjects: ProbMap | None = None
    """The chosen things with their belongings, also unsure ones without a detection. None if no choice was made."""
    frame_difference: ProbMap | None = None
    """The pixels that have another color in a neighboring key frame, after the camera's motion. None without one."""
    first_maps: ObjectMaps = field(default_factory=dict)
    """Of the objects in a key frame, from the first pass."""
    neighbors: Remembered = field(default_factory=dict)
    """This key frame and the nearest ones, for the second pass."""
    next_keyframe: FrameState | None = None
    """Of the first frame of a shot, with the maps of the first pass."""
    maps: ObjectMaps = field(default_factory=dict)
    """The final maps of its objects. A finished frame keeps them only if the results have IDs."""
    probability: ProbMap | None = None
    """The final map of all objects together."""
    predicted_iou: float | None = None
    """By the tracker. A frame that it has skipped has that of a key frame."""
    slots: dict[str, ProbMap] = field(default_factory=dict)
    """Slot maps by name, if they were requested."""
    render_flow: Callable[[], ImageArray] | None = None
    """Draws the flow image."""
    features: object = None
    """What the tracker has computed (``FrameFeatures.of``)."""
    _camera: CameraTracker | None = None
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
        self.inputs = replace(self.get_inputs(), images={})

    def restore_image(self) -> None:
        """Decodes the image again, if it was released."""
        if self._reread is not None:
            self.info, self._reread = replace(self.info, image=self._reread(self.info)), None

    def resized(self, size: tuple[int, int]) -> ImageArray:
        """RGB with *size* (h,w). That of a large frame comes from the reduced copy, if it has enough pixels."""
        if self.reduced is not None and size[0] <= len(self.reduced) <= self.info.size[0] / 2:
            return reduce_quickly(self.reduced, size)
        return resized_rgb(self.pixels, size)

    def camera(self, foreground: ProbMap) -> CameraTracker:
        """Finds the background of this key frame in other frames. The *foreground* (h,w) of the first call holds."""
        if self._camera is None:
            self._camera = CameraTracker(self.pixels, foreground)
        return self._camera

    def from_keyframe(self, probability: ProbMap) -> ProbMap:
        """Warps a map (h,w) of the last key frame to this frame. At the start of a shot, it stays as it is."""
        return probability if self.to_keyframe is None else self.to_keyframe.warp(probability)

    def get_reduced(self) -> ImageArray:
        """:attr:`reduced`. Only valid for a frame with flow."""
        assert self.reduced is not None, "this frame has no reduced copy"
        return self.reduced

    def get_foreground(self) -> ProbMap:
        """:attr:`foreground` of a key frame, or its saliency without a choice. Only valid before :meth:`finish`."""
        foreground = self.saliency if self.foreground is None else self.foreground
        assert foreground is not None, "GSA-Net has not seen this frame"
        return foreground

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
        self.inputs = self.saliency = self.subjects = self.frame_difference = self.to_keyframe = None
        self.first_maps, self.neighbors = {}, {}
        self.foreground = self.features = self._camera = self.next_keyframe = None
        self.detections = ()
