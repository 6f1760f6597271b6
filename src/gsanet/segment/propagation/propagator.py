"""The state of the propagation network for one object: its last frame, its key frames and the background."""

import math
from copy import copy

import cv2
import numpy as np

from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import warp
from gsanet.runtime.onnx.graph import Features
from gsanet.segment.motion.frames import FlowLink, FrameState, Keyframe
from gsanet.segment.propagation.background import MaskedImage, update_plate
from gsanet.segment.propagation.inputs import Alignment, Context
from gsanet.segment.propagation.memory import STRIDE, KeyframeMemory, remember
from gsanet.segment.propagation.network import MULTIPLE, PropagationNetwork
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import bounding_box, object_mask
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Place, ProbMap
from gsanet.video.color.yuv import Pixels
from gsanet.video.resize import resize

MAX_SIDE = 960
"""Long side of the frames from which crops are taken, at most."""

_MARGIN = 0.1
"""Room for motion around the object, relative to the side of the network's input."""

_MEMORY_MARGIN = 0.3
"""The same in the memory of a user's object. The network adds a neighbor in its crop, unless it remembers that one.

Other objects need no such memory: their neighbor may be a new subject.
"""

_MAX_ZOOM = 1.4
"""Small objects are enlarged by this factor at most, as in training."""

_ZOOM_STEP = 1.2
"""The scale of the frames changes when the object has grown or shrunk by this factor. Each change blurs the state."""

_MAX_LINK_ZOOM = 1.5
"""The flow of a link serves frames that are larger by this factor at most. A small object needs a finer one."""


class Propagator:
    """Segments one object in consecutive frames.

    Frames are scaled, so that the crop around the object has about the area of a square with this *side*.

    Args:
        first: the frame before them.
        min_side: a bulky object may get a smaller side, down to this one.
        warps: as :attr:`gsanet.segment.presets.QualityPreset.warps`.
    """

    def __init__(
        self,
        network: PropagationNetwork,
        first: MaskedImage,
        side: int,
        min_side: int | None = None,
        *,
        warps: tuple[int, int],
    ) -> None:
        self._noise, self._max_warps = warps
        self._network, self._side, self._side_limits = network, side, (min_side or side, side)
        self._scale = math.inf
        self._last = self._plate = first
        self._source = first
        """The last frame that a network has segmented."""
        self._warps_left = 0
        self._memory: KeyframeMemory | None = None

    @timed("propagate")
    def set_keyframe(self, frame: Keyframe, probability: ProbMap) -> None:
        """Sets the key frame of the next frames. Offline, it is the last of them."""
        self._side = int(np.clip(SETTINGS.thickness * _slenderness(probability), *self._side_limits))
        size = self._choose_size(frame.pixels, probability)
        keyframe = MaskedImage(frame.resized(size), resize(probability, size))
        self._source = self._last = self._last.resized(size)
        self._warps_left = 0  # the network has not seen this key frame
        wide = None
        if frame.from_user:
            wide = self._place(np.maximum(self._last.probability, keyframe.probability), _MEMORY_MARGIN)
        earlier = self._memory or remember(self._last, *self._encode(self._last, wide))
        self._encoded_keyframe = self._encode(keyframe)
        self._memory = remember(keyframe, *(self._encode(keyframe, wide) if wide else self._encoded_keyframe))
        camera = frame.camera(probability)
        self._context = Context(keyframe, camera, self._plate.resized(size), (earlier, self._memory))

    @timed("propagate")
    def step(self, frame: FrameState) -> ProbMap:
        """Map (h,w) of the next frame. If the flow explains this frame up to noise, the last map is warped."""
        source, link = self._source, frame.link if self._source is self._last else None
        image = frame.resized((source.image.shape[0], source.image.shape[1]))
        probability = np.zeros_like(source.probability)
        self._last = MaskedImage(image, probability)
        if place := self._place(np.maximum(source.probability, self._context.keyframe.probability)):
            aligned = _align(image, source.image, place, link)
            probability[place] = expected = warp(source.probability[place], aligned.flow)
            if self._warps_left and _warp_error(image[place], aligned.image, expected) <= self._noise:
                self._warps_left -= 1
                return probability
            probability[place] = self._predict(image, place, self._network.encode(image[place]), aligned, expected)
        self._source, self._warps_left = self._last, self._max_warps
        return probability

    def _predict(
        self, image: ImageArray, place: Place, features: list[Features], aligned: Alignment, expected: ProbMap
    ) -> ProbMap:
        """Runs the network on a *place* of the next *image*, with which the last segmented frame is *aligned*.

        Args:
            expected: the map of that frame, warped likewise.
        """
        inputs = self._context.inputs(image, self._source, place, aligned)
        logits = self._network.logits(inputs, expected, features, self._context.memory)
        return np.asarray(1 / (1 + cv2.exp(-logits.clip(-20, 20))))

    @property
    def doubt(self) -> float:
        """The share of the last mask that is uncertain. It follows from the expected error away from the outline.

        An object that only this mask or only the key frame has is entering or leaving, perhaps outside the crop.
        """
        probability = self._last.probability
        if object_mask(probability).any() != object_mask(self._context.keyframe.probability).any():
            return 1.0
        errors = cv2.morphologyEx(np.minimum(probability, 1 - probability), cv2.MORPH_OPEN, np.ones((3, 3), np.uint8))
        return float(errors.sum()) / max(1, float(probability.sum())) / SETTINGS.max_doubt

    def correct(self, probability: ProbMap) -> ProbMap:
        """Mixes the map of another network into the last one, and returns it. Where both are sure, the other wins."""
        image, propagated = self._last
        mixed = cv2.addWeighted(propagated, 0.3, resize(probability, propagated.shape[:2]), 0.7, 0)
        self._source = self._last = MaskedImage(image, mixed)
        self._warps_left = 0  # only the network can tell whether the doubt remains
        return self._last.probability

    @timed("propagate")
    def finish_keyframe(self) -> ProbMap:
        """Map (h,w) of the key frame as the next frame. Its background joins the plate.

        The crop is around its own map, so a former subject cannot stay.
        """
        (image, given), (place, features) = self._context.keyframe, self._encoded_keyframe
        probability = np.zeros_like(given)
        if object_mask(given).any():
            aligned = Alignment.of(image[place], self._source.image[place])
            expected = warp(self._source.probability[place], aligned.flow)
            probability[place] = self._predict(image, place, features, aligned, expected)
        self._source = self._last = MaskedImage(image, probability)
        self._plate, self._warps_left = update_plate(self._context.plate, self._last), self._max_warps
        return self._last.probability

    def with_past_keyframe(self, frame: Keyframe, probability: ProbMap, side: int) -> Propagator:
        """A copy with a new *side*, whose memory and plate have this key frame. Another thread may use the original."""
        renewed = copy(self)
        renewed._side_limits = side, side
        renewed.set_keyframe(frame, probability)
        renewed._plate = update_plate(renewed._context.plate, renewed._context.keyframe)
        return renewed

    def continue_from(self, last: MaskedImage) -> None:
        """Replaces the last frame by one of any size."""
        self._source = self._last = last.resized(self._last.probability.shape[:2])

    def _choose_size(self, image: Pixels, probability: ProbMap) -> tuple[int, int]:
        """Size (h,w) of the scaled frames."""
        height, width = image.shape[:2]
        area = height * width * max(_box_share(probability), _box_share(self._last.probability))
        scale = min((1 - 2 * _MARGIN) * self._side / math.sqrt(max(1, area)), MAX_SIDE / max(height, width), _MAX_ZOOM)
        if not 1 / _ZOOM_STEP < scale / self._scale < _ZOOM_STEP:
            self._scale = scale
        rows, columns = (max(2, round(self._scale * side / MULTIPLE)) for side in (height, width))
        return MULTIPLE * rows, MULTIPLE * columns

    def _place(self, probability: ProbMap, margin: float = _MARGIN) -> Place | None:
        """The crop around the object of a map. It lies on a fixed grid, so still pixels keep their features."""
        if (box := bounding_box(object_mask(probability), round(margin * self._side))) is None:
            return None
        rows, columns = (slice(span.start - span.start % MULTIPLE, span.stop + -span.stop % MULTIPLE) for span in box)
        return rows, columns

    def _encode(self, frame: MaskedImage, place: Place | None = None) -> tuple[Place, list[Features]]:
        """A *place* of a key frame, and its features. By default, it is the crop around the object."""
        place = place or self._place(frame.probability) or self._place(self._last.probability) or np.s_[0:32, 0:32]
        return place, self._network.encode(frame.image[place])


def _align(image: ImageArray, other: ImageArray, place: Place, link: FlowLink | None) -> Alignment:
    """Aligns a *place* of an *other* frame with an *image* (h,w,3). The *link* between them may have the flow."""
    if link is None or len(image) > _MAX_LINK_ZOOM * len(link.backward_flow):
        return Alignment.of(image[place], other[place])
    flow = resize_flow(link.backward_flow, (image.shape[0], image.shape[1]))[place]
    return Alignment(flow, warp(other[place], flow))


def _warp_error(image: ImageArray, warped: ImageArray, probability: ProbMap) -> int:
    """The largest difference of a cell between a *warped* frame and an *image* (h,w,3). The inside does not count."""
    cells = (len(image) // STRIDE, image.shape[1] // STRIDE)
    inside = cv2.erode(object_mask(resize(probability, cells)).view(np.uint8), np.ones((5, 5), np.uint8))
    return int(resize(cv2.absdiff(image, warped), cells)[inside == 0].max(initial=0))


def _slenderness(probability: ProbMap) -> float:
    """The side of a square with the area of an object's box, divided by the object's mean thickness."""
    mask = object_mask(probability).view(np.uint8)
    outline = cv2.countNonZero(cv2.morphologyEx(mask, cv2.MORPH_GRADIENT, np.ones((2, 2), np.uint8)))
    return math.sqrt(_box_share(probability) * mask.size) * outline / max(1, 2 * cv2.countNonZero(mask))


def _box_share(probability: ProbMap) -> float:
    """The part of a map that the bounding box of its object covers."""
    box = bounding_box(object_mask(probability))
    return probability[box].size / probability.size if box else 0
