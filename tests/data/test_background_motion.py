"""Object parts that move with the background."""

import numpy as np
import pytest

from gsanet.data.augment import Augmentation
from gsanet.data.background_motion import freeze_parts
from gsanet.data.sample import FlowVariation, make_frame
from gsanet.flow.color_wheel import flow_to_picture

H, W = 96, 128
OBJECT_MOTION = (-9.0, 4.0)


def scene():
    """Flow of a zooming background with a moving object, flow of the background alone, and object mask."""
    y, x = np.mgrid[:H, :W]
    background = np.stack([2 + 0.02 * x, 1 - 0.01 * y], -1).astype(np.float32)
    mask = np.zeros((H, W), bool)
    mask[30:70, 40:90] = True
    flow = background.copy()
    flow[mask] = OBJECT_MOTION
    return flow, background, mask


@pytest.mark.parametrize("seed", range(5))
def test_freeze_parts_changes_only_the_object(seed):
    flow, background, mask = scene()
    frozen = freeze_parts(np.random.default_rng(seed), flow, mask)
    assert frozen.dtype == np.float32
    inside = mask.copy()
    inside[:34] = inside[66:] = inside[:, :44] = inside[:, 86:] = False
    rests = np.linalg.norm(frozen - background, axis=-1) < 0.1
    moves = np.linalg.norm(frozen - OBJECT_MOTION, axis=-1) < 0.1
    assert 0.03 < rests[inside].mean() < 1, "only a part of the object rests"
    assert (rests | moves)[inside].mean() > 0.7, "only the soft edges are in between"
    far = np.ones_like(mask)
    far[20:80, 30:100] = False
    assert np.allclose(frozen[far], flow[far], atol=1e-3)


def test_freeze_parts_needs_object_and_background():
    flow, _, mask = scene()
    rng = np.random.default_rng(0)
    assert freeze_parts(rng, flow, np.zeros_like(mask)) is flow
    assert freeze_parts(rng, flow, np.ones_like(mask)) is flow


def test_rest_changes_only_the_flow_image():
    flow, _, mask = scene()
    rgb = np.full((H, W, 3), 90, np.uint8)

    def sample(rest):
        still = Augmentation(flip=0, crop=1, rotate_probability=0, jitter=0)
        rng = np.random.default_rng(3)
        return make_frame(rng, rgb, flow, mask * np.uint8(255), (H, W), still, FlowVariation(rest=rest))

    assert np.array_equal(sample(0.0)[1], flow_to_picture(flow))
    assert not np.array_equal(sample(1.0)[1], flow_to_picture(flow))
    for number in (0, 2):  # image and mask
        assert np.array_equal(sample(1.0)[number], sample(0.0)[number])
