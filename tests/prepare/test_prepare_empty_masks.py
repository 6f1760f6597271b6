"""Empty masks of user datasets: frames without an object, or frames that nobody has labeled."""

from __future__ import annotations

import json

import pytest
from downloads import SIZE, grey, photo, values
from prepared import prepare

from gsanet.data.layout import image_pairs, sequences
from gsanet.prepare import FrameCounts, PrepareOptions, prepare_dataset
from gsanet.utils.errors import GsanetError


def export(dataset, labeled, clip="cat"):
    """A clip of 12 frames as CVAT exports it, with an object in the frames *labeled*."""
    files = {f"{clip}/images/{i}.jpg": photo(seed=i) for i in range(12)}
    if dataset == "folder":
        return files | {f"{clip}/masks/{i}.png": grey(values(255 * (i in labeled))) for i in range(12)}
    images = [{"id": i, "file_name": f"{i}.jpg", "width": SIZE[0], "height": SIZE[1]} for i in range(12)]
    annotations = [{"image_id": i, "segmentation": [[2, 1, 8, 1, 8, 5]]} for i in labeled]
    return files | {f"{clip}/coco.json": json.dumps({"images": images, "annotations": annotations}).encode()}


def with_masks(tmp_path):
    return {clip.name: [int(f.name) for f in clip.frames if f.gt] for clip in sequences(tmp_path / "out" / "mine")}


@pytest.mark.parametrize("dataset", ["folder", "coco"])
def test_a_clip_with_few_labels_gets_no_empty_masks(dataset, tmp_path):
    files = export(dataset, [0, 6]) | export(dataset, range(9), "dog")
    (part,) = prepare(dataset, files, "zip", tmp_path, "mine").parts
    assert with_masks(tmp_path) == {"cat": [0, 6], "dog": [*range(12)]}
    assert part.counts == FrameCounts(with_object=11, empty=3, without_mask=10)
    skipped, kept = part.shortfalls
    assert skipped.startswith("10 empty masks are left out") and skipped.endswith("add --keep-empty")
    assert kept.startswith("3 empty masks teach") and kept.endswith("add --skip-empty")


@pytest.mark.parametrize("dataset", ["folder", "coco"])
def test_existing_empty_masks_stay_until_the_user_skips_them(dataset, tmp_path):
    """Earlier releases wrote all empty masks."""
    files = export(dataset, [0, 6])
    assert not prepare(dataset, files, "zip", tmp_path, "mine", keep_empty=True).parts[0].shortfalls
    (warning,) = prepare(dataset, files, "zip", tmp_path, "mine").parts[0].shortfalls
    assert with_masks(tmp_path) == {"cat": [*range(12)]} and warning.endswith("add --skip-empty")
    (tmp_path / "out/mine/cat/GT/3.png").write_bytes(grey(values(255)))  # drawn by hand
    report = prepare(dataset, files, "zip", tmp_path, "mine", keep_empty=False)
    assert with_masks(tmp_path) == {"cat": [0, 3, 6]}
    assert "also holds 1 files" in report.notes[0]


def test_skipped_single_images_leave_no_file(tmp_path):
    for keep, count in ((True, 12), (False, 2)):
        prepare("folder", export("folder", [0, 6]), "zip", tmp_path, name="DUTS_train", keep_empty=keep)
        assert len(image_pairs(tmp_path / "out" / "DUTS_train")) == count


def test_skipping_deletes_nothing_in_a_dry_run_and_no_input(tmp_path):
    prepare("folder", export("folder", [0]), "zip", tmp_path, "mine", keep_empty=True)
    out, skip = tmp_path / "out", PrepareOptions(keep_empty=False)
    report = prepare_dataset("folder", [tmp_path / "in/mine.zip"], out, choices=skip, dry_run=True)
    assert report.parts[0].counts == FrameCounts(with_object=1, empty=0, without_mask=11)
    with pytest.raises(GsanetError, match="it is an input of this command"):
        prepare_dataset("folder", [out / "mine"], out, choices=skip)
    assert with_masks(tmp_path) == {"cat": [*range(12)]}


def test_skipping_all_masks_is_an_error(tmp_path):
    with pytest.raises(GsanetError, match=r"all 12 masks are empty, .*: label some frames"):
        prepare("folder", export("folder", []), "zip", tmp_path, keep_empty=False)
    assert not (tmp_path / "out").exists()
