"""Order of frames in a folder, and folders with several series of images."""

from pathlib import Path

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from PIL import Image

from gsanet.video.inputs.clip_spec import matches
from gsanet.video.inputs.find_clips import find_clips
from gsanet.video.inputs.frame_names import frame_key, frame_positions, in_frame_order
from gsanet.video.inputs.image_sequence import split_series
from gsanet.video.open_clip import open_clip


@pytest.mark.parametrize(
    ("names", "has_note"),
    [
        (["frame_1.0", "frame_1.04", "frame_1.16", "frame_1.2", "frame_1.24"], True),
        (["t0", "t0.5", "t1", "t1.25"], True),
        (["shot1.8", "shot1.9", "shot1.10", "shot1.11"], False),
        (["PICT9998", "PICT9999", "PICT0000", "PICT0001"], True),
        ([f"DSC_{number % 9999 + 1:04d}" for number in range(4000, 13000)], True),
        (["DSC0000", "DSC0001", "DSC9000"], False),
        (["f3a1b2c4-frame_1", "0b1c2d3e-frame_2", "a0a0a0a0-frame_10"], True),
        (["frame_1", "frame_2", "frame_10"], False),
        (["31-05-2024", "01-06-2024", "02-06-2024"], True),
        (["cam 12-31-2023 at 23.50", "cam 01-01-2024 at 00.00"], True),
        (["7.6.2024", "7.7.2024", "7.8.2024"], True),
    ],
)
def test_order_of_frames(names, has_note):
    key, note = frame_key(names)
    shuffled = [*names[1::2], *names[::2]]
    assert sorted(shuffled, key=key) == names
    assert (note is not None) == has_note


def write(folder, names, mode="RGB"):
    folder.mkdir(exist_ok=True)
    for i, name in enumerate(names):
        Image.fromarray(np.full((24, 32, 3), 10 * i, np.uint8)).convert(mode).save(folder / name)


def test_a_folder_and_its_pattern_have_the_same_order(tmp_path):
    names = ["1.0.png", "1.04.png", "1.2.png"]
    write(tmp_path / "frames", names)
    clip = open_clip(tmp_path / "frames")
    assert [frame.name for frame in clip] == ["1.0", "1.04", "1.2"] and "decimal" in clip.notes[0]
    assert [frame.name for frame in open_clip(tmp_path / "frames" / "*.png")] == ["1.0", "1.04", "1.2"]


@pytest.mark.parametrize(
    ("names", "name"),
    [
        (["2024-05-29", "2024-05-31", "2024-06-01"], "timelapse"),
        (["Garten 31.05.2024", "Garten 01.06.2024"], "Garten"),
        (["cam_20240531235000", "cam_20240601000000", "cam_20240601001001"], "cam"),
        (["1305031102.975304", "1305031103.011214", "1305031103.043211", "1305031103.084555"], "timelapse"),
        (["1403636579963555584", "1403636580013555456", "1403636580063555584"], "timelapse"),
        ([f"frame_{i:02d}_delay-0.{i % 2 + 1}s" for i in range(12)], "frame"),
    ],
)
def test_a_pattern_is_one_clip_like_its_folder(tmp_path, names, name):
    write(tmp_path / "timelapse", [f"{date}.jpg" for date in names])
    (clip,) = find_clips([tmp_path / "timelapse" / "*.jpg"]).clips
    assert (clip.name, [file.stem for file in clip.images]) == (name, names)
    assert [frame.name for frame in open_clip(tmp_path / "timelapse")] == names


@pytest.mark.parametrize(
    "names", [["20240531_120000", "20240602_130000"], ["20240531_120000", "20240531_120344", "20240601_091500"]]
)
def test_photographs_named_by_time_are_separate_clips(tmp_path, names):
    write(tmp_path, [f"{name}.jpg" for name in names])
    assert len(find_clips([tmp_path / "*.jpg"]).clips) == len(names)


@pytest.mark.parametrize(
    ("color", "depth"),
    [
        ("color_{:04d}.png", "depth_{:04d}.png"),
        ("{:04d}_rgb.png", "{:04d}_d.png"),
        ("{:04d}.jpg", "{:04d}.png"),
        ("{:04d}_cam0.png", "{:04d}_cam1.png"),
        ("sh010_v001.{}.png", "sh010_v002.{}.png"),
        ("take1_{:04d}.png", "take2_{:04d}.png"),
    ],
)
def test_one_of_several_series_is_used(tmp_path, color, depth):
    write(tmp_path / "scan", [color.format(i) for i in range(5)])
    write(tmp_path / "scan", [depth.format(i) for i in range(5)], "L")
    (spec,) = find_clips([tmp_path / "scan"]).clips
    assert spec.path is not None
    clip = open_clip(spec.path)
    assert [clip.files[frame.name] for frame in clip] == [color.format(i) for i in range(5)]
    assert depth.format(0) in clip.warnings[0]


def test_copies_and_thumbnails_beside_frames_are_left_out(tmp_path):
    frames = ["clip.png", *(f"clip {i}.png" for i in range(2, 6))]
    write(tmp_path / "frames", [*frames, "clip 3 (1).png", "clip 4-DESKTOP-AB12.png", "Contact sheet.png"])
    clip = open_clip(tmp_path / "frames")
    assert [f"{frame.name}.png" for frame in clip] == frames
    assert (
        "left out Contact sheet.png, clip 3 (1).png, clip 4-DESKTOP-AB12.png beside its numbered images"
        in clip.warnings[0]
    )


def test_the_beauty_pass_of_a_render_is_used(tmp_path):
    passes = ["albedo", "ao", "beauty", "crypto", "depth", "diffuse", "emission", "normal", "shadow", "specular", "uv"]
    write(tmp_path / "shot", [f"sh010_{name}.{number}.png" for name in passes for number in (1001, 1002)])
    clip = open_clip(tmp_path / "shot")
    assert [frame.name for frame in clip] == ["sh010_beauty.1001", "sh010_beauty.1002"]
    assert "11 series" in clip.warnings[0]
    animals = [Path(f"{name}_{i}.jpg") for name in "abcdefghijkl" for i in (1, 2)]
    assert split_series(animals) == [animals]


@pytest.mark.parametrize(
    "names",
    [
        [f"{second}.{fraction:02d}" for second in range(3) for fraction in range(0, 100, 25)],
        [f"cat_{minute}-{second:02d}" for minute in (1, 2) for second in range(0, 60, 10)],
        ["2024-01-01 12.00.05", "2024-01-01 12.00.20", "2024-01-01 12.01.11", "2024-01-01 12.01.50"],
        [f"2024-05-01_{hour}-{minute:02d}-00" for hour in (12, 13) for minute in range(0, 60, 10)],
        [f"2024050{day}_{hour:02d}0000" for day in (1, 2) for hour in range(0, 24, 6)],
        [f"clip_01:00:0{second}:{frame:02d}" for second in (0, 1) for frame in range(24)],
        [f"well_A1_0{day}d{hour:02d}h00m" for day in (0, 1) for hour in range(0, 24, 2)],
        [f"17145600{second}.{fraction}" for second in (10, 11) for fraction in (100, 350, 600, 850)],
    ],
    ids=str,
)
def test_names_with_times_are_one_series(names):
    files = [Path(f"{name}.png") for name in names]
    assert split_series(files) == [files]


def test_cameras_with_times_in_their_names_are_separate_series():
    cameras = [[Path(f"cam{i}_2024-05-01_{hour}-00-00.jpg") for hour in range(10, 20)] for i in (1, 2)]
    assert split_series([*cameras[0], *cameras[1]]) == cameras


@pytest.mark.parametrize(
    ("numbers", "positions", "missing"),
    [
        ([1001, 1002, 1005, 1006, 1008], [0, 1, 4, 5, 7], ["1003-1004", "1007"]),
        ([0, 10, 20, 40], [0, 1, 2, 4], ["30"]),
        ([5, 6, 7], [0, 1, 2], []),
        ([0, 33, 67, 100], [0, 1, 2, 3], []),  # milliseconds
        ([1, 2, 500], [0, 1, 2], []),
        ([9998, 9999, 0], [0, 1, 2], []),
    ],
)
def test_missing_frames_leave_gaps(numbers, positions, missing):
    assert frame_positions([f"shot.{number:04d}" for number in numbers]) == (positions, missing)


def test_camera_numbers_have_no_gap_after_9999():
    assert frame_positions(["G0019998", "G0019999", "G0020001", "G0020003"]) == ([0, 1, 2, 4], ["20002"])
    assert frame_positions(["shot9999", "shot10001", "shot10002"]) == ([0, 2, 3], ["10000"])


@pytest.mark.parametrize("start", ["sh_01_02", "rec_2024-05-01_12-00-00"])
def test_frame_numbers_after_other_numbers_are_no_times(start):
    shots = [[Path(f"{name}_{number:04d}.png") for number in (1, 2, 4, 5)] for name in (start, start[:-1] + "3")]
    assert split_series([*shots[0], *shots[1]]) == shots
    assert frame_positions([file.stem for file in shots[0]])[0] == [0, 1, 3, 4]


def test_times_in_names_leave_no_gap_after_59_seconds():
    names = [f"20240501_120{minute}{second:02d}" for minute in (0, 1) for second in range(60)]
    assert frame_positions(names) == (list(range(120)), [])


def test_a_render_with_missing_frames_keeps_its_length(tmp_path):
    write(tmp_path / "shot", [f"shot.{number}.png" for number in (1001, 1002, 1005)])
    for source in (tmp_path / "shot", tmp_path / "shot" / "*.png"):
        clip = open_clip(source, fps=25)
        assert [round(frame.time, 2) for frame in clip] == [0, 0.04, 0.16]
        assert "1003-1004" in clip.warnings[0]


def test_brackets_in_the_name_of_a_folder(tmp_path):
    folder = tmp_path / "Trip [2024]"
    write(folder, ["a.png", "b [1].png", "c1.png"])
    assert [path.name for path in matches(f"{folder}/*.png")] == ["a.png", "b [1].png", "c1.png"]
    assert [path.name for path in matches(f"{folder}/[ac]*.png")] == ["a.png", "c1.png"]
    assert [path.name for path in matches(f"{tmp_path}/T* [2024]/b [1]*")] == ["b [1].png"]


NUMBERS = st.integers(0, 12) | st.integers(9990, 9999)
NAME_KINDS = [
    st.text("aB019._- ", min_size=1, max_size=5),
    st.builds("PICT{:04d}".format, NUMBERS),
    st.builds("t{}.{}".format, NUMBERS, st.sampled_from(["0", "04", "1", "10", "25"])),
    st.builds("{:08x}-frame_{}".format, st.integers(0xA0000000, 0xFFFFFFFF), NUMBERS),
    st.builds("cam {}.{}.2024".format, st.integers(1, 14), st.integers(1, 14)),
]
"""One for each rule of the order."""


@given(st.data(), st.sampled_from([*NAME_KINDS, st.one_of(NAME_KINDS)]))
def test_shuffled_names_give_the_same_order(data, kind):
    names = data.draw(st.lists(kind, min_size=1, max_size=8, unique=True))
    shuffled = data.draw(st.permutations(names))
    assert in_frame_order(shuffled) == in_frame_order(names)
    assert frame_key(shuffled)[1] == frame_key(names)[1]
