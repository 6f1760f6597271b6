"""Custom datasets: folder layouts, file names, and warnings about masks."""

import io
import os
from pathlib import Path

import numpy as np
import pytest
from downloads import SIZE, as_folder, as_zip, grey, palette, photo, values
from PIL import Image
from prepared import BOTH, prepare, read_binary_mask

from gsanet.data.layout import image_pairs, sequences
from gsanet.prepare import FrameCounts, PrepareOptions, prepare_dataset
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_rgb


def clip_first(clip: str, kind: str) -> str:
    return f"{clip}/{kind}/"


def kind_first(clip: str, kind: str) -> str:
    return f"{kind}/{clip}/"


@pytest.mark.parametrize("folder_of", [clip_first, kind_first])
@pytest.mark.parametrize(
    ("photos", "masks"), [("RGB", "GT"), ("JPEGImages", "SegmentationClass"), ("img", "masks_machine")]
)
def test_custom_clips(folder_of, photos, masks, tmp_path):
    files = {}
    for clip in ("cat", "dog"):
        for i in range(3):
            files[f"{folder_of(clip, photos)}img_{i}.png"] = photo("PNG", seed=i)
            if clip == "cat" or i == 1:
                files[f"{folder_of(clip, masks)}img_{i}.png"] = palette(values(1, 0, 2))
    report = prepare("folder", files, "folder", tmp_path, "mine", name="PETS")
    cat, dog = sequences(tmp_path / "out" / "PETS")
    assert (cat.name, dog.name) == ("cat", "dog")
    assert cat.frames[2].gt is not None and np.array_equal(read_binary_mask(cat.frames[2].gt), BOTH)
    assert [f.gt is not None for f in dog.frames] == [False, True, False]
    assert report.parts[0].protocol == "segtrack2", "the report names a protocol"
    assert (report.parts[0].counts, report.notes) == (FrameCounts(with_object=4, empty=0, without_mask=2), [])


def test_images_and_masks_as_two_arguments(tmp_path):
    folders = [
        as_folder({"0.jpg": photo()}, tmp_path / "frames"),
        as_folder({"0.png": grey(values(255))}, tmp_path / "masks"),
    ]
    prepare_dataset("folder", folders, tmp_path / "out", choices=PrepareOptions(name="cat"))
    (clip,) = sequences(tmp_path / "out" / "cat", need_gt=True)
    assert clip.name == "cat" and read_binary_mask(clip.frames[0].gt).any()


def test_results_of_gsanet(tmp_path):
    """``--save masks,frames,yolo``: YOLO has the frames again."""
    files = {f"cat/{folder}/0.png": photo("PNG") for folder in ("frames", "cutout", "yolo/images/train")}
    files |= {"cat/masks/0.png": grey(values(255)), "cat/summary.json": b"{}"}
    prepare("folder", files, "folder", tmp_path, "labels")
    (clip,) = sequences(tmp_path / "out" / "labels", need_gt=True)
    assert (clip.name, len(clip.frames)) == ("cat", 1)


def test_masks_are_matched_in_order_despite_random_prefixes(tmp_path):
    files = {}
    for i, prefix in enumerate(("9a9a80fd", "3ceb3ffd", "035efa25")):
        files[f"RGB/{prefix}-{i}.jpg"], files[f"GT/mask{i}.png"] = photo(seed=i), grey(values(255 if i == 0 else 0))
    prepare("folder", files, "folder", tmp_path, "mine", keep_empty=True)
    (clip,) = sequences(tmp_path / "out" / "mine")
    assert [read_binary_mask(frame.gt).any() for frame in clip.frames] == [True, False, False]


def test_flat_clips_are_split_by_name(tmp_path):
    files = {}
    for clip in ("cat", "big_dog"):
        for i in range(2):
            files[f"RGB/{clip}_{i:05d}.jpg"], files[f"GT/{clip}_{i:05d}.png"] = photo(seed=i), grey(values(255))
    prepare("folder", files, "zip", tmp_path, "mine")
    clips = sequences(tmp_path / "out" / "mine", need_gt=True)
    assert [(video.name, len(video.frames)) for video in clips] == [("big_dog", 2), ("cat", 2)]


def test_separate_clips_are_named_by_their_folders(tmp_path):
    """All clips have the same frame names, as with ``clips/*``."""
    clips = [
        as_folder({"RGB/0.jpg": photo(seed=i), "RGB/1.jpg": photo(), "GT/0.png": grey(values(255))}, tmp_path / name)
        for i, name in enumerate(("cat", "dog"))
    ]
    prepare_dataset("folder", clips, tmp_path / "out", choices=PrepareOptions(name="mine"))
    prepared = sequences(tmp_path / "out" / "mine")
    assert [(clip.name, len(clip.frames)) for clip in prepared] == [("cat", 2), ("dog", 2)]
    for clip, folder in zip(prepared, clips, strict=True):
        assert clip.frames[0].rgb.read_bytes() == (folder / "RGB" / "0.jpg").read_bytes()
        assert [frame.gt is not None for frame in clip.frames] == [True, False]
    other = as_folder({"RGB/0.jpg": photo(), "GT/0.png": grey(values(255))}, tmp_path / "other" / "cat")
    with pytest.raises(
        GsanetError, match=r"have clips of the same name: convert them one by one, each with its own --name$"
    ):
        prepare_dataset("folder", [clips[0], other], tmp_path / "out")


def test_clip_in_several_archives(tmp_path):
    """Large downloads may have several archives, with masks in a separate one."""
    files = [{"cat/RGB/0.jpg": photo()}, {"cat/RGB/1.jpg": photo()}, {"cat/GT/1.png": grey(values(255))}]
    parts = [as_zip(part, tmp_path / f"clips-{i}.zip") for i, part in enumerate(files)]
    prepare_dataset("folder", parts, tmp_path / "out", choices=PrepareOptions(name="mine"))
    (cat,) = sequences(tmp_path / "out" / "mine")
    assert (cat.name, [frame.gt is not None for frame in cat.frames]) == ("cat", [False, True])


@pytest.mark.parametrize("photos", ["{}", "IMG_{:04d}"])
def test_masks_of_a_single_clip_may_have_other_names(photos, tmp_path):
    files = {}
    for i in range(2):
        name = photos.format(i)
        files[f"images/{name}.jpg"], files[f"masks/{name}_mask.png"] = photo(seed=i), grey(values(255))
    prepare("folder", files, "folder", tmp_path, "mine")
    (clip,) = sequences(tmp_path / "out" / "mine", need_gt=True)
    assert len(clip.frames) == 2


@pytest.mark.parametrize("masks", [("1_mask", "10_mask"), ("1.jpg", "10.jpg"), ("1_cat", "1_dog", "10_cat")])
def test_mask_names_may_have_a_suffix(masks, tmp_path):
    files = {f"cat/images/{i}.jpg": photo(seed=i) for i in (1, 2, 10, 11)}
    files |= {f"cat/masks/{name}.png": grey(values(255, 0, 255 * ("dog" in name))) for name in masks}
    prepare("folder", files, "folder", tmp_path, "mine")
    (cat,) = sequences(tmp_path / "out" / "mine")
    assert [frame.name for frame in cat.frames if frame.gt] == ["1", "10"]
    assert cat.frames[0].gt is not None
    both = values(255, 0, 255 * ("1_dog" in masks)) > 0
    assert np.array_equal(read_binary_mask(cat.frames[0].gt), both), "masks of separate objects are merged"


def test_masks_beside_their_images(tmp_path):
    """Roboflow writes them there."""
    files = {
        f"train/{i}{end}": photo() if end == ".jpg" else grey(values(1)) for i in "12" for end in (".jpg", "_mask.png")
    }
    prepare("folder", files | {"train/_classes.csv": b""}, "folder", tmp_path, "mine")
    (clip,) = sequences(tmp_path / "out" / "mine", need_gt=True)
    assert [frame.name for frame in clip.frames] == ["1", "2"] and read_binary_mask(clip.frames[0].gt).any()


def test_the_newest_of_two_copies_of_a_mask_is_used(tmp_path):
    """OneDrive keeps both masks if two computers changed one."""
    folder = as_folder(
        {f"RGB/{i}.png": photo("PNG") for i in "123"}
        | {f"GT/{name}.png": grey(values(255)) for name in ("1", "2", "2-DESKTOP-AB12")},
        tmp_path / "cat",
    )
    (folder / "GT" / "2-DESKTOP-AB12.png").write_bytes(grey(values(0, 255)))
    os.utime(folder / "GT" / "2.png", (0, 0))
    prepare_dataset("folder", [folder], tmp_path / "out")
    (clip,) = sequences(tmp_path / "out" / "cat")
    assert np.array_equal(read_binary_mask(clip.frames[1].gt), values(0, 1) > 0)


def test_masks_without_matching_image_are_an_error(tmp_path):
    files = {"cat/images/1.jpg": photo(), "cat/images/2.jpg": photo(), "cat/masks/task-7.png": grey(values(255))}
    with pytest.raises(GsanetError, match=r"no mask has the name of its image: .* cat/task-7, images cat/1, cat"):
        prepare("folder", files, "folder", tmp_path, "mine")


def test_shifted_frame_numbers_are_an_error(tmp_path):
    """FFmpeg numbers frames from 1, and the masks of the video start at 0."""
    files = {f"cat/RGB/{i + 1:05d}.jpg": photo(seed=i) for i in range(4)}
    files |= {f"cat/GT/{i:05d}.png": grey(values(255)) for i in range(4)}
    with pytest.raises(GsanetError, match=r"cat: masks are numbered 00000 to 00003 and images 00001 to 00004: .*shift"):
        prepare("folder", files, "folder", tmp_path, "mine")
    del files["cat/RGB/00004.jpg"]  # a deleted frame
    assert prepare("folder", files, "folder", tmp_path, "sorted").parts[0].surplus == ["cat/00000"]


def test_photographs_are_rotated_by_exif_orientation(tmp_path):
    """Phones store portrait photographs in landscape format with an EXIF orientation."""
    landscape, exif = Image.open(io.BytesIO(photo())), Image.Exif()
    exif[0x0112] = 6
    buffer = io.BytesIO()
    landscape.save(buffer, "JPEG", exif=exif)
    portrait = values(255, size=(SIZE[1], SIZE[0]))
    report = prepare(
        "folder", {"cat/RGB/1.jpg": buffer.getvalue(), "cat/GT/1.png": grey(portrait)}, "folder", tmp_path, "x"
    )
    (frame,) = sequences(tmp_path / "out" / "x", need_gt=True)[0].frames
    assert read_rgb(frame.rgb).shape[:2] == portrait.shape
    assert frame.gt is not None and np.array_equal(read_binary_mask(frame.gt), portrait > 0)
    assert report.parts[0].outcome.resized == []


def test_gray_labels_are_objects_and_give_a_note(tmp_path):
    files = {}
    for i in range(2):
        files[f"cat/RGB/{i}.jpg"], files[f"cat/GT/{i}.png"] = photo(seed=i), grey(values(38, 0, 75))
    report = prepare("folder", files, "folder", tmp_path, "mine")
    (cat,) = sequences(tmp_path / "out" / "mine", need_gt=True)
    assert all(frame.gt is not None and np.array_equal(read_binary_mask(frame.gt), BOTH) for frame in cat.frames)
    assert report.notes == [
        "mine: few gray levels in areas are labels: every value but 0 is object (2 masks, such as cat/0)"
    ]
    assert report.parts[0].outcome.with_object == {"cat": 2} and not report.parts[0].shortfalls


def test_sequence_with_only_empty_masks_gives_a_warning(tmp_path):
    files = {}
    for clip in ("cat", "dog"):
        for i in range(2):
            files[f"{clip}/RGB/{i}.jpg"] = photo(seed=i)
            files[f"{clip}/GT/{i}.png"] = grey(values(255 if clip == "cat" and i else 0))
    report = prepare("folder", files, "folder", tmp_path, "mine", keep_empty=True)
    assert report.parts[0].shortfalls == [
        "all masks of dog are empty, such as mine/dog/GT/0.png: is 0 their background?",
    ]
    assert report.parts[0].outcome.empty == ["cat/0", "dog/0", "dog/1"]


def test_corrected_masks_replace_old_ones(tmp_path):
    files = {}
    for i in range(2):
        files[f"cat/RGB/{i}.jpg"], files[f"cat/GT/{i}.png"] = photo(seed=i), grey(values(255))
    prepare("folder", files, "folder", tmp_path, "mine")
    (cat,) = sequences(tmp_path / "out" / "mine", need_gt=True)
    times = [(frame.rgb.stat().st_mtime_ns, frame.gt.stat().st_mtime_ns) for frame in cat.frames if frame.gt]
    files["cat/GT/1.png"] = grey(values(0, 0, 255))
    report = prepare("folder", files, "folder", tmp_path, "mine")
    assert (report.parts[0].outcome.written, report.parts[0].outcome.kept) == (1, 1)
    first, second = cat.frames
    assert second.gt is not None and np.array_equal(read_binary_mask(second.gt), values(0, 0, 255) > 0)
    # Unchanged files keep their timestamps, so that training does not decode them again.
    assert first.gt is not None and (first.rgb.stat().st_mtime_ns, first.gt.stat().st_mtime_ns) == times[0]
    assert second.rgb.stat().st_mtime_ns == times[1][0]


def test_removed_masks_give_a_note(tmp_path):
    files = {f"cat/RGB/{i}.jpg": photo(seed=i) for i in range(2)}
    files |= {f"cat/GT/{i}.png": grey(values(255)) for i in range(2)}
    assert prepare("folder", files, "folder", tmp_path, "mine").notes == []
    (tmp_path / "in" / "mine" / "cat" / "GT" / "1.png").unlink()
    del files["cat/GT/1.png"]
    notes = prepare("folder", files, "folder", tmp_path, "mine").notes
    assert any(
        f"also holds 1 files that are not in the input, such as {Path('cat/GT/1.png')}" in note for note in notes
    )


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (0, "is 0 their background?"),
        (3, "no pixel is brighter than half: save masks as PNG, object 255 on 0"),
    ],
)
def test_data_set_with_only_empty_masks_gives_a_warning(value, reason, tmp_path):
    files = {"c/RGB/0.jpg": photo(), "c/GT/0.jpg": grey(values(value), "JPEG")}
    report = prepare("folder", files, "folder", tmp_path, "mine", keep_empty=True)
    assert report.parts[0].shortfalls == [f"all 1 masks are empty, such as mine/c/GT/0.jpg: {reason}"]


def test_dark_jpeg_masks_are_objects_and_give_a_note(tmp_path):
    mask = values(38, size=(48, 32))
    files = {"c/RGB/0.jpg": photo(size=(48, 32)), "c/GT/0.jpg": grey(mask, "JPEG")}
    report = prepare("folder", files, "folder", tmp_path, "mine")
    assert np.array_equal(read_binary_mask(tmp_path / "out/mine/c/GT/0.png"), mask > 0)
    assert report.notes == ["mine: dark masks with uniform gray areas: these areas are object (1 masks, such as c/0)"]


def test_inverted_masks_give_a_warning(tmp_path):
    size = (60, 40)
    mask = np.full((40, 60), 255, np.uint8)
    mask[10:20, 20:40] = 0
    files = {f"cat/RGB/{i}.png": photo("PNG", seed=i, size=size) for i in range(3)}
    report = prepare("folder", {**files, **{f"cat/GT/{i}.png": grey(mask) for i in range(3)}}, "folder", tmp_path)
    (warning,) = report.parts[0].shortfalls
    assert warning.startswith("objects cover 92 % of 3 masks") and "the masks look inverted" in warning


@pytest.mark.parametrize("name", ["DUTS_train", "DUTS_val"])
def test_custom_images_for_pretraining(name, tmp_path):
    files = {}
    for clip in ("cat", "dog"):
        for i in range(2):
            files[f"{clip}/images/{i}.jpg"] = photo(seed=i)
            files[f"{clip}/masks/{i}.png"] = grey(values(255))
    files["dog/images/2.jpg"] = photo(seed=2)
    prepare("folder", files, "folder", tmp_path, name=name)
    pairs = image_pairs(tmp_path / "out" / name)
    assert [pair.name for pair in pairs] == ["cat_0", "cat_1", "dog_0", "dog_1"]
    assert np.array_equal(read_binary_mask(pairs[0].gt), values(255) > 0)


@pytest.mark.parametrize("as_inputs", [False, True])
@pytest.mark.parametrize(
    ("photos", "masks"),
    [
        ("im", "gt"),
        ("Photos", "Ground Truth"),
        ("fgr", "pha"),
        ("train_images", "train_masks"),
        ("img_dir/train", "ann_dir/train"),
        ("imagesTr", "labelsTr"),
        ("holiday", "masks"),
        ("JPEGImages", "SegmentationObject"),
    ],
)
def test_other_names_of_the_two_folders(photos, masks, as_inputs, tmp_path):
    files = {f"{photos}/{name}.jpg": photo() for name in ("cat", "dog")}
    files |= {f"{masks}/cat.png": grey(values(255)), f"{masks}/dog.png": grey(values(0, 255))}
    folder = as_folder(files, tmp_path / "download")
    inputs = sorted(folder.iterdir()) if as_inputs else [folder]
    prepare_dataset("folder", inputs, tmp_path / "out", choices=PrepareOptions(name="DUTS_train"))
    cat, dog = image_pairs(tmp_path / "out" / "DUTS_train")
    assert cat.rgb.read_bytes() == photo() and cat.name.endswith("cat")
    assert np.array_equal(read_binary_mask(dog.gt), values(0, 255) > 0)


def test_usual_folder_names_take_priority(tmp_path):
    files = {"RGB/photos/ski_mask.jpg": photo(), "RGB/photos/ski.jpg": photo(), "alpha/photos/ski.png": photo("PNG")}
    prepare("folder", files | {"GT/photos/ski_mask.png": grey(values(255))}, "folder", tmp_path, "mine")
    (clip,) = sequences(tmp_path / "out" / "mine")
    assert (clip.name, {f.name: bool(f.gt) for f in clip.frames}) == ("photos", {"ski": False, "ski_mask": True})


@pytest.mark.parametrize("mask", ["images/1_mask.png", "images/1-gt.png", "cat/1.label.png"])
def test_masks_beside_their_images_in_any_folder(mask, tmp_path):
    files = {f"{mask.partition('/')[0]}/{i}.jpg": photo() for i in "12"} | {mask: grey(values(255))}
    prepare("folder", files, "folder", tmp_path, "mine")
    (clip,) = sequences(tmp_path / "out" / "mine")
    assert {frame.name: bool(frame.gt) for frame in clip.frames} == {"1": True, "2": False}
