"""The interface of all networks that correct masks and follow objects."""

from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple, Protocol

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.prompts import add_click
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.crops import covers, crop_around, object_box, paste_crop
from gsanet.segment.networks.detector import Detection
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import object_mask, overlapping_components, wide_parts
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.yuv import Pixels, as_rgb
from gsanet.video.resize import resize

INPUT_SIDE = 364
"""Side of a square with as many pixels as the input, whose aspect ratio is that of the crop."""

_DETECTOR_SIDE = 280
"""The same for the detector, as in its training."""

_MIN_DETAIL = 0.7
"""Of a crop that replaces another one, relative to that one."""

_MIN_SHARE = 0.7
"""Of a crop in a larger one that replaces it. With more surroundings, the network adds neighbors to the object."""

FULL_FRAME = CropBox(0, 1, 0, 1)

MARGIN = 1.2
"""Sides of a crop relative to those of the object, if the last frame shows where it is. The object gets more
pixels than with :data:`WIDE_MARGIN`. This gains 2 points of J&F."""

WIDE_MARGIN = 1.7
"""The same where parts of the object may be missing: in the first frame of a shot, after clicks, and if the object
continues outside the narrow crop."""

Features = NDArray[np.float32]


class Click(NamedTuple):
    """Pixel of a frame that belongs to the object, or does not. It may be the middle of a box around a thing."""

    x: float
    y: float
    on_object: bool = True
    width: float = 0
    """Of the box; 0 for a point."""
    height: float = 0

    def pixel(self, size: tuple[int, ...]) -> tuple[int, int]:
        """Row and column in a frame of *size* (H,W). The click may lie on its lower or right border."""
        return min(int(self.y), size[0] - 1), min(int(self.x), size[1] - 1)

    def region(self, size: tuple[int, ...]) -> NDArray[np.bool_]:
        """Mask (H,W) of the box, or of the pixel of a point."""
        top, bottom = (max(0, round(self.y + side * self.height / 2)) for side in (-1, 1))
        left, right = (max(0, round(self.x + side * self.width / 2)) for side in (-1, 1))
        mask = np.zeros(size, bool)
        mask[top:bottom, left:right] = mask[self.pixel(size)] = True
        return mask


class EncodedCrop(NamedTuple):
    """Crop of a frame, with its features. One crop serves any number of masks and clicks."""

    box: CropBox
    frame_size: tuple[int, int]
    """(H,W)"""
    rgb: ImageArray
    """(h,w,3)"""
    features: Any
    """(h/14,w/14,2C), perhaps on a GPU. Those of SAM 2 are in a session of ``transformers``."""
    detected: ProbMap | None = None
    """If the object is a subject with its belongings: the detector's map of it in the full frame. It may be empty."""

    @property
    def patch_features(self) -> Features:
        """Features of the patches, (h/14,w/14,C): those of the last block of the encoder."""
        return np.asarray(self.features)[..., self.features.shape[-1] // 2 :]

    @property
    def detail(self) -> float:
        """The number of pixels that the full frame would have at the resolution of the crop."""
        return self.rgb.shape[0] * self.rgb.shape[1] / self.box.area

    def take(self, full_frame: ProbMap) -> ProbMap:
        """The crop (h,w) of a map of the full frame, of any size."""
        rows, columns = self.box.pixels((full_frame.shape[0], full_frame.shape[1]))
        return resize(full_frame[rows, columns], (self.rgb.shape[0], self.rgb.shape[1]))

    def paste(self, in_crop: ProbMap, size: tuple[int, int]) -> ProbMap:
        """A map of the crop as one of the full frame, with *size* (h,w). It is 0 outside the crop."""
        full_frame = np.zeros(size, np.float32)
        paste_crop(full_frame, in_crop, self.box)
        return full_frame

    def move(self, click: Click) -> Click:
        """A click in pixels of the frame, in those of the crop."""
        rows, columns = self.box.pixels(self.frame_size)
        y = (click.y - rows.start) * self.rgb.shape[0] / (rows.stop - rows.start)
        x = (click.x - columns.start) * self.rgb.shape[1] / (columns.stop - columns.start)
        return Click(x, y, click.on_object)

    def draw(self, clicks: Sequence[Click]) -> NDArray[np.int8]:
        """Map of the crop (h,w): 1 at clicks on the object, -1 at clicks beside it, and 0 elsewhere.

        Boxes are left out: their middle may be beside the object. The soft mask shows them.
        """
        height, width = self.rgb.shape[0], self.rgb.shape[1]
        drawn = np.zeros((height, width), np.int8)
        for click in (self.move(click) for click in clicks if not click.width):
            row, column = int(click.y), int(click.x)
            if 0 <= row < height and 0 <= column < width:
                add_click(drawn, row, column, on_object=click.on_object)
        return drawn


class ScoredMap(NamedTuple):
    """Map (h,w) of an object, with the network's scores from 0 to 1."""

    probability: ProbMap
    iou: float
    """Of its mask with the true one."""
    visibility: float
    """Probability that the crop shows the object."""

    @classmethod
    def of(cls, probability: ProbMap) -> ScoredMap:
        """For networks without scores: both are the mean probability in the mask."""
        mean = cv2.mean(probability, object_mask(probability).view(np.uint8))[0]
        return cls(probability, mean, mean)

    def hidden(self) -> ScoredMap:
        """The same for an object that does not show: an empty map, and an IoU of 0."""
        return self._replace(probability=np.zeros_like(self.probability), iou=0)


class Tracker(Protocol):
    """Segments the object that a soft mask, clicks or earlier frames show. It decides nothing."""

    subject_weights: Mapping[str, float] = {}
    """Of the logistic regression that chooses subjects among its things. Each head scores them in its own way."""

    @property
    def device(self) -> str:
        """Such as ``cpu`` or ``cuda``."""
        return "cpu"

    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        """Computes the features of a crop of *image* (H,W,3). This takes most of the time.

        Args:
            side: of a square with as many pixels as the input.
            expected: maps of the full frame, (K,h,w). The network may see less detail where they are certain.
        """

    def unquantized(self) -> Tracker:
        """The same network without products in 8 bits. Both can segment the crops of each other."""
        return self

    def can_reuse(self, crop: EncodedCrop, box: CropBox, side: int, min_share: float) -> bool:
        """Whether an encoded *crop* can replace a new one of the same frame, which fills at least *min_share* of it."""
        fits = covers(crop.box, box, MARGIN) and box.area >= min_share * crop.box.area
        return fits and crop.detail >= _MIN_DETAIL * side**2 / box.area

    def segment(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[Any] = ()
    ) -> ProbMap:
        """Probability that a pixel of *crop* belongs to the object, (h,w).

        Args:
            mask: what is known about the object, (h,w); 0.5 where nothing is known.
            clicks: in pixels of the frame.
            memory: earlier frames with the object, from :meth:`remember`.
        """

    def predict(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[Any] = ()
    ) -> ScoredMap:
        """Like :meth:`segment`, with scores."""
        return ScoredMap.of(self.segment(crop, mask, clicks, memory))

    def remember(self, crop: EncodedCrop, mask: ProbMap) -> Any:
        """The crop as an earlier frame of others, with the *mask* (h,w) of the object."""

    def remember_given(self, crop: EncodedCrop, mask: ProbMap) -> Any:
        """Like :meth:`remember`, for the *mask* of a user. It may show a part of an object, such as a jacket."""
        return self.remember(crop, mask)

    def detect(self, frame: FrameFeatures) -> list[Detection]:
        """The whole things in a *frame*. A network without this ability finds none."""
        return []

    def describe(self, image: ImageArray, box: CropBox, side: int) -> Features:
        """Features (h,w,C) of a crop, by which an object is recognized. Arguments as for :meth:`encode`."""
        return self.encode(image, box, side).patch_features


class FrameFeatures:
    """The encoded crops and the things of an *image* (H,W,3). Each is computed at its first use.

    The encoder takes most of the time of the tracker, so all who need a frame share its crops.

    Args:
        side: of the crops of :meth:`refine`, as for :meth:`Tracker.encode`.
        min_share: as for :meth:`Tracker.can_reuse`.
    """

    def __init__(self, network: Tracker, image: Pixels, side: int = INPUT_SIDE, min_share: float = _MIN_SHARE) -> None:
        self.network, self._pixels, self._side, self._min_share = network, image, side, min_share
        self.size = (image.shape[0], image.shape[1])
        self._crops: list[EncodedCrop] = []
        self._detector_crop: EncodedCrop | None = None

    @classmethod
    def of(cls, frame: FrameState, network: Tracker) -> FrameFeatures:
        """Those of a *frame* of a clip. They stay with it until it is finished."""
        if not isinstance(frame.features, cls):
            frame.features = cls(network, frame.pixels)
        return frame.features

    @property
    def image(self) -> ImageArray:
        """RGB (H,W,3)."""
        return as_rgb(self._pixels)

    @property
    def detector_crop(self) -> EncodedCrop:
        """The full frame as the detector sees it. The GSA-Net of the model ``free`` reads it, too."""
        if self._detector_crop is None:
            self._detector_crop = self.encode(FULL_FRAME, _DETECTOR_SIDE)
        return self._detector_crop

    @cached_property
    def things(self) -> list[Detection]:
        """As :meth:`Tracker.detect`."""
        return self.network.detect(self)

    def encode(self, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None) -> EncodedCrop:
        """Encodes exactly this crop, and keeps it. Arguments as for :meth:`Tracker.encode`."""
        self._crops.append(crop := self.network.encode(self.image, box, side, expected))
        return crop

    def crop(self, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None) -> EncodedCrop:
        """Like :meth:`encode`, unless an earlier crop can replace the new one. It may have another box and size."""
        return self._cached_crop(box, side) or self.encode(box, side, expected)

    def keep_only(self, crop: EncodedCrop) -> None:
        """Releases the other crops."""
        self._crops, self._detector_crop = [crop], None

    def _cached_crop(self, box: CropBox, side: int) -> EncodedCrop | None:
        earlier = [crop for crop in self._crops if self.network.can_reuse(crop, box, side, self._min_share)]
        return max(earlier, key=lambda crop: crop.detail, default=None)

    def refine(self, probability: ProbMap, clicks: Sequence[Click] = (), box: CropBox | None = None) -> ProbMap:
        """Corrects the map *probability* (H,W) of an object.

        A new crop is encoded in float32. Without a memory, rounding to 8 bits would decide about doubtful parts.

        Args:
            clicks: as for :meth:`Tracker.segment`.
            box: the part of the image to segment. None: around the object and the clicks.
        """
        box = box or box_around([probability], clicks, self.size)
        if (crop := self._cached_crop(box, self._side)) is None:
            self._crops.append(crop := self.network.unquantized().encode(self.image, box, self._side))
        corrected = probability.copy()
        paste_crop(corrected, self.network.segment(crop, crop.take(probability), clicks), crop.box)
        return corrected


def added_parts(tracked: ProbMap, shown: ProbMap) -> NDArray[np.bool_]:
    """The parts of a *tracked* map (h,w) that another one does not show. Narrow differences are of the outline.

    The tracker has learned whole objects, and completes a jacket to the person.
    """
    added = object_mask(tracked) & ~object_mask(shown)
    return overlapping_components(added, wide_parts(added, SETTINGS.part_width))


def box_around(
    maps: Iterable[ProbMap], clicks: Sequence[Click], frame_size: tuple[int, int], margin: float = WIDE_MARGIN
) -> CropBox:
    """Crop around objects and clicks.

    Args:
        maps: of the full frame, of any size.
        frame_size: (H,W). Clicks are in its pixels.
        margin: sides of the crop relative to those of the objects.
    """
    height, width = frame_size
    points = [CropBox(click.y / height, click.y / height, click.x / width, click.x / width) for click in clicks]
    return crop_around([*map(object_box, maps), *points], margin) or FULL_FRAME
