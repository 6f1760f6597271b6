"""The generator of clips."""

from dataclasses import replace

import numpy as np
import pytest

from gsanet.segment.networks.detector import Kind
from gsanet.utils.masks import bounding_box
from train_networks.clips import camera, lights
from train_networks.clips.graphics import COVER, as_cover
from train_networks.clips.layers import Clip, Layer, Sprite
from train_networks.clips.limbs import camouflage, render_gesture
from train_networks.clips.motion import Motion, transform
from train_networks.clips.overlays import caption, logo, name_bar
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style
from train_networks.labels.photographs import UNKNOWN, Instance

SIZE, ORIGIN = (96, 128), np.zeros(2)

SHOTS = {
    "photograph": Style(1, 0, (0.4, 1)),
    "video": Style(0, 1, (0.4, 1)),
    "composite": Style(0, 0, (0.4, 1), arms=1),
    "pan": Style(0, 0, (0.4, 1), arms=1, pans=1, lights=0.5, camouflage=0.5),
}


def square(color, id=None, alpha=255):
    return Sprite.of(np.full((20, 20, 3), color, np.uint8), np.full((20, 20), alpha, np.uint8), id)


def clip_of(*layers):
    backdrop = Layer(square((100, 100, 100)), Motion(ORIGIN, ORIGIN), fills_frame=True)
    return Clip(SIZE, [backdrop, *layers], {1: Instance(Kind.PERSON), 2: Instance(Kind.OTHER, owner=1)}, 1)


def test_a_held_thing_moves_with_its_owner_and_hides_it():
    walk = Motion(ORIGIN, np.array([10.0, 30]), velocity=np.array([5.0, 0]))
    grip = Motion(ORIGIN, np.array([15.0, 0]), parent=walk)
    clip = clip_of(Layer(square((255, 0, 0), 1), walk), Layer(square((0, 0, 255), 2), grip))
    frame, expected = clip.render(4), np.zeros(SIZE, np.uint8)
    expected[30:50, 30:45], expected[30:50, 45:65] = 1, 2
    np.testing.assert_array_equal(frame.ids(), expected)
    np.testing.assert_array_equal(frame.image, np.array([(100, 100, 100), (255, 0, 0), (0, 0, 255)])[expected])
    np.testing.assert_array_equal(frame.alpha(clip.subject_with_belongings), expected > 0)


def test_alpha_explains_the_colors_of_a_blurred_thing():
    motion = Motion(ORIGIN, np.array([30.3, 30.6]), velocity=np.array([9.0, 0]), angle=0.3)
    frame = replace(clip_of(Layer(square((255, 255, 255), 1), motion)), shutter=0.8).render(1)
    alpha = frame.alpha([1])
    assert np.count_nonzero((alpha > 0.1) & (alpha < 0.9)) > 150
    np.testing.assert_allclose(frame.image[..., 0], 100 + 155 * alpha, atol=2)


def test_a_shadow_darkens_a_thing_and_does_not_hide_it():
    place = Motion(ORIGIN, ORIGIN)
    frame = clip_of(Layer(square(200, 1), place), Layer(square(0, alpha=128), place, only_colors=True)).render(0)
    assert frame.image[10, 10, 0] == 100 and frame.alpha([1])[10, 10] == 1


@pytest.mark.parametrize("shot", SHOTS)
def test_random_clips_show_a_moving_subject_and_depend_only_on_the_seed(library, shot):
    shown = moved = 0
    for seed in range(20):
        clip, again = (draw_clip(np.random.default_rng(seed), library, SIZE, SHOTS[shot]) for _ in range(2))
        first, later = clip.render(0), clip.render(3)
        np.testing.assert_array_equal(later.image, again.render(3).image)
        assert clip.is_composite == (shot in ("composite", "pan"))
        assert all(thing.owner in (0, *clip.things) for thing in clip.things.values())
        assert np.sum([*later.alphas.values()], axis=0).max() <= 255 + 8
        shown += np.mean(first.ids() == clip.subject) > 0.01
        moved += np.abs(first.alpha([clip.subject]) - later.alpha([clip.subject])).max() > 0.3
    assert shown >= 18 and moved >= 12


def test_in_a_pan_the_backdrop_passes_and_the_subject_stays_in_the_frame(library):
    for seed in range(10):
        clip = draw_clip(np.random.default_rng(seed), library, SIZE, SHOTS["pan"])
        first, later = (transform(clip.layers[0].motion.pose(time), ORIGIN) for time in (0, 60))
        assert abs(later[0] - first[0]) > SIZE[1]
        assert clip.render(60).alpha([clip.subject]).max() > 0.5


def test_the_subject_of_a_title_is_its_letters_without_the_gaps(library):
    for seed in range(10):
        clip = draw_clip(np.random.default_rng(seed), library, (360, 640), Style(0, 0, (0.4, 1), titles=1, overlays=0))
        frame = clip.render(0)
        letters = frame.ids() == clip.subject
        assert clip.things[clip.subject].kind == UNKNOWN
        assert 0.03 < letters[bounding_box(letters)].mean() < 0.8
        assert np.abs(frame.image[letters].mean(0) - frame.image[~letters].mean(0)).max() > 25


def test_each_tile_of_a_call_shows_a_subject_of_its_own(library):
    for seed in range(6):
        clip = draw_clip(np.random.default_rng(seed), library, (180, 320), Style(0, 0, (0.4, 1), calls=1, overlays=0))
        ids, tiles = clip.render(0).ids(), clip.layers[1:]
        for tile in tiles:
            (place, _), shown = tile.render(0, clip.size, 0), tile.sprite.alphas
            assert any(clip.things[id].prominent == 1 and id in ids[place] for id in shown.keys() & clip.things.keys())
        assert len(tiles) in (2, 4, 6)


def test_the_picture_on_a_cover_is_a_part_of_it(library):
    for seed in range(6):
        rng = np.random.default_rng(seed)
        rgb, ids, things, _ = as_cover(rng, *library.subject(rng))
        assert [thing.kind for thing in things.values()] == [Kind.OTHER]
        assert ids[bounding_box(ids == COVER)].mean() > 0.7
        assert rgb[ids == COVER].std(0).max() > 20


@pytest.mark.parametrize("shot", SHOTS)
def test_overlays_change_colors_over_and_beside_the_subject_and_no_alpha(library, shot):
    over = beside = 0
    for seed in range(8):
        plain, marked = (
            draw_clip(np.random.default_rng(seed), library, SIZE, replace(SHOTS[shot], overlays=share, lights=0))
            for share in (0, 1)
        )
        first, second = plain.render(8), marked.render(8)
        np.testing.assert_equal(second.alphas, first.alphas)
        changed, is_subject = np.abs(first.image.astype(int) - second.image).max(2) > 30, first.ids() == plain.subject
        over, beside = over + (changed & is_subject).any(), beside + (changed & ~is_subject).any()
    assert over >= 3 and beside >= 5


@pytest.mark.parametrize("draw", [caption, name_bar, logo])
@pytest.mark.parametrize("size", [SIZE, (640, 340)])
def test_an_overlay_is_visible_and_no_thing(draw, size):
    for seed in range(6):
        _, sprite = draw(np.random.default_rng(seed), size).render(8, size, 0)
        assert sprite.rgba[..., 3].max() > 30 and not sprite.alphas


def test_a_blurred_hand_before_the_body_is_a_part_of_the_person():
    torso = np.pad(np.full((160, 120), 255, np.uint8), 4)
    body = Layer(Sprite.of(np.full((*torso.shape, 3), (0, 0, 255), np.uint8), torso, 1), Motion(ORIGIN, ORIGIN))
    blends = []
    for seed in range(8):
        hand = render_gesture(np.random.default_rng(seed), body.sprite, 1, body.motion)
        frame = replace(clip_of(body, *hand), size=torso.shape).render(0)
        assert frame.alpha([1])[torso > 0].min() > 0.98
        assert np.count_nonzero(frame.image[torso > 0] != (0, 0, 255)) > 1000
        alpha = hand[1].render(0, torso.shape, shutter=0)[1].alphas[1]
        blends.append(np.mean(alpha[alpha > 0] < 230))
    assert np.median(blends) > 0.6


def test_a_group_has_at_least_three_visible_subjects(library):
    for seed in range(6):
        clip = draw_clip(np.random.default_rng(seed), library, (180, 320), Style(0, 0, (0.4, 1), groups=1))
        ids = clip.render(0).ids()
        people = [id for id, thing in clip.things.items() if thing.kind == Kind.PERSON and thing.prominent == 1]
        assert sum(np.mean(ids == id) > 0.005 for id in people) >= 3


def test_stage_light_changes_its_color_within_a_clip(monkeypatch):
    monkeypatch.setattr(camera, "_TINTED", 1)
    record = camera.Recorder(np.random.default_rng(0))
    colors = [record(np.full((*SIZE, 3), 200, np.uint8), time).mean((0, 1)) for time in range(0, 48, 6)]
    assert len({*np.argmax(colors, 1)}) > 1 and np.ptp(colors, axis=1).min() > 20


def test_a_glossy_floor_shows_the_reflection_below_the_subject(library):
    for seed in range(10):
        clip = draw_clip(np.random.default_rng(seed), library, SIZE, Style(0, 0, (0.3, 0.4), floor="glossy"))
        light = next(layer for layer in clip.layers if layer.only_colors and layer.sprite.rgba[..., :3].any())
        (rows, _), reflection = light.render(0, SIZE, 0)
        reflected_rows = rows.start + np.nonzero(reflection.rgba[..., 3])[0]
        assert reflected_rows.mean() > np.nonzero(clip.render(0).alpha([clip.subject]))[0].mean()


def test_a_sunlit_floor_has_dark_shadows_that_stretch_sideways(library):
    widths = []
    for seed in range(10):
        clip = draw_clip(np.random.default_rng(seed), library, SIZE, Style(0, 0, (0.3, 0.4), floor="sunlit"))
        shadow, subject = clip.color_changes(0) > 0.5, clip.render(0).alpha([clip.subject]) > 0.5
        widths.append(shadow.any(0).sum() / subject.any(0).sum())
    assert np.median(widths) > 1.2


def test_a_light_falls_on_some_frames_and_leaves_the_alpha(library):
    styles = SHOTS["composite"], replace(SHOTS["composite"], lights=1)
    changes = []
    for seed in range(4):
        plain, lit = (draw_clip(np.random.default_rng(seed), library, SIZE, style) for style in styles)
        for time in range(-3, 7):
            first, second = plain.render(time), lit.render(time)
            np.testing.assert_array_equal(first.ids(), second.ids())
            changes.append(np.abs(first.image.astype(int) - second.image).max())
    assert np.count_nonzero(np.equal(changes, 0)) >= 15 and np.count_nonzero(np.greater(changes, 20)) >= 8


def test_a_lamp_lights_the_subject_more_than_the_backdrop_beside_it(monkeypatch):
    monkeypatch.setattr(lights, "_LAMPS", 1)
    image, alpha = np.full((*SIZE, 3), 60, np.uint8), np.zeros(SIZE, np.float32)
    alpha[:, :64] = 1
    lamps = [lights.FlashingLight(np.random.default_rng(seed)) for seed in range(8)]
    frames = [lamp(image, time, lambda _: alpha) for lamp in lamps for time in range(8)]
    changes = np.abs(np.array(frames, int) - image).mean((0, 1, 3))
    assert changes[63] > 1.5 * changes[64] > 0


def test_a_camouflaged_limb_has_the_color_behind_it_and_keeps_its_alpha():
    backdrop = np.full((*SIZE, 3), 30, np.uint8)
    backdrop[:, 60:] = (190, 180, 170)
    limb = Layer(square((255, 0, 0), 1), Motion(ORIGIN, np.array([80.0, 30])))
    before, after = (clip_of(own).render(0) for own in (limb, camouflage(np.random.default_rng(0), limb, backdrop)))
    np.testing.assert_array_equal(after.ids(), before.ids())
    np.testing.assert_allclose(after.image[40, 90], (190, 180, 170), atol=25)
