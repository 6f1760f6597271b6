"""Masks as other programs save them: names, stacks, videos, and one file for each object."""

from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
import tifffile
from follow_network import SIZE, moving_square, overlap, square_at
from PIL import Image

from gsanet import open_clip
from gsanet.segment.options import Options
from gsanet.segment.prompts.mask_sources import check_masks, read_masks
from gsanet.utils.errors import GsanetError

FRAMES = moving_square()
ALL = range(len(FRAMES))


def gray(mask) -> Image.Image:
    return Image.fromarray(mask.astype(np.uint8) * 255)


def save_masks(folder: Path, names: dict[str, int]) -> Path:
    """Saves the mask of a frame under each name."""
    folder.mkdir(exist_ok=True)
    for name, index in names.items():
        gray(square_at(index)).save(folder / name)
    return folder


def read(masks, clip=FRAMES, mask_start=None, **time_range):
    """Index of each frame with a mask, and the frame that the mask shows."""
    ids = read_masks(open_clip(clip, **time_range), Options(masks=masks, mask_start=mask_start).masks)
    return {index: max(ALL, key=lambda other: overlap(ids[index] > 0, square_at(other))) for index in sorted(ids)}


def numbered(pattern: str, first: int, indices=ALL) -> dict[str, int]:
    return {pattern.format(index + first): index for index in indices}


@pytest.mark.parametrize(
    ("names", "start"),
    [
        pytest.param(numbered("{:05d}.png", 0, [0, 4]), None, id="gsanet, SAM 2"),
        pytest.param(numbered("frame_{:06d}.png", 0, [0, 4]), None, id="CVAT"),
        pytest.param(numbered("ComfyUI_{:05d}_.png", 1, [0, 4]), None, id="ComfyUI"),
        pytest.param(numbered("{:04d}.png", 1), None, id="FFmpeg, Blender"),
        pytest.param(numbered("{:04d}.png", 0, [1, 4]), 0, id="digits only, some frames"),
        pytest.param(numbered("{:04d}.png", 0, [3]), 0, id="digits only, one frame"),
        pytest.param(numbered("{:04d}.png", 1, [3, 8]), None, id="FFmpeg, with the last frame"),
        pytest.param(numbered("frame{:05d}.png", 1, [0, 4]), 1, id="FFmpeg, named frames"),
        pytest.param(numbered("out{}.png", 1), None, id="FFmpeg without zeros"),
        pytest.param(numbered("matte_v002.{:04d}.tif", 1001, [0, 4]), None, id="Nuke"),
        pytest.param(numbered("Comp 1_{:05d}.png", 0), None, id="After Effects"),
        pytest.param(numbered("Comp 1_{:05d}.png", 0, [4, 7]), 0, id="After Effects, some frames"),
        pytest.param(numbered("{:07d}.png", 0, [4]), 0, id="Cutie"),
        pytest.param(numbered("Sequence 01{:03d}.png", 0), None, id="Premiere"),
        pytest.param(numbered("Timeline 1_{:08d}.tif", 86400, [0, 4]), None, id="DaVinci Resolve"),
        pytest.param(numbered("matte{:04d}.tif", 0), None, id="Fiji"),
        pytest.param({"00004_mask.png": 4}, None, id="addition"),
        pytest.param({"frame0.png": 0, "frame4.png": 4}, None, id="OpenCV"),
        pytest.param({"997036d9-00004.png": 4, "97324650-00007.png": 7}, None, id="Label Studio"),
        pytest.param({"00004_png.rf.f0f19c557067cbbe80c46d1fb6dfbdb0_mask.png": 4}, None, id="Roboflow"),
        pytest.param({"00004 copy.tif": 4}, None, id="Photoshop"),
        pytest.param({"frame_000004 (Anna's conflicted copy 2026-05-01).png": 4}, None, id="Dropbox"),
        pytest.param(numbered("matte ({}).png", 1), None, id="Windows"),
    ],
)
def test_names_of_other_programs(tmp_path, caplog, names, start):
    """*start* is None if the names fit only one numbering."""
    masks = save_masks(tmp_path, names)
    if start is not None:
        with pytest.raises(GsanetError, match=r"fits two frames: add --mask-start 0 if .*, or --mask-start 1 if"):
            read(masks)
    assert read(masks, mask_start=start) == {index: index for index in names.values()} and not caplog.records


@pytest.mark.parametrize(
    ("pattern", "start"), [("{:04d}.png", 1), ("{:05d}.png", 1), ("frame{:04d}.png", 0), ("mask{}.png", 20)]
)
def test_an_option_says_where_numbers_start(tmp_path, caplog, pattern, start):
    masks = save_masks(tmp_path / "masks", numbered(pattern, start, [2, 4]))
    (tmp_path / "frames").mkdir()
    for index, frame in enumerate(FRAMES):
        Image.fromarray(frame).save(tmp_path / "frames" / f"{index:05d}.png")
    for clip in (FRAMES, tmp_path / "frames"):
        assert read(masks, clip, mask_start=start) == {2: 2, 4: 4} and not caplog.records
    with pytest.raises(GsanetError, match=f"has no frame {start + 2} for .* with --mask-start {start + 3}"):
        read(masks, mask_start=start + 3)


def test_the_start_is_stored_only_if_it_is_given(tmp_path):
    options = Options(masks=save_masks(tmp_path, {"00004.png": 4}))
    assert "mask_start" not in options.to_dict()
    assert options.change({"mask_start": 0}).to_dict()["mask_start"] == 0
    assert list(read_masks(open_clip(FRAMES), options.change({"mask_start": 1}).change({"flip": True}).masks)) == [3]
    assert list(read_masks(open_clip(FRAMES), options.masks)) == [4]


def test_numbers_with_and_without_leading_zeros_count_alike(tmp_path):
    clip = open_clip(np.broadcast_to(FRAMES[0], (1002, *FRAMES[0].shape)))
    masks = check_masks(save_masks(tmp_path, {"0999.png": 0, "1002.png": 0}))
    assert list(read_masks(clip, masks)) == [998, 1001]


@pytest.mark.parametrize(
    ("frames", "masks"),
    [
        ("shot.{}.png", numbered("shot_matte.{}.png", 1001, [0, 4])),
        ("shot.{}.png", numbered("shot.{}.png.png", 1001, [0, 4])),
        ("shot.{}.png", numbered("ComfyUI_{:05d}_.png", 1, [0, 4])),
        ("shot.{}.png", numbered("{:05d}.png", 0, [0, 4])),
        ("{}.png", numbered("{}_mask.png", 1001, [0, 4])),
    ],
)
def test_names_of_masks_beside_images(tmp_path, frames, masks):
    (tmp_path / "frames").mkdir()
    for index, frame in enumerate(FRAMES):
        Image.fromarray(frame).save(tmp_path / "frames" / frames.format(index + 1001))
    assert read(save_masks(tmp_path / "masks", masks), tmp_path / "frames") == {0: 0, 4: 4}


def test_names_of_the_video_beside_its_frames_by_ffmpeg(tmp_path):
    """Frame 4 may mean the fourth one, or that of index 4."""
    (tmp_path / "frames").mkdir()
    for index, frame in enumerate(FRAMES):
        Image.fromarray(frame).save(tmp_path / "frames" / f"{index + 1:04d}.png")
    masks = save_masks(tmp_path / "masks", {"frame_000004.png": 4})
    with pytest.raises(GsanetError, match="may show frame 0004 or 0005: add --mask-start 0 for the second, or name"):
        read(masks, tmp_path / "frames")
    assert read(masks, tmp_path / "frames", mask_start=0) == {4: 4}
    assert read(save_masks(tmp_path / "named", {"0004.png": 3}), tmp_path / "frames") == {3: 3}


def test_a_time_says_where_masks_begin(tmp_path, caplog):
    folder = save_masks(tmp_path, numbered("{:04d}.png", 1, [2, 4]))
    assert read(f"{folder}@{1 / 24}") == {1: 2, 3: 4} and not caplog.records
    folder = save_masks(tmp_path / "masks", {"mask_0.png": 0, "mask_1.png": 1})
    assert read(f"{folder}@0") == {0: 0, 1: 1} and "consecutive frames" in caplog.text  # or objects of one frame


@pytest.mark.parametrize("name", ["mask2.png", "task-7-annotation-3-by-1-tag-Car-0.png", "object.png"])
def test_names_without_a_frame_number(tmp_path, name):
    save_masks(tmp_path, {name: 0})
    with pytest.raises(GsanetError, match=r"has no frame .*: give the time of"):
        read(tmp_path / name)


def test_masks_outside_the_time_range_are_left_out(tmp_path):
    folder = save_masks(tmp_path, numbered("{:05d}.png", 0))
    assert read(folder, start=4 / 24) == {0: 4, 1: 5, 2: 6, 3: 7, 4: 8}
    assert read(folder, end=3 / 24, every=2) == {0: 0, 1: 2}
    assert read(f"{folder / '00003.png'}@{3 / 24}", every=2) == {2: 3}, "the next selected frame"
    with pytest.raises(GsanetError, match="no mask shows a frame in this part"):
        read(folder / "00000.png", start=0.2)


LABELS = np.stack([square_at(index) for index in ALL])


@pytest.mark.parametrize(
    ("values", "options"),
    [
        (LABELS.astype(np.int64), {"compression": "zlib"}),
        (LABELS.astype(np.int32), {}),
        (LABELS.astype(np.uint16), {"metadata": {"axes": "TYX"}}),
        (LABELS.astype(np.uint8) * 255, {"imagej": True}),
        (LABELS.astype(np.float32), {}),
        (LABELS, {}),
    ],
    ids=["napari", "int32", "Cellpose", "Fiji", "float", "bool"],
)
def test_a_tiff_stack_has_a_mask_for_each_frame(tmp_path, caplog, values, options):
    tifffile.imwrite(tmp_path / "labels.tif", values, **options)
    assert read(tmp_path / "labels.tif") == {index: index for index in ALL}
    assert read(f"{tmp_path / 'labels.tif'}@0", start=4 / 24) == {0: 4, 1: 5, 2: 6, 3: 7, 4: 8}
    assert not caplog.text


@pytest.mark.parametrize("values", [LABELS[4].astype(np.float32), LABELS[4] * np.uint16(65535)])
def test_colors_with_more_than_8_bits(tmp_path, values):
    tifffile.imwrite(tmp_path / "00004.tif", np.dstack([values] * 3), photometric="rgb")
    assert read(tmp_path / "00004.tif") == {4: 4}


def test_a_matte_with_glass(tmp_path):
    """Areas of one gray are no objects, although microscopes number hundreds of objects in 16 bits."""
    matte = cv2.GaussianBlur(np.where(LABELS[4], np.float32(1), np.float32(0)), (0, 0), 2)
    matte[:20] = np.linspace(0, 0.4, matte.shape[1]).round(1)
    Image.fromarray((matte * 65535).astype(np.uint16)).save(tmp_path / "00004.png")
    assert np.array_equal(read_masks(open_clip(FRAMES), check_masks(tmp_path))[4], matte > 0.5)


def test_a_scanned_stack(tmp_path):
    images = [gray(mask).convert("1") for mask in LABELS]
    images[0].save(tmp_path / "scan.tif", save_all=True, append_images=images[1:], compression="group4")
    assert read(tmp_path / "scan.tif") == {index: index for index in ALL}


def test_a_lossy_webp(tmp_path):
    gray(LABELS[4]).convert("RGB").save(tmp_path / "00004.webp", quality=70)
    ids = read_masks(open_clip(FRAMES), check_masks(tmp_path / "00004.webp"))
    assert overlap(ids[4] > 0, LABELS[4]) > 0.95


def test_a_stack_with_many_objects(tmp_path):
    values = np.kron(np.arange(60, dtype=np.uint16).reshape(6, 10), np.ones((16, 16), np.uint16))
    tifffile.imwrite(tmp_path / "cells.tif", np.stack([values, np.where(values == 9, 0, values)]))
    ids = read_masks(open_clip(FRAMES[:2]), check_masks(tmp_path / "cells.tif"))
    assert (ids[0] > 0).sum() == (values > 0).sum()
    assert ((ids[1] == ids[0]) | (values == 9)).all(), "objects keep their IDs"


def write_video(file: Path, codec: str, pixels: str, fps=24, indices=ALL) -> Path:
    """A matte: white on black, or an object on transparency."""
    with av.open(str(file), "w") as container:
        stream = container.add_stream(codec, rate=Fraction(fps))
        stream.codec_context.height, stream.codec_context.width, stream.codec_context.pix_fmt = *SIZE, pixels
        for index in indices:
            white = square_at(index).astype(np.uint8) * 255
            colors = [white] * 3 if pixels in ("yuv420p", "gray") else [np.full_like(white, 90)] * 3
            frame = av.VideoFrame.from_ndarray(np.dstack([*colors, white]), format="rgba")
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    return file


@pytest.mark.parametrize(
    ("name", "codec", "pixels"),
    [
        ("matte.mp4", "libx264", "yuv420p"),
        ("matte.mov", "prores_ks", "yuva444p10le"),
        ("matte.mov", "qtrle", "argb"),
        ("matte.webm", "libvpx-vp9", "yuva420p"),
    ],
)
def test_a_matte_is_a_mask_for_each_frame(tmp_path, name, codec, pixels):
    file = write_video(tmp_path / name, codec, pixels)
    ids = read_masks(open_clip(FRAMES), check_masks(file))
    assert all(overlap(ids[index] > 0, square_at(index)) > 0.9 for index in ALL)


def test_a_matte_of_another_length_or_rate(tmp_path, caplog):
    half = write_video(tmp_path / "half.mp4", "libx264", "yuv420p", 12, ALL[::2])
    assert read(half) == {0: 0, 2: 2, 4: 4, 6: 6, 8: 8}
    assert "has 5 masks, and the clip 9 frames: its first mask is used for the first frame" in caplog.text
    end = write_video(tmp_path / "end.mp4", "libx264", "yuv420p", indices=ALL[5:])
    assert read(f"{end}@{5 / 24}") == {5: 5, 6: 6, 7: 7, 8: 8}


def test_an_animation(tmp_path):
    images = [gray(square_at(index)) for index in ALL]
    for name in ("matte.gif", "matte.png"):
        images[0].save(tmp_path / name, save_all=True, append_images=images[1:], duration=40)
        assert read(tmp_path / name) == {index: index for index in ALL}


def test_one_file_for_each_object(tmp_path):
    left, right = (np.roll(square_at(0), shift, 1) for shift in (-40, 40))
    for name, mask in {"car": left, "woman": right, "0": left, "1": right}.items():
        gray(mask).save(tmp_path / f"{name}.png")
    for names in (("car", "woman"), ("0", "1")):
        ids = read_masks(open_clip(FRAMES), check_masks([f"{tmp_path / name}.png@0" for name in names]))
        assert (ids[0] == left + 2 * right.astype(np.uint16)).all()
    (tmp_path / "car.png").unlink()
    (tmp_path / "woman.png").unlink()
    (tmp_path / "metadata.csv").touch()  # SAM lists the masks of one image there
    for masks in (tmp_path, [tmp_path / "0.png", tmp_path / "1.png"]):
        ids = read_masks(open_clip(FRAMES), check_masks(masks))
        assert list(ids) == [0] and set(np.unique(ids[0])) == {0, 1, 2}


def test_a_folder_for_each_object(tmp_path):
    """An object keeps its ID in frames where the other one has no mask."""
    for name, shift, indices in (("a", -40, (0, 4)), ("b", 40, (4, 8))):
        (tmp_path / name).mkdir()
        for index in indices:
            gray(np.roll(square_at(index), shift, 1)).save(tmp_path / name / f"{index:05d}.png")
    ids = read_masks(open_clip(FRAMES), check_masks([tmp_path / "a", tmp_path / "b"]))
    assert {index: set(np.unique(ids[index])) - {0} for index in ids} == {0: {1}, 4: {1, 2}, 8: {2}}


def test_a_later_mask_of_the_same_object_replaces_the_first(tmp_path, caplog):
    old, new = (
        save_masks(tmp_path / "old", {"00000.png": 1, "00004.png": 4}),
        save_masks(tmp_path / "new", {"0.png": 0}),
    )
    ids = read_masks(open_clip(FRAMES), check_masks([old, new]))
    assert (ids[0] == square_at(0)).all() and (ids[4] == square_at(4)).all()
    assert "two masks of the same object: the last one is used" in caplog.text


def test_colors_mean_the_same_object_in_all_masks(tmp_path):
    red, blue = (np.roll(square_at(0), shift, 1)[..., None] * np.uint8(color) for shift, color in (
        (-40, (200, 0, 0)), (40, (0, 0, 200)),
    ))  # fmt: skip
    Image.fromarray(red + blue).save(tmp_path / "00000.png")
    Image.fromarray(red).save(tmp_path / "00004.png")
    ids = read_masks(open_clip(FRAMES), check_masks(tmp_path))
    assert (ids[4] == np.where(red.any(2), ids[0], 0)).all()


def test_a_snapshot_of_anamorphic_video(tmp_path):
    clip = open_clip(FRAMES)
    clip.pixel_aspect = Fraction(4, 3)
    gray(square_at(0)).resize((SIZE[1] * 4 // 3, SIZE[0]), Image.Resampling.NEAREST).save(tmp_path / "00000.png")
    assert overlap(read_masks(clip, check_masks(tmp_path))[0] > 0, square_at(0)) > 0.95


def test_a_photograph_is_no_mask(tmp_path):
    Image.fromarray(FRAMES[0]).save(tmp_path / "00000.jpg")
    with pytest.raises(GsanetError, match="shows colors, not a mask"):
        read(tmp_path)
    (tmp_path / "notes.txt").touch()
    with pytest.raises(GsanetError, match="is no image or video"):
        check_masks(tmp_path / "notes.txt")
