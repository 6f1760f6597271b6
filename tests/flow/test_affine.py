"""Affine motion that is fitted to optical flow."""

import numpy as np

from gsanet.data.background_motion import affine_flow, fit_affine_motion


def test_fit_ignores_outliers():
    y, x = np.mgrid[:96, :128]
    background = np.stack([2 + 0.02 * x, 1 - 0.01 * y], -1).astype(np.float32)
    mask = np.zeros((96, 128), bool)
    mask[30:70, 40:90] = True
    flow = background.copy()
    flow[mask] = (-9, 4)
    flow[75:85, 10:20] = (30, 30)
    motion = fit_affine_motion(flow, ~mask)
    assert motion is not None
    np.testing.assert_allclose(affine_flow(motion, (96, 128)), background, atol=1e-4)


def test_small_areas_have_no_motion():
    flow, where = np.ones((96, 128, 2), np.float32), np.zeros((96, 128), bool)
    where[40:52, 40:52] = True
    assert fit_affine_motion(flow, where) is None
