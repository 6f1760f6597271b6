"""Crops that are stored in the container."""

import struct

import numpy as np
import pytest
from films import write_video

from gsanet.video.open_clip import open_clip


def bordered():
    """Gray frames of 96x64 with 16 black lines above and 8 below."""
    frames = np.full((4, 64, 96, 3), 180, np.uint8)
    frames[:, :16] = frames[:, 56:] = 0
    return frames


def insert_clean_aperture(path, *values):
    """Add a ``clap`` box to the sample entry. All boxes around it grow."""
    data = bytearray(path.read_bytes())
    start, offsets = 0, []
    for box_type in (b"moov", b"trak", b"mdia", b"minf", b"stbl", b"stsd", b"avc1"):
        start = data.index(box_type, start) - 4
        offsets.append(start)
        start += 4
    (size,) = struct.unpack_from(">I", data, offsets[-1])
    data[offsets[-1] + size : offsets[-1] + size] = struct.pack(">I4s4I4i", 40, b"clap", *values)
    for offset in offsets:
        struct.pack_into(">I", data, offset, struct.unpack_from(">I", data, offset)[0] + 40)
    path.write_bytes(data)


def insert_pixel_crop(path, top, bottom):
    """Add Matroska's crop elements to the Video element. All elements around it grow."""
    data = bytearray(path.read_bytes())
    start, sizes = 0, []
    for element in (b"\x18\x53\x80\x67", b"\x16\x54\xae\x6b", b"\xae", b"\xe0"):  # Segment, Tracks, TrackEntry, Video
        while True:  # elements in front of it are skipped, as their contents may have the same bytes
            offset = start + 9 - data[start].bit_length()
            length = 9 - data[offset].bit_length()
            size = int.from_bytes(data[offset : offset + length], "big") & ((1 << 7 * length) - 1)
            if data[start:offset] == element:
                break
            start = offset + length + size
        sizes.append((offset, length, size))
        start = offset + length
    crops = b"\x54\xbb\x81" + bytes([top]) + b"\x54\xaa\x81" + bytes([bottom])
    data[start + size : start + size] = crops
    for offset, length, size in sizes:
        data[offset : offset + length] = (size + len(crops) | 1 << 7 * length).to_bytes(length, "big")
    path.write_bytes(data)


@pytest.mark.parametrize("suffix", [".mp4", ".mkv"])
def test_crops_of_the_container_are_applied(tmp_path, suffix):
    path = write_video(tmp_path / f"clip{suffix}", bordered(), "libx264")
    if suffix == ".mp4":
        insert_clean_aperture(path, 96, 1, 40, 1, 0, 1, 4, 1)
    else:
        insert_pixel_crop(path, 16, 8)
    clip = open_clip(path)
    assert (clip.width, clip.height) == (96, 40)
    frames = [*clip, *clip.frames_at([2])]
    assert len(frames) == 5 and all(frame.image.shape == (40, 96, 3) for frame in frames)
    assert all(frame.image.min() > 150 for frame in frames)


def test_an_empty_crop_is_ignored(tmp_path):
    path = write_video(tmp_path / "clip.mp4", bordered(), "libx264")
    insert_clean_aperture(path, 96, 1, 0, 1, 0, 1, 0, 1)
    assert open_clip(path).height == 64
