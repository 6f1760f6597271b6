"""Metrics as plain functions: region similarity J, boundary accuracy F, their statistics, and temporal stability.

J, F and the statistics are defined by DAVIS. Tests compare them with ``vos-benchmark`` to within 1e-6.
"""

import math
from collections.abc import Mapping, Sequence
from functools import lru_cache

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.video.images.io import Mask


def region_similarity(pred: Mask, gt: Mask) -> float:
    """J, the intersection over union of two masks (H,W), in [0, 1]. Two empty masks score 1.

    Raises:
        ValueError: the shapes differ, or a mask is not boolean.
    """
    _check(pred, gt)
    intersection = int(np.count_nonzero(pred & gt))
    union = int(np.count_nonzero(pred)) + int(np.count_nonzero(gt)) - intersection
    return intersection / union if union else 1.0


def boundary_accuracy(pred: Mask, gt: Mask, bound: float = 0.008) -> float:
    """F, the harmonic mean of contour precision and recall, in [0, 1].

    A contour pixel matches if the other mask has a contour pixel within a disk of ceil(bound x diagonal) pixels radius.
    F is 1 if neither mask has a contour, and 0 if only one mask has a contour. A mask that covers the whole image has
    no contour.

    Args:
        pred: predicted mask, (H,W) bool.
        gt: ground-truth mask, (H,W) bool.
        bound: tolerance as a fraction of the image diagonal.

    Raises:
        ValueError: the shapes differ, or a mask is not boolean.
    """
    _check(pred, gt)
    # Contours extend at most one pixel up and left of the bounding box of both masks. Crop the rest.
    x, y, w, h = cv2.boundingRect((pred | gt).view(np.uint8))
    window = np.s_[max(y - 1, 0) : y + h + 1, max(x - 1, 0) : x + w + 1]
    pred_edge, gt_edge = boundary(pred[window]), boundary(gt[window])
    pred_count, gt_count = int(np.count_nonzero(pred_edge)), int(np.count_nonzero(gt_edge))
    if not pred_count or not gt_count:
        return float(pred_count == gt_count)
    disk = _disk(math.ceil(bound * math.hypot(*pred.shape)))
    matched_pred = np.count_nonzero(cv2.dilate(gt_edge.view(np.uint8), disk)[pred_edge])
    matched_gt = np.count_nonzero(cv2.dilate(pred_edge.view(np.uint8), disk)[gt_edge])
    precision, recall = matched_pred / pred_count, matched_gt / gt_count
    return 2 * precision * recall / (precision + recall) if matched_pred or matched_gt else 0.0


def boundary(mask: Mask) -> Mask:
    """One-pixel contour of a mask, (H,W) -> (H,W) bool.

    A contour pixel differs from its right, lower or lower-right neighbor. Edge pixels are replicated outwards, so the
    image border is never a contour.
    """
    values, kernel = np.ascontiguousarray(mask).view(np.uint8), np.ones((2, 2), np.uint8)
    return cv2.morphologyEx(values, cv2.MORPH_GRADIENT, kernel, anchor=(0, 0), borderType=cv2.BORDER_REPLICATE) > 0


def statistics(values: Mapping[str, Sequence[float]]) -> dict[str, float]:
    """DAVIS statistics of a sequence, as fractions: for J these are ``J``, its mean, ``J_recall`` and ``J_decay``.

    Recall is the fraction of frames above 0.5. Decay is the mean of the first quarter minus that of the last, so it is
    positive if quality drops over time. ``J&F`` is the mean of J and F.

    The four bins of the decay share their border frames, as in DAVIS. Sequences of more than 256 frames are binned
    correctly. The official script stores frame numbers in 8 bits, which overflow.

    Args:
        values: measure -> values per frame, in temporal order. At least one frame.
    """
    summary = {}
    for name, series in values.items():
        array = np.asarray(series, dtype=np.float64)
        # DAVIS rounds half up, NumPy to even.
        edges = np.floor(np.linspace(1, array.size, 5) + 0.5).astype(np.int64) - 1
        summary[name] = float(array.mean())
        summary[f"{name}_recall"] = float((array > 0.5).mean())
        summary[f"{name}_decay"] = float(array[: edges[1] + 1].mean() - array[edges[3] :].mean())
    if len(values) == 2:
        summary["J&F"] = (summary["J"] + summary["F"]) / 2
    return summary


def warped_iou(mask: Mask, following: Mask, flow: NDArray[np.float32]) -> float:
    """Temporal stability: IoU of *mask* and the mask of the *following* frame, warped back with *flow*.

    This is gsanet's own measure. DAVIS withdrew its measure T because it confuses occlusion with jitter. The measure
    needs no ground truth and does not assess accuracy: wrong masks can be stable too. Reports therefore show it beside
    J, with the value of the ground truth as the upper bound.

    Pixels that leave the image do not count. The result is NaN if both masks are empty in the remaining area.

    Args:
        flow: from this frame to the next, (H,W,2) in pixels.
    """
    height, width = mask.shape
    y, x = np.mgrid[:height, :width].astype(np.float32)
    next_x, next_y = x + flow[..., 0], y + flow[..., 1]
    inside = (next_x >= 0) & (next_x <= width - 1) & (next_y >= 0) & (next_y <= height - 1)
    warped = cv2.remap(following.view(np.uint8), next_x, next_y, cv2.INTER_NEAREST).view(np.bool_) & inside
    visible = mask & inside
    union = np.count_nonzero(visible | warped)
    return np.count_nonzero(visible & warped) / union if union else math.nan


def _check(pred: Mask, gt: Mask) -> None:
    if pred.dtype != np.bool_ or gt.dtype != np.bool_:
        raise ValueError(f"masks must be boolean, got {pred.dtype} and {gt.dtype}: threshold them first")
    if pred.shape != gt.shape or pred.ndim != 2:
        raise ValueError(f"masks must both be (H,W) of one size, got {pred.shape} and {gt.shape}")


@lru_cache(maxsize=16)
def _disk(radius: int) -> NDArray[np.uint8]:
    offset = np.arange(-radius, radius + 1)
    return (offset[:, None] ** 2 + offset**2 <= radius**2).astype(np.uint8)
