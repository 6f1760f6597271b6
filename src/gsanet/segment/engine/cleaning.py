"""Joins the objects of a frame into one map, and removes its seams, specks and small holes."""

from collections.abc import Sequence
from dataclasses import replace

import cv2
import numpy as np

from gsanet.segment.engine.plan import EnginePlan
from gsanet.segment.motion.frames import FinishedFrame, FrameState, Keyframe
from gsanet.segment.settings import SETTINGS
from gsanet.utils.masks import bounding_box, dilated, label_components, object_mask
from gsanet.utils.timing import timed
from gsanet.utils.types import ProbMap

_SEAM = 1 / 320
"""Half the width of a seam, relative to the long side."""


def finish_frame(frame: FrameState, plan: EnginePlan, *, from_user: bool = False) -> FinishedFrame:
    """A *frame* with one clean map of its objects. That of a prompt holds exactly."""
    objects = [*frame.maps.values()] or [np.zeros(plan.view.size, np.float32)]
    if isinstance(frame, Keyframe) and frame.is_given:
        probability = np.max(objects, axis=0)
    else:
        parts = objects if from_user else [join_objects(objects)]  # a small object of the user is no speck
        if plan.removes_specks:
            parts = [remove_specks(part, plan.threshold) for part in parts]  # rule "specks"
        probability = join_objects(parts)
    finished, maps = frame.finish(probability, plan.view), frame.maps if plan.with_ids else {}
    return replace(finished, predicted_iou=frame.predicted_iou, maps=maps, from_user=from_user)


def join_objects(maps: Sequence[ProbMap]) -> ProbMap:
    """The map (h,w) of all objects together. Each map fades at its outline, so their sum dips where two touch."""
    if len(maps) == 1:
        return maps[0]
    total = np.minimum(np.sum(maps, axis=0), 1)
    radius = max(1, round(_SEAM * max(total.shape)))
    surroundings = [dilated(object_mask(probability), 2 * radius) for probability in maps]
    between = np.sum(surroundings, axis=0, dtype=np.uint16) > 1
    closed = cv2.morphologyEx(total, cv2.MORPH_CLOSE, np.ones((2 * radius + 1,) * 2, np.uint8))
    return np.where(between, closed, total)  # rule "seams"


@timed("smooth")
def remove_specks(probability: ProbMap, threshold: float) -> ProbMap:
    """Removes specks and fills small holes in the mask of a map (H,W).

    The probability there is mirrored at the threshold, so that it agrees with the mask.
    """
    cleaned = probability.copy()
    if place := bounding_box(object_mask(probability, threshold), margin=1):
        cleaned[place] = _clean(probability[place], threshold)
    return cleaned


def _clean(probability: ProbMap, threshold: float) -> ProbMap:
    mask = object_mask(probability, threshold)
    outlines, _ = cv2.findContours(mask.view(np.uint8), cv2.RETR_LIST, cv2.CHAIN_APPROX_SIMPLE)
    # The outline of a hole runs through the pixels around it.
    smallest = min(cv2.contourArea(outline) - cv2.arcLength(outline, closed=True) for outline in outlines)
    if len(outlines) == 1 or smallest > max(SETTINGS.max_speck, SETTINGS.max_hole) * np.count_nonzero(mask):
        return probability
    labels, areas = label_components(mask)
    largest = areas[1:].max(initial=0)  # label 0 is the background
    specks = (areas < SETTINGS.max_speck * largest).take(labels) & mask

    background = ~mask | specks  # a hole may have specks in it
    labels, areas = label_components(background, connectivity=4)
    is_hole = areas < SETTINGS.max_hole * largest
    is_hole[labels[[0, -1]]] = is_hole[labels[:, [0, -1]]] = False  # a gap at the border is no hole
    holes = is_hole.take(labels) & background

    changed = (specks & ~holes) | (holes & ~mask)
    if not changed.any():
        return probability
    mirrored = np.clip(2 * np.float32(threshold) - probability, 0, 1)
    # A pixel is in the mask if its probability is above the threshold, not at it.
    above = np.nextafter(np.float32(threshold), np.float32(1))
    return np.where(changed, np.where(holes, np.maximum(mirrored, above), mirrored), probability)
