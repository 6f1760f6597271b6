"""The inputs of the logistic regression that chooses subjects. ``train_networks/choice`` fits its weights."""

from collections.abc import Sequence

import cv2
import numpy as np
from numpy.typing import ArrayLike

from gsanet.flow.color_wheel import Flow
from gsanet.flow.residual_motion import residual_motion
from gsanet.flow.resize import resize_flow
from gsanet.segment.engine.association import share_in
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.utils.masks import convex_hull, dilated, object_mask
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size, limited_size, resize

_SIDE = 384
"""Long side at which sharpness and speeds are measured."""


def subject_features(
    things: Sequence[Detection], found: ProbMap, image: ImageArray, flow: Flow | None
) -> dict[str, ArrayLike]:
    """Evidence that each of K *things* in an *image* is a subject, (K,) by name.

    GSA-Net has *found* (h,w), with a *flow* of any size. Each thing is compared with the main ones, which
    count by their shares of that map.
    """
    maps = np.stack([thing.probability for thing in things])
    found = resize(found, (maps.shape[1], maps.shape[2]))
    areas, found_on = maps.sum((1, 2)), (maps * found).sum((1, 2))
    total = max(found.sum(), found_on.sum())  # things may overlap
    share, mean = found_on / (total + 1), found_on / areas
    edges = np.abs(cv2.Laplacian(cv2.cvtColor(limit_size(image, _SIDE), cv2.COLOR_RGB2GRAY), cv2.CV_32F))
    sharpness = np.log1p((maps * resize(edges, found.shape)).sum((1, 2)) / areas)
    moved = np.zeros_like(found)
    if flow is not None:
        moved = resize(residual_motion(resize_flow(flow, limited_size(flow.shape[:2], _SIDE))), found.shape)
    speeds = (maps * moved).sum((1, 2)) / areas
    motion = speeds / (speeds + 1 + 2 * np.median(moved))  # parallax moves the background, too
    if flow is None:  # flow images do not show whether things rest
        motion = np.full(len(things), 0.5)
    masks, is_living = object_mask(maps), np.array([thing.kind != Kind.OTHER for thing in things])
    others = mean * (1 - np.eye(len(things)))
    portraits = share * is_living * (1 - maps[:, 0].max(1))  # hands at work mostly reach in from the top
    rows, columns = np.meshgrid(*(np.linspace(-1, 1, side) for side in found.shape), indexing="ij")
    return {
        "found": mean,
        "share_of_found": share,
        "prominence": [thing.prominence for thing in things],
        "motion": motion,
        "motion_beside_main": _pairwise_differences(np.log(speeds + 0.2)).clip(-2, 1) @ share,
        "size_beside_main": _pairwise_differences(np.log(areas)).clip(max=0) @ share,
        "cut_by_frame": np.concatenate([maps[:, 0], maps[:, -1], maps[:, :, 0], maps[:, :, -1]], 1).mean(1),
        "predicted_iou": [thing.score for thing in things],
        "living": is_living,
        "living_iou": is_living * [thing.score for thing in things],
        "off_center": (maps * np.hypot(rows, columns)).sum((1, 2)) / areas,
        "touches_found": (others * (_shares_in(masks, [dilated(mask, 1) for mask in masks]) > 0)).max(1),
        "in_hull_of_found": (others * _shares_in(masks, [*map(convex_hull, masks)])).max(1),
        "size_beside_portrait": ~is_living * (2 * areas[:, None] / np.add.outer(areas, areas) @ portraits),
        "other_found": (mean @ share) * (1 - share),
        "sharpness_beside_main": _pairwise_differences(sharpness).clip(max=0) @ share,
        "bias": np.ones(len(things)),
    }


def _pairwise_differences(values: np.ndarray) -> np.ndarray:
    """Each of K *values* minus each other one, (K,K)."""
    return np.subtract.outer(values, values)


def _shares_in(masks: Mask, regions: Sequence[Mask]) -> np.ndarray:
    """The share of each of K *masks* (K,h,w) in each of K *regions*, (K,K)."""
    return np.array([[share_in(mask, region) for region in regions] for mask in masks])
