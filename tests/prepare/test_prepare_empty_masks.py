"""Empty masks of user datasets: frames without an object, or frames that nobody has labeled."""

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
@pytest.mark.parametrize("count", [2, 8, 11])
def test_the_user_must_say_what_empty_masks_mean(dataset, count, tmp_path):
    files = export(dataset, range(count)) | export(dataset, range(12), "dog")
    with pytest.raises(GsanetError, match=rf"^{12 - count} of 24 masks are empty, .* --skip-empty .* --keep-empty"):
        prepare(dataset, files, "zip", tmp_path, "mine")
    assert not (tmp_path / "out").exists()
    (part,) = prepare(dataset, files, "zip", tmp_path, "mine", keep_empty=False).parts
    assert with_masks(tmp_path) == {"cat": [*range(count)], "dog": [*range(12)]}
    assert part.counts == FrameCounts(with_object=12 + count, empty=0, without_mask=12 - count)


@pytest.mark.parametrize("dataset", ["folder", "coco"])
def test_empty_masks_of_gsanet_have_no_object(dataset, tmp_path):
    files = export(dataset, [0, 6]) | {"cat/summary.json": b"{}"}
    (part,) = prepare(dataset, files, "zip", tmp_path, "mine").parts
    assert part.counts == FrameCounts(with_object=2, empty=10, without_mask=0)


@pytest.mark.parametrize("dataset", ["folder", "coco"])
def test_existing_empty_masks_stay_until_the_user_skips_them(dataset, tmp_path):
    """Earlier releases wrote all empty masks."""
    files = export(dataset, [0, 6])
    assert not prepare(dataset, files, "zip", tmp_path, "mine", keep_empty=True).parts[0].shortfalls
    with pytest.raises(GsanetError, match="add --skip-empty"):
        prepare(dataset, files, "zip", tmp_path, "mine")
    assert with_masks(tmp_path) == {"cat": [*range(12)]}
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


@pytest.mark.parametrize("keep", [None, False])
def test_only_empty_masks_are_an_error(keep, tmp_path):
    with pytest.raises(GsanetError, match=r"all 12 masks are empty, .*: label some frames"):
        prepare("folder", export("folder", []), "zip", tmp_path, keep_empty=keep)
    assert not (tmp_path / "out").exists()
