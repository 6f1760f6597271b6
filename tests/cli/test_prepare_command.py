"""``gsanet prepare`` on the command line."""

import io
import json
import os
import sys
import zipfile

import numpy as np
import pytest
from PIL import Image

from gsanet.cli.main import main
from gsanet.data.layout import sequences
from systems import QUOTE


@pytest.fixture
def archive(tmp_path):
    """A tiny DAVIS-2016 with two sequences of three frames. Its lists name a third sequence."""
    path = tmp_path / "DAVIS-data.zip"
    with zipfile.ZipFile(path, "w") as file:
        for sequence in ("bear", "goat"):
            for i in range(3):
                for kind, suffix, mode in (("JPEGImages", "jpg", "RGB"), ("Annotations", "png", "L")):
                    pixels = np.full((8, 12, 3)[: 3 if mode == "RGB" else 2], 255 * (i % 2), np.uint8)
                    buffer = io.BytesIO()
                    Image.fromarray(pixels).save(buffer, format="JPEG" if suffix == "jpg" else "PNG")
                    file.writestr(f"DAVIS/{kind}/480p/{sequence}/{i:05d}.{suffix}", buffer.getvalue())
        file.writestr(
            "DAVIS/ImageSets/480p/train.txt", "/JPEGImages/480p/bear/00000.jpg /Annotations/480p/bear/00000.png"
        )
        file.writestr("DAVIS/ImageSets/480p/val.txt", "goat\ncamel\n")
    return path


def test_zip_becomes_sequences(gsanet, archive, tmp_path):
    folder = tmp_path / "my data"
    code, out, err = gsanet("prepare", "davis16", archive, "-o", folder, "--json", tmp_path / "r.json")
    assert code == 0, err
    (goat,) = sequences(folder / "DAVIS_test", need_gt=True)
    assert (goat.name, [frame.name for frame in goat.frames]) == ("goat", ["00000", "00001", "00002"])
    assert [s.name for s in sequences(folder / "DAVIS_train", need_gt=True)] == ["bear"]
    rows = [line.split() for line in out.splitlines()[:3]]
    assert rows[0] == ["sequences", "frames", "masks", "written", "kept", "empty", "resized"]
    assert rows[2] == ["DAVIS_test", "1", "3", "3", "3", "0", "2", "0"]
    assert f"gsanet score lite --data {QUOTE}{folder / 'DAVIS_test'}{QUOTE} --protocol davis16" in out
    assert "warning: DAVIS_test: 1 missing: sequence camel" in err
    assert "warning: DAVIS_train: 1 sequences, published are 30" in err
    report = json.loads((tmp_path / "r.json").read_text())
    assert report["parts"][1]["missing"] == ["sequence camel"]
    assert report["parts"][1]["outcome"]["empty"] == ["goat/00000", "goat/00002"]


def test_a_folder_without_frames_is_not_called_ready(gsanet, archive, tmp_path):
    with zipfile.ZipFile(archive) as whole, zipfile.ZipFile(tmp_path / "val.zip", "w") as val:
        for name in (name for name in whole.namelist() if "/bear/" not in name):
            val.writestr(name, whole.read(name))
    code, out, _ = gsanet("prepare", "davis16", tmp_path / "val.zip", "-o", tmp_path / "data")
    assert code == 0 and f"ready: {tmp_path / 'data' / 'DAVIS_test'}" in out.splitlines()


def test_dry_run_writes_nothing_and_a_second_run_keeps_files(gsanet, archive, tmp_path):
    command = ("prepare", "davis16", archive, "-o", tmp_path / "data")
    code, out, _ = gsanet(*command, "--dry-run")
    assert code == 0 and "dry run: nothing was written" in out and not (tmp_path / "data").exists()
    assert gsanet(*command, "--jobs", 1)[0] == 0
    code, out, _ = gsanet(*command)
    assert code == 0 and out.splitlines()[1].split()[4:] == ["0", "3", "0", "0"]


def test_mistakes_are_one_line(gsanet, archive, tmp_path):
    archive.write_bytes(archive.read_bytes()[:2000])
    for args in (("davis16", archive), ("duts", tmp_path / "gone.zip"), ("nothing", archive)):
        code, _, err = gsanet("prepare", *args, "-o", tmp_path / "data")
        assert code == 1 and err.startswith("gsanet: ") and err.count("\n") == 1, err
    assert not (tmp_path / "data").exists()


@pytest.mark.skipif(sys.platform != "linux", reason="other systems allow only Unicode file names")
@pytest.mark.parametrize(
    ("name", "encoding", "printed"),
    [(b"B\xe4r", "utf-8", b"B\xe4r"), ("медведь".encode(), "cp1252", rb"\u043c\u0435\u0434\u0432\u0435\u0434\u044c")],
)
def test_names_that_stdout_cannot_encode(name, encoding, printed, tmp_path, monkeypatch):
    folder = tmp_path / os.fsdecode(name)
    for kind in ("RGB", "GT"):
        (folder / kind).mkdir(parents=True)
        Image.new("L", (12, 8), 255).save(folder / kind / "0.png")
    stdout = io.TextIOWrapper(io.BytesIO(), encoding)
    monkeypatch.setattr(sys, "stdout", stdout)
    command = ["gsanet", "prepare", "folder", str(folder), "-o", str(tmp_path / "data"), "--dry-run"]
    monkeypatch.setattr(sys, "argv", command)
    with pytest.raises(SystemExit) as caught:
        main()
    assert not caught.value.code
    stdout.flush()
    assert printed in stdout.buffer.getvalue()


def test_own_clips_get_counts_a_preview_and_a_choice_for_empty_masks(gsanet, tmp_path):
    for kind in ("RGB", "GT"):
        (tmp_path / "cat" / kind).mkdir(parents=True)
    for i in range(6):
        Image.new("RGB", (12, 8), "gray").save(tmp_path / f"cat/RGB/{i}.png")
    for i in range(4):
        Image.fromarray(np.eye(8, 12, dtype=bool) & (i == 0)).save(tmp_path / f"cat/GT/{i}.png")
    command = ("prepare", "folder", tmp_path / "cat", "-o", tmp_path / "data", "--json", tmp_path / "r.json")
    code, _, err = gsanet(*command)
    assert code == 1 and "--skip-empty" in err and "--keep-empty" in err and not (tmp_path / "data").exists()
    for options, counts in (
        (["--skip-empty", "--dry-run"], "0 an empty mask, 5 none"),
        (["--keep-empty"], "3 an empty mask, 2 none"),
        (["--skip-empty"], "0 an empty mask, 5 none"),
    ):
        code, out, err = gsanet(*command, *options)
        assert code == 0 and f"cat: 1 frames have a mask, {counts}" in out.splitlines()
        assert "warning" not in err
        preview = tmp_path / "data" / "cat-preview.jpg"
        assert (f"check the masks in {preview}" in out) == preview.is_file() == ("--dry-run" not in options)
    (part,) = json.loads((tmp_path / "r.json").read_text())["parts"]
    assert part["counts"] == {"with_object": 1, "empty": 0, "without_mask": 5}
