"""The maps from which the second network tells what belongs to the subjects. Clips and training share this code."""

from typing import NamedTuple

import cv2
import numpy as np

from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import photometric_similarity
from gsanet.utils.types import ImageArray, ProbMap

_coarse_flow = DISFlow("link")

_CLEAR_MOTION = 3.0
"""Pixels between two key frames. Errors of the camera's alignment are mostly smaller."""


class EvidenceMaps(NamedTuple):
    """Maps of a full frame, each (h,w) of any size, from 0 to 1. A map without information is 0."""

    found: ProbMap
    """By the first network."""
    subjects: ProbMap
    """The chosen people and animals, by the head for things."""
    background: ProbMap
    """Pixels that another frame shows unchanged, and outside its subjects."""
    changed: ProbMap
    """Pixels that have another color in a neighboring key frame, after the camera's motion."""
    moved: ProbMap
    """Pixels that have optical flow to that frame. Unlike colors, the flow covers plain surfaces."""


NO_EVIDENCE = EvidenceMaps._make(np.zeros((len(EvidenceMaps._fields), 1, 1), np.float32))
"""Of a frame between key frames."""


def same_colors(image: ImageArray, other: ImageArray) -> ProbMap:
    """How much each pixel of an *image* (h,w,3) equals that of an *other* one, from 0 to 1."""
    return photometric_similarity(image, other, np.zeros((*image.shape[:2], 2), np.float32))


def motion_maps(image: ImageArray, aligned: ImageArray) -> tuple[ProbMap, ProbMap]:
    """``changed`` and ``moved`` of an *image* (h,w,3), from another frame that is *aligned* with its camera."""
    distance = cv2.magnitude(*cv2.split(_coarse_flow(image, aligned)))
    return 1 - same_colors(image, aligned), distance / (distance + np.float32(_CLEAR_MOTION))
