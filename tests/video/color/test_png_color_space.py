"""Chunks that state the color space of a PNG, and the profile of a TIFF file with 16 bits."""

import struct
import zlib

import cv2
import numpy as np
import pytest
import tifffile
from PIL import Image, ImageCms, PngImagePlugin

from gsanet.video.open_clip import open_clip

COLORS = np.random.default_rng(0).integers(60, 256, (16, 16, 3))
LIGHT = ((COLORS / 255 + 0.055) / 1.055) ** 2.4
SRGB = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB")).tobytes()


def gamma(value):
    return struct.pack(">I", round(100_000 * value))


def write_png(path, values, dtype=np.uint16, **chunks):
    """Writes gray or RGB *values* from 0 to 1, with these chunks after the header."""
    stored = np.rint(values * np.iinfo(dtype).max).astype(dtype)
    data = cv2.imencode(".png", stored[..., ::-1] if stored.ndim == 3 else stored)[1].tobytes()
    bodies = [name.encode() + content for name, content in chunks.items()]
    added = b"".join((len(body) - 4).to_bytes(4) + body + zlib.crc32(body).to_bytes(4) for body in bodies)
    path.write_bytes(data[:33] + added + data[33:])
    return path


def shown(path, **options):
    return next(iter(open_clip(path, **options))).image


@pytest.mark.parametrize("dtype", [np.uint8, np.uint16])
@pytest.mark.parametrize("value", [1, 1 / 1.8, 1 / 2.8])
@pytest.mark.parametrize("is_gray", [False, True])
def test_the_gamma_is_applied(tmp_path, dtype, value, is_gray):
    file = write_png(tmp_path / "a.png", (LIGHT[..., 0] if is_gray else LIGHT) ** value, dtype, gAMA=gamma(value))
    assert shown(file) == pytest.approx(COLORS[..., [0, 0, 0]] if is_gray else COLORS, abs=1.5)


@pytest.mark.parametrize(
    "chunks",
    [
        {"gAMA": gamma(0.45455)},
        {"gAMA": gamma(0)},
        {"gAMA": gamma(0.45455), "cHRM": bytes(32)},
        {"gAMA": gamma(1), "sRGB": b"\0"},
        {"gAMA": gamma(1), "iCCP": b"sRGB\0\0" + zlib.compress(SRGB)},
        {"gAMA": gamma(1), "cICP": bytes([1, 13, 0, 1])},
    ],
    ids="+".join,
)
def test_the_usual_gamma_and_an_overruled_one_change_nothing(tmp_path, chunks):
    np.testing.assert_array_equal(shown(write_png(tmp_path / "a.png", COLORS / 255, np.uint8, **chunks)), COLORS)


def test_the_primaries_beside_a_gamma_are_converted(tmp_path):
    to_adobe_rgb = np.array([[0.7152, 0.2848, 0], [0, 1, 0], [0, 0.0412, 0.9588]])
    primaries = struct.pack(">8I", 31270, 32900, 64000, 33000, 21000, 71000, 15000, 6000)
    file = write_png(tmp_path / "a.png", (LIGHT @ to_adobe_rgb.T) ** (1 / 2.2), gAMA=gamma(1 / 2.2), cHRM=primaries)
    assert shown(file) == pytest.approx(COLORS, abs=1)


def test_an_animation_has_its_gamma_in_all_frames(tmp_path):
    first, second = (Image.fromarray(np.rint(255 * light).astype(np.uint8)) for light in (LIGHT, LIGHT[::-1]))
    chunks = PngImagePlugin.PngInfo()
    chunks.add(b"gAMA", gamma(1))
    first.save(tmp_path / "a.png", save_all=True, append_images=[second], pnginfo=chunks)
    images = np.array([frame.image for frame in open_clip(tmp_path / "a.png")])
    assert images == pytest.approx(np.array([COLORS, COLORS[::-1]]), abs=1.5)


@pytest.mark.parametrize("brightest", [0.24, 0.05, 0.003])
@pytest.mark.parametrize("mark", ["tiff", "sRGB", "iCCP", "cICP", "gAMA"])
def test_a_dark_photo_with_a_color_space_stays_dark(tmp_path, mark, brightest):
    values = COLORS / 255 * brightest
    if mark == "tiff":
        tifffile.imwrite(file := tmp_path / "a.tif", np.rint(values * 65535).astype(np.uint16), iccprofile=SRGB)
    else:
        chunks = {"sRGB": b"\0", "iCCP": b"sRGB\0\0" + zlib.compress(SRGB), "cICP": bytes([1, 13, 0, 1])}
        file = write_png(tmp_path / "a.png", values, **{mark: chunks.get(mark, gamma(0.45455))})
    assert shown(file) == pytest.approx(255 * values, abs=0.51)
    assert shown(file, levels=(0, 65535 * brightest)) == pytest.approx(COLORS, abs=1.5)


def test_raw_data_is_brightened_and_the_note_names_the_option(tmp_path):
    clip = open_clip(write_png(tmp_path / "a.png", COLORS[..., 0] / 255 / 16.004, gAMA=gamma(0.45455)))
    assert next(iter(clip)).image[..., 0] == pytest.approx(COLORS[..., 0], abs=1)
    assert "4095 is white in all frames (--levels" in clip.notes[0]
