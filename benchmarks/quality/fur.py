"""Moving clips of photographs with true alpha."""

from pathlib import Path

import cv2
import numpy as np

from gsanet import FrameResult
from gsanet.utils.masks import distance_to
from gsanet.video.images.io import read_rgb

FRAMES = 9
"""Two key frames, and those between them."""

BAND = 4
"""Pixels around the soft edge that count."""


def render_fur(image_file: Path, alpha_file: Path) -> tuple[list[np.ndarray], list[np.ndarray]]:
    """Frames (H,W,3) and their alphas (H,W). The subject moves by bending the photograph, so its edges stay real."""
    image, alpha = read_rgb(image_file), read_rgb(alpha_file)[..., 0] / np.float32(255)
    weights = cv2.GaussianBlur(cv2.dilate(alpha, np.ones((41, 41), np.uint8)), (0, 0), 10)
    y, x = np.indices(alpha.shape, np.float32)

    def move(values: np.ndarray) -> list[np.ndarray]:
        shifts = ((time - FRAMES // 2) * weights for time in range(FRAMES))
        return [cv2.remap(values, x + 2 * own, y + own, cv2.INTER_LINEAR, None, cv2.BORDER_REFLECT) for own in shifts]

    return move(image), move(alpha)


def edge_error(result: FrameResult, truth: np.ndarray) -> float:
    """Mean error of alpha near all that is partly transparent in the *truth* (H,W)."""
    return float(np.abs(result.matte / 65535 - truth)[distance_to((truth > 0.02) & (truth < 0.98)) <= BAND].mean())
