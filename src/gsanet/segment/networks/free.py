"""The networks of the model ``free``: DETR finds things, and SAM 2.1 outlines and follows them (docs/licenses.md)."""

import time
from collections.abc import Sequence
from functools import cached_property
from typing import Any

import numpy as np

from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.detector import MAX_DETECTIONS, Detection, Kind
from gsanet.segment.networks.detr import SURE, Detector
from gsanet.segment.networks.prominence import choose_prominent, prominence
from gsanet.segment.networks.sam2 import Sam2Follower
from gsanet.segment.networks.sam2_prompts import PromptedImage, to_maps
from gsanet.segment.networks.tracker import FULL_FRAME, INPUT_SIDE, Click, EncodedCrop, Features, FrameFeatures
from gsanet.segment.settings import SETTINGS
from gsanet.utils.device import locks_device
from gsanet.utils.masks import object_mask
from gsanet.utils.timing import timed
from gsanet.utils.types import ImageArray, Maps, ProbMap
from gsanet.video.resize import limit_size

_CPU_SIDE = 512
"""Default side of SAM's input on a CPU, where its full size takes ten times as long."""

_MAP_SIDE = 640
"""Long side of the maps of things."""


class FreeNetwork(Sam2Follower):
    """A tracker that also finds the subjects. It sees full frames, so one encoding serves both tasks.

    Args:
        detector, sam: models on the Hugging Face hub, or their folders.
        side: of SAM's input, in pixels. None: that of its training, or :data:`_CPU_SIDE`.

    Raises:
        GsanetError: a model cannot be downloaded.
    """

    def __init__(self, detector: str, sam: str, device: str, side: int | None) -> None:
        super().__init__(sam, device, _CPU_SIDE if side is None and device == "cpu" else side)
        self._detector = Detector(detector, device)

    def encode(
        self, image: ImageArray, box: CropBox, side: int = INPUT_SIDE, expected: Maps | None = None
    ) -> EncodedCrop:
        """The full *image* (H,W,3), which contains every *box*."""
        return super().encode(image, FULL_FRAME)

    def can_reuse(self, crop: EncodedCrop, box: CropBox, side: int, min_share: float) -> bool:
        return True

    @timed("things")
    @locks_device
    def detect(self, frame: FrameFeatures) -> list[Detection]:
        prompted = PromptedImage(self._model, frame.crop(FULL_FRAME))
        detections = self._detector(frame.image, SETTINGS.min_detection)
        detections = [found for found in detections if found.score >= SURE] or detections[:1]
        detections.sort(key=lambda found: found.kind == Kind.OTHER)  # people keep the pixels of their bags
        things: list[Detection] = []
        for found in detections[:MAX_DETECTIONS]:
            probability = whole = limit_size(prompted.in_box(found.box), _MAP_SIDE)
            for earlier in things:
                probability = np.minimum(probability, 1 - earlier.probability)
            if 2 * object_mask(probability).sum() > object_mask(whole).sum():  # non-maximum suppression
                things.append(Detection(probability, found.kind, found.score, prominence(probability, found.kind)))
        return things

    @locks_device
    def find_prominent(self, frame: FrameFeatures) -> ProbMap:
        found = np.zeros(limit_size(frame.crop(FULL_FRAME).rgb, _MAP_SIDE).shape[:2], np.float32)
        for thing in choose_prominent(frame.things):
            found += thing.probability
        return found.clip(max=1)

    @locks_device
    def segment(
        self, crop: EncodedCrop, mask: ProbMap, clicks: Sequence[Click] = (), memory: Sequence[Any] = ()
    ) -> ProbMap:
        """Arguments as for :meth:`Tracker.segment`. A *mask* without clicks and memory is already SAM's."""
        if memory:
            output, _ = self._run(crop, memory)
            mask = to_maps(output.pred_masks, mask.shape)[0]
        return self._apply_clicks(PromptedImage(self._model, crop), mask, clicks) if clicks else mask

    @staticmethod
    def _apply_clicks(prompted: PromptedImage, mask: ProbMap, clicks: Sequence[Click]) -> ProbMap:
        in_boxes, points = [], []
        for click in clicks:
            if click.width and click.on_object:
                middle, half = np.array([click.x, click.y]), np.array([click.width, click.height]) / 2
                in_boxes.append(prompted.in_box(np.concatenate([middle - half, middle + half], dtype=np.float32)))
            else:
                points.append(click)
        return prompted.at_points(points, np.max(in_boxes, axis=0) if in_boxes else mask)

    @locks_device
    def describe(self, image: ImageArray, box: CropBox, side: int) -> Features:
        return self._detector.features(image[box.pixels(image.shape[:2])], side)

    @cached_property
    def seconds_per_keyframe(self) -> float:
        """Time for finding and following in one frame, as measured now on a blank image."""
        frame, started = FrameFeatures(self, np.zeros((64, 64, 3), np.uint8)), time.perf_counter()
        found, crop = self.find_prominent(frame), frame.crop(FULL_FRAME)
        self.segment(crop, found, memory=[self.remember(crop, found)])
        return time.perf_counter() - started
