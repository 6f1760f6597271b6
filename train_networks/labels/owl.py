"""OWL-ViT finds the box of a thing by its name (Minderer et al., "Simple Open-Vocabulary Object Detection", ECCV 2022).

DETR knows only the classes of COCO, which lack clothes, most dishes and most products.
"""

from collections.abc import Sequence

import torch
from transformers import OwlViTForObjectDetection, OwlViTProcessor

from gsanet.utils.types import ImageArray
from train_networks.labels.detr import Box, box_area, boxes_in_pixels, share_inside
from train_networks.labels.inference import on_device, predict

REPOSITORY, _COMMIT = "google/owlvit-base-patch32", "cbc355fb364588351c5d51c7f74465e8e7ec6f72"

SIMILAR = 0.6
"""Rank of a second thing, such as the other shoe, relative to that of the first."""

MAX_OVERLAP = 0.4
"""Share of the smaller of two boxes that may lie in the larger one."""

MAX_THINGS = 3


class SubjectFinder:
    """OWL-ViT."""

    def __init__(self) -> None:
        self._processor = OwlViTProcessor.from_pretrained(REPOSITORY, revision=_COMMIT)
        self._model = on_device(OwlViTForObjectDetection.from_pretrained(REPOSITORY, revision=_COMMIT))

    @torch.inference_mode()
    def __call__(self, image: ImageArray, names: Sequence[str]) -> list[Box]:
        """The boxes of the main things in an *image* (H,W,3) that have one of the *names*.

        The rank of a box is its score times its side, because a subject is larger than its parts.
        """
        inputs = self._processor(text=[[f"a photo of {name}" for name in names]], images=image, return_tensors="pt")
        logits, predicted = predict(self._model, "logits", "pred_boxes", **inputs)
        candidates = boxes_in_pixels(predicted, image)
        ranks = logits.sigmoid().amax(-1) * predicted[:, 2:].prod(-1).sqrt()
        boxes: list[Box] = []
        for number in ranks.argsort(descending=True)[: int((ranks >= SIMILAR * ranks.max()).sum())]:
            box = candidates[number]
            if all(share_inside(*sorted((box, other), key=box_area)) < MAX_OVERLAP for other in boxes):
                boxes.append(box)
        return boxes[:MAX_THINGS]
