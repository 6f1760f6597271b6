"""Clips from command-line arguments."""

import os
from pathlib import Path

import pytest
from PIL import Image

from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.find_clips import find_clips
from gsanet.video.inputs.image_sequence import group_sequences
from systems import posix_names


@pytest.fixture
def workdir(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


def touch(*names):
    for name in names:
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).touch()


def with_slashes(text):
    return text.replace(os.sep, "/")


def names_of(result):
    return [with_slashes(clip.display_name) for clip in result.clips]


def skipped_of(result):
    return [with_slashes(message) for message in result.skipped]


def find_names(*arguments, each=False):
    return names_of(find_clips(arguments, each=each))


def test_patterns_match_in_natural_order(workdir):
    touch("clip10.mp4", "clip9.mp4", "odd[1].mp4", "deep/er/clip1.mp4")
    assert find_names("clip*.mp4", "clip9.mp4", "./odd[1].mp4") == ["clip9.mp4", "clip10.mp4", "odd[1].mp4"]
    assert find_names("**/*.mp4") == ["clip9.mp4", "clip10.mp4", "deep/er/clip1.mp4", "odd[1].mp4"]


def test_files_beside_videos_are_skipped_with_a_message(workdir):
    touch("DJI_0001.mp4", "DJI_0001.srt", "DJI_0001.THM", "DJI_0002.mp4", "notes.txt", "DJI_0001.json", "DJI_0002.wma")
    for arguments in (["*"], sorted(path.name for path in workdir.iterdir())):
        result = find_clips(arguments)
        assert names_of(result) == ["DJI_0001.mp4", "DJI_0002.mp4"]
        assert len(skipped_of(result)) == 5 and not result.missing
        assert "skipped DJI_0001.srt: not a video (.srt)" in skipped_of(result)


def test_files_with_unknown_extensions_are_opened(workdir, tiny_clip):
    for name in ("MVI_1.mp4", "MVI_1.mp4_original", "MVI_1.mp4:Zone.Identifier", "recording.xyz", "README"):
        (workdir / name).write_bytes(b"ZoneId=3" if "Zone" in name or name == "README" else tiny_clip.read_bytes())
    result = find_clips(["*"])
    assert names_of(result) == ["MVI_1.mp4", "recording.xyz"]
    assert "skipped README: not a video (unknown format)" in skipped_of(result)


@pytest.mark.parametrize("preview", ["GL010001.LRV", "DJI_0001.LRF", "LRV_20240531_120000_11_001.insv"])
def test_preview_files_of_cameras_are_skipped(workdir, preview):
    touch(preview, "GX010001.MP4")
    result = find_clips(["*"])
    assert names_of(result) == ["GX010001.MP4"]
    assert skipped_of(result) == [f"skipped {preview}: a low-resolution copy of a video beside it"]
    assert find_names(preview) == [preview]


def test_raw_photographs_beside_images_are_skipped(workdir):
    touch("card/DSC_0001.JPG", "card/DSC_0001.NEF", "card/DSC_0002.NEF")
    result = find_clips(["card/*"])
    assert names_of(result) == ["card/DSC_0001.JPG", "card/DSC_0002.NEF"]
    assert skipped_of(result) == ["skipped card/DSC_0001.NEF: the raw photograph of an image beside it"]
    touch("card/film/A001.braw", "card/film/a.mp4", "card/raw/1.DNG")
    assert skipped_of(find_clips(["card"]))[0] == "skipped DSC_0002.NEF in card: raw files must be developed first"
    assert skipped_of(find_clips(["card/film"])) == [
        "skipped A001.braw in card/film: raw files must be developed first"
    ]


def test_missing_files_do_not_stop_other_clips(workdir):
    touch("a.mp4")
    result = find_clips(["gone*.mp4", "a.mp4", "gone.mp4", "gone%03d.png"])
    assert names_of(result) == ["a.mp4"]
    assert result.missing == [
        "nothing matches gone*.mp4",
        "no such file or folder: gone.mp4",
        "no images match gone%03d.png",
    ]


def test_a_folder_of_videos_gives_one_clip_per_video(workdir):
    touch("day/b10.mp4", "day/b9.MOV", "day/b9.srt", "day/.hidden.mp4", "day/inside/c.mp4")
    assert find_names("day") == ["day/b9.MOV", "day/b10.mp4"]
    assert skipped_of(find_clips(["day"])) == ["skipped the videos in day/inside: name these folders, too"]
    touch("camcorder/MOV001.MOD", "camcorder/MOV001.MOI")
    assert find_names("camcorder") == find_names("camcorder/*") == ["camcorder/MOV001.MOD"]
    touch("frames/0.png", "frames/1.png", "frames/preview.mp4")
    result = find_clips(["frames"])
    assert names_of(result) == ["frames"]
    assert skipped_of(result) == ["frames: one clip of its images; skipped its videos (preview.mp4)"]
    touch("cow/RGB/0.png", "cow/preview.mp4")
    assert find_names("cow") == ["cow"]


@pytest.mark.parametrize(
    "names",
    [
        ["IMG_0042.HEIC", "IMG_0042.MOV"],
        ["IMG_0042.jpg", "img_0042.mov"],
        ["IMG_0042.HEIC", "IMG_0043.HEIC", "IMG_E0042.MOV"],
        ["PXL_20240101_120000123.MP.jpg", "PXL_20240101_120000123.MP"],
        ["talk.mp4", "talk.webp"],
        ["cow.jpg", "dog.jpg", "swim.mp4"],
    ],
)
def test_photographs_and_videos_of_a_phone_are_separate_clips(workdir, names):
    touch(*(f"phone/{name}" for name in names))
    for argument in ("phone", "phone/*"):
        clips = find_clips([argument]).clips
        assert sorted(clip.path.name for clip in clips) == sorted(names)
    assert [clip.name for clip in find_clips(["phone"], each=False).clips] == ["phone"]


def test_thumbnails_of_downloads_are_skipped(workdir):
    touch("films/Trip [x1].mp4", "films/Party.mov", "films/IMG_0042.mov")
    image, taken = Image.new("RGB", (16, 9)), Image.Exif()
    taken.get_ifd(0x8769)[0x9003] = "2024:05:31 12:00:00"
    image.save("films/Trip [x1].webp")
    image.save("films/Party.jpg", exif=taken)  # a renamed Live Photo
    image.save("films/IMG_0042.jpg")
    for argument in ("films", "films/*"):
        result = find_clips([argument])
        assert len(result.clips) == 5 and "films/Trip [x1].webp" not in names_of(result)
        assert skipped_of(result)[0].startswith(
            "skipped films/Trip [x1].webp: the thumbnail of a video beside it (--each"
        )
    assert len(find_clips(["films"], each=True).clips) == 6


def test_a_folder_with_one_photograph(workdir):
    touch("card/100CANON/IMG_0001.jpg", "card/101CANON/IMG_0002.mov", "frames/00000.jpg")
    names = names_of(find_clips(["card", "frames"]))
    assert names == ["card/100CANON/IMG_0001.jpg", "card/101CANON/IMG_0002.mov", "frames"]


def test_a_burst_beside_videos_is_one_more_clip(workdir):
    touch(*(f"100GOPRO/{name}" for name in ("G0010002.JPG", "G0010003.JPG", "GOPR0001.MP4")))
    assert find_names("100GOPRO", each=None) == ["100GOPRO", "100GOPRO/GOPR0001.MP4"]


def test_the_working_directory_is_a_clip_and_an_empty_name_is_not(workdir):
    touch("0.png", "1.png")
    result = find_clips([".", ""])
    assert [clip.name for clip in result.clips] == [workdir.name]
    assert result.missing == ["the name of a clip is empty"]


def test_a_dataset_gives_one_clip_per_sequence(workdir):
    touch("DAVIS_test/b10/RGB/0.png", "DAVIS_test/b9/RGB/0.png", "DAVIS_test/b9/GT/0.png", "DAVIS_test/.DS_Store")
    assert find_names("DAVIS_test") == ["DAVIS_test/b9", "DAVIS_test/b10"]


def test_folders_of_network_storage_are_skipped(workdir):
    touch("nas/b1/RGB/0.png", "nas/b2/RGB/0.png", "nas/@eaDir/b1/0.png", "nas/__MACOSX/._b1")
    assert find_names("nas") == find_names("nas/*") == ["nas/b1", "nas/b2"]
    assert skipped_of(find_clips(["nas/*"])) == [
        "skipped nas/@eaDir: a folder of the system",
        "skipped nas/__MACOSX: a folder of the system",
    ]


@pytest.mark.parametrize(
    ("recordings", "others"),
    [
        (["DCIM/100GOPRO/GX010042.MP4"], ["DCIM/100GOPRO/GL010042.LRV", "MISC/version.txt"]),
        (
            ["PRIVATE/M4ROOT/CLIP/C0001.MP4"],
            ["PRIVATE/M4ROOT/SUB/C0001S03.MP4", "PRIVATE/M4ROOT/THMBNL/C0001T01.JPG", "AVF_INFO/AVIN0001.BNP"],
        ),
        (["PRIVATE/AVCHD/BDMV/STREAM/00000.MTS"], ["PRIVATE/AVCHD/BDMV/CLIPINF/00000.CPI"]),
        (
            ["CONTENTS/VIDEO/0001AB.MXF"],
            ["CONTENTS/AUDIO/0001AB00.MXF", "CONTENTS/PROXY/0001AB.MP4", "CONTENTS/ICON/0001AB.BMP"],
        ),
        (["DCIM/100MEDIA/DJI_0001.MP4", "DCIM/100MEDIA/DJI_0002.JPG"], ["MISC/THM/100/DJI_0001.THM"]),
        (["DCIM/Camera01/VID_20240531_120000_00_001.insv"], ["DCIM/Camera01/LRV_20240531_120000_11_001.insv"]),
        (["day1/a.mp4", "day2/morning/b.mp4"], ["day1/notes.txt"]),
        (["event/front.mp4"], ["event/thumb.png", "event/Proxy/front.mov"]),
    ],
)
def test_a_memory_card_gives_its_recordings(workdir, recordings, others):
    touch(*(f"card/{name}" for name in (*recordings, *others)))
    expected = [f"card/{name}" for name in recordings]
    assert sorted(find_names("card", each=None)) == sorted(find_names("card/*", each=None)) == expected
    inside = Path("card", recordings[0]).parents[1]
    result = find_clips(sorted(inside.iterdir()))
    assert {with_slashes(clip.display_name) for clip in result.clips} <= set(expected) and not result.missing


def test_folders_of_folders_of_images(workdir):
    touch("shots/a/0001.png", "shots/a/0002.png", "shots/more/b/0001.png", "shots/more/b/0002.png", "shots/c/RGB/1.png")
    assert find_names("shots", each=None) == ["shots/a", "shots/c", "shots/more/b"]
    touch("project/films/a.mp4", "project/frames/0.png", "project/masks/a/0.png", "project/masks/b/0.png")
    result = find_clips(["project"])
    assert names_of(result) == ["project/films/a.mp4", "project/frames"]
    assert skipped_of(result) == ["skipped project/masks: it may have masks, by its name"]


def test_a_folder_of_proxies_is_a_clip_if_it_is_named(workdir):
    touch("M4ROOT/CLIP/C0001.MP4", "M4ROOT/SUB/C0001S03.MP4")
    assert find_names("M4ROOT/SUB") == ["M4ROOT/SUB/C0001S03.MP4"]
    assert skipped_of(find_clips(["M4ROOT"])) == ["skipped M4ROOT/SUB: it belongs to the videos beside it"]


def test_folders_without_images_are_errors_unless_they_hold_other_files(workdir):
    """An empty folder may be an incomplete copy."""
    touch("shots/a.mp4", "shots/notes/plan.txt")
    Path("shots/b").mkdir()
    result = find_clips(["shots/*"])
    assert names_of(result) == ["shots/a.mp4", "shots/b"]
    assert skipped_of(result) == ["skipped shots/notes: it has no images or videos"]


def test_result_folders_are_skipped(workdir):
    touch("a.mp4", "a/overlay.mp4", "a/summary.json", "a/masks/00000.png")
    result = find_clips(["*"])
    assert names_of(result) == ["a.mp4"]
    assert skipped_of(result) == ["skipped a: it has results of gsanet"]
    touch("out/a/summary.json", "out/a/masks/00000.png", "out/b/summary.json")
    assert skipped_of(find_clips(["a.mp4", "out"])) == ["skipped out: it has results of gsanet"]
    touch("out/c.mp4")
    assert find_names("out") == ["out/c.mp4"]


def test_numbered_images_are_one_clip_without_each(workdir):
    touch(*(f"shot/take1_{i:03d}.png" for i in range(8, 12)), "shot/take2_001.png", "shot/logo.png", "a.mp4")
    for arguments in (["a.mp4", "shot/*.png"], ["a.mp4", *sorted(map(str, Path("shot").iterdir()))]):
        result = find_clips(arguments)
        sequence = "shot/take1_008.png ... take1_011.png"
        names = {with_slashes(clip.display_name): clip.name for clip in result.clips}
        assert names == {"a.mp4": "a", sequence: "take1", "shot/take2_001.png": "take2_001", "shot/logo.png": "logo"}
        assert skipped_of(result) == [f"{sequence}: 4 images are one clip (--each: one clip per image)"]
        assert next(clip for clip in result.clips if with_slashes(clip.display_name) == sequence).images == tuple(
            Path(f"shot/take1_{i:03d}.png") for i in range(8, 12)
        )
        assert len(find_clips(arguments, each=True).clips) == 7


@pytest.mark.parametrize("pattern", ["sh.%04d.exr", "sh.%d.exr", "sh.####.exr"])
def test_patterns_with_a_frame_number(workdir, pattern):
    touch("sh.1001.exr", "sh.1002.exr", "sh.exr")
    (clip,) = find_clips([pattern]).clips
    assert [file.name for file in clip.images] == ["sh.1001.exr", "sh.1002.exr"]


def test_each_image_is_a_clip_with_each(workdir):
    touch("photos/cow.jpg", "photos/dog.jpg", "photos/swim.mp4", "photos/notes.txt", "cow/RGB/0.png", "cow/RGB/1.png")
    assert find_names("photos", "cow") == ["photos", "cow"]
    photos, frames = ["photos/cow.jpg", "photos/dog.jpg", "photos/swim.mp4"], ["cow/RGB/0.png", "cow/RGB/1.png"]
    assert find_names("photos", "photos/cow.jpg", "cow", each=True) == [*photos, *frames]
    assert find_names("cow/RGB/%d.png", each=True) == frames


def test_numbered_animations_are_separate_clips(workdir):
    pages = [Image.new("RGB", (8, 8), color) for color in ("red", "green", "blue")]
    for i in range(3):
        pages[0].save(f"smile{i}.gif", save_all=True, append_images=pages[1:])
        pages[0].save(f"still{i}.gif")
    result = find_clips(["*.gif"])
    assert sorted(clip.name for clip in result.clips) == ["smile0", "smile1", "smile2", "still"]


@pytest.mark.parametrize(
    ("names", "lengths"),
    [
        (["0.png", "1.png", "2.png"], [3]),
        (["0.png", "10.png", "20.png"], [3]),  # every tenth frame
        (["0.png", "1.png", "3.png", "4.png"], [4]),  # one is missing
        (["IMG_20240101_093015.jpg", "IMG_20240101_110742.jpg", "IMG_20240101_184201.jpg"], []),  # photographs
        (["1a.png", "1b.png"], []),
        (["a1.png", "a2.jpg"], []),
        (["a1.JPG", "a2.jpg", "a3.jpeg"], [3]),
        (["a1.png", "a01.png"], []),
        (["x1/1.png", "x2/1.png"], []),
        (["a1.png", "b1.png", "a2.png", "b2.png"], [2, 2]),
        (["a1.mp4", "a2.mp4"], []),
    ],
)
def test_groups_of_numbered_files(names, lengths):
    groups, single_files = group_sequences([Path(name) for name in names])
    assert [len(group) for group in groups] == lengths
    assert len(single_files) == len(names) - sum(lengths)


@pytest.mark.parametrize(
    ("text", "display_name", "name", "kind"),
    [
        ("-", "stdin", "stdin", "pipe"),
        ("0", "camera 0", "camera0", "camera"),
        ("rtsp://admin:secret@10.0.0.7:554/live/ch1", "rtsp://10.0.0.7:554/live/ch1", "ch1", "address"),
        ("https://h.example/a/My%20clip.mp4?key=secret", "https://h.example/a/My%20clip.mp4", "My clip", "address"),
        ("rtsp://10.0.0.7:554", "rtsp://10.0.0.7:554", "10.0.0.7_554", "address"),
        pytest.param("http://h.example/../..", "http://h.example/../..", "stream", "address", marks=posix_names),
    ],
)
def test_names_of_streams_and_cameras(workdir, text, display_name, name, kind):
    clip = parse_clip(text)
    assert (clip.display_name, clip.name, clip.kind, clip.is_stream) == (display_name, name, kind, True)
    assert "secret" not in clip.display_name


def test_result_folders_have_valid_names_on_windows():
    assert [parse_clip(name).name for name in ("Interview .mp4", "Dr..mov", " a.mp4")] == ["Interview", "Dr", " a"]


@posix_names
def test_existing_files_have_priority_over_patterns_and_cameras(workdir):
    touch("0", "a*.mp4", "12:30:45.mp4", "x%03d.png")
    for name in ("0", "a*.mp4", "12:30:45.mp4", "x%03d.png"):
        clip = parse_clip(name)
        assert (clip.kind, clip.path) == ("file", Path(name))
    assert parse_clip(f"file://{workdir}/a*.mp4").path == workdir / "a*.mp4"
