"""The cut-out of a user's mask ends at its outline, unless the image has an edge there."""

import cv2
import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from gsanet.model_files.models import commercial_model
from gsanet.results.store.stored_masks import soften
from gsanet.segment.result import result_from_masks
from gsanet.utils.masks import dilated, eroded
from gsanet.video.clip import Frame

SIZE = (200, 320)
DISK = cv2.circle(np.zeros(SIZE, np.uint8), (160, 100), 60, 1, cv2.FILLED) > 0
MATTINGS = pytest.mark.parametrize("matting", [None, commercial_model().matting], ids=["filter", "network"])


def alpha_of(image, mask, matting, from_user=True):
    result = result_from_masks(Frame(0, 0.0, "00000", image), soften(mask))
    return result.copy_with(matting=matting, from_user=from_user, backdrop_choice="none").matte / 65535


@MATTINGS
@settings(max_examples=5)
@given(brightness=st.integers(0, 200), noise=st.integers(1, 40), seed=st.integers(0, 99))
def test_an_outline_without_contrast_stays_sharp_and_in_place(matting, brightness, noise, seed):
    image = (brightness + np.random.default_rng(seed).integers(0, noise, (*SIZE, 3))).astype(np.uint8)
    alpha = alpha_of(image, DISK, matting)
    assert alpha[eroded(DISK, 2)].min() > 0.99 and alpha[~dilated(DISK, 2)].max() < 0.01
    assert ((alpha > 0.1) & (alpha < 0.9)).any()  # no steps


@MATTINGS
def test_matting_decides_where_the_image_has_an_edge(matting):
    soft = cv2.GaussianBlur(DISK.astype(np.float32), (0, 0), 3)
    image = (30 + 200 * soft[..., None].repeat(3, axis=2)).astype(np.uint8)
    np.testing.assert_allclose(alpha_of(image, DISK, matting), alpha_of(image, DISK, matting, False), atol=0.01)
