"""The content of a file decides its kind: video, animation, TIFF stack or single image."""

import io
import shutil
import struct
import sys
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
import pytest
import tifffile
from PIL import Image

from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_rgb, read_size
from gsanet.video.inputs.find_clips import find_clips
from gsanet.video.open_clip import open_file
from gsanet.video.readers.animation import Animation
from gsanet.video.readers.image_folder import ImageFolder
from gsanet.video.readers.video_file import VideoFile

LEVELS = [20, 60, 100, 140, 180, 220]
TIMES = [80, 80, 160, 80, 80, 80]
"""Duration of each frame, in milliseconds."""


def gray_images(height=64, width=96):
    return [Image.fromarray(np.full((height, width, 3), level, np.uint8)) for level in LEVELS]


def write_animation(path, **options):
    first, *rest = gray_images()
    first.save(path, save_all=True, append_images=rest, **options)
    return path


FORMATS = [
    ("gif", {}),
    ("webp", {"lossless": True}),
    ("png", {}),
    ("apng", {"format": "PNG"}),
    ("avif", {"quality": 95}),
]


@pytest.mark.parametrize(("suffix", "options"), FORMATS, ids=[suffix for suffix, _ in FORMATS])
def test_animations_are_clips_with_their_own_times(tmp_path, suffix, options):
    if suffix == "avif" and ".avif" not in Image.registered_extensions():
        pytest.skip("this Pillow has no AVIF")
    clip = open_file(write_animation(tmp_path / f"move.{suffix}", duration=TIMES, loop=0, **options))
    assert isinstance(clip, Animation)
    assert (clip.name, clip.length, clip.width, clip.height) == ("move", 6, 96, 64)
    for _ in range(2):
        frames = list(clip)
        assert np.abs([int(frame.image.mean()) - level for frame, level in zip(frames, LEVELS, strict=True)]).max() <= 3
        np.testing.assert_allclose([frame.time for frame in frames], np.cumsum([0, *TIMES[:-1]]) / 1000, atol=1e-6)
        assert [frame.name for frame in frames][:2] == ["00000", "00001"]
    for frame in clip.frames_at([4, 2, 99]):
        np.testing.assert_array_equal(frame.image, frames[frame.index].image)
        assert frame.time == frames[frame.index].time
    assert float(clip.fps) == pytest.approx(5 / 0.48, rel=0.01)
    assert clip.warnings == [] and clip.notes == []


def test_very_short_gif_frames_are_slowed_down_as_in_browsers(tmp_path):
    assert [frame.time for frame in open_file(write_animation(tmp_path / "a.gif", duration=10))][:3] == [0, 0.1, 0.2]


def displayed_pixels(path, *pixels):
    """Write a GIF of 2x1 pixels and read its frames. A frame sets one pixel: (x, color, disposal method)."""
    palette = bytes((0, 0, 0, 255, 0, 0, 0, 255, 0, 0, 0, 255))
    data = b"GIF89a" + struct.pack("<HHBBB", 2, 1, 0x81, 0, 0) + palette
    for x, color, disposal in pixels:
        codes = 4 | color << 3 | 5 << 6
        data += b"!\xf9\4" + bytes((disposal << 2 | 1, 8, 0, 0, 0))
        data += struct.pack("<c4Hx", b",", x, 0, 1, 1) + b"\2\2" + codes.to_bytes(2, "little") + b"\0"
    path.write_bytes(data + b";")
    return [frame.image[0].tolist() for frame in open_file(path)]


RED, GREEN, BLUE, WHITE = [255, 0, 0], [0, 255, 0], [0, 0, 255], [255, 255, 255]


def test_gif_disposal_methods(tmp_path):
    """The second frame is cleared after its time. The third has no disposal method."""
    pixels = displayed_pixels(tmp_path / "a.gif", (0, 1, 1), (1, 3, 2), (1, 2, 0), (0, 3, 1))
    assert pixels == [[RED, WHITE], [RED, BLUE], [RED, GREEN], [BLUE, GREEN]]


def test_half_transparent_png_frames_are_blended(tmp_path):
    """The second and third frame are drawn over the first. PIL reads such files too light."""
    first, *rest = (Image.new("RGBA", (32, 24), color) for color in ((200, 0, 0, 128), (0, 200, 0, 64), (9, 9, 9, 32)))
    first.save(tmp_path / "a.png", save_all=True, append_images=rest, blend=1)
    canvas, rgb = Image.new("RGBA", (32, 24)), []
    for layer in (first, *rest):
        canvas = Image.alpha_composite(canvas, layer)
        rgb.append(Image.alpha_composite(Image.new("RGBA", (32, 24), "white"), canvas).getpixel((0, 0))[:3])
    assert (
        np.abs([frame.image[0, 0] - np.array(rgb[frame.index]) for frame in open_file(tmp_path / "a.png")]).max() <= 2
    )


def test_a_stack_is_a_clip(tmp_path):
    path = write_animation(tmp_path / "stack.tif")
    clip = open_file(path, Fraction(10))
    assert isinstance(clip, ImageFolder) and (clip.name, clip.length) == ("stack", 6)
    assert [int(frame.image.mean()) for frame in clip] == LEVELS
    assert [(frame.name, frame.time) for frame in clip.frames_at([3])] == [("00003", 0.3)]


def test_a_16_bit_stack_has_one_white_level(tmp_path):
    pages = [np.full((20, 30, 3), level, np.uint16) for level in (0, 200, 3000, 4000)]
    cv2.imwritemulti(str(tmp_path / "stack.tiff"), pages)
    clip = open_file(tmp_path / "stack.tiff")
    assert [int(frame.image[0, 0, 0]) for frame in clip] == [0, 12, 187, 249]


def test_a_stack_that_pil_cannot_read(tmp_path):
    pages = [np.full((20, 30, 3), level, np.float32) for level in (0, 0.2, 1)]
    cv2.imwritemulti(str(tmp_path / "stack.tif"), pages, [cv2.IMWRITE_TIFF_COMPRESSION, 1])
    assert [int(frame.image[0, 0, 0]) for frame in open_file(tmp_path / "stack.tif")] == [0, 51, 255]


def test_a_stack_beyond_4_gb(tmp_path):
    """ImageJ writes tags for the first page only. Its description has the number of pages."""
    pages = np.repeat(np.array(LEVELS, np.uint8), 20 * 30)
    first = Image.fromarray(pages[: 20 * 30].reshape(20, 30))
    first.save(tmp_path / "stack.tif", tiffinfo={270: "ImageJ=1.54f\nimages=6\nslices=6\n"})
    with (tmp_path / "stack.tif").open("ab") as file:
        file.write(pages[20 * 30 :].tobytes())
    assert [int(frame.image.mean()) for frame in open_file(tmp_path / "stack.tif")] == LEVELS


@pytest.mark.parametrize("ome", [False, True])
def test_a_truncated_stack_of_tifffile(tmp_path, ome):
    """The tags of the second and later pages are at the end of the file."""
    path = tmp_path / "stack.tif"
    pages = np.broadcast_to(np.array(LEVELS, np.uint8)[:, None, None], (len(LEVELS), 20, 30))
    tifffile.imwrite(path, pages, photometric="minisblack", ome=ome)
    path.write_bytes(path.read_bytes()[: 500 + 4 * 20 * 30])
    clip = open_file(path)
    assert [int(frame.image.mean()) for frame in clip] == LEVELS[:4]
    assert "damaged: 4 of its images" in clip.warnings[0]


@pytest.mark.filterwarnings("ignore::UserWarning")  # of PIL
def test_a_stack_with_a_damaged_page(tmp_path):
    path = write_animation(tmp_path / "stack1.tif")
    with Image.open(path) as image:
        image.seek(4)
        offset = image.tag_v2.offset
    data = path.read_bytes()
    for damaged in (data[: offset + 20], data[: offset + 400], data[:offset] + bytes(200) + data[offset + 200 :]):
        path.write_bytes(damaged)
        clip = open_file(path)
        assert [int(frame.image.mean()) for frame in clip] == LEVELS[:4]
        (warning,) = clip.warnings
        assert "damaged: 4 of its images" in warning
        copy = Path(shutil.copy(path, tmp_path / "stack2.tif"))
        assert len(find_clips([str(path), str(copy)]).clips) == 2


def test_a_thumbnail_in_a_tiff_is_not_a_frame(tmp_path):
    thumbnail = gray_images(32, 48)[0]
    thumbnail.encoderinfo = {"tiffinfo": {254: 1}}
    gray_images()[0].save(tmp_path / "scan.tif", append_images=[thumbnail])
    with Image.open(tmp_path / "scan.tif") as image:
        assert image.n_frames == 2
    assert open_file(tmp_path / "scan.tif").length == 1


def test_a_single_image_is_a_clip_of_one_frame(tmp_path):
    for suffix in ("gif", "webp", "png", "tif", "jpg", "bmp"):
        gray_images()[0].save(tmp_path / f"still.{suffix}")
        clip = open_file(tmp_path / f"still.{suffix}")
        assert isinstance(clip, ImageFolder) and [frame.name for frame in clip] == ["still"]


def test_a_stereo_photo_is_one_frame(tmp_path):
    left, right = gray_images()[:2]
    left.save(tmp_path / "eyes.jpg", format="MPO", save_all=True, append_images=[right])
    with Image.open(tmp_path / "eyes.jpg") as image:
        assert image.n_frames == 2
    assert open_file(tmp_path / "eyes.jpg").length == 1


def test_the_file_type_is_found_from_the_content(tmp_path, tiny_clip):
    video = tmp_path / "film.gif"
    video.write_bytes(tiny_clip.read_bytes())
    assert isinstance(open_file(video), VideoFile)
    image = write_animation(tmp_path / "move.webp", lossless=True).rename(tmp_path / "move.mp4")
    assert isinstance(open_file(image), Animation)
    image = io.BytesIO()
    gray_images()[0].save(image, format="JPEG")
    for name, count in (("one", 1), ("row", 5), ("row.mjpeg", 5)):
        (tmp_path / name).write_bytes(image.getvalue() * count)
        assert open_file(tmp_path / name).length == count
    for suffix in ("gif", "tif"):
        path = write_animation(tmp_path / f"move.{suffix}").replace(tmp_path / "move")
        assert open_file(path).length == 6


def test_damaged_and_unsupported_images_are_errors(tmp_path):
    (tmp_path / "empty.png").touch()
    (tmp_path / "text.png").write_text("not a picture")
    with pytest.raises(GsanetError, match=r"empty\.png is empty \(0 bytes\)"):
        open_file(tmp_path / "empty.png")
    with pytest.raises(GsanetError, match=r"text\.png cannot be read as an image"):
        open_file(tmp_path / "text.png")
    (tmp_path / "drawing.svg").write_text('<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>')
    with pytest.raises(GsanetError, match=r"drawing\.svg is an image in an unsupported format"):
        open_file(tmp_path / "drawing.svg")


def test_raw_photos_are_an_error(tmp_path):
    gray_images()[0].save(tmp_path / "a.tif")
    with pytest.raises(GsanetError, match=r"a\.DNG is a raw photograph or video: develop it first"):
        open_file((tmp_path / "a.tif").rename(tmp_path / "a.DNG"))


def test_an_image_that_only_ffmpeg_can_read(tmp_path):
    if ".avif" not in Image.registered_extensions():
        pytest.skip("this PIL reads no AVIF")
    path = tmp_path / "odd.avif"
    Image.new("RGB", (32, 24), (200, 100, 50)).save(path)
    path.write_bytes(path.read_bytes().replace(b"pitm\0\0\0\0\0\1", b"pitm\0\0\0\0\0\7"))
    (frame,) = open_file(path)
    assert np.abs(frame.image.astype(int) - (200, 100, 50)).max() < 8


@pytest.mark.parametrize("suffix", ["gif", "png"])
def test_a_truncated_animation_gives_its_remaining_frames(tmp_path, suffix):
    rng = np.random.default_rng(0)
    first, *rest = (Image.fromarray(rng.integers(0, 256, (64, 96, 3), np.uint8)) for _ in range(6))
    path = tmp_path / f"cut.{suffix}"
    first.save(path, save_all=True, append_images=rest)
    path.write_bytes(path.read_bytes()[: path.stat().st_size * 2 // 3])
    clip = open_file(path)
    assert 1 <= len(list(clip)) < 6
    assert suffix == "gif" or "cut off" in clip.warnings[0]


@pytest.fixture
def heic_photo(tmp_path):
    """A HEIC photo, as phones write it."""
    heif = pytest.importorskip("pillow_heif")
    path = tmp_path / "IMG_0001.HEIC"
    heif.from_pillow(Image.fromarray(gradient(180, 320))).save(path, quality=95)
    return path


def gradient(height, width):
    y, x = np.mgrid[:height, :width]
    return np.stack([255 * x / width, 255 * y / height, np.full_like(x, 90)], -1).astype(np.uint8)


def test_heic_photos(heic_photo):
    clip = open_file(heic_photo)
    (frame,) = clip
    assert (clip.width, clip.height, clip.name) == (320, 180, "IMG_0001")
    assert np.abs(frame.image.astype(int) - gradient(180, 320)).mean() < 4
    assert read_size(heic_photo) == (180, 320) and read_rgb(heic_photo).shape == (180, 320, 3)
    assert ImageFolder(heic_photo.parent).length == 1
    assert open_file(heic_photo.rename(heic_photo.with_suffix(".jpg"))).width == 320


def test_heic_photos_without_pillow_heif(tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "pillow_heif", None)
    monkeypatch.setattr(Image, "ID", [name for name in Image.ID if name != "HEIF"])
    for name in ("IMG_0001.HEIC", "photo.jpg", "clip.mp4"):
        path = tmp_path / name
        path.write_bytes(b"\0\0\0\x1cftypheic\0\0\0\0mif1heicmiaf" + bytes(100))
        with pytest.raises(GsanetError, match=rf'{name} is a HEIC photograph.*pip install "pillow-heif>='):
            open_file(path)


@pytest.mark.parametrize(
    ("name", "count"), [("anim.webp", 20), ("anim.avif", 20), ("anim_png.png", 8), ("stack.tif", 6)]
)
def test_shared_animations(shared, name, count):
    path = shared / "cases" / "02_animated" / name
    if not path.is_file():
        pytest.skip(f"no {path}")
    clip = open_file(path)
    assert len(list(clip)) == clip.length == count
