"""Results for a specification: resolution, margin, shadow, and one frame as an image."""

import json
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from PIL import Image
from video_pixels import rgba

from gsanet import GsanetError, open_clip, remove, render, segment_to_file, segment_to_folder
from gsanet.results.render.analysis import Analysis
from gsanet.results.render.cropping import crop_image
from gsanet.results.render.edits import Edits
from gsanet.results.render.effects import draw_shadow
from gsanet.results.render.framing import box_at, centered_crops, choose_crop
from gsanet.results.render.renderer import Renderer
from gsanet.segment.result import result_from_masks
from gsanet.video.color.layer import Layer
from gsanet.video.writers.video_writer import VideoWriter

pytestmark = [pytest.mark.fake_networks, pytest.mark.usefixtures("known_masks")]

BOXES = st.tuples(*[st.integers(20, 1990)] * 2, *[st.integers(1, 1990)] * 2)
"""Inside a frame of 4000x4000 pixels."""

SHOP = {"resolution": "200x200", "margin": "10%"}


def bounds(mask):
    """Left, top, right and bottom."""
    return Image.fromarray(mask).getbbox()


def rendered(box, pixel_aspect=1, **edits):
    """A gray frame of 320x180 pixels whose subject is a *box*."""
    clip, chosen = open_clip(np.full((1, 180, 320, 3), 150, np.uint8)), Edits.from_python(**edits)
    clip.pixel_aspect, mask = Fraction(pixel_aspect), np.zeros((180, 320), np.float32)
    mask[box[1] : box[1] + box[3], box[0] : box[0] + box[2]] = 1
    result = result_from_masks(next(iter(clip)), mask).copy_with(backdrop_choice="none")
    return Renderer(clip, chosen, analysis=Analysis(choose_crop([[box]], [0], clip, chosen)))(result), clip


@pytest.fixture
def folder(segmenter, clip, tmp_path):
    return segment_to_folder(clip, tmp_path / "out", segmenter=segmenter, save=["masks", "ids"])


@pytest.mark.parametrize(
    ("edits", "message"),
    [
        ({"resolution": "1080"}, "resolution must be like 1080x1080"),
        ({"resolution": "8x8"}, "sides of 16 to 16384"),
        ({"resolution": (20000, 20000)}, "sides of 16 to 16384"),
        ({"resolution": "2000x100"}, "shape from 1:10 to 10:1"),
        ({"resolution": "1080x1080", "aspect": "9:16"}, "another shape than the aspect"),
        ({"margin": "10"}, "margin must be like 10% or 0.1"),
        ({"margin": "-1%"}, "from 0% to 40%"),
        ({"margin": "wide"}, "margin.* number"),
    ],
)
def test_wrong_values_are_refused_before_the_clip_is_opened(edits, message):
    with pytest.raises(GsanetError, match=message):
        segment_to_file("missing.mp4", "a.webm", **edits)


def test_each_value_has_one_stored_form_and_unset_ones_have_none():
    assert Edits().given() == {} and Edits(margin=0).given() == {"margin": 0}
    for edits in (SHOP, {"resolution": (200, 200), "margin": 0.1}):
        assert Edits.from_python(**edits).given() == {"resolution": "200x200", "margin": 0.1}


@given(st.lists(BOXES, min_size=1, max_size=6), st.floats(0, 0.4), st.none() | st.floats(0.1, 10), st.booleans())
def test_each_centered_crop_has_the_margin_on_each_side(boxes, margin, ratio, is_steady):
    edits = Edits(margin=margin, crop=is_steady)
    crops = centered_crops([[box] for box in boxes], [0] * len(boxes), (4000, 4000), edits, ratio, 4)
    ((width, height),) = {crop[2:] for crop in crops}
    assert ratio is None or min(abs(width - height * ratio), abs(height - width / ratio)) <= 0.5
    for crop, box, axis in ((*pair, axis) for pair in zip(crops, boxes, strict=True) for axis in (0, 1)):
        before, after = box[axis] - crop[axis], crop[axis] + crop[axis + 2] - box[axis] - box[axis + 2]
        assert min(before, after) >= margin * crop[axis + 2] - 0.3


def test_a_margin_follows_a_drift_smoothly_and_each_shot_on_its_own():
    drift = [[(100 + index // 2, 50, 80, 80)] for index in range(30)]
    frames, shots = [*drift, [], [(400, 90, 80, 80)], []], [0] * 30 + [1, 1, 2]
    lefts, tops, *_ = np.array(centered_crops(frames, shots, (360, 640), Edits(margin=0.1), 1, 24)).T
    assert np.diff(lefts[:30]) == pytest.approx(0.5, abs=0.06)
    assert lefts[[0, 29, 30, 31]] + 51 == pytest.approx([140, 154, 440, 440]) and tops[31] + 51 == 130
    steady = centered_crops(drift, [0] * 30, (360, 640), Edits(margin=0.1, crop=True), 1, 24)
    assert set(steady) == {(88, 31, 118, 118)}


@pytest.mark.parametrize(
    ("box", "expected", "loses_part"),
    [
        ((100, 40, 40, 80), (60, 20, 140, 180), False),
        ((5, 5, 40, 80), (60, 20, 140, 180), False),
        ((100, 100, 40, 80), (55, 20, 145, 200), False),
        ((280, 0, 40, 80), (111, 0, 200, 178), False),
        ((100, 0, 90, 180), (50, 0, 150, 200), False),
        ((0, 90, 320, 90), (0, 144, 200, 200), False),
        ((40, 0, 240, 180), (0, 0, 200, 200), True),
    ],
)
def test_a_side_that_the_frame_cuts_off_lies_on_the_border_of_the_result(box, expected, loses_part):
    frame, clip = rendered(box, **SHOP)
    assert bounds(frame.cutout[..., 3] > 127) == pytest.approx(expected, abs=2)
    assert ["with a part of it" in note for note in clip.notes] == [True] * loses_part


def test_a_shot_that_is_cut_off_in_most_frames_stands_on_the_border():
    whole, standing = [(100, 50, 80, 200)], [(100, 160, 80, 200)]
    frames, shots = [whole, whole, whole, standing, standing, [], whole], [0, 0, 0, 1, 1, 1, 1]
    crops = centered_crops(frames, shots, (360, 640), Edits(margin=0.1), 1, 24)
    assert [y + height == 360 for _, y, _, height in crops] == [shot == 1 for shot in shots]


def test_the_crop_waits_at_the_border_while_the_subject_walks_out():
    frames = [[(min(x, 639), 100, min(80, max(1, 640 - x)), 150)] for x in range(300, 640, 4)]
    lefts, _, widths, _ = np.array(centered_crops(frames, [0] * len(frames), (360, 640), Edits(margin=0.1), 1, 24)).T
    assert (lefts + widths)[[x + width == 640 for ((x, _, width, _),) in frames]].max() == 640
    assert -0.5 < np.diff(lefts).min() < np.diff(lefts).max() < 4.1 and np.abs(np.diff(lefts, 2)).max() < 1
    assert lefts[20] + widths[20] / 2 == pytest.approx(420, abs=1)


@pytest.mark.parametrize("edits", [{}, {"crop": True}, {"margin": 0.04}, {"margin": 0.04, "crop": True}])
@pytest.mark.parametrize(
    ("box", "top"),
    [((0, 0, 360, 640), 140), ((0, 100, 360, 540), 86), ((0, 0, 360, 500), 154), ((0, 60, 360, 500), 46)],
)
def test_a_subject_between_two_cuts_fills_the_result_and_keeps_its_whole_side(box, top, edits):
    clip = open_clip(np.full((2, 640, 360, 3), 150, np.uint8))
    crops = choose_crop([[box]] * 2, [0, 0], clip, Edits(resolution="1080x1080", **edits))
    assert box_at(crops, 1) == pytest.approx((0, top, 360, 360), abs=0.5)


@pytest.mark.parametrize("edits", [{}, {"crop": True}, {"margin": 0.2}, {"scale": 0.5, "move": (0.1, 0)}])
@pytest.mark.parametrize(("width", "height", "pixel_aspect"), [(301, 533, 1), (400, 100, 2), (64, 64, 0.5)])
def test_a_subject_is_never_stretched(width, height, pixel_aspect, edits):
    frame, _ = rendered((130, 40, 60, 100), pixel_aspect, resolution=(width, height), **edits)
    alpha = frame.cutout[..., 3] / 255
    assert alpha.shape == frame.alpha.shape == (height, width)
    assert alpha.sum(1).max() / alpha.sum(0).max() == pytest.approx(0.6 * pixel_aspect, rel=0.04)


def test_the_margin_lies_around_the_outline():
    frame, _ = rendered((100, 40, 40, 60), outline="white", outline_width=10, **SHOP)
    assert bounds(frame.cutout[..., 3] > 127)[1::2] == pytest.approx((20, 180), abs=2)


def test_a_result_beyond_the_limit_for_frames_is_refused():
    with pytest.raises(GsanetError, match=r"268 megapixels: give a --resolution"):
        Renderer(open_clip(np.zeros((1, 8, 8, 3), np.uint8)), analysis=Analysis((0, 0, 20000, 20000)))


@pytest.mark.parametrize("box", [(40, 20, 120, 80), (-60, -20, 120, 80), (500, 300, 120, 80)])
def test_a_reduced_crop_keeps_its_place(box):
    ramp = np.add.outer(np.arange(200), np.arange(300)).astype(np.float32)
    assert crop_image(ramp, box, (20, 30)) == pytest.approx(
        crop_image(ramp, box).reshape(20, 4, 30, 4).mean((1, 3)), abs=0.5
    )


def test_the_shadow_is_black_and_lies_under_the_subject():
    alpha = np.zeros((400, 400), np.uint8)
    alpha[100:300, 150:250] = 255
    colors, shaded = draw_shadow(Layer(np.full((400, 400, 3), 200, np.uint8), alpha), 1)
    assert (colors[alpha > 0] == 200).all() and (shaded[alpha > 0] == 255).all() and not colors[305, 200].any()
    assert shaded[[95, 301, 308, 325], 200].tolist() == pytest.approx([2, 88, 48, 0], abs=5)
    assert shaded[200, 145] == pytest.approx(shaded[200, 254], abs=1)


def test_the_shadow_is_in_the_matte_and_fades_within_a_crop():
    plain, shaded = (rendered((100, 40, 40, 80), shadow=shadow, **SHOP)[0] for shadow in (False, True))
    assert np.array_equal(shaded.alpha >> 8, shaded.cutout[..., 3]) and shaded.alpha[185, 100] > plain.alpha[185, 100]
    cropped = rendered((100, 99, 80, 80), shadow=True, crop=True)[0].cutout[..., 3]
    assert max(cropped[[0, -1]].max(), cropped[:, [0, -1]].max()) <= 1


def test_all_outputs_have_the_resolution_in_square_pixels(segmenter, tmp_path):
    with VideoWriter(tmp_path / "wide.mp4", Fraction(12), pixel_aspect=Fraction(2)) as writer:
        for _ in range(2):
            writer.write(np.full((64, 96, 3), 90, np.uint8))
    arguments = {"segmenter": segmenter, "background": "white", "shadow": True, **SHOP}
    save = ["overlay", "alpha", "composite", "matte"]
    folder = segment_to_folder(tmp_path / "wide.mp4", tmp_path / "out", save=save, **arguments)
    file = segment_to_file(tmp_path / "wide.mp4", tmp_path / "a.mp4", **arguments)
    clips = map(open_clip, (file, *(folder / name for name in ("alpha.webm", "composite.mp4", "matte", "overlay.mp4"))))
    assert [(clip.width, clip.height, clip.pixel_aspect) for clip in clips] == [(200, 200, 1)] * 4 + [(96, 64, 2)]
    edits = json.loads((folder / "summary.json").read_text())["edits"]
    assert edits == {"resolution": "200x200", "margin": 0.1, "shadow": True}
    assert remove(Image.new("RGB", (96, 64)), segmenter=segmenter, **SHOP).size == (200, 200)


def test_a_format_that_cannot_meet_the_edits_gives_a_warning(folder, tmp_path, caplog):
    render(folder, tmp_path / "a.mp4", background="white", resolution="101x101")
    render(folder, tmp_path / "a.gif", shadow=True)
    assert "has 102x102 pixels" in caplog.text and "lacks the shadow" in caplog.text


@pytest.mark.parametrize("edits", [{}, {"aspect": "1:2"}, {"shadow": True, **SHOP}])
def test_one_frame_is_that_of_the_video(folder, tmp_path, edits, monkeypatch):
    video, indices, call = rgba(render(folder, tmp_path / "a.mov", **edits)), [], Renderer.__call__
    monkeypatch.setattr(Renderer, "__call__", lambda self, result: indices.append(result.index) or call(self, result))
    image = np.asarray(Image.open(render(folder, tmp_path / "a.png", at=2 / 12, **edits)), int)
    assert indices == [2] and np.abs(image[..., 3] - video[2, ..., 3]).mean() < 1


@pytest.mark.parametrize("option", ["background", "behind"])
def test_one_frame_shows_a_video_behind_the_subject_at_its_time(folder, tmp_path, option):
    with VideoWriter(ramp := tmp_path / "ramp.mp4", Fraction(12)) as writer:
        for level in (0, 80, 160, 240):
            writer.write(np.full((64, 96, 3), level, np.uint8))
    image = np.asarray(Image.open(render(folder, tmp_path / "a.png", at=2 / 12, **{option: ramp})), int)
    assert abs(image[0, 0, 0] - 160) < 5


def test_one_frame_has_its_corrected_mask(folder, tmp_path):
    mask = np.zeros((64, 96), np.uint8)
    mask[10:30, 10:30] = 255
    Image.fromarray(mask).save(folder / "masks" / "00003.png")
    image = np.asarray(Image.open(render(folder, tmp_path / "a.png", at="0:00.25", save="masks")).convert("L"))
    assert np.array_equal(image, mask)


def test_the_last_frame_lasts_to_the_end_of_the_clip(folder, tmp_path):
    files = [render(folder, tmp_path / f"{at}.png", at=at, save="masks") for at in (0.25, 0.33)]
    assert files[0].read_bytes() == files[1].read_bytes()


@pytest.mark.parametrize(
    ("changes", "advice"),
    [
        ({"margin": "10"}, r"got 10: did you mean 10%\?"),
        ({"margin": "50%"}, "got 50%"),
        ({"quality": "fast"}, r"pass segmenter=Segmenter.from_pretrained\(quality='fast'\)"),
        ({"model": "free"}, r"pass segmenter=Segmenter.from_pretrained\('free'\)"),
    ],
)
def test_a_likely_mistake_gets_its_remedy(clip, tmp_path, changes, advice):
    with pytest.raises(GsanetError, match=advice):
        segment_to_file(clip, tmp_path / "a.webm", **changes)


def test_one_frame_has_each_image_format_and_a_file_for_each_object(folder, tmp_path):
    for name, format in (("a.jpg", "JPEG"), ("a.webp", "WEBP")):
        with Image.open(render(folder, tmp_path / name, at=0.1, background="white", **SHOP)) as image:
            assert (image.format, image.size, getattr(image, "n_frames", 1)) == (format, (200, 200), 1)
    files = []
    render(folder, tmp_path / "p{id}.png", at=2 / 12, crop=True, on_file=files.append)
    assert [Image.open(file).size for file in files] == [(40, 32), (24, 34)]


@pytest.mark.parametrize(
    ("name", "at", "message"),
    [
        ("a.png", None, "choose one, as in --at"),
        ("a.png", 9, "ends before 9 s"),
        ("a.png", 0.34, "ends before 0.34 s"),
        ("a.png", -1, "before its first frame"),
        ("a.png", "soon", "a time is in seconds"),
        ("a.mp4", 0, "--at writes one image"),
        ("folder", 0, "--at writes one image"),
    ],
)
def test_an_image_needs_a_time_of_the_clip(folder, tmp_path, name, at, message):
    with pytest.raises(GsanetError, match=message):
        render(folder, tmp_path / name, at=at)
    assert not (tmp_path / name).exists()
