"""Measures of salient object detection. Their values are those of ``pysodmetrics`` and of the authors' MATLAB code.

S: Fan et al., "Structure-measure: A New Way to Evaluate Foreground Maps", ICCV 2017.
E: Fan et al., "Enhanced-alignment Measure for Binary Foreground Map Evaluation", IJCAI 2018.
"""

from itertools import product
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

type Floats = NDArray[np.float64]
type Counts = NDArray[np.intp]

SCORES, CURVES = ("S", "MAE", "F_adaptive", "E_adaptive"), ("F", "E")

_BETA_SQUARED = 0.3
"""Weight of recall against precision in F."""

_ALPHA = 0.5
"""Weight of the object term against the region term in S."""

_EPS = float(np.finfo(np.float64).eps)


class SaliencyMeasures(NamedTuple):
    """Of one frame."""

    scores: dict[str, float]
    """The :data:`SCORES`. The adaptive threshold is twice the mean of the map."""
    curves: dict[str, Floats]
    """The :data:`CURVES`, for the thresholds from 255 down to 0."""


def measure_saliency(saliency: NDArray[np.uint8], truth: NDArray[np.bool_], *, stretch: bool) -> SaliencyMeasures:
    """Compares a *saliency* map (H,W) with a mask. With *stretch*, its values are first scaled to the range 0 to 1."""
    values = saliency / 255
    if stretch and np.ptp(values):
        values = (values - values.min()) / np.ptp(values)
    levels, adaptive = (values * 255).astype(np.uint8), values >= min(2 * values.mean(), 1)

    def count_above(region: NDArray[np.bool_]) -> Counts:
        """For each threshold, and at last for the adaptive one."""
        return np.append(np.bincount(levels[region], minlength=256)[::-1].cumsum(), adaptive[region].sum())

    hits, false_alarms, area = count_above(truth), count_above(~truth), int(truth.sum())
    f, e = _f_measure(hits, false_alarms, area), _e_measure(hits, false_alarms, area, truth.size)
    scores = (_s_measure(values, truth), np.abs(values - truth).mean(), f[-1], e[-1])
    return SaliencyMeasures(dict(zip(SCORES, map(float, scores), strict=True)), {"F": f[:-1], "E": e[:-1]})


def _f_measure(hits: Counts, false_alarms: Counts, area: int) -> Floats:
    return (1 + _BETA_SQUARED) * hits / np.maximum(_BETA_SQUARED * area + hits + false_alarms, _EPS)


def _e_measure(hits: Counts, false_alarms: Counts, area: int, size: int) -> Floats:
    """A pixel has one of four pairs of values, so the sum over all pixels needs only their counts."""
    found = hits + false_alarms
    if area in (0, size):
        return (found if area else size - found) / (size - 1 + _EPS)
    counts = {(1, 1): hits, (1, 0): false_alarms, (0, 1): area - hits, (0, 0): size - area - false_alarms}
    total = np.zeros(len(hits))
    for (predicted, true), count in counts.items():
        x, y = predicted - found / size, true - area / size
        alignment = 2 * x * y / (x**2 + y**2 + _EPS)
        total += count * (alignment + 1) ** 2 / 4
    return total / (size - 1 + _EPS)


def _s_measure(values: Floats, truth: NDArray[np.bool_]) -> float:
    share = truth.mean()
    if share in (0, 1):
        return values.mean() if share else 1 - values.mean()
    objects = share * _object_score(values[truth]) + (1 - share) * _object_score(1 - values[~truth])
    row, column = np.argwhere(truth).mean(axis=0).round().astype(int) + 1
    quadrants = product((np.s_[:row], np.s_[row:]), (np.s_[:column], np.s_[column:]))
    regions = sum(truth[part].size * _ssim(values[part], truth[part]) for part in quadrants if truth[part].size)
    return max(0.0, _ALPHA * objects + (1 - _ALPHA) * regions / truth.size)


def _object_score(values: Floats) -> float:
    mean, deviation = values.mean(), values.std(ddof=1) if values.size > 1 else 0
    return 2 * mean / (mean**2 + 1 + deviation + _EPS)


def _ssim(values: Floats, truth: NDArray[np.bool_]) -> float:
    x, y, count = values.mean(), truth.mean(), values.size - 1 + _EPS
    covariance = np.sum((values - x) * (truth - y)) / count
    variances = np.sum((values - x) ** 2) / count + np.sum((truth - y) ** 2) / count
    numerator, denominator = 4 * x * y * covariance, (x**2 + y**2) * variances
    return numerator / (denominator + _EPS) if numerator else float(denominator == 0)
