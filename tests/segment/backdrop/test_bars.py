"""Black bars are never a part of the subject."""

import av
import numpy as np
import pytest
from studio import BROWN, BUST, DISC, GREEN, HEIGHT, WALL, WHITE, WIDTH, compose, flat, keyed, letters, textured

from gsanet import FrameResult
from gsanet.segment.backdrop.bars import area_between_bars
from gsanet.video.color.yuv import YuvImage

WHOLE = np.s_[0:HEIGHT, 0:WIDTH]


def with_bars(image, area):
    barred = np.zeros_like(image)
    barred[area] = image[area]
    return barred


@pytest.mark.parametrize("area", [np.s_[20:190, 0:WIDTH], np.s_[0:HEIGHT, 48:336], np.s_[10:200, 30:350], WHOLE])
def test_bars_are_found_in_rgb_and_in_planes(area):
    image = with_bars(compose(textured(WALL), (DISC, (10, 10, 10))), area)
    planes = YuvImage.of(av.VideoFrame.from_ndarray(image, format="rgb24").reformat(format="yuv420p"), 5)
    assert area_between_bars(image) == area_between_bars(planes) == area


@pytest.mark.parametrize("alpha", [DISC, letters(100, 20), 0 * DISC])
def test_a_black_backdrop_has_no_bars(alpha):
    assert area_between_bars(compose(flat((0, 0, 0)), (alpha, WHITE))) == WHOLE


@pytest.mark.parametrize("background", [flat(GREEN), textured(WALL)], ids=["backdrop", "scene"])
def test_masks_and_cutouts_end_at_a_bar(background):
    image = with_bars(compose(background, (BUST, textured(BROWN))), np.s_[:190])
    result = keyed(image, BUST)
    assert result.mask[185].any() and not result.mask[190:].any() and not result.matte[190:].any()
    assert not FrameResult(0, 0, "", image, BUST, image, {}).matte[190:].any()
