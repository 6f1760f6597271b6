"""SAM 2.1 segments one image by boxes and points."""

from collections.abc import Sequence
from typing import Any

import numpy as np
import torch

from gsanet.segment.networks.detr import Box, box_iou, inside_box, mask_box
from gsanet.segment.networks.tracker import Click, EncodedCrop
from gsanet.utils.masks import distance_to, object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

_CORNER_LABELS = (2, 3)
"""SAM 2 takes a box as two points with these labels."""

_UPRIGHT = {(0.5, 0.15): 1, (0.5, 0.5): 1, (0.5, 0.85): 1, (0.05, 0.05): 0, (0.95, 0.05): 0}
"""Place (x,y) in the box of an upright thing -> label. It has the middle axis, and not the upper corners."""

_MASK_LOGIT = 6
"""Logit of a certain pixel in a mask that clicks correct."""


class PromptedImage:
    """One encoded frame. Boxes and clicks are in the pixels of the frame, and maps (h,w) have the size of the *crop*.

    Args:
        model: a ``Sam2VideoModel``.
        crop: the full frame. Its session keeps the features, so following an object needs no second encoding.
    """

    @torch.inference_mode()
    def __init__(self, model: Any, crop: EncodedCrop) -> None:
        self._model, self._frame_size = model, crop.frame_size
        self._size = (crop.rgb.shape[0], crop.rgb.shape[1])
        (*fine, coarse), _ = model._prepare_vision_features(crop.features, 0, 1)
        levels = zip([*fine, coarse + model.no_memory_embedding], model.backbone_feature_sizes, strict=True)
        self._features = [level.permute(1, 2, 0).reshape(1, -1, *size) for level, size in levels]

    def in_box(self, box: Box) -> ProbMap:
        """The whole thing in a *box*.

        SAM may return a part of the thing, or the background if the box fills the frame. So it is also asked with
        points. The mask with the best sum of predicted IoU, stability and fit to the box is taken.
        """
        corners = box.reshape(2, 2)
        proposals = self._propose([*corners], _CORNER_LABELS)
        points = corners[0] + np.array([*_UPRIGHT]) * (corners[1] - corners[0])
        proposals += self._propose([*corners, *points], (*_CORNER_LABELS, *_UPRIGHT.values()))
        scaled = box * np.float32(self._size[1] / self._frame_size[1])
        scores = [iou + stability(found) + fit_to_box(object_mask(found), scaled) for found, iou in proposals]
        return proposals[int(np.argmax(scores))][0]

    def at_points(self, clicks: Sequence[Click], known: ProbMap) -> ProbMap:
        """The object at *clicks*, which correct the map *known* (h,w). That may be empty."""
        mask = object_mask(known)
        missed = self._count_missed(mask, clicks)
        if not missed:
            return known
        prompts = [*clicks]
        if mask.any() and not any(click.on_object and mask[self._pixel(click)] for click in clicks):
            prompts.append(self._inner_point(mask, clicks))  # SAM keeps a mask only with a point on it
        points, labels = [click[:2] for click in prompts], [int(click.on_object) for click in prompts]
        proposals = self._propose(points, labels)
        if mask.any():
            proposals += self._propose(points, labels, known)
        return max(proposals, key=lambda own: own[1] - self._count_missed(object_mask(own[0]), prompts))[0]

    def _pixel(self, click: Click) -> tuple[int, int]:
        scale = self._size[1] / self._frame_size[1]
        return Click(scale * click.x, scale * click.y).pixel(self._size)

    def _count_missed(self, mask: Mask, clicks: Sequence[Click]) -> int:
        return sum(bool(mask[self._pixel(click)]) != click.on_object for click in clicks)

    def _inner_point(self, mask: Mask, clicks: Sequence[Click]) -> Click:
        """The point of a *mask* (h,w) that is farthest from its border and from the *clicks*."""
        outside = ~mask
        outside[[0, -1]] = outside[:, [0, -1]] = True
        for click in clicks:
            outside[self._pixel(click)] = True
        row, column = np.unravel_index(distance_to(outside).argmax(), mask.shape)
        scale = self._frame_size[1] / self._size[1]
        return Click(scale * float(column), scale * float(row))

    @torch.inference_mode()
    def _propose(
        self, points: Sequence[Any], labels: Sequence[int], known: ProbMap | None = None
    ) -> list[tuple[ProbMap, float]]:
        """SAM's three maps for *points* (x,y), each with its predicted IoU."""
        model = self._model
        scaled = np.array(points) * model.image_size / self._frame_size[::-1]
        mask = None
        if known is not None:
            small = resize(known, tuple(model.prompt_encoder.mask_input_size))
            mask = torch.from_numpy(_MASK_LOGIT * (2 * small - 1))[None, None].to(model.device)
        sparse, dense = model.prompt_encoder(
            input_points=torch.tensor(scaled, dtype=model.dtype, device=model.device)[None, None],
            input_labels=torch.tensor(labels, device=model.device)[None, None],
            input_boxes=None,
            input_masks=mask,
        )
        logits, ious, *_ = model.mask_decoder(
            image_embeddings=self._features[-1],
            image_positional_embeddings=model.get_image_wide_positional_embeddings(),
            sparse_prompt_embeddings=sparse,
            dense_prompt_embeddings=dense,
            multimask_output=True,
            high_resolution_features=self._features[:-1],
        )
        return [*zip(to_maps(logits[0], self._size), ious[0, 0].tolist(), strict=True)]


def to_maps(logits: torch.Tensor, size: tuple[int, ...]) -> list[ProbMap]:
    """Maps with *size* (h,w) from coarse *logits* (1,K,h',w'). Enlarged probabilities would show steps."""
    return [*torch.nn.functional.interpolate(logits.float(), size, mode="bilinear")[0].sigmoid().cpu().numpy()]


def stability(probability: ProbMap) -> float:
    """SAM's stability score of a map (h,w): the IoU of its masks at the logits -1 and 1."""
    low = 1 / (1 + np.e)
    return float(object_mask(probability, 1 - low).sum() / max(1, object_mask(probability, low).sum()))


def fit_to_box(mask: Mask, box: Box) -> float:
    """Score of a *mask* (h,w) as the thing in a *box*. It reaches all sides, and fills the box more than its border."""
    inside = inside_box(box, mask)
    if not inside.size:
        return 0.0
    border = np.concatenate([inside[0], inside[-1], inside[:, 0], inside[:, -1]])
    return box_iou(box, mask_box(mask)) + 2 * float(inside.mean() - border.mean())
