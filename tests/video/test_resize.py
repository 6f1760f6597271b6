"""Size of the network input, and resized images."""

from dataclasses import replace

import numpy as np
import pytest

from gsanet.model.config import variant
from gsanet.model.input_size import network_size
from gsanet.utils.errors import GsanetError
from gsanet.video.resize import limit_size, resize

LITE = variant("lite", size=512)


@pytest.mark.parametrize(
    ("frame", "expected"),
    [
        ((360, 640), (288, 512)),
        ((480, 854), (288, 512)),
        ((481, 853), (288, 512)),
        ((640, 360), (512, 288)),
        ((500, 500), (512, 512)),
        ((20, 2000), (64, 512)),
        ((1, 1), (512, 512)),
    ],
)
def test_the_long_side_is_the_size_of_the_model(frame, expected):
    assert network_size(*frame, LITE) == expected


def test_square_models_and_other_sizes():
    assert network_size(360, 640, replace(LITE, square=True)) == (512, 512)
    assert network_size(360, 640, replace(LITE, square=True), 384) == (384, 384)
    assert network_size(360, 640, LITE, 256) == (128, 256)
    with pytest.raises(GsanetError, match="at least 64"):
        network_size(360, 640, LITE, 63)


def test_resize_averages_pixels_or_returns_the_same_image():
    image = np.zeros((4, 6, 3), np.uint8)
    image[:, ::2] = 200
    assert resize(image, (4, 6)) is image
    assert (resize(image, (2, 3)) == 100).all()
    assert limit_size(image, 6) is image
    assert limit_size(image, 3).shape == (2, 3, 3)
