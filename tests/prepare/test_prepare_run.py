"""Behavior of ``prepare`` for all datasets: resumed runs, dry runs, errors, and evaluation of the output."""

import zipfile
from pathlib import Path

import pytest
from downloads import as_folder, as_zip, davis, fbms, grey, photo, values

from gsanet.data.layout import sequences
from gsanet.evaluation import evaluate
from gsanet.evaluation.find_masks import find_truth
from gsanet.evaluation.protocols import protocol
from gsanet.prepare import DATASETS, PrepareOptions, prepare_dataset
from gsanet.utils.errors import GsanetError
from systems import native_paths


def snapshot(root: Path) -> dict[str, tuple[int, bytes]]:
    """Modification time and content of every file."""
    return {
        file.relative_to(root).as_posix(): (file.stat().st_mtime_ns, file.read_bytes())
        for file in sorted(root.rglob("*"))
        if file.is_file()
    }


@pytest.fixture
def archive(tmp_path: Path) -> Path:
    return as_zip(davis(), tmp_path / "DAVIS.zip")


def test_second_run_writes_only_missing_files(archive, tmp_path):
    out = tmp_path / "out"
    first = prepare_dataset("davis16", [archive], out)
    assert [(p.outcome.written, p.outcome.kept) for p in first.parts] == [(2, 0), (2, 0)]
    before = snapshot(out)
    deleted = ["DAVIS_train/RGB/bear_00001.jpg", "DAVIS_test/goat/GT/00000.png"]
    for name in deleted:
        (out / name).unlink()
    partial = out / "DAVIS_train" / "GT" / ".bear_00001.png.1-1.part"
    partial.write_bytes(b"half")
    second = prepare_dataset("davis16", [archive], out, jobs=1)
    assert [(p.outcome.written, p.outcome.kept) for p in second.parts] == [(1, 1), (1, 1)]
    after = snapshot(out)
    assert {name: data for name, (_, data) in after.items()} == {name: data for name, (_, data) in before.items()}
    assert [name for name in after if after[name] != before[name]] == sorted(deleted), "other files are unchanged"


def test_interrupted_run_resumes(archive, tmp_path):
    prepare_dataset("davis16", [archive], tmp_path / "whole")

    def stop(done, total):
        if done == 2:
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        prepare_dataset("davis16", [archive], tmp_path / "out", jobs=1, progress=stop)
    partial = snapshot(tmp_path / "out")
    assert len(partial) == 4 and not any(".part" in name for name in partial), "two complete images with masks"
    prepare_dataset("davis16", [archive], tmp_path / "out")
    after, complete = snapshot(tmp_path / "out"), snapshot(tmp_path / "whole")
    assert {name: data for name, (_, data) in after.items()} == {name: data for name, (_, data) in complete.items()}
    assert all(after[name] == partial[name] for name in partial)


def test_dry_run_reports_without_writing(archive, tmp_path):
    out = tmp_path / "out"
    report = prepare_dataset("davis16", [archive], out, dry_run=True)
    assert not out.exists()
    train, test = report.parts
    assert (train.sequences, train.frames, train.masks, train.to_write) == (1, 2, 2, 2)
    assert train.bytes_to_write == sum(len(photo(seed=i)) for i in (0, 1))
    assert test.outcome.written == 0
    prepare_dataset("davis16", [archive], out)
    (out / "DAVIS_train" / "GT" / "bear_00000.png").unlink()
    train = prepare_dataset("davis16", [archive], out, dry_run=True).parts[0]
    assert (train.to_write, train.bytes_to_write, train.outcome.kept) == (1, 0, 1)


def test_progress_counts_frames(archive, tmp_path):
    steps = []
    prepare_dataset("davis16", [archive], tmp_path / "out", progress=lambda *numbers: steps.append(numbers))
    assert steps == [(i, 4) for i in range(5)]


def test_wrong_data_set_is_one_error_with_a_suggestion(archive, tmp_path):
    with pytest.raises(GsanetError) as caught:
        prepare_dataset("fbms", [archive], tmp_path / "out")
    message = str(caught.value)
    assert "DAVIS.zip is not FBMS-59: expected FBMS_Trainingset.zip" in message and "\n" not in message
    assert "found DAVIS/Annotations/480p" in message and message.endswith("it looks like `gsanet prepare davis16`")
    assert not (tmp_path / "out").exists()


def test_folder_of_archives_is_an_error(archive, tmp_path):
    with pytest.raises(GsanetError, match=r"found DAVIS\.zip; archives inside are not opened: pass DAVIS\.zip itself"):
        prepare_dataset("davis16", [archive.parent], tmp_path.parent / "out")


@pytest.mark.parametrize("name", list(DATASETS))
def test_other_files_are_an_error_for_every_data_set(name, tmp_path):
    path = as_zip({"holiday/1.jpg": photo(), "holiday/notes.txt": b"sun"}, tmp_path / "holiday.zip")
    with pytest.raises(GsanetError, match=r"holiday\.zip is not .*: expected .*; found holiday$"):
        prepare_dataset(name, [path], tmp_path / "out")


@pytest.mark.parametrize("name", [name for name in DATASETS if name not in ("davis16", "davis17", "folder")])
def test_other_data_sets_refuse_davis(name, tmp_path):
    with pytest.raises(GsanetError, match=r"looks like `gsanet prepare davis1[67]`"):
        prepare_dataset(name, [as_zip(davis(2017), tmp_path / "x.zip")], tmp_path / "out")


def test_unknown_data_set_is_an_error(archive, tmp_path):
    with pytest.raises(GsanetError, match="unknown dataset 'davis': choose one of duts, davis16"):
        prepare_dataset("davis", [archive], tmp_path / "out")


def test_unreadable_images_are_skipped_and_reported(tmp_path):
    files = davis()
    files["DAVIS/JPEGImages/480p/bear/00000.jpg"] = b"no image"
    files["DAVIS/Annotations/480p/goat/00001.png"] = grey(values(255))[:40]
    report = prepare_dataset("davis16", [as_zip(files, tmp_path / "x.zip")], tmp_path / "out")
    assert [f.name for f in sequences(tmp_path / "out" / "DAVIS_train", need_gt=True)[0].frames] == ["bear_00001"]
    train, test = report.parts
    assert any("x/DAVIS/JPEGImages/480p/bear/00000.jpg cannot be read as an image" in line for line in train.missing)
    assert any("goat/00001.png cannot be read" in line for line in test.missing)
    assert (train.outcome.written, test.outcome.written) == (1, 1)


def test_no_readable_image_is_an_error(tmp_path):
    files = {name: data if name.endswith(".txt") else b"no image" for name, data in davis().items()}
    with pytest.raises(GsanetError, match=r"none of the 4 images could be read; the first: x/DAVIS/JPEGImages"):
        prepare_dataset("davis16", [as_zip(files, tmp_path / "x.zip")], tmp_path / "out")


def test_damaged_archive_member_is_skipped_and_reported(tmp_path):
    path = tmp_path / "x.zip"
    files = davis()
    with zipfile.ZipFile(path, "w", zipfile.ZIP_STORED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    data, image = path.read_bytes(), files["DAVIS/JPEGImages/480p/goat/00000.jpg"]
    path.write_bytes(data.replace(image, image[:-4] + b"oops"))
    report = prepare_dataset("davis16", [path], tmp_path / "out")
    assert any("goat/00000.jpg" in line for line in report.parts[1].missing)


def test_other_data_in_the_output_folder_are_an_error(archive, tmp_path):
    as_folder({"DAVIS_train/RGB/bear_00000.webp": b"small"}, tmp_path / "out")
    with pytest.raises(
        GsanetError, match=native_paths(r"DAVIS_train/RGB already has bear_00000\.webp.*choose another -o")
    ):
        prepare_dataset("davis16", [archive], tmp_path / "out")


def test_other_release_with_equal_names_is_an_error(archive, tmp_path):
    """DAVIS-2017 has new masks with the names of 2016. Full resolution has the names of 480p."""
    prepare_dataset("davis16", [as_zip(davis(2017), tmp_path / "DAVIS-2017.zip")], tmp_path / "out")
    with pytest.raises(
        GsanetError, match=native_paths(r"GT/bear_00000\.png exists already and differs.*choose another -o")
    ):
        prepare_dataset("davis16", [archive], tmp_path / "out")
    full_resolution = {
        name.replace("480p", "1080p"): photo(size=(24, 16)) if name.endswith(".jpg") else data
        for name, data in davis().items()
    }
    with pytest.raises(GsanetError, match=native_paths(r"RGB/bear_00000\.jpg exists already and differs")):
        prepare_dataset(
            "davis16", [as_zip(full_resolution, tmp_path / "x.zip")], tmp_path / "out", choices=PrepareOptions("full")
        )


def test_output_inside_the_input_is_an_error(tmp_path):
    folder = as_folder(davis(), tmp_path / "in")
    with pytest.raises(GsanetError, match="is inside the input"):
        prepare_dataset("davis16", [folder], folder / "out")


def test_unwritable_output_is_an_error(archive, tmp_path):
    (tmp_path / "file").write_bytes(b"")
    with pytest.raises(GsanetError, match="cannot make the folder"):
        prepare_dataset("davis16", [archive], tmp_path / "file" / "out")


def test_full_disk_is_an_error_before_writing(archive, tmp_path, monkeypatch):
    from collections import namedtuple

    usage = namedtuple("usage", "total used free")(1, 1, 0)
    monkeypatch.setattr("gsanet.prepare.write.shutil.disk_usage", lambda path: usage)
    with pytest.raises(GsanetError, match=r"MB free and .* MB are needed"):
        prepare_dataset("davis16", [archive], tmp_path / "out")
    assert not list((tmp_path / "out").iterdir())


def test_prepared_fbms_is_evaluated_on_annotated_frames(tmp_path):
    """FBMS annotates only some frames. A perfect prediction of all frames scores 1."""
    prepare_dataset("fbms", [as_zip(fbms(), tmp_path / "FBMS_Testset.zip")], tmp_path / "out")
    root = tmp_path / "out" / "FBMS_test"
    for sequence in sequences(root):
        (tmp_path / "pred" / sequence.name).mkdir(parents=True)
        for frame in sequence.frames:
            mask = frame.gt.read_bytes() if frame.gt else grey(values(0))
            (tmp_path / "pred" / sequence.name / f"{frame.name}.png").write_bytes(mask)
    result = evaluate(tmp_path / "pred", root, protocol_name="fbms").result
    assert {s.name: len(s.frames) for s in result.sequences} == {"camel01": 2, "marple7": 1, "tennis": 1}
    assert result.overall[result.headline] == pytest.approx(1)


def test_evaluation_finds_prepared_ground_truth(archive, tmp_path):
    prepare_dataset("davis16", [archive], tmp_path / "out")
    truth = find_truth(tmp_path / "out" / "DAVIS_test", protocol("davis16"))
    assert list(truth.sequences) == list(truth.rgb) == ["goat"]
    assert list(truth.sequences["goat"]) == ["00000", "00001"]
