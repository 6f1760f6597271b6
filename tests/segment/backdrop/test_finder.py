"""Which frames have a backdrop, and which things before it are kept."""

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
    WHITE,
    WIDTH,
    alpha_error,
    compose,
    flat,
    keyed,
    letters,
    lit,
    shape,
    textured,
)

from gsanet.segment.backdrop.finder import BackdropFinder

SWITCH, PICTURE = shape("rectangle", (40, 90, 52, 108)), shape("rectangle", (290, 30, 350, 90))


def sky_and_ground():
    image = flat((150, 205, 240))
    image[150:] = (110, 170, 90)
    return image


BACKDROPS = {
    "white": flat(WHITE),
    "black": flat((0, 0, 0)),
    "magenta": flat(MAGENTA),
    "pale": flat(WALL),
    "green": flat(GREEN),
    "gradient": np.linspace((90, 160, 250), (230, 235, 250), HEIGHT)[:, None].repeat(WIDTH, 1),
    "stripes": sky_and_ground(),
}


@pytest.mark.parametrize("backdrop", BACKDROPS.values(), ids=BACKDROPS)
def test_all_things_before_a_drawn_backdrop_are_kept(backdrop):
    text, resting = letters(190, 60), shape("rectangle", (250, 130, 300, 180))
    image = compose(backdrop, (DISC, textured((170, 90, 40))), (text, (200, 30, 30)), (resting, (30, 60, 160)))
    result = keyed(image, DISC)
    assert alpha_error(result, DISC + text + resting) < 0.02
    assert result.mask[text > 0.9].mean() > 0.95


def test_the_backdrop_has_the_name_of_its_color():
    assert keyed(compose(flat(GREEN), (DISC, BROWN)), DISC).backdrop.name == "#00b140"


def test_letters_are_open_although_the_networks_fill_them():
    text = letters(100, 80)
    result = keyed(compose(flat(WHITE), (text, (20, 30, 80))), shape("rectangle", (98, 84, 230, 112)))
    assert alpha_error(result, text) < 0.1


def test_white_parts_of_a_thing_stay():
    eyes = shape("ellipse", (85, 90, 100, 105)) + shape("ellipse", (120, 90, 135, 105))
    label = shape("rectangle", (72, 118, 148, 122))
    result = keyed(compose(flat(WHITE), (DISC, textured(BROWN)), (eyes + label, WHITE)), DISC)
    assert alpha_error(result, DISC) < 0.01


@pytest.mark.parametrize("color", [WHITE, (128, 128, 128), (0, 0, 0)], ids=["white", "gray", "black"])
@pytest.mark.parametrize(("probability", "alpha"), [(1, 255), (0.7, 0)], ids=["sure", "unsure"])
def test_a_shoe_in_the_color_of_the_backdrop_stays_if_the_networks_are_sure(color, probability, alpha):
    shoe, sole = shape("rectangle", (104, 155, 116, 180)), shape("rectangle", (104, 178, 116, 180))
    image = compose(flat(color), (DISC + sole, textured((220, 40, 30))))
    result = keyed(image, np.maximum(DISC, probability * shoe))
    assert result.backdrop and (result.cutout[165:174, 107:113, 3] == alpha).all()


def test_a_thin_gray_bar_is_no_shadow():
    bar = shape("rectangle", (150, 90, 250, 95))
    result = keyed(compose(flat(WHITE), (bar, (140, 140, 140)), (DISC, textured(BROWN))), DISC)
    assert result.mask[90:95, 165:250].all()


def test_a_white_figure_with_an_outline_stays_whole():
    inside = shape("ellipse", (63, 63, 157, 157))
    assert alpha_error(keyed(compose(flat(WHITE), (DISC, (0, 0, 0)), (inside, WHITE)), DISC), DISC) < 0.02


def test_gaps_lose_a_key_color():
    gaps = sum(shape("rectangle", (x, 90, x + 3, 130)) for x in range(80, 140, 12))
    cutout = keyed(compose(flat(MAGENTA), (DISC - gaps, textured((90, 150, 70)))), DISC).cutout.astype(int)
    assert cutout[gaps == 1, 3].max() < 10
    assert (cutout[..., [0, 2]].min(2) - cutout[..., 1])[cutout[..., 3] > 25].max() < 10


@pytest.mark.parametrize("backdrop", [flat(WHITE), flat(WALL), lit(GREEN)], ids=["white", "pale", "green"])
@pytest.mark.parametrize("softness", [0.5, 6])
def test_shadows_stay_out(backdrop, softness):
    shadow = cv2.GaussianBlur(shape("ellipse", (80, 140, 220, 175)), (0, 0), softness)
    result = keyed(compose(backdrop * (1 - 0.4 * shadow[..., None]), (DISC, textured(BROWN))), DISC)
    assert result.backdrop and alpha_error(result, DISC) < 0.03


@pytest.mark.parametrize("backdrop", [flat(WHITE), flat(WALL)], ids=["white", "pale"])
def test_a_deep_tinted_contact_shadow_stays_out(backdrop):
    shadow = cv2.GaussianBlur(shape("ellipse", (70, 145, 160, 168)), (0, 0), 4)
    result = keyed(compose(backdrop, (shadow, (50, 20, 10)), (DISC, textured((200, 40, 30)))), DISC)
    assert result.backdrop and alpha_error(result, DISC) < 0.03


@pytest.mark.parametrize("color", [WALL, (235, 235, 240), (110, 160, 230)], ids=["sweep", "snow", "sky"])
def test_the_networks_decide_before_other_filmed_surfaces(color):
    trim = shape("rectangle", (60, 105, 160, 110))
    result = keyed(compose(lit(color), (DISC + SWITCH, (20, 20, 20)), (trim, lit(color))), DISC)
    assert result.backdrop is None and np.array_equal(result.mask, DISC > 0.5)


def test_a_round_portrait_with_a_margin_is_a_scene():
    disk = shape("ellipse", (92, 8, 292, 208))
    assert keyed(compose(flat(WHITE), (disk, textured(WALL)), (BUST * disk, BROWN)), BUST * disk).backdrop is None


@pytest.mark.parametrize("found", [(60, 60, 160, 110), (95, 80, 125, 100)], ids=["bright half", "detail"])
def test_a_round_photograph_above_a_title_keeps_its_dark_half(found):
    photograph, title = textured((150, 130, 110)), letters(50, 170)
    photograph[110:] *= 0.12
    photograph[120:140, 100:120] = 0
    image = compose(flat((0, 0, 0)), (DISC, photograph), (title, WHITE))
    assert alpha_error(keyed(image, DISC * shape("rectangle", found)), DISC + title) < 0.04


def test_a_reflection_stays_out():
    box, mirrored = shape("rectangle", (150, 40, 230, 120)), shape("rectangle", (150, 120, 230, 200))
    image = compose(flat(WHITE), (0.3 * mirrored, textured(BROWN)), (box, textured(BROWN)))
    assert alpha_error(keyed(image, box), box) < 0.02


def test_the_part_of_a_thing_that_rests_is_added():
    lid, body = shape("rectangle", (150, 40, 230, 70)), shape("rectangle", (150, 70, 230, 150))
    box = np.maximum(lid, body)
    assert alpha_error(keyed(compose(flat(WHITE), (box, textured(BROWN))), lid), box) < 0.02


@pytest.mark.parametrize("wall", [lit(WALL), flat(WALL)], ids=["lit", "flat"])
def test_a_wall_behind_somebody_is_no_backdrop(wall):
    image = compose(wall, (SWITCH, WHITE), (PICTURE, textured((40, 90, 160))), (BUST, textured(BROWN)))
    result = keyed(image, BUST)
    assert result.backdrop is None and np.array_equal(result.mask, BUST > 0.5)


def test_a_wall_above_a_floor_is_no_backdrop():
    floor = shape("rectangle", (0, 170, WIDTH, HEIGHT))
    image = compose(lit(WALL), (floor, lit((150, 140, 128))), (SWITCH, WHITE), (DISC, textured(BROWN)))
    assert keyed(image, DISC).backdrop is None


@pytest.mark.parametrize(("screen", "adds_things"), [(lit(GREEN), True), (flat(GREEN), False)], ids=["lit", "people"])
def test_stands_edges_and_markers_of_a_green_screen_stay_out(screen, adds_things):
    room = shape("rectangle", (0, 0, 50, HEIGHT)) + shape("rectangle", (350, 0, WIDTH, HEIGHT))
    stand, marker = shape("rectangle", (300, 20, 304, HEIGHT)), shape("rectangle", (90, 50, 96, 56))
    image = compose(screen, (room, textured(WALL)), (stand + marker, (20, 20, 20)), (BUST, textured(BROWN)))
    result = keyed(image, BUST, BackdropFinder(adds_things=adds_things))
    assert result.backdrop and alpha_error(result, BUST) < 0.01


@pytest.mark.parametrize("sky", [lit((110, 160, 230)), flat((110, 160, 230)), flat(WHITE)], ids=["lit", "flat", "pale"])
@pytest.mark.parametrize("row", [110, 30], ids=["behind", "above"])
def test_a_bird_does_not_gain_a_wire(sky, row):
    wire = shape("line", (0, row, WIDTH, row + 8), width=8)
    result = keyed(compose(sky, (wire, (20, 20, 20)), (DISC, textured(BROWN))), DISC)
    beside = (wire > 0.5) & (cv2.dilate(DISC, np.ones((7, 7), np.uint8)) == 0)
    assert not result.mask[beside].any() and result.cutout[beside, 3].max() < 25


@pytest.mark.parametrize("scene", [textured(GREEN), flat((190, 195, 200))], ids=["textured", "even"])
def test_a_framed_photograph_is_no_thing(scene):
    image = compose(flat(WHITE), (shape("rectangle", (30, 30, 350, 190)), scene), (DISC, BROWN))
    assert keyed(image, DISC).backdrop is None


def test_shoulders_as_wide_as_the_frame_are_no_stripe():
    person = np.maximum(BUST, shape("rectangle", (0, 200, WIDTH, HEIGHT)))
    assert alpha_error(keyed(compose(flat(GREEN), (person, (50, 45, 55))), person), person) < 0.01


def test_a_named_color_makes_a_wall_a_backdrop():
    image = compose(lit(WALL), (PICTURE, textured((40, 90, 160))), (BUST, textured(BROWN)))
    assert alpha_error(keyed(image, BUST, BackdropFinder("#d0d0c0")), BUST + PICTURE) < 0.02
    assert keyed(image, BUST, BackdropFinder("#0000ff")).backdrop is None


def test_a_meadow_without_a_subject_is_no_screen():
    assert keyed(compose(textured((110, 170, 60))), NOTHING).backdrop is None


def test_none_ignores_a_backdrop():
    result = keyed(compose(flat(WHITE), (DISC + letters(190, 60), BROWN)), DISC, BackdropFinder("none"))
    assert result.backdrop is None and np.array_equal(result.mask, DISC > 0.5)


def test_each_shot_decides_once():
    finder, scene = BackdropFinder(), compose(textured(WALL), (DISC, BROWN))
    plain = compose(flat(WHITE), (DISC, BROWN))
    assert [keyed(image, DISC, finder).backdrop for image in (scene, plain)] == [None, None]
    finder.start_shot()
    assert keyed(plain, DISC, finder).backdrop.name == "#ffffff"
    assert keyed(scene, DISC, finder).backdrop is None  # as after a dissolve


def test_a_scene_that_fades_in_from_black_has_no_backdrop():
    finder, scene = BackdropFinder(), compose(textured((120, 120, 120)), (DISC, WHITE))
    frames = ((scene * share).astype(np.uint8) for share in np.linspace(0, 1, 25))
    assert not any(keyed(image, DISC, finder).backdrop for image in frames)


def test_lettering_slides_in_and_out():
    finder = BackdropFinder()
    texts = [letters(x, 60) for x in (-30, 20, 200, 330)]
    results = [keyed(compose(flat((0, 0, 0)), (text, WHITE)), NOTHING, finder) for text in texts]
    assert all(alpha_error(result, text) < 0.1 for result, text in zip(results[1:], texts[1:], strict=True))


@pytest.mark.parametrize("size", [(1, 1), (2, 90), (5, 5), (33, 17)])
def test_any_size(size):
    image = cv2.resize(compose(flat(GREEN), (DISC, BROWN)), size[::-1], interpolation=cv2.INTER_AREA)
    assert keyed(image, DISC).cutout.shape == (*size, 4)
