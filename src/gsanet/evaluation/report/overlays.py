"""Selects frames by score, and draws correct and wrong pixels on them."""

import base64
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image

from gsanet.evaluation.evaluator import Evaluation
from gsanet.evaluation.result import Result
from gsanet.evaluation.score_sequence import read_pair
from gsanet.utils.masks import object_mask
from gsanet.video.images.io import Mask, encode_image, read_rgb
from gsanet.video.resize import limit_size, resize

TRUE, FALSE, MISSED = (34, 180, 95), (232, 60, 62), (52, 120, 246)
"""RGB colors of true positives, false positives and false negatives."""

_MAX_PER_SEQUENCE, _MIN_DISTANCE = 2, 8
"""Maximum number of selected frames per sequence, and minimum distance between them."""

LONGEST = 480


@dataclass(frozen=True)
class Ranked:
    """A frame and its headline score, or the difference of two scores."""

    sequence: str
    index: int
    """Position in the sequence."""
    frame: str
    value: float

    def value_in(self, result: Result) -> float:
        """Headline score of the frame in another run."""
        frames = next(s.frames for s in result.sequences if s.name == self.sequence)
        return frame_values(result, self.sequence)[frames.index(self.frame)]


def frame_values(result: Result, sequence: str) -> list[float]:
    """Headline score of each frame in a sequence. J&F is the mean of J and F."""
    sequence_result = next(s for s in result.sequences if s.name == sequence)
    rows = [sequence_result.values[n] for n in result.values_shown]
    return [sum(column) / len(rows) for column in zip(*rows, strict=True)]


def rank(result: Result, count: int, *, best: bool = False) -> list[Ranked]:
    """The *count* worst or best frames. The best frames exclude those without an object in the ground truth."""
    frames = [frame for frame, area in _all_frames(result) if not best or area > 0]
    return _spread(sorted(frames, key=lambda frame: -frame.value if best else frame.value), count)


def most_different(base: Result, other: Result, count: int) -> list[Ranked]:
    """Frames with the largest score differences. The value is the score of *other* minus that of *base*."""
    others = {(frame.sequence, frame.frame): frame.value for frame, _ in _all_frames(other)}
    frames = [
        replace(frame, value=others[frame.sequence, frame.frame] - frame.value)
        for frame, _ in _all_frames(base)
        if (frame.sequence, frame.frame) in others
    ]
    return _spread(sorted(frames, key=lambda frame: -abs(frame.value)), count)


def _all_frames(result: Result) -> Iterator[tuple[Ranked, float]]:
    """Each frame, and the fraction of it that the ground truth covers."""
    for s in sorted(result.sequences, key=lambda s: s.name):
        values = frame_values(result, s.name)
        for i, (frame, value, area) in enumerate(zip(s.frames, values, s.areas, strict=True)):
            yield Ranked(s.name, i, frame, value), area


def _spread(ordered: Sequence[Ranked], count: int) -> list[Ranked]:
    """The first *count* frames that keep the limits per sequence."""
    shown: list[Ranked] = []
    for frame in ordered:
        distances = [abs(frame.index - other.index) for other in shown if other.sequence == frame.sequence]
        if len(distances) < _MAX_PER_SEQUENCE and min(distances, default=_MIN_DISTANCE) >= _MIN_DISTANCE:
            shown.append(frame)
    return shown[:count]


def overlay(run: Evaluation, ranked: Ranked) -> str:
    """Data URI of a frame with the errors of *run*. The background is gray if the frame has no image."""
    files, frame, settings = next(f for f in run.files if f.name == ranked.sequence), ranked.frame, run.settings
    pred, truth, _ = read_pair(files, frame, settings)
    mask = object_mask(pred / np.float32(255)) if settings.protocol.saliency else pred
    image = read_rgb(files.rgb[frame]) if frame in files.rgb else None
    kind = "png" if image is None else "jpeg"  # PNG is smaller for uniform colors
    data = encode_image(Image.fromarray(paint(mask, truth.mask, image)), kind, quality=78, optimize=True)
    return f"data:image/{kind};base64,{base64.b64encode(data).decode()}"


def paint(pred: Mask, gt: Mask, image: NDArray[np.uint8] | None) -> NDArray[np.uint8]:
    """Draw true positives green, false positives red and false negatives blue.

    Returns:
        (H,W,3), with a long side of at most :data:`LONGEST`.
    """
    height, width = gt.shape
    if image is None:
        background = np.full((height, width, 3), 58, np.float32)
        strength = 0.9
    else:
        image = resize(image, (height, width))
        # Less saturation and contrast make the colors of the overlay visible.
        gray = cv2.cvtColor(image, cv2.COLOR_RGB2GRAY)[..., None].astype(np.float32)
        background = (0.35 * image + 0.65 * gray) * 0.8
        strength = 0.55
    painted = background.copy()
    for region, color in ((pred & gt, TRUE), (pred & ~gt, FALSE), (gt & ~pred, MISSED)):
        painted[region] = (1 - strength) * background[region] + strength * np.asarray(color, np.float32)
    return np.clip(limit_size(painted, LONGEST), 0, 255).astype(np.uint8)
