"""Flow computed on smaller images."""

from itertools import pairwise

import cv2
import numpy as np
import pytest
from numpy.typing import NDArray

from gsanet.flow import flow_method
from gsanet.flow.base import FlowMethod
from gsanet.flow.resize import ScaledFlow, resize_flow
from gsanet.utils.errors import GsanetError

Image = NDArray[np.uint8]


class ConstantFlow(FlowMethod):
    """Flow method that always returns two pixels right and one up."""

    batch, parallel = 5, False

    def __init__(self) -> None:
        self.shapes: list[tuple[int, ...]] = []

    def __call__(self, first: Image, second: Image) -> NDArray[np.float32]:
        self.shapes.append(first.shape[:2])
        return np.broadcast_to(np.array([2, -1], np.float32), (*first.shape[:2], 2)).copy()


def test_flow_is_scaled_to_the_image_size():
    inner = ConstantFlow()
    scaled = ScaledFlow(inner, 32)
    flow = scaled(np.zeros((60, 128, 3), np.uint8), np.ones((60, 128, 3), np.uint8))
    assert inner.shapes == [(15, 32)]
    assert flow.shape == (60, 128, 2) and flow.dtype == np.float32
    assert np.allclose(flow, (8, -4))
    # The scale uses the rounded size: 10 rows became 2.
    flow = scaled(np.zeros((10, 128, 3), np.uint8), np.ones((10, 128, 3), np.uint8))
    assert inner.shapes[-1] == (2, 32) and np.allclose(flow, (8, -5))


def test_small_images_are_not_resized():
    inner = ConstantFlow()
    scaled = ScaledFlow(inner, 64)
    assert (scaled.batch, scaled.parallel) == (5, False)
    images = [np.full((20, 64, 3), i, np.uint8) for i in range(4)]
    flows = scaled.many(list(pairwise(images)))
    assert len(flows) == 3 and inner.shapes == [(20, 64)] * 3
    assert all(np.array_equal(vectors[0, 0], (2, -1)) for vectors in flows)
    flow = flows[0]
    assert resize_flow(flow, (20, 64)) is flow


def test_dis_finds_a_shift_on_smaller_images():
    noise = np.random.default_rng(0).integers(0, 256, (25, 33, 3), np.uint8)
    image = cv2.resize(noise, (256, 192), interpolation=cv2.INTER_CUBIC)
    method = flow_method("dis", long_side=128)
    flow = method(image, np.roll(image, (-4, 6), axis=(0, 1)))
    assert np.allclose(np.median(flow[32:-32, 32:-32].reshape(-1, 2), axis=0), (6, -4), atol=0.5)
    assert not method(image, image).any()


def test_invalid_sizes_are_errors():
    with pytest.raises(GsanetError, match="at least 16 pixels, got 8"):
        flow_method("dis", long_side=8)
    with pytest.raises(ValueError, match="one size"):
        ScaledFlow(ConstantFlow(), 32)(np.zeros((60, 128, 3), np.uint8), np.zeros((60, 120, 3), np.uint8))
