"""Orientation of videos and images: display matrices and EXIF tags."""

import struct

import av
import numpy as np
import pytest
from av.bitstream import BitStreamFilterContext
from films import gray_ramp, write_video
from PIL import Image, ImageOps

from gsanet.video import VideoFile
from gsanet.video.color.orientation import UPRIGHT, of_exif, of_matrix

# EXIF orientation -> (a, b, c, d) of the equivalent display matrix: x' = ax + cy, y' = bx + dy.
MATRICES = {
    1: (1, 0, 0, 1),
    2: (-1, 0, 0, 1),
    3: (-1, 0, 0, -1),
    4: (1, 0, 0, -1),
    5: (0, 1, 1, 0),
    6: (0, 1, -1, 0),
    7: (0, -1, -1, 0),
    8: (0, -1, 1, 0),
}


def apply_exif(stored, orientation):
    """The expected image, from PIL."""
    image = Image.fromarray(stored)
    image.getexif()[0x0112] = orientation
    return np.asarray(ImageOps.exif_transpose(image))


@pytest.mark.parametrize("exif", MATRICES)
def test_display_matrices_and_exif_orientations(exif):
    stored = np.random.default_rng(0).integers(0, 256, (4, 6, 3), np.uint8)
    a, b, c, d = MATRICES[exif]
    orientation = of_matrix([a << 16, b << 16, 0, c << 16, d << 16, 0, 0, 0, 1 << 30])
    assert orientation == of_exif(exif)
    np.testing.assert_array_equal(orientation.apply(stored), apply_exif(stored, exif))
    assert orientation.size(4, 6) == apply_exif(stored, exif).shape[:2]


def test_unknown_orientations_are_upright():
    for value in (None, 0, 9, "6", b"6"):
        assert of_exif(value) == UPRIGHT
    assert of_matrix([0] * 9) == UPRIGHT


def write_matrix(path, a, b, c, d):
    """Write a display matrix into the only track of an mp4."""
    data = bytearray(path.read_bytes())
    offset = data.index(b"tkhd") + 4 + (40 if data[data.index(b"tkhd") + 4] == 0 else 52)
    data[offset : offset + 36] = struct.pack(">9i", a << 16, b << 16, 0, c << 16, d << 16, 0, 0, 0, 1 << 30)
    path.write_bytes(bytes(data))
    return path


@pytest.mark.parametrize("exif", MATRICES)
def test_the_display_matrix_of_a_video_is_applied(tmp_path, exif):
    stored = np.full((64, 96, 3), 40, np.uint8)
    stored[:24, :36] = (220, 60, 60)  # three corners of different colors
    stored[:24, 60:] = (60, 220, 60)
    stored[40:, :36] = (60, 60, 220)
    path = tmp_path / "clip.mp4"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("libx264", rate=25, options={"crf": "10"})
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "yuv444p"
        for _ in range(2):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(stored, format="rgb24")))
        container.mux(stream.encode(None))
    clip = VideoFile(write_matrix(path, *MATRICES[exif]))
    expected = apply_exif(stored, exif)
    assert (clip.height, clip.width) == expected.shape[:2]
    frame = next(iter(clip)).image
    assert np.abs(frame.astype(int) - expected).mean() < 8
    assert (clip.notes == []) == (exif == 1)
    assert clip.warnings == []


def test_an_orientation_that_only_key_frames_have(tmp_path):
    """H.264 stores it in SEI messages of key frames. It applies to all frames."""
    plain = write_video(tmp_path / "plain.mp4", gray_ramp(6), "libx264", gop=3)
    path = tmp_path / "turned.mp4"
    with av.open(str(plain)) as source, av.open(str(path), "w") as target:
        stream = target.add_stream_from_template(source.streams.video[0])
        insert = BitStreamFilterContext("h264_metadata=display_orientation=insert:rotate=90", stream)
        for packet in source.demux(video=0):
            for rotated in insert.filter(packet if packet.size else None):
                rotated.stream = stream
                target.mux(rotated)
    clip = VideoFile(path)
    assert (clip.width, clip.height, clip.warnings) == (64, 96, [])
    frames = list(clip)
    assert clip.warnings == [] and len(frames) == 6
    np.testing.assert_array_equal(next(clip.frames_at([4])).image, frames[4].image)


def test_shared_mirrored_clips(shared):
    folder = shared / "cases" / "01_mirrored"
    if not folder.is_dir():
        pytest.skip(f"no cases at {folder}")
    plain = next(iter(VideoFile(shared / "cases" / "16_cutout" / "base.mp4"))).image
    flipped = next(iter(VideoFile(folder / "hflip.mp4"))).image
    transposed = next(iter(VideoFile(folder / "transpose.mp4"))).image
    assert np.abs(flipped.astype(int) - plain[:, ::-1]).mean() < 3
    assert np.abs(transposed.astype(int) - plain.swapaxes(0, 1)).mean() < 3
