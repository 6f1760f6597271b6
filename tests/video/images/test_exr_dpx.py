"""OpenEXR, DPX and Radiance images as clips."""

import struct
from fractions import Fraction

import cv2
import numpy as np
import pytest
from av.codec.context import CodecContext
from av.video.codeccontext import VideoCodecContext
from av.video.frame import VideoFrame

from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.find_clips import find_clips
from gsanet.video.inputs.image_sequence import list_images
from gsanet.video.open_clip import open_clip

GRAY = np.array([0, 40, 128, 200, 255])
LIGHT = np.where(GRAY > 10, ((GRAY / 255 + 0.055) / 1.055) ** 2.4, 0)
"""Linear light of the gray levels (sRGB)."""


def columns(values):
    """Image (40,60) with one column of twelve pixels for each value."""
    return np.tile(np.repeat(values, 12), (40, 1)).astype(np.float32)


def write_exr(path, chromaticities=(), **channels):
    """Write *channels* (H,W) as uncompressed OpenEXR."""
    names = sorted(channels)
    height, width = channels[names[0]].shape
    box = struct.pack("<4i", 0, 0, width - 1, height - 1)
    channel_list = b"".join(name.encode() + struct.pack("<x4i", 2, 0, 1, 1) for name in names) + b"\0"
    attributes = [
        ("channels", "chlist", channel_list), ("compression", "compression", b"\0"), ("dataWindow", "box2i", box),
        ("displayWindow", "box2i", box), ("lineOrder", "lineOrder", b"\0"),
        ("pixelAspectRatio", "float", struct.pack("<f", 1)), ("screenWindowCenter", "v2f", bytes(8)),
        ("screenWindowWidth", "float", struct.pack("<f", 1)),
    ]  # fmt: skip
    if chromaticities:
        attributes.append(("chromaticities", "chromaticities", struct.pack("<8f", *chromaticities)))
    header = b"v/1\x01\x02\0\0\0" + b"".join(
        f"{name}\0{type_name}\0".encode() + struct.pack("<i", len(value)) + value
        for name, type_name, value in attributes
    )
    rows = [b"".join(channels[name][y].tobytes() for name in names) for y in range(height)]
    first, step = len(header) + 1 + 8 * height, len(rows[0]) + 8
    offsets = struct.pack(f"<{height}Q", *(first + step * y for y in range(height)))
    blocks = (struct.pack("<2i", y, len(row)) + row for y, row in enumerate(rows))
    path.write_bytes(header + b"\0" + offsets + b"".join(blocks))


def write_frame(path, pixels="gbrp10be"):
    """Write the gray levels in the format of the suffix. OpenEXR and Radiance store linear light."""
    light = columns(LIGHT)
    if path.suffix == ".exr":
        write_exr(path, R=light, G=light, B=light, Z=light * 1000)
    elif path.suffix == ".hdr":
        cv2.imwrite(str(path), np.dstack([light] * 3))
    else:
        context = CodecContext.create("dpx", "w")
        assert isinstance(context, VideoCodecContext)
        context.width, context.height, context.pix_fmt, context.time_base = 60, 40, pixels, Fraction(1, 24)
        gray = np.dstack([columns(GRAY.astype(float))] * 3).astype(np.uint8)
        frame = VideoFrame.from_ndarray(gray, format="rgb24").reformat(format=pixels)
        path.write_bytes(b"".join(bytes(packet) for packet in [*context.encode(frame), *context.encode(None)]))


@pytest.mark.parametrize("suffix", ["exr", "dpx", "hdr"])
def test_numbered_frames_are_one_clip(tmp_path, suffix):
    for number in (1001, 1002, 1003):
        write_frame(tmp_path / f"shot.{number}.{suffix}")
    (clip,) = find_clips([str(tmp_path / f"*.{suffix}")]).clips
    for source in (tmp_path, clip):
        frames = list(open_clip(source, every=2))
        assert [frame.name for frame in frames] == ["shot.1001", "shot.1003"]
        for frame in frames:
            assert np.abs(frame.image[20, 6::12] - GRAY[:, None]).max() <= 2
    assert [frame.name for frame in open_clip(tmp_path / f"shot.1002.{suffix}")] == ["shot.1002"]


def test_exr_frames_beside_other_images(tmp_path):
    """Thumbnails and depth maps are not frames."""
    for name in ("a1.exr", "a2.exr", "a1.png"):
        (tmp_path / name).touch()
    assert [file.name for file in list_images(tmp_path).values()] == ["a1.exr", "a2.exr"]
    (tmp_path / "a2.png").touch()
    assert [file.name for file in list_images(tmp_path).values()] == ["a1.png", "a2.png"]


def test_a_16_bit_dpx_scan(tmp_path):
    write_frame(tmp_path / "scan.dpx", "rgb48be")
    (frame,) = open_clip(tmp_path / "scan.dpx")
    assert np.abs(frame.image[20, 6::12] - GRAY[:, None]).max() <= 1


@pytest.mark.parametrize("layer", ["", "ViewLayer.Combined."])
def test_exr_alpha_is_premultiplied(tmp_path, layer):
    """OpenEXR stores colors multiplied by alpha. Blender stores the image in a layer among others."""
    half = columns(LIGHT) / 2
    colors = {f"{layer}{channel}": half for channel in "RGB"}
    others = {f"ViewLayer.AO.{channel}": half * 0 for channel in "RGB"} if layer else {}
    write_exr(tmp_path / "a.exr", **colors, **{f"{layer}A": half * 0 + np.float32(0.5)}, **others)
    (frame,) = open_clip(tmp_path / "a.exr")
    assert np.abs(frame.image[20, 6::12] - (GRAY[:, None] + 255) / 2).max() <= 2


@pytest.mark.parametrize("program", ["RADIANCE", "RGBE"])
def test_both_headers_of_radiance_files(tmp_path, program):
    write_frame(tmp_path / "a.hdr")
    data = (tmp_path / "a.hdr").read_bytes().partition(b"\n")[2]
    (tmp_path / "a.hdr").write_bytes(f"#?{program}\n".encode() + data)
    (frame,) = open_clip(tmp_path / "a.hdr")
    assert np.abs(frame.image[20, 6::12] - GRAY[:, None]).max() <= 2


def test_a_gray_exr_image(tmp_path):
    write_exr(tmp_path / "a.exr", Y=columns(LIGHT))
    (frame,) = open_clip(tmp_path / "a.exr")
    assert np.abs(frame.image[20, 6::12] - GRAY[:, None]).max() <= 2


@pytest.mark.parametrize("suffix", ["exr", "dpx", "hdr"])
def test_truncated_frames_are_skipped(tmp_path, suffix):
    """FFmpeg would show the missing part of an OpenEXR image as black."""
    for number in (1, 2):
        write_frame(tmp_path / f"{number}.{suffix}")
    data = (tmp_path / f"2.{suffix}").read_bytes()
    for size in (len(data) - 100, len(data) // 2, 60):
        (tmp_path / f"2.{suffix}").write_bytes(data[:size])
        clip = open_clip(tmp_path)
        assert [frame.name for frame in clip] == ["1"]
        assert any(f"2.{suffix}" in warning for warning in clip.warnings)


def test_exr_layers_without_an_image(tmp_path):
    write_exr(tmp_path / "a.exr", **{"diffuse.R": columns(LIGHT)})
    with pytest.raises(GsanetError, match="or without channels R, G and B outside of layers"):
        open_clip(tmp_path / "a.exr")


SPACES = {
    "ACES2065-1": (
        (0.7347, 0.2653, 0, 1, 0.0001, -0.077, 0.32168, 0.33767),
        [[0.4397, 0.3830, 0.1773], [0.0898, 0.8134, 0.0968], [0.0175, 0.1115, 0.8709]],
    ),
    "ACEScg": (
        (0.713, 0.293, 0.165, 0.83, 0.128, 0.044, 0.32168, 0.33767),
        [[0.6131, 0.3395, 0.0474], [0.0702, 0.9164, 0.0135], [0.0206, 0.1096, 0.8698]],
    ),
    "XYZ": (
        (1, 0, 0, 1, 0, 0, 1 / 3, 1 / 3),
        [[0.4124, 0.3576, 0.1805], [0.2126, 0.7152, 0.0722], [0.0193, 0.1192, 0.9505]],
    ),
    "BT.709": ((0.64, 0.33, 0.3, 0.6, 0.15, 0.06, 0.3127, 0.329), np.eye(3)),
    "unknown": ((0,) * 8, np.eye(3)),
}
"""Chromaticities, and the published matrix from linear sRGB."""


@pytest.mark.parametrize("space", SPACES)
@pytest.mark.parametrize("alpha", [1, 0.5])
def test_the_primaries_of_openexr_are_converted(tmp_path, space, alpha):
    chromaticities, matrix = SPACES[space]
    indices = np.array([[4, 4, 4], [3, 1, 1], [1, 2, 1], [2, 1, 4], [3, 2, 1]])  # white has Z above 1
    red, green, blue = (columns(values) for values in matrix @ LIGHT[indices].T * alpha)
    write_exr(tmp_path / "a.exr", chromaticities, R=red, G=green, B=blue, A=np.full_like(red, alpha))
    (frame,) = open_clip(tmp_path / "a.exr")
    assert frame.image[0, ::12] == pytest.approx(GRAY[indices] * alpha + 255 * (1 - alpha), abs=1.5)
