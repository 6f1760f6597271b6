"""Saved videos and annotations."""

import json
import os
import struct
import sys
import zlib
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image

from gsanet.results.store.folder_writer import ClipWriter
from gsanet.results.store.output_paths import is_output
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.video import ArrayClip, VideoFile, VideoWriter
from gsanet.video.open_clip import open_clip

sys.path.insert(0, str(Path(__file__).parents[2] / "video"))
from sounds import beeps, ends, flashes, flashing

MAPS = [f"{kind}_{stream}" for kind in ("coarse_fg", "fine_fg", "fine_not_bg") for stream in ("rgb", "flow")]


def save(clip, folder, kinds, **options):
    """Saves results of *clip* with an object in the middle of every frame."""
    folder.mkdir(exist_ok=True)
    with ClipWriter(folder, clip, kinds, **options) as writer:
        for frame in clip:
            probability = np.zeros(frame.image.shape[:2], np.float32)
            probability[4:-4, 4:-4] = 1
            slots = {name: np.zeros((4, 6), np.float32) for name in MAPS}
            result = FrameResult(frame.index, frame.time, frame.name, frame.image, probability, frame.image, slots)
            writer.add(result)
    return writer.summary.statistics().model_dump(exclude_defaults=True)


def test_failed_video_removes_all_videos(tmp_path, tiny_frames, monkeypatch):
    def fail(writer, last_duration):
        writer.abort()
        raise GsanetError("the disk is full")

    monkeypatch.setattr(VideoWriter, "close", fail)
    with pytest.raises(GsanetError, match="the disk is full"):
        save(ArrayClip(tiny_frames), tmp_path, ("overlay", "composite"), background="black")
    assert not list(tmp_path.iterdir())


def test_videos_keep_sound_frame_rate_and_length(tmp_path):
    source = flashing(tmp_path / "in.mp4", 4, 2)
    kinds = ("overlay", "alpha", "prores", "composite")
    save(open_clip(source), tmp_path / "out", kinds, background="black")
    codecs = {"overlay.mp4": "aac", "alpha.webm": "opus", "prores.mov": "pcm_f32le", "composite.mp4": "aac"}
    for name, codec in codecs.items():
        path = tmp_path / "out" / name
        streams = ends(path)
        assert streams["audio"][0] == codec
        assert streams["video"][2] == pytest.approx(4, abs=2e-3)
        clip = VideoFile(path)
        assert (clip.length, clip.width, clip.height) == (100, 32, 32)
        assert clip.fps == pytest.approx(25, rel=1e-3)
    seen, heard = flashes(tmp_path / "out" / "overlay.mp4"), beeps(tmp_path / "out" / "overlay.mp4")
    assert np.abs(np.subtract(seen, heard)).max() < 0.02


def test_annotations_name_the_source_images(tmp_path):
    """Annotation tools open the files of the lists, so the lists contain the original names."""
    names = ["IMG_1.JPG", "IMG_2.JPG", "IMG_3.JPG"]
    (tmp_path / "shots").mkdir()
    for name in names:
        Image.new("RGB", (32, 24)).save(tmp_path / "shots" / name)
    save(open_clip(tmp_path / "shots", every=2), tmp_path / "out", ("coco", "yolo"))
    images = json.loads((tmp_path / "out" / "coco.json").read_text())["images"]
    assert [image["file_name"] for image in images] == names[::2]
    listed = [(tmp_path / "out" / "yolo" / f"{part}.txt").read_text() for part in ("train", "val")]
    assert listed == [f"./images/train/{name}\n" for name in names[::2]]


def test_ultralytics_gets_png_files_of_other_formats(tmp_path):
    (tmp_path / "shots").mkdir()
    for name in ("a.ppm", "b.ppm"):
        Image.new("RGB", (32, 24)).save(tmp_path / "shots" / name)
    save(open_clip(tmp_path / "shots"), tmp_path / "out", ("coco", "yolo", "frames"))
    yolo = tmp_path / "out" / "yolo"
    assert (yolo / "train.txt").read_text() == "./images/train/a.png\n"
    assert sorted(file.name for file in (yolo / "images" / "train").iterdir()) == ["a.png", "b.png"]
    assert sorted(file.name for file in (tmp_path / "out" / "frames").iterdir()) == ["a.ppm", "b.ppm"]


@pytest.mark.skipif(sys.platform != "linux", reason="other systems allow only Unicode file names")
def test_annotations_with_file_names_that_are_not_unicode(tmp_path):
    name = b"B\xe4r.png"
    (tmp_path / "shots").mkdir()
    Image.new("RGB", (32, 24)).save(tmp_path / "shots" / os.fsdecode(name))
    save(open_clip(tmp_path / "shots"), tmp_path / "out", ("coco", "yolo", "rle"))
    assert (tmp_path / "out" / "yolo" / "train.txt").read_bytes() == b"./images/train/" + name + b"\n"


def test_sound_of_a_part_of_a_clip(tmp_path):
    clip = open_clip(flashing(tmp_path / "in.mp4", 6, 2), start=1.0)
    save(clip, tmp_path / "out", ("overlay",))
    assert flashes(tmp_path / "out" / "overlay.mp4") == pytest.approx([1, 3], abs=1e-3)
    assert beeps(tmp_path / "out" / "overlay.mp4") == pytest.approx([1, 3], abs=0.01)


def test_pixel_aspect_ratio_is_kept(tmp_path):
    source = tmp_path / "in.mp4"
    from gsanet.video import VideoWriter

    with VideoWriter(source, Fraction(25), pixel_aspect=Fraction(4, 3)) as writer:
        writer.write(np.zeros((48, 64, 3), np.uint8))
    save(open_clip(source), tmp_path / "out", ("overlay", "panel_video"))
    for name, aspect in (("overlay.mp4", Fraction(4, 3)), ("panel_video.mp4", 1)):
        with av.open(str(tmp_path / "out" / name)) as container:
            assert container.streams.video[0].sample_aspect_ratio == aspect
    assert VideoFile(tmp_path / "out" / "panel_video.mp4").width > 5 * 320


def test_frames_without_a_file_make_silent_videos(tmp_path, tiny_frames):
    save(open_clip(tiny_frames), tmp_path, ("overlay", "coco"))
    assert set(ends(tmp_path / "overlay.mp4")) == {"video"}


def test_composite_without_background_is_transparent(tmp_path, short_clip):
    save(open_clip(short_clip), tmp_path, ("composite",), background="transparent")
    assert [file.name for file in tmp_path.iterdir()] == ["composite.webm"]
    with pytest.raises(GsanetError, match="gren"):
        save(open_clip(short_clip), tmp_path, ("composite",), background="gren")
    # Without a composite, the background is not used.
    save(open_clip(short_clip), tmp_path, ("rle",), background="gren")


def test_failed_clip_leaves_no_annotations(tmp_path, short_clip):
    clip = open_clip(short_clip)
    with pytest.raises(RuntimeError), ClipWriter(tmp_path, clip, ("coco", "yolo", "alpha")):
        raise RuntimeError
    assert not (tmp_path / "coco.json").exists()


def read_exr(file):
    """Attributes and RGBA (H,W,4) of an OpenEXR file with half floats and one ZIP block for each row."""
    data, position, header = file.read_bytes(), 8, {}
    while data[position]:
        name, kind, rest = data[position:].split(b"\0", 2)
        (size,) = struct.unpack_from("<I", rest)
        header[name.decode()] = rest[4 : 4 + size]
        position += len(name) + len(kind) + 6 + size
    width, height = np.frombuffer(header["dataWindow"], "<i4")[2:] + 1
    rows = []
    for offset in struct.unpack_from(f"<{height}Q", data, position + 1):
        row = data[offset + 8 :][: struct.unpack_from("<I", data, offset + 4)[0]]
        if len(row) < 8 * width:  # differences of the low bytes, then of the high ones
            values = np.cumsum(np.frombuffer(zlib.decompress(row), np.uint8).astype(int) - 128) + 128
            row = values.astype(np.uint8).reshape(2, -1).T.tobytes()
        rows.append(np.frombuffer(row, "<f2").reshape(4, width)[::-1].T)  # the channels are A, B, G, R
    return header, np.stack(rows)


def test_exr_is_premultiplied_and_linear_with_the_names_of_the_source(tmp_path):
    (tmp_path / "shot").mkdir()
    for number in (1001, 1002, 1003):
        Image.new("RGB", (63, 47), (255, 188, 10)).save(tmp_path / "shot" / f"plate.{number}.png")
    clip = open_clip(tmp_path / "shot", start=0.04)
    clip.pixel_aspect = Fraction(2)
    save(clip, tmp_path / "out", ("exr", "matte"))
    assert sorted(file.name for file in (tmp_path / "out" / "exr").iterdir()) == ["plate.1002.exr", "plate.1003.exr"]
    assert is_output(Path("exr/plate.1002.exr"))
    header, rgba = read_exr(tmp_path / "out" / "exr" / "plate.1002.exr")
    alpha = np.asarray(Image.open(tmp_path / "out" / "matte" / "plate.1002.png")) / 65535
    assert ((alpha > 0.1) & (alpha < 0.9)).any() and struct.unpack("<f", header["pixelAspectRatio"]) == (2,)
    np.testing.assert_allclose(rgba, alpha[..., None] * (1, 0.5029, 0.003035, 1), rtol=2e-3, atol=1e-4)
