"""Images are brightened for the networks."""

import numpy as np
import pytest

from gsanet.video.color.brightness import MIN_LEVEL, brighten_shadows, brightness_table


def image_of(brightness, size=(20, 30)):
    return np.full((*size, 3), brightness, np.uint8)


@pytest.mark.parametrize("brightness", [0, 110, 255])
def test_other_images_stay(brightness):
    assert brightness_table(image_of(brightness)) is None


def test_dark_image_gets_the_minimum_brightness():
    table = brightness_table(image_of(40))
    assert abs(table[40] / 255 - MIN_LEVEL) < 0.01
    assert (table[0], table[255]) == (0, 255)


def test_noise_of_a_black_image_stays_dark():
    assert brightness_table(image_of(3))[3] < 50


def test_black_bars_do_not_count():
    image = image_of(110)
    image[:8] = 0
    assert brightness_table(image) is None


def test_shadows_gain_contrast():
    image = image_of(180)
    image[:5, :15], image[:5, 15:] = 2, 14
    brighter = brighten_shadows(image).astype(int)
    assert brighter[0, 29, 0] - brighter[0, 0, 0] > 20
    assert 180 < brighter[-1, 0, 0] < 210


def test_crops_of_a_dark_frame_get_as_bright_as_the_frame():
    frame = image_of(20)
    frame[:10] = 60
    assert (brighten_shadows(frame[:10], frame) == brighten_shadows(frame)[:10]).all()
    assert brighten_shadows(frame[:10], frame).min() > brighten_shadows(frame[:10]).max()
