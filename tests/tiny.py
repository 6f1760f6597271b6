"""Configuration of the tiny model and frames of the tiny clip. Most tests use the fixtures in conftest.py."""

import numpy as np

from gsanet.model.config import GSANetConfig

TINY = GSANetConfig(
    backbone="test_efficientnet",
    channels=8,
    edge_channels=4,
    clusters=6,
    neighbours=3,
    iterations=2,
    references=3,
    head_dim=4,
    size=96,
    square=False,
)


def moving_square(frames, height, width, seed=0):
    """(T,H,W,3): a bright textured square that moves over a dark textured background."""
    rng = np.random.default_rng(seed)
    background = rng.integers(0, 90, (height, width, 3), np.uint8)
    side = max(2, min(height, width) // 3)
    square = rng.integers(160, 256, (side, side, 3), np.uint8)
    clip = np.repeat(background[None], frames, axis=0)
    for t in range(frames):
        x = round((width - side) * (t % 24) / 23)
        y = (height - side) // 2
        clip[t, y : y + side, x : x + side] = square
    return clip
