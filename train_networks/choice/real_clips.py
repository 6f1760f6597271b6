"""Key frames of real clips, with the detections that an editor would keep.

The boxes in ``choices.jsonl`` are model-labelled, on sheets of numbered detections. Unclear detections have no box.
docs/licenses.md credits the clips.
"""

import json
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np

from gsanet import Segmenter, open_clip
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.motion.frames import Keyframe
from gsanet.segment.networks.detector import Detection
from gsanet.utils.masks import THRESHOLD, object_mask, weighted_mean
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize
from train_networks.labels.clip_records import read_frames
from train_networks.labels.detr import Box, box_iou
from train_networks.labels.photographs import read_prominent
from train_networks.labels.sources import clip_file

CHOICES = Path(__file__).with_name("choices.jsonl")

FRAMES = 10
"""Of a clip: two key frames, and the frame after the second one for its flow."""

_SAME_BOX = 0.7
"""Minimum IoU of a detection's box with a labelled one."""


class ClipWithBoxes(NamedTuple):
    """A line of :data:`CHOICES`."""

    repository: str
    """On GitHub. Its clone is in ``DATA/real_clips``."""
    path: str
    start: int
    """Index of the first frame."""
    is_held_out: bool
    """True for all clips of a third of the source videos."""
    keep: dict[str, list[list[int]]]
    """Results of :func:`box_of`, by the number of frames after the first one."""
    drop: dict[str, list[list[int]]]

    def images(self, data: Path) -> list[ImageArray]:
        """Its frames."""
        return read_frames(clip_file(data, self.repository, self.path), range(self.start, self.start + FRAMES))

    def is_subject(self, index: int, detection: Detection) -> bool | None:
        """The label of a *detection* in the frame with this *index*, if it has one."""
        keep, drop = (
            max((box_iou(box_of(detection), np.array(box, np.float32)) for box in boxes.get(str(index), [])), default=0)
            for boxes in (self.keep, self.drop)
        )
        return keep > drop if max(keep, drop) >= _SAME_BOX else None


class ClipWithMasks(NamedTuple):
    """Frames of a video of DAVIS. These have many bystanders."""

    files: list[Path]
    is_held_out: bool = False

    def images(self, data: Path) -> list[ImageArray]:
        """Its frames."""
        return [*map(read_rgb, self.files)]

    def is_subject(self, index: int, detection: Detection) -> bool:
        """Whether a *detection* lies mostly on the mask of the frame with this *index*."""
        return lies_on(detection, (read_prominent(self.files[index]).ids > 0).astype(np.float32))


def lies_on(detection: Detection, alpha: ProbMap) -> bool:
    """Whether most of a *detection* lies on an *alpha* (H,W)."""
    return weighted_mean(resize(alpha, detection.probability.shape[:2]), detection.probability) > THRESHOLD


def read_choices(file: Path = CHOICES) -> list[ClipWithBoxes]:
    """All labelled clips."""
    return [ClipWithBoxes(**json.loads(line)) for line in file.read_text(encoding="utf-8").splitlines()]


def davis_clips(videos: Iterable[Iterable[Path]]) -> Iterator[ClipWithMasks]:
    """The start and the middle of each video."""
    for files in map(list, videos):
        for start in (0, len(files) // 2):
            yield ClipWithMasks(files[start : start + FRAMES])


def box_of(detection: Detection) -> Box:
    """Left, top, right and bottom, in thousandths of the frame."""
    left, top, width, height = cv2.boundingRect(object_mask(detection.probability).view(np.uint8))
    corners = np.array([left, top, left + width, top + height])
    return np.rint(1000 * corners / (detection.probability.shape[::-1] * 2)).astype(np.float32)


def key_frames(segmenter: Segmenter, images: list[ImageArray]) -> list[Keyframe]:
    """The key frames among the *images*, with the saliency and the flow that the engine gives them."""
    return list(TrackingPipeline(segmenter.networks, open_clip(images), threads=False).keyframes())
