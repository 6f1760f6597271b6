"""Closed-form matting (Levin, Lischinski and Weiss, TPAMI 2008), and the colors of the object that it finds."""

import cv2
import numpy as np
from numpy.lib.stride_tricks import sliding_window_view
from scipy.sparse import coo_array, csr_array, eye_array  # type: ignore[import-untyped]
from scipy.sparse.linalg import spsolve  # type: ignore[import-untyped]

from gsanet.utils.types import Maps, ProbMap
from gsanet.video.images.io import Mask

_WINDOW = 3
"""Side of the squares in which alpha is a linear function of the color."""

_EPSILON = 1e-5
"""Variance of the colors below which a window has no edge."""

_PRIOR = 1e-6
"""Weight of the given alpha at unknown pixels. It only decides regions that touch no known pixel."""

_BLURS = (31, 7)
"""Sides of the box filters that average the colors of object and background."""


def solve_alpha(image: Maps, alpha: ProbMap, unknown: Mask) -> ProbMap:
    """The *alpha* (h,w) of an *image* (h,w,3) from 0 to 1, with new values at the *unknown* pixels."""
    is_free, values = unknown.ravel(), alpha.astype(np.float64).ravel()
    rows = _laplacian(image, unknown)[is_free]
    system = rows[:, is_free] + _PRIOR * eye_array(rows.shape[0])
    values[is_free] = spsolve(system.tocsc(), _PRIOR * values[is_free] - rows[:, ~is_free] @ values[~is_free])
    return values.reshape(alpha.shape).clip(0, 1).astype(np.float32)


def _laplacian(image: Maps, unknown: Mask) -> csr_array:
    """The matting Laplacian (h*w,h*w) of the windows that have an *unknown* pixel."""
    count, numbers = _WINDOW**2, np.arange(unknown.size).reshape(unknown.shape)
    windows = sliding_window_view(numbers, (_WINDOW, _WINDOW)).reshape(-1, count)
    windows = windows[unknown.ravel()[windows].any(1)]
    colors = image.reshape(-1, 3)[windows].astype(np.float64)
    colors -= colors.mean(1, keepdims=True)
    covariances = (colors.mT @ colors + _EPSILON * np.eye(3)) / count
    entries = np.eye(count) - (1 + colors @ np.linalg.solve(covariances, colors.mT)) / count
    places = (windows.repeat(count, 1).ravel(), np.tile(windows, count).ravel())
    return coo_array((entries.ravel(), places), shape=(unknown.size, unknown.size)).tocsr()


def estimate_foreground(image: Maps, alpha: ProbMap) -> Maps:
    """The colors (h,w,3) of the object alone (Forte, "Approximate Fast Foreground Colour Estimation", ICIP 2021)."""
    share, foreground, background = cv2.merge([alpha] * 3), image, image
    for side in _BLURS:
        foreground, background = _mean(foreground, share, side), _mean(background, 1 - share, side)
        foreground = np.clip(foreground + share * (image - share * foreground - (1 - share) * background), 0, 1)
    return foreground


def _mean(values: Maps, weights: Maps, side: int) -> Maps:
    return np.asarray(cv2.blur(values * weights, (side, side)) / (cv2.blur(weights, (side, side)) + np.float32(1e-5)))
