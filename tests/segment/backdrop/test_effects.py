"""Stock effects on a screen: confetti, curtains and smoke."""

import cv2
import numpy as np
import pytest
from studio import (
    BROWN,
    BUST,
    DISC,
    GREEN,
    HEIGHT,
    MAGENTA,
    NOTHING,
    WALL,
    WIDTH,
    alpha_error,
    compose,
    flat,
    keyed,
    lit,
    shape,
    textured,
)

from gsanet.segment.backdrop.finder import BackdropFinder

LIME, BLUE, GRAY = (0, 255, 0), (0, 71, 187), (200, 200, 200)
CONFETTI = sum(shape("ellipse", (x, y, x + 14, y + 10)) for x in range(-5, WIDTH, 47) for y in range(-4, HEIGHT, 53))
SMOKE = 0.9 * cv2.GaussianBlur(DISC, (0, 0), 20)


def curtain(gap):
    return NOTHING + (np.abs(np.arange(WIDTH) - WIDTH / 2) >= gap / 2)


@pytest.mark.parametrize("color", [LIME, GREEN, BLUE, MAGENTA, (255, 217, 75)], ids=str)
def test_confetti_stays_although_it_touches_the_border(color):
    assert alpha_error(keyed(compose(flat(color), (CONFETTI, GRAY)), NOTHING), CONFETTI) < 0.15


def test_confetti_stays_if_the_networks_find_a_part_of_it():
    assert alpha_error(keyed(compose(flat(LIME), (CONFETTI, GRAY)), CONFETTI * DISC), CONFETTI) < 0.15


@pytest.mark.parametrize(("choice", "gaps"), [("auto", (120, 20, 0)), ("#00ff00", (0, 20, 120))])
def test_a_curtain_stays_while_it_is_closed(choice, gaps):
    finder = BackdropFinder(choice)
    for alpha in map(curtain, gaps):
        result = keyed(compose(flat(LIME), (alpha, textured((150, 40, 50)))), NOTHING, finder)
        assert alpha_error(result, alpha) < 0.01


@pytest.mark.parametrize("color", [LIME, GREEN, BLUE], ids=str)
@pytest.mark.parametrize("found", [0.02, 0.6, 1], ids=["all", "middle", "nothing"])
def test_smoke_is_translucent_and_gray(color, found):
    cutout = keyed(compose(flat(color), (SMOKE, GRAY)), np.float32(found < SMOKE)).cutout
    assert np.abs(cutout[..., 3] / 255 - SMOKE).max() < 0.09
    assert np.ptp(cutout[SMOKE > 0.2, :3], axis=1).max() < 15


def test_a_leaf_of_another_green_stays_solid():
    result = keyed(compose(flat(LIME), (DISC, (70, 150, 30))), NOTHING)
    assert alpha_error(result, DISC) < 0.03 and result.cutout[110, 110].tolist() == [70, 150, 30, 255]


def test_a_named_filmed_screen_is_keyed_alone_until_it_has_a_subject():
    finder, image = BackdropFinder("#00b140"), compose(lit(GREEN), (curtain(250), BROWN))
    assert alpha_error(keyed(image, NOTHING, finder), curtain(250)) < 0.02
    assert alpha_error(keyed(compose(image, (BUST, GRAY)), BUST, finder), BUST) < 0.02
    assert not keyed(image, NOTHING, finder).mask.any()


@pytest.mark.parametrize("screen", [lit(GREEN), flat(GREEN)], ids=["lit", "flat"])
@pytest.mark.parametrize("gap", [0, 250])
def test_a_camera_does_not_show_the_room_beside_an_empty_screen(screen, gap):
    image = compose(screen, (curtain(gap), textured(WALL)))
    assert not keyed(image, NOTHING, BackdropFinder("#00b140", is_live=True)).mask.any()


@pytest.mark.parametrize("panel", [(0, 190, WIDTH, HEIGHT), (260, 0, WIDTH, HEIGHT)], ids=["banner", "side"])
def test_a_blue_panel_in_a_scene_is_no_screen(panel):
    image = compose(textured(WALL), (shape("rectangle", panel), BLUE), (DISC, BROWN))
    assert keyed(image, DISC).backdrop is None


def test_a_screen_ends_when_it_dissolves_into_a_scene():
    finder = BackdropFinder()
    assert keyed(compose(flat(BLUE), (CONFETTI, GRAY)), NOTHING, finder).backdrop
    assert np.array_equal(keyed(compose(textured(WALL), (DISC, BROWN)), DISC, finder).mask, DISC > 0.5)


def test_a_frame_stays_if_the_networks_take_its_screen_for_the_subject():
    screen = shape("rectangle", (20, 20, 360, 180))
    assert alpha_error(keyed(compose(textured(BROWN), (screen, LIME)), screen), 1 - screen) < 0.03


def test_thin_faint_rain_stays():
    rain = 0.35 * sum(shape("rectangle", (x, 50, x + 2, 90)) for x in range(20, WIDTH, 40))
    assert alpha_error(keyed(compose(flat(LIME), (rain, GRAY)), NOTHING), rain) < 0.4


@pytest.mark.parametrize("choice", ["auto", "#00b140"])
def test_a_curtain_stays_whole_although_the_networks_find_one_half(choice):
    finder = BackdropFinder(choice)
    for alpha in map(curtain, (300, 120, 20, 0, 0, 20, 120)):
        left = np.float32(alpha * (np.arange(WIDTH) < WIDTH / 2))
        assert alpha_error(keyed(compose(flat(LIME), (alpha, textured((150, 40, 50)))), left, finder), alpha) < 0.01


def test_a_screen_ends_after_a_slow_dissolve():
    finder, scene = BackdropFinder(), compose(textured(WALL), (DISC, BROWN))
    for opacity in np.linspace(0, 1, 30):
        result = keyed(compose(flat(BLUE), (CONFETTI, GRAY), (NOTHING + opacity, scene)), DISC, finder)
    assert result.backdrop is None


def test_a_banner_as_wide_as_the_screen_stays():
    banner = shape("rectangle", (0, 150, WIDTH, HEIGHT))
    assert alpha_error(keyed(compose(flat(LIME), (banner, (180, 20, 30))), NOTHING), banner) < 0.02
