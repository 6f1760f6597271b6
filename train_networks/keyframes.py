"""The maps that the trained decoder gives for key frames. The later stages learn from their real errors."""

from collections.abc import Iterable

import cv2
import numpy as np
from numpy.random import Generator

from gsanet.data.prompts import less_certain
from gsanet.segment.networks.tracker import MARGIN, Tracker, box_around
from gsanet.segment.propagation.background import MaskedImage
from gsanet.utils.types import ProbMap
from train_networks.clips.layers import Clip

SAME_OBJECT = 0.8
"""IoU of a map with the true alpha. Below it, the map shows another object."""

INPUT_SIDES = (196, 252, 308)


def render_target(rng: Generator, clip: Clip, times: Iterable[int]) -> dict[int, MaskedImage]:
    """The frames at some *times*, with the alpha of the subject. It mostly includes the belongings."""
    ids = clip.subject_with_belongings if rng.random() < 0.7 else [clip.subject]
    frames = {time: clip.render(time) for time in times}
    return {time: MaskedImage(frame.image, frame.alpha(ids)) for time, frame in frames.items()}


def segment_keyframe(rng: Generator, decoder: Tracker, frame: MaskedImage) -> MaskedImage:
    """The frame with the map of the *decoder*, which gets a blurred copy of its map. A wrong object is rejected."""
    size = (frame.image.shape[0], frame.image.shape[1])
    box = box_around([frame.probability], (), size, MARGIN)
    crop = decoder.encode(frame.image, box, int(rng.choice(INPUT_SIDES)), frame.probability[None])
    expected = np.asarray(cv2.GaussianBlur(crop.take(frame.probability), (0, 0), rng.uniform(1, 5)), np.float32)
    found = crop.paste(decoder.segment(crop, less_certain(expected), memory=[decoder.remember(crop, expected)]), size)
    return MaskedImage(frame.image, found) if is_same_object(found, frame.probability) else frame


def is_same_object(first: ProbMap, second: ProbMap) -> bool:
    """Whether two maps (H,W) show one object."""
    return bool(np.minimum(first, second).sum() > SAME_OBJECT * np.maximum(first, second).sum())
