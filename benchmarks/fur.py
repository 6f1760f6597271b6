"""Moving clips of photographs with true alpha, for quality.py."""

from pathlib import Path

import cv2
import numpy as np

from gsanet.video.images.io import read_rgb

FRAMES = 9
"""Two key frames, and those between them."""


def render_fur(image_file: Path, alpha_file: Path) -> tuple[list[np.ndarray], list[np.ndarray]]:
    """Frames (H,W,3) and their alphas (H,W). The subject moves by bending the photograph, so its edges stay real."""
    image, alpha = read_rgb(image_file), read_rgb(alpha_file)[..., 0] / np.float32(255)
    weights = cv2.GaussianBlur(cv2.dilate(alpha, np.ones((41, 41), np.uint8)), (0, 0), 10)
    y, x = np.indices(alpha.shape, np.float32)

    def move(values: np.ndarray) -> list[np.ndarray]:
        shifts = ((time - FRAMES // 2) * weights for time in range(FRAMES))
        return [cv2.remap(values, x + 2 * own, y + own, cv2.INTER_LINEAR, None, cv2.BORDER_REFLECT) for own in shifts]

    return move(image), move(alpha)
