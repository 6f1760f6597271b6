"""DETR finds the boxes of things (Carion et al., "End-to-End Object Detection with Transformers", ECCV 2020)."""

from typing import NamedTuple

import cv2
import numpy as np
import torch
from numpy.typing import NDArray
from transformers import DetrForObjectDetection

from gsanet.segment.networks.image_network import normalized_input
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from train_networks.labels.inference import on_device, predict

REPOSITORY, _COMMIT = "facebook/detr-resnet-50", "1d5f47bd3bdd2c4bbfa585418ffe6da5028b4c0b"

SURROUNDINGS = {"dining table", "bed", "couch", "bench", "tie", "oven", "sink", "refrigerator", "book"}
"""Classes that are no things of their own."""

SURE, POSSIBLE = 0.85, 0.5
"""Scores above which a detection is rarely wrong, and more often right than wrong."""

SAME_BOX = 0.85
"""Minimum IoU of two boxes of the same thing."""

_SIDE = 384
"""Side of a square with as many pixels as the input."""

Box = NDArray[np.float32]
"""Left, top, right and bottom in pixels."""


class DetectedBox(NamedTuple):
    """A thing that DETR has found."""

    box: Box
    category: str
    score: float


class Detector:
    """DETR with the classes of COCO."""

    def __init__(self) -> None:
        self._model = on_device(
            DetrForObjectDetection.from_pretrained(REPOSITORY, revision=_COMMIT, use_safetensors=True)
        )

    @torch.inference_mode()
    def __call__(self, image: ImageArray) -> list[DetectedBox]:
        """The things in an *image* (H,W,3), the best first."""
        height, width = image.shape[:2]
        scale = _SIDE / (height * width) ** 0.5
        pixels = torch.from_numpy(normalized_input(image, (round(scale * height), round(scale * width))))
        pixels = pixels.contiguous(memory_format=torch.channels_last)
        logits, predicted = predict(self._model, "logits", "pred_boxes", pixel_values=pixels)
        scores, classes = logits.softmax(-1)[:, :-1].max(-1)
        boxes = boxes_in_pixels(predicted, image)
        detections: list[DetectedBox] = []
        for number in scores.argsort(descending=True):
            name, box = self._model.config.id2label[int(classes[number])], boxes[number]
            if scores[number] < POSSIBLE or name in SURROUNDINGS:
                continue
            if all(box_iou(box, other.box) < SAME_BOX for other in detections):
                detections.append(DetectedBox(box, name, float(scores[number])))
        return detections


def boxes_in_pixels(predicted: torch.Tensor, image: ImageArray) -> NDArray[np.float32]:
    """The boxes (N,4) in an *image* (H,W,3), from *predicted* centers and sides (N,4) in fractions of it."""
    centers, sides = predicted.float().chunk(2, -1)
    corners = torch.cat([centers - sides / 2, centers + sides / 2], -1).clip(0, 1)
    return (corners * torch.tensor(image.shape[1::-1] * 2)).numpy()


def mask_box(mask: Mask) -> Box:
    """Bounding box of a *mask* (H,W), without single pixels."""
    left, top, width, height = cv2.boundingRect(cv2.medianBlur(mask.view(np.uint8), 3))
    return np.array([left, top, left + width, top + height], np.float32)


def inside_box(box: Box, mask: Mask) -> Mask:
    """The part of a *mask* (H,W) in a *box*, as a view."""
    left, top, right, bottom = box.clip(0).round().astype(int)
    return mask[top : bottom + 1, left : right + 1]


def box_area(box: Box) -> float:
    """Area in pixels."""
    return float(np.prod((box[2:] - box[:2]).clip(0)))


def box_iou(a: Box, b: Box) -> float:
    """Intersection over union of two boxes."""
    shared = _shared_area(a, b)
    return shared / max(1.0, box_area(a) + box_area(b) - shared)


def share_inside(box: Box, other: Box) -> float:
    """The share of a *box* that lies in an *other* one."""
    return _shared_area(box, other) / max(1.0, box_area(box))


def _shared_area(a: Box, b: Box) -> float:
    return box_area(np.concatenate([np.maximum(a[:2], b[:2]), np.minimum(a[2:], b[2:])]))
