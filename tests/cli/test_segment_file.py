"""``gsanet segment`` with a file as ``--out``."""

import json
from pathlib import Path

import pytest
from PIL import Image

from gsanet.video import VideoFile


@pytest.mark.fake_networks
def test_one_clip_in_one_file(gsanet, tiny_clip, tiny_weights, tmp_path):
    file = tmp_path / "new" / "holiday.mp4"
    code, out, err = gsanet("segment", tiny_clip, "-o", file, "--model", tiny_weights, "--end", 0.5, "--no-clean")
    assert (code, out) == (0, f"{file}\n"), err
    assert VideoFile(file).length == 6 and [path.name for path in file.parent.iterdir()] == ["holiday.mp4"]
    code, _, err = gsanet("segment", tiny_clip, "-o", file)
    assert (code, err) == (1, f"gsanet: {file} exists already: --overwrite replaces existing files\n")


@pytest.mark.fake_networks
def test_one_file_per_clip(gsanet, tiny_clip, tiny_weights, tmp_path):
    for name in ("beach.mp4", "Wald & Wiese.mp4"):
        (tmp_path / name).write_bytes(tiny_clip.read_bytes())
    (tmp_path / "bad.mp4").write_bytes(b"no video" * 100)
    arguments = ("segment", tmp_path / "*.mp4", "-o", tmp_path / "out" / "{name}.mp4", "--model", tiny_weights)
    code, out, err = gsanet(*arguments, "--end", 0.2)
    assert code == 1 and "1 of 3 clips failed" in err and "bad.mp4" in err
    files = [tmp_path / "out" / name for name in ("beach.mp4", "Wald & Wiese.mp4")]
    assert sorted(out.splitlines()) == sorted(map(str, files)) == sorted(map(str, (tmp_path / "out").iterdir()))
    code, _, err = gsanet(*arguments)
    assert code == 1 and "exist already" in err
    code, _, err = gsanet(*arguments, "nothing_*.mp4", "--overwrite", "--end", 0.2)
    assert code == 1 and "2 of 4 clips failed" in err


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--preview"], "--preview needs a folder as --out, and new.webm is a file"),
        (["--save", "coco"], "new.webm can show one of cutout, overlay, composite, masks, matte, not coco"),
        (["again.mp4"], "new.webm is one file, and there are 2 clips: use -o '{name}.webm', or a folder"),
    ],
)
def test_options_that_need_a_folder(gsanet, tiny_clip, tmp_path, monkeypatch, arguments, message):
    monkeypatch.chdir(tmp_path)
    for name in ("clip.mp4", "again.mp4"):
        Path(name).write_bytes(tiny_clip.read_bytes())
    code, _, err = gsanet("segment", "clip.mp4", "-o", "new.webm", *arguments)
    assert code == 1 and err.startswith(f"gsanet: {message}")


@pytest.mark.parametrize("name", ["cutout.avi", "cutout.WMV", "cutout.heic"])
def test_formats_that_cannot_be_written(gsanet, tiny_clip, tmp_path, name):
    code, _, err = gsanet("segment", tiny_clip, "-o", tmp_path / name)
    assert code == 1 and f"cannot write {tmp_path / name}: end its name with .webm, .webp" in err
    assert not any(tmp_path.iterdir())


@pytest.mark.fake_networks
def test_edits_reach_files_and_folders(gsanet, short_clip, tiny_weights, tmp_path):
    options = ("--model", tiny_weights, "--end", 0.5, "--grow", 200, "--feather", 1.5, "--invert", "--crop")
    code, out, err = gsanet("segment", short_clip, "-o", tmp_path / "p{id}.mp4", "--save", "matte", *options)
    assert code == 0 and sorted(out.splitlines()) == sorted(map(str, tmp_path.glob("p[0-9]*.mp4"))), err
    assert not next(iter(VideoFile(tmp_path / "p1.mp4"))).image.any(), "the grown subject covers the frame"
    assert gsanet("segment", short_clip, "-o", tmp_path, "--save", "matte,panel", *options)[0] == 0
    edits = json.loads((tmp_path / "short" / "summary.json").read_text())["edits"]
    assert edits == {"grow": 200, "feather": 1.5, "invert": True, "crop": True}


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["out", "--invert"], "invert changes only cut-outs, mattes and composites: save one of alpha,"),
        (["out{id}"], "{id} needs a local file as --out"),
        (["a.mov", "--grow", 999], "grow should be less than or equal to 200, got 999"),
    ],
)
def test_wrong_edits_and_placeholders(gsanet, short_clip, tmp_path, monkeypatch, arguments, message):
    monkeypatch.chdir(tmp_path)
    code, _, err = gsanet("segment", short_clip, "-o", *arguments)
    assert code == 1 and message in err and err.count("\n") == 1 and not any(tmp_path.iterdir())


@pytest.mark.fake_networks
def test_numbered_photos_get_an_image_each(gsanet, tiny_frames, tmp_path):
    (tmp_path / "shoot").mkdir()
    for number in (1, 2, 3):
        Image.fromarray(tiny_frames[number]).save(tmp_path / "shoot" / f"{number}.jpg")
    code, _, err = gsanet("segment", tmp_path / "shoot", "-o", tmp_path / "cut" / "{name}.png")
    assert code == 0 and sorted(path.name for path in (tmp_path / "cut").iterdir()) == ["1.png", "2.png", "3.png"], err


@pytest.mark.fake_networks
def test_a_piped_photo_gives_an_image_and_a_piped_video_is_refused(
    gsanet, tiny_frames, tiny_clip, tmp_path, monkeypatch, caplog
):
    exif = Image.Exif()
    exif[0x0112] = 6
    Image.fromarray(tiny_frames[0]).save(tmp_path / "photo.jpg", exif=exif)
    for source, expected in ((tiny_clip, 1), (tmp_path / "photo.jpg", 0)):
        with source.open("rb") as stdin:
            monkeypatch.setattr("sys.stdin", stdin)
            code, _, err = gsanet("segment", "-", "-o", tmp_path / "cut.png")
        assert code == expected == ("has more frames" in err) != (tmp_path / "cut.png").exists(), err
    with Image.open(tmp_path / "cut.png") as image:
        assert (image.mode, image.size) == ("RGBA", (64, 96))
    assert "frame rate" not in caplog.text


@pytest.mark.parametrize(
    ("out", "message"),
    [
        (["-o", "-"], "-o cannot be standard output"),
        (["--out=-"], "--out cannot be standard output"),
        (["-o", "frames/%04d.png"], "-o FOLDER --save cutout"),
    ],
)
@pytest.mark.fake_networks
def test_outputs_of_ffmpeg_are_refused_with_advice(gsanet, tiny_clip, tmp_path, monkeypatch, out, message):
    monkeypatch.chdir(tmp_path)
    code, _, err = gsanet("segment", tiny_clip, *out)
    assert code == 1 and message in err and not any(tmp_path.iterdir())
