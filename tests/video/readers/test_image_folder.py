"""Image folders and single images as clips."""

import os
import shlex
import struct
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from films import color_ramp, gray_ramp, write_video
from PIL import Image, ImageCms, ImageOps, PngImagePlugin

from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import write_rgb
from gsanet.video.open_clip import open_clip
from gsanet.video.readers.image_folder import ImageFolder


def gray_image(level, height=20, width=30):
    return np.full((height, width, 3), level, np.uint8)


def test_frames_are_in_natural_order_and_keep_their_names(tmp_path):
    for number in (10, 9, 1):
        write_rgb(tmp_path / f"shot{number}.png", gray_image(number))
    (tmp_path / "notes.txt").write_text("no frame")
    clip = ImageFolder(tmp_path)
    assert (clip.name, clip.length, clip.width, clip.height) == (tmp_path.name, 3, 30, 20)
    for _ in range(2):
        assert [(f.index, f.name, int(f.image[0, 0, 0])) for f in clip] == [
            (0, "shot1", 1),
            (1, "shot9", 9),
            (2, "shot10", 10),
        ]
    assert [frame.name for frame in clip.frames_at([2])] == ["shot10"]


@pytest.mark.parametrize(("suffix", "codec"), [("png", "png"), ("jpg", "mjpeg")])
def test_frames_extracted_by_ffmpeg_keep_their_pixel_aspect(tmp_path, suffix, codec):
    with av.open(str(tmp_path / f"%02d.{suffix}"), "w") as container:
        stream = container.add_stream(codec, rate=25)
        stream.codec_context.width, stream.codec_context.height = 72, 58
        stream.codec_context.pix_fmt = "rgb24" if codec == "png" else "yuvj420p"
        stream.codec_context.sample_aspect_ratio = Fraction(16, 15)
        for _ in range(2):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(gray_image(90, 58, 72), format="rgb24")))
    clip = ImageFolder(tmp_path)
    assert (clip.length, clip.width, clip.pixel_aspect) == (2, 72, Fraction(16, 15))


def test_a_sequence_folder_gives_the_clip_its_name(tmp_path):
    folder = tmp_path / "bear"
    (folder / "RGB").mkdir(parents=True)
    write_rgb(folder / "RGB" / "00000.png", gray_image(5))
    assert ImageFolder(folder).name == "bear"
    assert ImageFolder(folder).length == 1


def test_an_image_is_a_clip_of_one_frame(tmp_path):
    write_rgb(tmp_path / "cat.png", gray_image(7))
    clip = ImageFolder.of_image(tmp_path / "cat.png")
    assert [(frame.name, int(frame.image.max())) for frame in clip] == [("cat", 7)]


def test_empty_folders_and_damaged_images(tmp_path):
    with pytest.raises(GsanetError, match="no images"):
        ImageFolder(tmp_path)
    write_rgb(tmp_path / "0.png", gray_image(1))
    (tmp_path / "1.png").write_bytes(b"not a picture")
    clip = ImageFolder(tmp_path)
    assert [frame.name for frame in clip] == ["0"] and "1.png" in clip.warnings[0]


def test_images_of_other_sizes_are_scaled_to_the_first(tmp_path):
    for i, (height, width) in enumerate(((20, 30), (20, 30), (40, 30), (40, 30))):
        write_rgb(tmp_path / f"{i}.png", gray_image(10 * i, height, width))
    clip = ImageFolder(tmp_path)
    assert [(frame.image.shape, int(frame.image[0, 0, 0])) for frame in clip] == [
        ((20, 30, 3), level) for level in (0, 10, 20, 30)
    ]
    assert len(clip.warnings) == 1
    assert "frame 2 is 30x40, but the first is 30x20" in clip.warnings[0]


@pytest.mark.parametrize("suffix", ["jpg", "heic"])
def test_a_motion_photo_has_a_warning_with_the_place_of_its_video(tmp_path, monkeypatch, suffix):
    """Phones append the video. Google, Samsung and Xiaomi describe it in different ways."""
    monkeypatch.chdir(tmp_path)
    photo = tmp_path / f"PXL 1.MP.{suffix}"
    if suffix == "heic":
        pytest.importorskip("pillow_heif").register_heif_opener()
    Image.new("RGB", (64, 48)).save(photo)
    assert open_clip(photo).warnings == []
    video = write_video(tmp_path / "video.mp4", gray_ramp(5), "mpeg4").read_bytes()
    box = struct.pack(">I", 8 + len(video)) + b"mpvd" if suffix == "heic" else b""
    photo.write_bytes(photo.read_bytes() + box + video)
    (warning,) = open_clip(photo).warnings
    assert "motion photo, and only its image is used" in warning
    arguments = shlex.split(warning[warning.index("ffmpeg") :])
    with av.open(arguments[2]) as container:
        assert len(list(container.decode(video=0))) == 5


@pytest.mark.parametrize("suffix", ["jpg", "png", "tif", "webp"])
def test_exif_orientation_is_applied(tmp_path, suffix):
    stored = np.zeros((48, 64, 3), np.uint8)
    stored[:20, :30] = (250, 120, 0)
    stored[30:, :10] = (0, 100, 200)
    for orientation in range(1, 9):
        exif = Image.Exif()
        exif[0x0112] = orientation
        file = tmp_path / f"{orientation}.{suffix}"
        Image.fromarray(stored).save(file, exif=exif, **({"lossless": True} if suffix == "webp" else {}))
        clip = ImageFolder.of_image(file)
        with Image.open(file) as image:
            expected = np.asarray(ImageOps.exif_transpose(image).convert("RGB"))
        (frame,) = clip
        assert (clip.height, clip.width) == expected.shape[:2]
        np.testing.assert_array_equal(frame.image, expected)
        assert (clip.notes == []) == (orientation == 1 or suffix == "tif")  # PIL rotates TIFF images itself
    assert clip.warnings == []


@pytest.mark.parametrize("suffix", ["jpg", "png", "webp"])
def test_damaged_exif_data_are_ignored(tmp_path, suffix):
    Image.new("RGB", (30, 20), "white").save(tmp_path / f"0.{suffix}", exif=b"Exif\0\0nonsense")
    assert next(iter(ImageFolder(tmp_path))).image.min() == 255


def test_an_image_with_long_metadata(tmp_path):
    notes = PngImagePlugin.PngInfo()
    notes.add_text("settings", "x" * 2_000_000, zip=True)
    Image.new("RGB", (30, 20), "white").save(tmp_path / "0.png", pnginfo=notes)
    assert next(iter(ImageFolder(tmp_path))).image.min() == 255


@pytest.mark.parametrize("suffix", ["jpg", "png"])
def test_a_photo_above_the_size_limit_of_pil(tmp_path, monkeypatch, suffix):
    """FFmpeg could read it too, but would ignore the orientation."""
    exif = Image.Exif()
    exif[0x0112] = 6
    Image.new("RGB", (64, 48)).save(tmp_path / f"large.{suffix}", exif=exif)
    monkeypatch.setattr(Image, "MAX_IMAGE_PIXELS", 1000)
    clip = open_clip(tmp_path / f"large.{suffix}")
    assert (clip.width, clip.height, len(list(clip))) == (48, 64, 1)
    assert Image.MAX_IMAGE_PIXELS == 1000


def test_images_of_datasets_are_not_rotated(tmp_path):
    exif = Image.Exif()
    exif[0x0112] = 6
    file = tmp_path / "0.jpg"
    Image.fromarray(gray_image(90)).save(file, exif=exif)
    assert ImageFolder.of_files("shot", {"0": file}).width == 20
    clip = ImageFolder.of_files("shot", {"0": file}, stored=True)
    assert (clip.width, next(iter(clip)).image.shape, clip.notes) == (30, (20, 30, 3), [])


def noisy_where_transparent(mode):
    """The left half is green, the right half is transparent noise."""
    pixels = np.random.default_rng(0).integers(0, 256, (20, 30, 4), np.uint8)
    pixels[:, :15] = (0, 200, 0, 255)
    pixels[:, 15:, 3] = 0
    return Image.fromarray(pixels).convert(mode)


@pytest.mark.parametrize(("mode", "suffix"), [("RGBA", "png"), ("LA", "png"), ("RGBA", "tif"), ("RGBA", "webp")])
def test_transparent_pixels_are_white(tmp_path, mode, suffix):
    noisy_where_transparent(mode).save(tmp_path / f"0.{suffix}", **({"lossless": True} if suffix == "webp" else {}))
    clip = ImageFolder(tmp_path)
    image = next(iter(clip)).image
    assert (image[:, 15:] == 255).all()
    assert (image[:, :15] == ((0, 200, 0) if mode == "RGBA" else (117, 117, 117))).all()
    assert clip.notes == ["transparent pixels are shown on white, and stay transparent in cut-outs"]


def test_half_transparent_pixels_are_mixed(tmp_path):
    Image.fromarray(np.full((4, 4, 4), (100, 0, 255, 51), np.uint8)).save(tmp_path / "0.png")
    assert next(iter(ImageFolder(tmp_path))).image[0, 0].tolist() == [224, 204, 255]


def save(path, pixels):
    lossless = [cv2.IMWRITE_TIFF_COMPRESSION, 1] if pixels.dtype == np.float32 else []  # OpenCV 4 would write LogLuv
    cv2.imwrite(str(path), pixels[..., ::-1] if pixels.ndim == 3 else pixels, lossless)


@pytest.mark.parametrize("suffix", ["png", "tif", "ppm"])
@pytest.mark.parametrize("white_level", [255, 1023, 4095, 65535])
@pytest.mark.parametrize("gray", [False, True])
def test_16_bit_values(tmp_path, suffix, white_level, gray):
    pixels = color_ramp()[..., 0] if gray else color_ramp()
    suffix = "pgm" if gray and suffix == "ppm" else suffix
    save(tmp_path / f"0.{suffix}", np.round(pixels * white_level).astype(np.uint16))
    image = next(iter(ImageFolder(tmp_path))).image
    expected = np.repeat(pixels[..., None], 3, 2) if gray else pixels
    assert np.abs(image - 255 * expected).max() <= 1


def test_file_names_in_another_encoding(tmp_path):
    """Older programs wrote such names. They crash OpenCV."""
    save(tmp_path / "0.png", np.full((20, 30, 3), 65535, np.uint16))
    try:
        path = (tmp_path / "0.png").rename(tmp_path / os.fsdecode(b"\xe9t\xe9.png"))
    except OSError, UnicodeError:
        pytest.skip("this system has no such names")
    assert next(iter(ImageFolder.of_image(path))).image.min() == 255


def test_16_bit_jpeg_2000(tmp_path):
    """PIL would read it as black."""
    save(tmp_path / "0.jp2", np.full((64, 96, 3), (65535, 32768, 0), np.uint16))
    assert np.abs(next(iter(ImageFolder(tmp_path))).image - np.array([255, 128, 0])).max() <= 1


@pytest.mark.parametrize("gray", [False, True])
@pytest.mark.parametrize("white_level", [1, 255])
def test_floating_point_values(tmp_path, white_level, gray):
    pixels = color_ramp()[..., 0] if gray else color_ramp()
    save(tmp_path / "0.tif", (pixels * white_level).astype(np.float32))
    clip = ImageFolder(tmp_path)
    image = next(iter(clip)).image
    assert np.abs(image - 255 * (np.repeat(pixels[..., None], 3, 2) if gray else pixels)).max() <= 1
    assert f"{white_level} is white in all frames" in clip.notes[0]


def test_a_16_bit_fade_has_one_white_level(tmp_path):
    """On their own, the first frames look like 8-bit images."""
    levels = [0, 100, 250, 1000, 9000, 30000, 65535]
    for i, level in enumerate(levels):
        save(tmp_path / f"{i}.png", np.full((20, 30, 3), level, np.uint16))
    clip = ImageFolder(tmp_path)
    for frames in (list(clip), list(clip.frames_at(range(7)))):
        assert [int(frame.image[0, 0, 0]) for frame in frames] == [round(level / 257) for level in levels]
    assert "65535 is white in all frames" in clip.notes[0] and clip.warnings == []


def test_frames_above_the_estimated_white_level_become_white(tmp_path):
    for i in range(40):
        save(tmp_path / f"{i}.png", np.full((4, 4, 3), 60000 if i == 1 else 3000, np.uint16))
    clip = ImageFolder(tmp_path)
    assert [int(frame.image[0, 0, 0]) for frame in clip][:3] == [187, 255, 187]


def test_a_16_bit_frame_among_8_bit_frames(tmp_path):
    """The frames that are sampled for the white level are all 8-bit."""
    for i in range(40):
        save(tmp_path / f"{i}.png", np.full((4, 4, 3), *((100 * 257, np.uint16) if i == 1 else (100, np.uint8))))
    clip = ImageFolder(tmp_path)
    assert {int(frame.image[0, 0, 0]) for frame in clip} == {100} and clip.warnings == []


@pytest.mark.parametrize("suffix", ["png", "jpg", "webp", "tif"])
def test_color_profiles_are_applied(tmp_path, suffix):
    """Phones and cameras store wide-gamut colors. The test profile swaps red and blue."""
    srgb = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()
    entries = struct.iter_unpack(">4sII", srgb[132 : 132 + 12 * struct.unpack_from(">I", srgb, 128)[0]])
    values = {name: srgb[start : start + size] for name, start, size in entries}
    swapped = srgb.replace(values[b"rXYZ"], b"-" * 20).replace(values[b"bXYZ"], values[b"rXYZ"])
    swapped = swapped.replace(b"-" * 20, values[b"bXYZ"])
    image = Image.new("RGB", (30, 20), (240, 30, 20))
    for profile, expected in ((srgb, (240, 30, 20)), (swapped, (20, 30, 240)), (b"nonsense", (240, 30, 20))):
        image.save(tmp_path / f"photo.{suffix}", icc_profile=profile, quality=100)
        (frame,) = ImageFolder.of_image(tmp_path / f"photo.{suffix}")
        assert np.abs(frame.image[10, 10].astype(int) - expected).max() <= 3
        if suffix == "tif":
            pixels = np.asarray(image).astype(np.uint16) * 257
            tag = (34675, "B", len(profile), profile, True)
            pytest.importorskip("tifffile").imwrite(tmp_path / "a.tif", pixels, photometric="rgb", extratags=[tag])
            (frame,) = ImageFolder.of_image(tmp_path / "a.tif")
            assert np.abs(frame.image[10, 10].astype(int) - expected).max() <= 3


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize(("suffix", "message"), [("webp", "is animated"), ("tif", "has several pages")])
def test_animated_files_among_frames_give_a_warning(tmp_path, count, suffix, message):
    frames = [Image.fromarray(gray_image(level)) for level in (10, 90)]
    for i in range(count):
        frames[0].save(tmp_path / f"{i}.{suffix}", save_all=True, append_images=frames[1:], lossless=True)
    clip = ImageFolder(tmp_path)
    assert [int(frame.image[0, 0, 0]) for frame in clip] == [10] * count
    assert f"0.{suffix} {message}" in clip.warnings[0]


def test_a_heic_file_with_several_photographs(tmp_path):
    pytest.importorskip("pillow_heif").register_heif_opener()
    images = [Image.new("RGB", (64, 64), color) for color in ("white", "black")]
    images[0].save(tmp_path / "burst.heic", save_all=True, append_images=images[1:])
    clip = open_clip(tmp_path / "burst.heic")
    assert [frame.image.min() for frame in clip] == [255]
    assert "save each as a file of its own" in clip.warnings[0]


def test_shared_frames(shared):
    folder = shared / "cases"
    if not (folder / "06_exif").is_dir():
        pytest.skip(f"no cases at {folder}")
    clip = ImageFolder(folder / "06_exif" / "frames")
    assert {frame.image.shape for frame in clip} == {(180, 320, 3)}
    assert (clip.width, clip.height, len(clip.notes)) == (320, 180, 1)
    clip = ImageFolder(folder / "17_alpha" / "frames")
    # The noise is gone: neighboring pixels are similar.
    assert all(np.abs(np.diff(frame.image.astype(int), axis=1)).mean() < 10 for frame in clip)
    assert clip.notes == ["transparent pixels are shown on white, and stay transparent in cut-outs"]
