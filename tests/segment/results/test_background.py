"""Backgrounds of composites."""

from fractions import Fraction

import numpy as np
import pytest

from gsanet.results.render.background import check_background, open_background
from gsanet.results.render.edits import Edits
from gsanet.results.render.renderer import Renderer
from gsanet.results.store.folder_writer import parse_outputs
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.utils.errors import GsanetError
from gsanet.video import ArrayClip, VideoWriter
from gsanet.video.color.layer import Layer
from gsanet.video.images.io import write_rgb

SIZE = (48, 80)


def frame(index=0, time=0.0):
    """A result with a red object on blue."""
    image = np.full((*SIZE, 3), (0, 0, 200), np.uint8)
    image[10:40, 20:60] = (200, 0, 0)
    probability = (image[..., 0] > 0).astype(np.float32)
    return FrameResult(index, time, f"{index:05d}", image, probability, image, {})


def background_image(name, result):
    background = open_background(name)
    assert background is not None
    return background(result, result.mask * np.uint8(255))


@pytest.mark.parametrize(
    ("text", "color"),
    [
        ("green", (0, 177, 64)),
        ("#00ff00", (0, 255, 0)),
        ("#0f08", (0, 255, 0)),
        ("FF8000", (255, 128, 0)),
        ("000000", (0, 0, 0)),
        ("f80", (255, 136, 0)),
        ("0xff8000", (255, 128, 0)),
        ("255 128; 0", (255, 128, 0)),
        ("255, 128, 0", (255, 128, 0)),
        ("Light Blue", (173, 216, 230)),
    ],
)
def test_color(text, color):
    image = background_image(text, frame())
    assert image.shape == (*SIZE, 3) and (image == color).all()


def test_background_image_fills_the_frame(tmp_path):
    wide = np.zeros((20, 200, 3), np.uint8)
    wide[:, 100:] = 255
    write_rgb(tmp_path / "wide.png", wide)
    background = open_background(str(tmp_path / "wide.png"))
    assert background is not None
    for k in range(3):
        image = background(frame(k, k / 10), np.zeros(SIZE, np.uint8))
        assert image.shape == (*SIZE, 3)
        assert not image[:, :36].any() and (image[:, 44:] == 255).all()


def test_background_video_keeps_its_speed_and_repeats(tmp_path):
    path = tmp_path / "grey.mp4"
    with VideoWriter(path, Fraction(5)) as writer:
        for k in range(4):
            writer.write(np.full((32, 32, 3), 20 + 60 * k, np.uint8))
    background = open_background(str(path))
    assert background is not None
    brightness = [background(frame(k, 3 + k / 10), np.zeros(SIZE, np.uint8)).mean() for k in range(20)]
    # The clip has 10 fps, the background 5 fps. Each frame appears twice, and the video repeats after 0.8 s.
    expected = [20 + 60 * (k // 2 % 4) for k in range(20)]
    assert brightness == pytest.approx(expected, abs=4)


@pytest.mark.parametrize(("clip_pixel", "background_pixel"), [("4/3", "1"), ("1", "4/3"), ("16/15", "16/15")])
def test_background_video_with_other_pixel_aspect(tmp_path, clip_pixel, background_pixel):
    path, aspect = tmp_path / "square.mp4", Fraction(background_pixel)
    square = np.zeros((48, 96, 3), np.uint8)
    square[12:36, 48 - round(12 / aspect) : 48 + round(12 / aspect)] = 255  # a square on the screen
    with VideoWriter(path, Fraction(5), pixel_aspect=aspect) as writer:
        writer.write(square)
    background = open_background(str(path), Fraction(clip_pixel))
    assert background is not None
    bright = background(frame(), np.zeros(SIZE, np.uint8))[..., 0] > 128
    height, width = bright.any(axis=1).sum(), bright.any(axis=0).sum()
    assert width * Fraction(clip_pixel) == pytest.approx(height, abs=2)


def test_grayscale_keeps_the_brightness_of_the_clip():
    image = background_image("grayscale", frame())
    assert image[0, 0].tolist() == [23] * 3 and image[20, 30].tolist() == [60] * 3


def test_blur_has_no_colors_of_the_object():
    image = background_image("blur", frame())
    outside = np.ones(SIZE, bool)
    outside[14:36, 24:56] = False
    assert image[outside][:, 0].max() < 20 and image[outside][:, 2].min() > 180


def test_transparent_background():
    assert open_background("transparent") is None


def test_composite_mixes_by_alpha():
    foreground = np.full((4, 4, 4), (200, 100, 0, 0), np.uint8)
    foreground[..., 3] = [0, 51, 204, 255]
    mixed = Layer(foreground[..., :3], foreground[..., 3]).over(np.full((4, 4, 3), (0, 0, 100), np.uint8))
    np.testing.assert_allclose(mixed[0], [[0, 0, 100], [40, 20, 80], [160, 80, 20], [200, 100, 0]], atol=1)


def test_invalid_backgrounds(tmp_path):
    (tmp_path / "notes.txt").write_text("no picture")
    for text in ("gren", str(tmp_path / "no.png"), str(tmp_path / "notes.txt")):
        with pytest.raises(GsanetError, match=r"a background is a color \(green, #00ff00\), an image") as caught:
            check_background(text)
        assert "\n" not in str(caught.value)
    check_background("blur")


def test_background_needs_a_composite():
    with pytest.raises(GsanetError, match="a background is only for the output composite"):
        parse_outputs("masks", "green")
    assert parse_outputs(["masks", "overlay"], "green") == ("masks", "overlay", "composite")
    assert parse_outputs("masks", "blur") == ("masks",), "earlier releases accept it"


@pytest.mark.parametrize("side", [64, 640])
def test_the_default_blur_hides_an_inverted_subject_at_any_size(side):
    """The stripes are as wide as the eyes and the nose of a face that fills the frame."""
    stripes = np.tile(np.uint8(128 + 100 * np.cos(np.arange(side) * 8 * np.pi / side))[:, None], (side, 1, 3))
    clip = ArrayClip(stripes[None])
    result = result_from_masks(next(iter(clip)), np.ones((side, side), np.float32))

    def contrast(**edits):
        renderer = Renderer(clip, Edits(invert=True, **edits), open_background("blur", blur=edits.get("blur")))
        return np.ptp(renderer(result).composite[side // 2, side // 3 : -side // 3])

    assert contrast() < 15 and contrast(blur=10) > 120
