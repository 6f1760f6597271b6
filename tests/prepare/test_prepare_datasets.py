"""Each dataset is prepared from a small copy of its official archive or folder."""

import json
from pathlib import Path

import numpy as np
import pytest
from downloads import (
    SIZE,
    Files,
    as_zip,
    color_image,
    davis,
    definition,
    encode,
    fbms,
    grey,
    palette,
    photo,
    values,
    write_download,
)
from PIL import Image
from prepared import BOTH, LEFT, part, prepare, read_binary_mask

from gsanet.data.layout import image_pairs, sequences
from gsanet.prepare import prepare_dataset
from gsanet.video.images.io import read_rgb

# ---------------------------------------------------------------- DUTS


def duts() -> Files:
    soft = np.tile(np.linspace(0, 255, SIZE[0]).astype(np.uint8), (SIZE[1], 1))
    luminance_alpha = Image.merge("LA", (Image.fromarray(values(255)), Image.new("L", SIZE, 255)))
    return {
        "DUTS-TR/DUTS-TR-Image/a.jpg": photo(seed=1),
        "DUTS-TR/DUTS-TR-Mask/a.png": grey(soft),
        "DUTS-TR/DUTS-TR-Image/b.jpg": photo(seed=2),
        "DUTS-TR/DUTS-TR-Mask/b.png": encode(luminance_alpha, "PNG"),
        "DUTS-TR/DUTS-TR-Image/c.jpg": photo(seed=3),
        "DUTS-TR/DUTS-TR-Mask/c.png": grey(values(255, size=(24, 16))),
        "DUTS-TR/DUTS-TR-Image/d.jpg": photo(seed=4),
        "DUTS-TR/DUTS-TR-Mask/d.png": grey(values(0)),
        "DUTS-TR/DUTS-TR-Image/lonely.jpg": photo(seed=5),
        "DUTS-TR/DUTS-TR-Mask/a_edge.png": grey(values(9)),
    }


@pytest.mark.parametrize("form", ["zip", "folder"])
def test_duts(form, tmp_path):
    report = prepare("duts", duts(), form, tmp_path, "DUTS-TR")
    pairs = image_pairs(tmp_path / "out" / "DUTS_train")  # sizes are checked
    assert [pair.name for pair in pairs] == ["a", "b", "c", "d"]
    assert pairs[0].rgb.read_bytes() == duts()["DUTS-TR/DUTS-TR-Image/a.jpg"], "byte for byte"
    masks = [read_binary_mask(pair.gt) for pair in pairs]
    assert masks[0][0].tolist() == [False] * 6 + [True] * 6
    assert np.array_equal(masks[1], LEFT) and np.array_equal(masks[2], LEFT) and not masks[3].any()
    train = part(report, "DUTS_train")
    assert train.missing == ["mask of lonely"] and train.surplus == ["a_edge"]
    assert train.shortfalls == ["4 images with a mask, published are 10,553"]
    assert (train.outcome.resized, train.outcome.empty, train.outcome.stretched) == (["c"], ["d"], [])
    assert [p.folder for p in report.parts] == ["DUTS_train"], "DUTS-TE was not in the input"


def test_duts_in_two_archives(tmp_path):
    test_files = {"DUTS-TE/DUTS-TE-Image/x.jpg": photo(), "DUTS-TE/DUTS-TE-Mask/x.png": grey(values(255))}
    paths = [as_zip(duts(), tmp_path / "DUTS-TR.zip"), as_zip(test_files, tmp_path / "DUTS-TE.zip")]
    report = prepare_dataset("duts", paths, tmp_path / "out")
    assert [p.folder for p in report.parts] == ["DUTS_train", "DUTS_val"]
    assert [pair.name for pair in image_pairs(tmp_path / "out" / "DUTS_val")] == ["x"]


# ---------------------------------------------------------------- YouTube-VOS


def ytvos() -> Files:
    files: Files = {}
    for video in ("003234408d", "0043f083b5"):
        for i in (0, 5, 10):
            files[f"train/JPEGImages/{video}/{i:05d}.jpg"] = photo(seed=i)
            files[f"train/Annotations/{video}/{i:05d}.png"] = palette(values(1, 0, 2))
    files["train/JPEGImages/003234408d/00001.jpg"] = photo(seed=1)  # as in train_all_frames: not annotated
    frames = ["00000", "00005", "00010"]
    videos = {
        name: {"objects": {"1": {"category": "dog", "frames": frames}, "2": {"category": "cat", "frames": frames[:1]}}}
        for name in ("003234408d", "0043f083b5", "lost")
    }
    files["train/meta.json"] = json.dumps({"videos": videos}).encode()
    files["valid/JPEGImages/aaaa/00000.jpg"] = photo()
    files["valid/Annotations/aaaa/00000.png"] = palette(values(1))
    return files


@pytest.mark.parametrize(("form", "meta"), [("zip", "train/meta.json"), ("folder", "train/META.JSON")])
def test_ytvos(form: str, meta: str, tmp_path: Path) -> None:
    files = ytvos()
    files[meta] = files.pop("train/meta.json")
    del files["train/Annotations/0043f083b5/00010.png"]
    report = prepare("ytvos", files, form, tmp_path)
    second, first = sequences(tmp_path / "out" / "YTVOS_train", need_gt=True)
    assert [f.name for f in first.frames] == ["003234408d_00000", "003234408d_00005", "003234408d_00010"]
    assert (second.name, len(second.frames)) == ("0043f083b5", 2)
    assert first.frames[0].gt is not None and np.array_equal(read_binary_mask(first.frames[0].gt), BOTH)
    assert report.parts[0].missing == ["video lost", "annotated frame 0043f083b5/00010"]
    assert report.parts[0].shortfalls == ["2 sequences, published are 3,471"]


def test_mose_and_lvos(tmp_path: Path) -> None:
    files: Files = {}
    for split, name in (("train", "a1"), ("train", "b2"), ("valid", "c3")):
        for i in range(3):
            files[f"{split}/JPEGImages/{name}/{i:08d}.jpg"] = photo(seed=i)
            if i != 1:
                files[f"{split}/Annotations/{name}/{i:08d}.png"] = palette(values(1, 0, 2))
    prepare("mose", files, "tar.gz", tmp_path, "train")
    prepare("lvos", files, "zip", tmp_path, "LVOS")
    assert sorted(folder.name for folder in (tmp_path / "out").iterdir()) == ["LVOS_test", "LVOS_train", "MOSE_train"]
    for folder in ("MOSE_train", "LVOS_train"):
        assert [video.name for video in sequences(tmp_path / "out" / folder, need_gt=True)] == ["a1", "b2"]
    (test,) = sequences(tmp_path / "out" / "LVOS_test")
    assert [frame.gt is not None for frame in test.frames] == [True, False, True]
    assert test.frames[0].gt is not None and np.array_equal(read_binary_mask(test.frames[0].gt), BOTH)


# ---------------------------------------------------------------- FBMS


@pytest.mark.parametrize("form", ["zip", "folder", "tar.gz"])
def test_fbms(form, tmp_path):
    report = prepare("fbms", fbms(), form, tmp_path, "FBMS_Testset")
    camel, marple, tennis = sequences(tmp_path / "out" / "FBMS_test")
    # The output has every frame. Masks have the names of their frames.
    assert [len(s.frames) for s in (camel, marple, tennis)] == [4, 4, 4]
    assert [f.name for f in camel.frames if f.gt] == ["camel01_0001", "camel01_0003"]
    assert [f.name for f in marple.frames if f.gt] == ["marple7_002"], "the mask 0002 belongs to frame 002"
    assert [f.name for f in tennis.frames if f.gt] == ["tennis456"]
    assert np.array_equal(read_binary_mask(camel.frames[0].gt), BOTH), "black is an object where white is background"
    assert np.array_equal(read_binary_mask(camel.frames[2].gt), LEFT), "a color without a region is background"
    assert np.array_equal(read_binary_mask(marple.frames[1].gt), BOTH), "the gray level 20 is an object"
    # PPM files are converted to PNG, JPEG files are copied.
    assert tennis.frames[0].rgb.suffix == ".png" and camel.frames[0].rgb.suffix == ".jpg"
    noise = np.random.default_rng(1).integers(0, 256, (SIZE[1], SIZE[0], 3), np.uint8)
    assert np.array_equal(read_rgb(tennis.frames[0].rgb), noise)
    test = part(report, "FBMS_test")
    assert test.shortfalls == ["3 sequences, published are 30"] and "sequence cars1" in test.missing
    assert (test.frames, test.masks) == (12, 4) and not test.surplus and not report.notes


def test_fbms_without_definition_files(tmp_path):
    files = {name: data for name, data in fbms().items() if not name.endswith(".dat")}
    report = prepare("fbms", files, "zip", tmp_path)
    assert np.array_equal(read_binary_mask(tmp_path / "out/FBMS_test/camel01/GT/camel01_0001.png"), BOTH)
    assert np.array_equal(read_binary_mask(tmp_path / "out/FBMS_test/marple7/GT/marple7_002.png"), BOTH)
    assert len(report.notes) == 3 and "camel01Def.dat" in report.notes[0]


def test_fbms_train_and_test_in_two_archives(tmp_path: Path) -> None:
    train = {name.replace("Testset/camel01", "Trainingset/bear01").replace("camel01", "bear01"): data
             for name, data in fbms().items() if "camel01" in name}  # fmt: skip
    train["Trainingset/bear01/GroundTruth/bear01Def.dat"] = definition([0xFFFFFF, 0xFF0000, 0], [])
    paths = [as_zip(train, tmp_path / "FBMS_Trainingset.zip"), as_zip(fbms(), tmp_path / "FBMS_Testset.zip")]
    report = prepare_dataset("fbms", paths, tmp_path / "out")
    assert [(p.folder, p.sequences) for p in report.parts] == [("FBMS_train", 1), ("FBMS_test", 3)]


# ---------------------------------------------------------------- YouTube-Objects


def youtube_objects():
    files = {}
    for shot in ("aeroplane/data/0001/shots/001", "bird/data/0007/shots/012"):
        for i in (1, 11):
            files[f"youtube_masks/{shot}/images/{i:05d}.jpg"] = photo(seed=i)
            files[f"youtube_masks/{shot}/labels/{i:05d}.jpg"] = grey(values(255, 4), "JPEG")
    return files


@pytest.mark.parametrize("form", ["tar.gz", "zip", "folder"])
def test_youtube_objects(form: str, tmp_path: Path) -> None:
    report = prepare("youtube-objects", youtube_objects(), form, tmp_path, "youtube_masks")
    plane, bird = sequences(tmp_path / "out" / "YouTubeObjects_test", need_gt=True)
    # The name starts with the class, because the protocol averages over classes.
    assert (plane.name, bird.name) == ("aeroplane_0001_001", "bird_0007_012")
    assert [f.name for f in plane.frames] == ["00001", "00011"]
    assert plane.frames[0].gt is not None and np.array_equal(read_binary_mask(plane.frames[0].gt), LEFT), (
        "4 is JPEG noise"
    )
    assert report.parts[0].missing[0] == "class boat" and len(report.parts[0].missing) == 8
    assert len(report.notes) == 1 and "v1" in report.notes[0]


def test_youtube_objects_with_the_frames_of_v1(tmp_path: Path) -> None:
    v1: Files = {}
    for i in range(1, 13):
        v1[f"aeroplane/data/0001/shots/001/frame{i:04d}.jpg"] = photo(seed=i, size=(24, 16))
        v1[f"aeroplane/data/0001/shots/002/frame{i:04d}.jpg"] = photo(seed=i)  # not annotated
    paths = [as_zip(youtube_objects(), tmp_path / "youtube_masks.zip"), as_zip(v1, tmp_path / "v1.zip")]
    report = prepare_dataset("youtube-objects", paths, tmp_path / "out")
    plane, bird = sequences(tmp_path / "out" / "YouTubeObjects_test")
    assert [f.name for f in plane.frames if f.gt] == ["00001", "00011"] and len(plane.frames) == 12
    assert len(bird.frames) == 2 and not report.notes
    assert report.parts[0].outcome.resized == ["aeroplane_0001_001/00001", "aeroplane_0001_001/00011"]


# ---------------------------------------------------------------- SegTrack v2


def segtrack() -> Files:
    files: Files = {"SegTrackv2/ImageSets/all.txt": b"*cheetah\n*worm\n"}
    for i in range(2):
        files[f"SegTrackv2/JPEGImages/cheetah/cheetah_{i:05d}.bmp"] = photo("BMP", seed=i)
        files[f"SegTrackv2/GroundTruth/cheetah/1/cheetah_{i:05d}.bmp"] = color_image(
            values(1), {1: (255, 255, 255)}, "BMP"
        )
        middle = values(0, 0, 1)
        files[f"SegTrackv2/GroundTruth/cheetah/2/cheetah_{i:05d}.png"] = color_image(middle, {1: (255, 255, 255)})
        files[f"SegTrackv2/JPEGImages/worm/worm_{i:05d}.png"] = photo("PNG", seed=i)
        files[f"SegTrackv2/GroundTruth/worm/worm_{i:05d}.png"] = color_image(values(1), {1: (255, 255, 255)})
    files["SegTrackv2/GroundTruth/worm/0000000000.png"] = grey(values(255))
    return files


@pytest.mark.parametrize("form", ["zip", "folder"])
def test_segtrack(form: str, tmp_path: Path) -> None:
    report = prepare("segtrack2", segtrack(), form, tmp_path)
    cheetah, worm = sequences(tmp_path / "out" / "SegTrack2_test", need_gt=True)
    assert [f.name for f in cheetah.frames] == ["cheetah_00000", "cheetah_00001"]
    assert cheetah.frames[0].gt is not None and np.array_equal(read_binary_mask(cheetah.frames[0].gt), BOTH)
    assert cheetah.frames[0].rgb.suffix == ".png"
    original = read_rgb(tmp_path / "out" / "SegTrack2_test" / "cheetah" / "RGB" / "cheetah_00001.png")
    assert np.array_equal(original, np.random.default_rng(1).integers(0, 256, (8, 12, 3), np.uint8)), "without loss"
    assert len(worm.frames) == 2 and report.parts[0].surplus == ["worm/0000000000"]
    assert report.parts[0].missing[0] == "sequence bird_of_paradise" and len(report.parts[0].missing) == 12


# ---------------------------------------------------------------- DAVSOD


def davsod(parent):
    files = {}
    for i in (7, 8, 12):
        files[f"{parent}select_0043_1/Imgs/{i:04d}.png"] = photo("PNG", seed=i)
        files[f"{parent}select_0043_1/GT_object_level/{i:04d}.png"] = grey(values(255))
        files[f"{parent}select_0043_1/GT_instance_level/{i:04d}.png"] = palette(values(1))
    return files


@pytest.mark.parametrize("form", ["zip", "folder"])
def test_davsod(form: str, tmp_path: Path) -> None:
    train = davsod("DAVSOD-TrainingSet/")
    del train["DAVSOD-TrainingSet/select_0043_1/GT_object_level/0008.png"]
    paths = [
        write_download(train, form, tmp_path, "DAVSOD-TrainingSet"),
        write_download(davsod(""), form, tmp_path, "Easy-35"),  # only the name of the archive has the split
        write_download(davsod("Difficult-20/"), form, tmp_path, "Difficult-20"),
    ]
    report = prepare_dataset("davsod", paths, tmp_path / "out")
    assert [p.folder for p in report.parts] == ["DAVSOD_train", "DAVSOD_test_easy", "DAVSOD_test_difficult"]
    (clip,) = sequences(tmp_path / "out" / "DAVSOD_train", need_gt=True)
    assert clip.name == "select_0043_1"
    assert [f.name for f in clip.frames] == ["select_0043_1_00007", "select_0043_1_00012"]
    (easy,) = sequences(tmp_path / "out" / "DAVSOD_test_easy", need_gt=True)
    assert [f.name for f in easy.frames] == ["0007", "0008", "0012"]
    assert part(report, "DAVSOD_train").missing == ["mask of select_0043_1/0008"]
    assert part(report, "DAVSOD_test_easy").shortfalls == ["1 sequences, published are 35"]


def test_nearest_folder_determines_the_davsod_split(tmp_path):
    """All sets are in one folder, and its name contains "training"."""
    files = davsod("DAVSOD-TrainingSet/") | davsod("Easy-35/")
    report = prepare("davsod", files, "folder", tmp_path, "training-and-test")
    assert [(p.folder, p.sequences, p.frames) for p in report.parts] == [
        ("DAVSOD_train", 1, 3),
        ("DAVSOD_test_easy", 1, 3),
    ]


# ---------------------------------------------------------------- all datasets


@pytest.mark.parametrize("rename", [str.upper, lambda name: str(Path(name).with_suffix(Path(name).suffix.upper()))])
@pytest.mark.parametrize(
    ("dataset", "files"),
    [
        ("davis16", davis(2016)),
        ("davis17", davis(2017)),
        ("ytvos", ytvos()),
        ("fbms", fbms()),
        ("youtube-objects", youtube_objects()),
        ("davsod", davsod("DAVSOD-TrainingSet/")),
    ],
)
def test_names_in_capitals(dataset, files, rename, tmp_path):
    expected = prepare(dataset, files, "folder", tmp_path / "expected")
    report = prepare(dataset, {rename(name): data for name, data in files.items()}, "folder", tmp_path / "capitals")
    for result, other in zip(report.parts, expected.parts, strict=True):
        assert (result.sequences, result.frames, result.masks) == (other.sequences, other.frames, other.masks)


def test_second_copy_of_a_davsod_sequence_is_left_out(tmp_path):
    report = prepare("davsod", davsod("a/DAVSOD-TrainingSet/") | davsod("b/DAVSOD-TrainingSet/"), "folder", tmp_path)
    assert [(p.sequences, p.frames) for p in report.parts] == [(1, 3)]
