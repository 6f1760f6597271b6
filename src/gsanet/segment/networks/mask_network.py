"""The network that corrects masks and follows objects.

``gsanet refiner`` trains it, and ``gsanet export`` writes its files.
"""

from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any, Literal, NamedTuple, Protocol

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.prompts import add_click, draw_clicks
from gsanet.model.input_size import REFINER_MULTIPLE
from gsanet.model.refiner_task import TASK_INPUT, Task
from gsanet.runtime.onnx.metadata import ENCODER_INPUTS, EVIDENCE_INPUT, REFINER_INPUTS, part_file
from gsanet.runtime.onnx.providers import device_of
from gsanet.runtime.onnx.session import new_session
from gsanet.segment.motion.evidence_maps import EvidenceMaps
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.crops import crop_around, crop_input_size, object_box, paste_crop
from gsanet.segment.networks.merged_patches import MergedPatches, merge_patches, single_patches
from gsanet.segment.networks.things import Thing, find_things
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.utils.masks import object_mask
from gsanet.utils.processes import thread_count
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.color.brightness import brighten_shadows
from gsanet.video.resize import limit_size, resize

INPUT_SIDE = 364
"""Side of a square with as many pixels as the input, whose aspect ratio is that of the crop."""

_PROMINENT_SIDE = 196
"""The same where the network looks for the prominent object. More pixels find no more."""

_THINGS_SIDE = 280
"""The same where it looks for whole things, as in their training."""

_QUARTER = REFINER_MULTIPLE // 4
"""Side of a quarter of a patch, in pixels."""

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


class EncodedCrop(NamedTuple):
    """Crop of a frame, with its features. One crop serves any number of masks and clicks."""

    box: CropBox
    frame_size: tuple[int, int]
    """(H,W)"""
    rgb: ImageArray
    """(h,w,3)"""
    features: Any
    """(h/14,w/14,2C). Those of SAM 2 are in a session of ``transformers``."""
    evidence: EvidenceMaps | None = None
    """If the object is the subjects of a clip, with all that belongs to them."""

    @property
    def patch_features(self) -> Features:
        """Features of the patches, (h/14,w/14,C): those of the last block of the encoder."""
        return self.features[..., self.features.shape[-1] // 2 :]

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


class MemoryFrame(NamedTuple):
    """Patches of an earlier frame, and the object's share of each quarter of them."""

    features: Features
    """(n,C)"""
    masks: Features
    """(n,4)"""


class ScoredMap(NamedTuple):
    """Map (h,w) of an object, with the network's scores from 0 to 1."""

    probability: ProbMap
    iou: float
    """Of its mask with the true one."""
    visibility: float
    """Probability that the crop shows the object."""

    @classmethod
    def of(cls, probability: ProbMap) -> "ScoredMap":
        """For networks without scores: both are the mean probability in the mask."""
        mean = cv2.mean(probability, object_mask(probability).view(np.uint8))[0]
        return cls(probability, mean, mean)

    def hidden(self) -> "ScoredMap":
        """The same for an object that does not show: an empty map, and an IoU of 0."""
        return self._replace(probability=np.zeros_like(self.probability), iou=0)


class SecondNetwork(Protocol):
    """Segments the object that a soft mask, clicks or earlier frames show. It decides nothing."""

    device: str
    """Such as ``cpu`` or ``cuda``."""

    @property
    def propagation(self) -> PropagationNetwork | None:
        """The small network that segments every frame, if this one has it."""
        return None

    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        """Computes the features of a crop of *image* (H,W,3). This takes most of the time.

        Args:
            side: of a square with as many pixels as the input.
            expected: maps of the full frame, (K,h,w). The network may see less detail where they are certain.
        """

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

    def find_things(self, image: ImageArray) -> list[Thing]:
        """The whole things in an *image* (H,W,3). A network without this ability finds none."""
        return []

    def describe(self, image: ImageArray, box: CropBox, side: int) -> Features:
        """Features (h,w,C) of a crop, by which an object is recognized. Arguments as for :meth:`encode`."""
        return self.encode(image, box, side).patch_features

    def find_prominent(self, image: ImageArray) -> ProbMap:
        """Map (h,w) of what stands out in an *image* (H,W,3). It needs no motion, but may take a whole group."""
        crop = self.encode(image, FULL_FRAME, _PROMINENT_SIDE)
        return self.segment(crop, np.full(crop.rgb.shape[:2], 0.5, np.float32))

    def __call__(
        self,
        image: ImageArray,
        probability: ProbMap,
        clicks: Sequence[Click] = (),
        memory: Sequence[MemoryFrame] = (),
        box: CropBox | None = None,
    ) -> ProbMap:
        """Corrects the map *probability* (H,W) of the object in *image* (H,W,3).

        Args:
            clicks, memory: as for :meth:`segment`.
            box: the part of the image to segment. None: around the object and the clicks.
        """
        box = box or box_around([probability], clicks, (image.shape[0], image.shape[1]))
        crop = self.encode(image, box)
        corrected = probability.copy()
        paste_crop(corrected, self.segment(crop, crop.take(probability), clicks, memory), crop.box)
        return corrected


class MaskNetwork(SecondNetwork):
    """The second network of gsanet.

    Args:
        session: of ONNX Runtime.
        encoder: session of the encoder.
        can_merge: whether patches can share a token. In files of earlier releases, they cannot.
        has_tasks: whether the *session* takes a :class:`Task`. Earlier releases have a file for each task instead.
        file: of the *session*. Files beside it may have weights for clicks, subjects, things and propagation. They
            run on the CPU.
    """

    def __init__(
        self, session: Any, encoder: Any, *, can_merge: bool = True, has_tasks: bool = False, file: Path | None = None
    ) -> None:
        self._has_tasks = has_tasks
        self._session, self._encoder, self._can_merge, self._file = session, encoder, can_merge, file
        self.device = device_of(session)
        self.on_encoded: Callable[[ImageArray, EncodedCrop], None] = lambda image, crop: None
        """Gets each new crop with its frame."""

    @cached_property
    def _click_session(self) -> Any:
        return self._open_part("clicks") or self._session

    @cached_property
    def _subjects_session(self) -> Any:
        return self._open_part("subjects")

    @cached_property
    def _things_session(self) -> Any:
        return self._open_part("things")

    @cached_property
    def propagation(self) -> PropagationNetwork | None:
        file = self._file and part_file(self._file, "propagation")
        return PropagationNetwork(file) if file and file.is_file() else None

    def _open_part(self, part: Literal["clicks", "subjects", "things"]) -> Any:
        file = self._file and part_file(self._file, part)
        return new_session(str(file), str(file), thread_count()) if file and file.is_file() else None

    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        frame_size = (image.shape[0], image.shape[1])
        rows, columns = box.pixels(frame_size)
        size = crop_input_size(box, frame_size, side, REFINER_MULTIPLE)
        rgb = brighten_shadows(resize(image[rows, columns], size), limit_size(image, side))
        crop = EncodedCrop(box, frame_size, rgb, None)
        merged = single_patches(size) if expected is None else merge_patches(np.stack([*map(crop.take, expected)]))
        crop = crop._replace(features=self.features(rgb, merged))
        self.on_encoded(image, crop)
        return crop

    def features(self, rgb: ImageArray, merged: MergedPatches) -> Features:
        """Runs the encoder: (h,w,3) -> (h/14,w/14,2C)."""
        inputs = dict(zip(ENCODER_INPUTS, (rgb[None], merged) if self._can_merge else (rgb[None],), strict=False))
        return self._encoder.run(None, inputs)[0][0]

    def segment(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[MemoryFrame] = ()
    ) -> ProbMap:
        return self.predict(crop, mask, clicks, memory).probability

    def predict(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[MemoryFrame] = ()
    ) -> ScoredMap:
        drawn = crop.draw(clicks)
        earlier = MemoryFrame(
            np.concatenate([crop.patch_features[0, :0], *(frame.features for frame in memory)]),
            np.concatenate([np.zeros((0, 4), np.float32), *(frame.masks for frame in memory)]),
        )
        known = draw_clicks(mask, drawn)
        inputs: tuple[NDArray[Any], ...] = (crop.rgb, known, drawn.astype(np.float32), crop.features, *earlier)
        named = {name: value[None] for name, value in zip(REFINER_INPUTS, inputs, strict=True)}
        session = self._click_session if clicks else self._session
        if crop.evidence is not None and self._subjects_session is not None:
            session = self._subjects_session
            named[EVIDENCE_INPUT] = np.stack([*map(crop.take, crop.evidence)])[None]
        if self._has_tasks and session is self._session:
            task = Task.CLICKS if clicks else Task.OBJECT if crop.evidence is None else Task.SUBJECT
            named[TASK_INPUT] = np.array([task], np.int64)
        (probability,), *scores = session.run(None, named)
        return ScoredMap(probability, *scores[0][0].tolist()) if scores else ScoredMap.of(probability)

    @timed("things")
    def find_things(self, image: ImageArray) -> list[Thing]:
        if self._things_session is None:
            return []
        return find_things(self._things_session, self.encode(image, FULL_FRAME, _THINGS_SIDE).features)

    def remember(self, crop: EncodedCrop, mask: ProbMap) -> MemoryFrame:
        height, width = mask.shape[0] // _QUARTER, mask.shape[1] // _QUARTER
        quarters = cv2.resize(mask, (width, height), interpolation=cv2.INTER_AREA)
        patches = quarters.reshape(height // 2, 2, width // 2, 2).transpose(0, 2, 1, 3)
        features = crop.patch_features
        return MemoryFrame(features.reshape(-1, features.shape[-1]), patches.reshape(-1, 4))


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
