"""DETR finds the boxes of things (Carion et al., "End-to-End Object DetectedBox with Transformers", ECCV 2020)."""

from typing import Any, NamedTuple

import cv2
import numpy as np
import torch
from numpy.typing import NDArray
from transformers import DetrForObjectDetection

from gsanet.segment.networks.detector import SURROUNDINGS, Kind, kind_of
from gsanet.segment.networks.hub_models import OFFLINE_ADVICE, load_pretrained
from gsanet.segment.networks.image_network import normalized_input
from gsanet.segment.networks.quiet_loading import quiet_loading
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask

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
    kind: Kind
    score: float


class Detector:
    """DETR with the classes of COCO.

    Args:
        name: model on the Hugging Face hub, or its folder.
        options: of ``from_pretrained``.

    Raises:
        GsanetError: the model cannot be downloaded.
    """

    @quiet_loading()
    def __init__(self, name: str, device: str = "cpu", **options: Any) -> None:
        try:
            self._model = load_pretrained(DetrForObjectDetection, name, use_safetensors=True, **options)
        except (OSError, ValueError, RuntimeError) as error:
            raise GsanetError(
                f"cannot load DETR from {name} ({error_reason(error)}): check the connection. {OFFLINE_ADVICE}"
            ) from None
        self._model.to(device).eval()

    @torch.inference_mode()
    def __call__(self, image: ImageArray, min_score: float = POSSIBLE) -> list[DetectedBox]:
        """The things in an *image* (H,W,3), the best first."""
        height, width = image.shape[:2]
        output = self._model(pixel_values=self._input(image, _SIDE))
        scores, classes = output.logits[0].float().cpu().softmax(-1)[:, :-1].max(-1)
        centers, sides = output.pred_boxes[0].float().cpu().split(2, -1)
        boxes = torch.cat([centers - sides / 2, centers + sides / 2], -1).clip(0, 1) * torch.tensor([width, height] * 2)
        detections: list[DetectedBox] = []
        for number in scores.argsort(descending=True):
            name, box = self._model.config.id2label[int(classes[number])], boxes[number].numpy()
            if scores[number] < min_score or name in SURROUNDINGS:
                continue
            if all(box_iou(box, other.box) < SAME_BOX for other in detections):
                detections.append(DetectedBox(box, kind_of(name), float(scores[number])))
        return detections

    @torch.inference_mode()
    def features(self, image: ImageArray, side: int) -> NDArray[np.float32]:
        """Features (h,w,C) of the encoder for an *image* (H,W,3), resized to the area of a square with this *side*."""
        pixels = self._input(image, side)
        features, _ = self._model.model.backbone(pixels, torch.ones_like(pixels[:, 0]))[-1]
        return features[0].permute(1, 2, 0).float().cpu().numpy()

    def _input(self, image: ImageArray, side: int) -> torch.Tensor:
        height, width = image.shape[:2]
        scale = side / (height * width) ** 0.5
        pixels = torch.from_numpy(normalized_input(image, (round(scale * height), round(scale * width))))
        return pixels.to(device=self._model.device, dtype=self._model.dtype, memory_format=torch.channels_last)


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
    shared = box_area(np.concatenate([np.maximum(a[:2], b[:2]), np.minimum(a[2:], b[2:])]))
    return shared / max(1.0, box_area(a) + box_area(b) - shared)
