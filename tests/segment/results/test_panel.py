"""Overlays and panels."""

import numpy as np
import pytest

from gsanet.results.render import panel as panels
from gsanet.segment.result import FrameResult


@pytest.fixture
def result():
    """A gray frame with an object in its middle."""
    probability = np.full((60, 100), 0.1, np.float32)
    probability[20:40, 30:70] = 0.9
    maps = [f"{kind}_{stream}" for kind in ("coarse_fg", "fine_fg", "fine_not_bg") for stream in ("rgb", "flow")]
    return FrameResult(
        index=0,
        time=0.0,
        name="00000",
        image=np.full((60, 100, 3), 100, np.uint8),
        probability=probability,
        flow=np.full((64, 96, 3), 255, np.uint8),
        slots={name: np.full((4, 6), 0.5, np.float32) for name in maps},
    )


def test_overlay_colors_the_object_only(result):
    image = result.overlay
    outside = image.copy()
    outside[19:41, 29:71] = 100
    assert (outside == 100).all()
    inside = image[25:35, 35:65].reshape(-1, 3)
    assert (inside == inside[0]).all()
    assert inside[0, 0] > 150 > inside[0, 1]
    assert (image[20, 30:70] == 255).all()
    assert (result.image == 100).all()


def test_overlay_without_an_object_is_the_frame(result):
    result.probability[:] = 0
    np.testing.assert_array_equal(result.overlay, result.image)


def test_panel_shows_errors_against_the_true_mask(result):
    without = panels.panel(result)
    truth = result.mask.copy()
    truth[:, :50] = False
    truth[40:50, 30:70] = True
    image = panels.panel(result, truth)
    assert (image.shape[0], image.shape[1] - without.shape[1]) == (without.shape[0], 324)
    np.testing.assert_array_equal(image[:, : without.shape[1]], without)
    tile = image[image.shape[0] // 2 + 20 :, -320:]
    colors, counts = np.unique(tile.reshape(-1, 3), axis=0, return_counts=True)
    pixels = {tuple(color): count for color, count in zip(colors.tolist(), counts.tolist(), strict=True)}
    too_much, missed = pixels[tuple(panels.TINT)], pixels[(40, 90, 255)]
    assert 0.8 < too_much / missed < 1.3  # 20 x 20 and 40 x 10 pixels


@pytest.mark.parametrize("size", [(60, 100), (100, 60), (3, 200)])
def test_panel_shows_ten_images(result, size):
    result.image = np.full((*size, 3), 100, np.uint8)
    result.probability = np.zeros(size, np.float32)
    image = panels.panel(result)
    height = max(1, round(320 * size[0] / size[1]))
    assert image.shape == (2 * (height + 18) + 4, 5 * 320 + 4 * 4, 3)
    assert (image[18, 0] == 100).all()


def test_gray_values_are_rounded():
    np.testing.assert_array_equal(
        panels.to_uint8_gray(np.array([[-1, 0, 0.5, 1, 2]], np.float32)), [[0, 0, 128, 255, 255]]
    )


def test_panel_without_some_slot_maps(result):
    complete = panels.panel(result)
    result.slots = {name: value for name, value in result.slots.items() if not name.startswith("coarse")}
    fewer = panels.panel(result)
    assert fewer.shape == complete.shape
    different = (fewer != complete).any(-1)
    assert different.any() and (fewer[different] == 255).all()


def test_threshold_changes_mask_and_cutout():
    probability = np.tile(np.repeat(np.float32([0, 0.35, 0.65, 0.95]), 40), (40, 1))
    image = np.full((40, 160, 3), 128, np.uint8)
    covered = []
    for threshold in (0.2, 0.5, 0.8):
        result = FrameResult(0, 0.0, "0", image, probability, image, {}, threshold=threshold)
        np.testing.assert_array_equal(result.mask, probability > threshold)
        alpha = result.cutout[..., 3] > 127
        covered.append(int(alpha[20].sum()))
    assert covered == pytest.approx([120, 80, 40], abs=2)
