"""SAM 2.1 outlines the things in boxes, and finds further ones from a grid of points."""

import cv2
import numpy as np
import torch
from transformers import Sam2Config, Sam2Model

from gsanet.model_files.packaged import SAM2_REPOSITORY
from gsanet.segment.networks.image_network import normalized_input
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize
from train_networks.labels.detr import Box, box_iou, mask_box
from train_networks.labels.inference import call, on_device, predict

SIDE = 512
"""Of the input. At 384, SAM is certain of fewer masks."""

MIN_FIT = 0.6
"""IoU of a box with the box of its mask."""

MIN_SCORE, MIN_STABILITY = 0.7, 0.8
"""Of a mask from a point: the IoU that SAM predicts, and its stability."""

MIN_AREA, MAX_AREA = 0.004, 0.25
"""Of a mask from a point, relative to the image."""

MIN_ISLAND, MIN_HOLE = 0.005, 0.0005
"""Areas relative to that of their mask. The gap between an arm and the body may be smaller than a false island."""

GRID = 5
"""Points along each side."""

MAX_SEGMENTS, MAX_SEGMENT_AREA = 10, 0.4
"""Of the background of an image. The area is relative to the image."""


class Sam:
    """SAM 2.1 from a *repository* of the hub, with inputs of this *side*. Call :meth:`set_image` first."""

    def __init__(self, repository: str = SAM2_REPOSITORY, side: int = SIDE) -> None:
        config = Sam2Config.from_pretrained(repository)
        config.prompt_encoder_config.image_size = self._side = side
        config.vision_config.backbone_feature_sizes = [[side // stride] * 2 for stride in (4, 8, 16)]
        self._model = on_device(Sam2Model.from_pretrained(repository, config=config))

    @torch.inference_mode()
    def set_image(self, image: ImageArray) -> None:
        """Encodes an *image* (H,W,3)."""
        pixels = torch.from_numpy(normalized_input(image, (self._side, self._side)))
        self._features = call(self._model.get_image_embeddings, pixel_values=pixels)
        self._size = (image.shape[0], image.shape[1])
        self._scale = self._side / torch.tensor(self._size[::-1])

    @torch.inference_mode()
    def outline(self, box: Box) -> Mask | None:
        """The mask (H,W) of the thing in a *box*. None if no mask fits the box.

        A mask with scraps of the background fits the box well, too. Only its stability is lower.
        """
        corners = torch.from_numpy(box) * self._scale.repeat(2)
        logits, scores = self._decode(input_boxes=corners[None, None])
        masks = [*map(self._to_mask, logits)]
        fits = np.array([box_iou(box, mask_box(mask)) for mask in masks])
        best = int(np.argmax(fits + (scores + _stability(logits)).numpy()))
        return masks[best] if fits[best] >= MIN_FIT else None

    @torch.inference_mode()
    def detect(self, taken: Mask) -> list[Mask]:
        """Masks (H,W) of compact things outside the pixels that are *taken*. They do not overlap."""
        things: list[Mask] = []
        taken = taken.copy()
        for point in _grid_points():
            if taken[int(point[1] * self._size[0]), int(point[0] * self._size[1])]:
                continue
            masks = [mask for mask in self.masks_at(point) if taken[mask].mean() < 0.15]
            mask = max(masks, key=np.count_nonzero, default=None)
            if mask is None:
                continue
            if _is_thing(mask):
                things.append(mask & ~taken)
            taken |= mask
        return things

    def segments(self, taken: Mask) -> list[Mask]:
        """Masks (H,W) of parts of the background, such as walls. They overlap neither *taken* nor each other."""
        masks = [mask for point in _grid_points() for mask in self.masks_at(point)]
        segments: list[Mask] = []
        for mask in sorted(masks, key=np.count_nonzero, reverse=True):
            if MIN_AREA < mask.mean() < MAX_SEGMENT_AREA and taken[mask].mean() < 0.1:
                segments.append(mask & ~taken)
                taken = taken | mask
        return segments[:MAX_SEGMENTS]

    @torch.inference_mode()
    def masks_at(self, point: np.ndarray) -> list[Mask]:
        """The certain ones of the three masks (H,W) at a *point*: x and y, from 0 to 1."""
        logits, scores = self._decode(
            input_points=torch.from_numpy(self._side * point).float()[None, None, None],
            input_labels=torch.ones(1, 1, 1, dtype=torch.long),
        )
        is_certain = (scores >= MIN_SCORE) & (_stability(logits) >= MIN_STABILITY)
        return [mask for mask in map(self._to_mask, logits[is_certain]) if mask.any()]

    def _decode(self, **prompt: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor]:
        """The logits (3,h,w) of the masks for one *prompt*, and their predicted IoU (3,)."""
        logits, scores = predict(self._model, "pred_masks", "iou_scores", image_embeddings=self._features, **prompt)
        return logits[0], scores[0]

    def _to_mask(self, logits: torch.Tensor) -> Mask:
        return _without_specks(resize(logits.float().numpy(), self._size) > 0)


def _grid_points() -> np.ndarray:
    """x and y (N,2), from 0 to 1."""
    return (np.mgrid[:GRID, :GRID].reshape(2, -1).T + 0.5) / GRID


def _stability(logits: torch.Tensor) -> torch.Tensor:
    """For each map of *logits* (K,h,w), the IoU of its masks at the thresholds -1 and 1. It is 0 for an empty one."""
    return (logits > 1).sum((1, 2)) / (logits > -1).sum((1, 2)).clamp(min=1)


def _is_thing(mask: Mask) -> bool:
    """Walls, floors and the sky are large, or run along the border of the image."""
    border = np.concatenate([mask[2], mask[-3], mask[:, 2], mask[:, -3]])
    return bool(MIN_AREA <= mask.mean() <= MAX_AREA and border.sum() < 0.7 * np.sqrt(mask.sum()))


def _without_specks(mask: Mask) -> Mask:
    """Removes small islands, and then fills small holes."""
    for min_area in np.count_nonzero(mask) * np.array([MIN_ISLAND, MIN_HOLE]):
        _, labels, stats, _ = cv2.connectedComponentsWithStats(mask.view(np.uint8))
        mask = ~(mask & (stats[:, cv2.CC_STAT_AREA] >= min_area)[labels])
    return mask
