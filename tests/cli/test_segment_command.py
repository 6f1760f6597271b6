"""``gsanet segment`` and ``gsanet demo`` on the command line."""

import json
import re
import shutil
from pathlib import Path

import numpy as np
import pytest

from gsanet.video.images.io import read_mask, write_rgb

pytestmark = pytest.mark.fake_networks


def file_names(folder):
    return sorted(path.name for path in folder.iterdir())


def errors(stderr):
    return [line for line in stderr.splitlines() if line.startswith("gsanet: ")]


def test_results_and_a_second_run(gsanet, short_clip, tiny_weights, tmp_path, monkeypatch):
    command = ("segment", short_clip, "-o", tmp_path / "out", "--model", tiny_weights)
    code, out, err = gsanet(*command, "--batch", 3)
    assert code == 0, err
    folder = tmp_path / "out" / "short"
    assert re.fullmatch(r".*short\.mp4: 4 frames in [\d.]+ s \([\d.]+ per second\) -> .*short\n", out)
    assert str(folder) in out
    assert file_names(folder) == ["masks", "overlay.mp4", "summary.json"]
    assert read_mask(folder / "masks" / "00003.png").shape == (64, 96)
    assert "4/4" in err

    code, out, _ = gsanet(*command, "--resume")
    assert code == 0 and "finished already, kept in" in out

    # Mistakes in the paths are reported before the model is loaded.
    monkeypatch.setattr(
        "gsanet.segment.segmenter.Segmenter.from_pretrained", lambda *_, **__: pytest.fail("model loaded")
    )
    code, out, err = gsanet(*command)
    assert (code, out) == (1, "")
    assert re.fullmatch(r"gsanet: .*short exists already: --resume keeps .*\n", err)
    assert "no such file" in gsanet("segment", tmp_path / "gone.mp4", "-o", tmp_path)[2]


def test_paths_as_people_type_them(gsanet, short_clip, tiny_weights, tmp_path, monkeypatch):
    """Shells do not replace the ~ after an option. On macOS, file names have umlauts of two characters."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("USERPROFILE", str(tmp_path))
    shutil.copy(short_clip, "-Mu\u0308ller.mp4")
    for number, clip in enumerate(("-M\u00fcller.mp4", "'~/-M\u00fcller.mp4'")):  # quotes as from cmd.exe
        code, _, err = gsanet("segment", clip, f"--out=~/{number}", "--model", tiny_weights, "--end", 0.1)
        assert code == 0, err
        assert len(list(tmp_path.glob(f"{number}/*/masks"))) == 1


def test_options_reach_the_segmenter(gsanet, short_clip, tiny_weights, tmp_path):
    command = ("segment", short_clip, "-o", tmp_path, "--model", tiny_weights, "--save", "masks", "--end", 0.5)
    options = ("--threshold", 0.6, "--quality", "best", "--scales", "0.75,1", "--size", 128, "--precision", "float32")
    code, _, err = gsanet(*command, *options)
    assert code == 0, err
    summary = json.loads((tmp_path / "short" / "summary.json").read_text())
    assert summary["precision"] == "float32"
    assert summary["options"] == {
        "size": 128,
        "flow": "dis-sharp",
        "flow_weights": None,
        "flow_size": 448,
        "online": False,
        "flip": False,
        "scales": [0.75, 1.0],
        "smooth": True,
        "clean": True,
        "backdrop": "auto",
        "flow_directions": "forward",
        "keyframes": True,
        "keyframe_interval": 8,
        "keyframe_overlap": 0.87,
        "refine": "lite",
        "refine_size": 476,
        "threshold": 0.6,
    }
    options = ("--overwrite", "--online", "--flow", "none", "--keyframes")
    code, _, err = gsanet(*command, *options, "--keyframe-interval", 6, "--keyframe-overlap", 0.5)
    assert code == 0, err
    summary = json.loads((tmp_path / "short" / "summary.json").read_text())
    expected = {"online": True, "flow": "none", "keyframes": True}
    expected |= {"keyframe_interval": 6, "keyframe_overlap": 0.5}
    assert expected.items() <= summary["options"].items()


def test_flow_weights_that_are_missing_or_not_needed(gsanet, short_clip, tiny_weights, tmp_path):
    command = ("segment", short_clip, "-o", tmp_path / "out", "--model", tiny_weights)
    command += ("--flow-weights", tmp_path / "gone.pth")
    code, _, err = gsanet(*command, "--flow", "raft-small")
    assert code == 1 and re.fullmatch(r"gsanet: no such file of weights: .*gone\.pth.*", err.splitlines()[-1])
    code, _, err = gsanet(*command)
    message = "flow by dis-sharp takes no weights: that is for raft-small and raft-large"
    assert (code, err) == (1, f"gsanet: {message}\n")


def test_a_bad_clip_does_not_stop_the_others(gsanet, tiny_weights, tiny_frames, tmp_path):
    clips = tmp_path / "clips"
    for name in ("a", "c"):
        (clips / name).mkdir(parents=True)
        for index in range(2):
            write_rgb(clips / name / f"{index}.png", tiny_frames[index])
    (clips / "b.mp4").write_bytes(np.random.default_rng(0).bytes(3000))
    code, out, err = gsanet("segment", clips / "*", "-o", tmp_path / "out", "--model", tiny_weights, "--save", "masks")
    assert code == 1
    assert [line.split(":")[0] for line in out.splitlines()] == [str(clips / "a"), str(clips / "c")]
    reason, count = errors(err)
    assert "b.mp4 cannot be read as a video" in reason
    assert count == f"gsanet: 1 of 3 clips failed: {clips / 'b.mp4'}"
    assert file_names(tmp_path / "out") == ["a", "c"]
    assert "Traceback" not in err


def test_repeated_lists_add_up(gsanet, short_clip, tiny_weights, tmp_path):
    options = ("--save", "masks", "--save=ids", "--object", 1, "--object", 2, "--model", tiny_weights, "--end", 0.2)
    code, _, err = gsanet("segment", "-o", tmp_path, *options, "--", short_clip)
    assert code == 0, err
    (folder,) = tmp_path.iterdir()
    assert (folder / "masks").is_dir() and (folder / "ids").is_dir()
    assert json.loads((folder / "summary.json").read_text())["options"]["object"] == "1,2"


def test_a_background_adds_the_composite(gsanet, short_clip, tiny_weights, tmp_path):
    options = ("--model", tiny_weights, "--end", 0.2, "--background", "blur")
    code, _, err = gsanet("segment", short_clip, "-o", tmp_path, *options)
    assert code == 0, err
    assert file_names(tmp_path / short_clip.stem) == ["composite.mp4", "masks", "overlay.mp4", "summary.json"]


def test_mistakes_are_one_line(gsanet, tiny_weights, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("x.mp4").touch()
    Path("file").write_text("in the way")
    for args, message in (
        ("gone.mp4", "no such file or folder: gone.mp4"),
        ("no*.mp4", r"nothing matches no\*.mp4"),
        ("gone.mp4 no*.mp4", r"no such file or folder: gone\.mp4; nothing matches no\*\.mp4"),
        ("x.mp4 --save mask", "--save must be masks, .* or panel_video, or several .*, not 'mask'"),
        ("x.mp4 --scales 1;2", "--scales must be numbers"),
        ("x.mp4 --device tpu9", "device 'tpu9' cannot be used"),
        ("x.mp4 --precision int4", "--precision must be auto, .*, not 'int4'"),
        ("x.mp4 --quality bset", "--quality must be fast, balanced, best or plain, not 'bset'"),
        ("x.mp4 --runtime tensorrt", "--runtime must be auto, torch or onnx, not 'tensorrt'"),
        ("x.mp4 --resume --overwrite", "exclude each other"),
        ("x.mp4 --truth GT", "--truth needs `--save panel`"),
        ("x.mp4 --model gone.safetensors", "no weights 'gone.safetensors'"),
        ("x.mp4 --start 1m", r"a time is in seconds \(12\.5\) .*, not '1m'"),
        ("x.mp4 --start 5 --end 0:05", r"the end \(5 s\) must come after the start \(5 s\)"),
        ("x.mp4 --end 5 --duration 5", "--end and --duration exclude each other"),
        ("x.mp4 -o file", "cannot make the folder"),
    ):
        code, out, err = gsanet("segment", "-o", "out", "--model", tiny_weights, *args.split())
        assert (code, out) == (1, ""), args
        assert re.fullmatch(rf"gsanet: .*{message}.*\n", err), f"{args}: {err}"
        assert not Path("out").exists(), args


def test_demo_prints_where_its_results_are(gsanet, short_clip, tiny_weights, tmp_path, monkeypatch):
    monkeypatch.setattr("gsanet.video.sample_clip.sample_clip", lambda: short_clip)
    for _ in range(2):  # the second run replaces the results of the first
        code, out, err = gsanet("demo", "-o", tmp_path, "--model", tiny_weights)
        assert code == 0, err
    paths = [Path(line.split()[-1]) for line in out.splitlines()[1:]]
    assert [path.name for path in paths] == ["overlay.mp4", "masks", "panel", "composite.mp4"]
    assert all(path.exists() for path in paths)


def test_demo_keeps_the_results_of_another_clip(gsanet, short_clip, tiny_weights, tmp_path):
    options = ("-o", tmp_path, "--model", tiny_weights)
    assert gsanet("segment", shutil.copy(short_clip, tmp_path / "bunny.mp4"), *options)[0] == 0
    code, _, err = gsanet("demo", *options)
    assert code == 1 and "results of another clip" in err and not (tmp_path / "bunny" / "panel").exists()


def test_other_files_are_skipped_and_missing_clips_reported(gsanet, short_clip, tiny_weights, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("day").mkdir()
    for name in ("DJI_1.mp4", "DJI_2.mp4"):
        shutil.copy(short_clip, f"day/{name}")
    Path("day/DJI_1.srt").write_text("1\n00:00:00,000 --> 00:00:01,000\nhigh\n")
    command = ("segment", "-o", "out", "--model", tiny_weights, "--save", "masks")
    code, out, err = gsanet(*command, "day/*")
    assert code == 0, err
    assert [line.split(":")[0] for line in out.splitlines()] == ["day/DJI_1.mp4", "day/DJI_2.mp4"]
    assert "gsanet: skipped day/DJI_1.srt: not a video (.srt)\n" in err
    code, out, err = gsanet(*command, "gone*", "day", "gone.mp4", "--resume")
    assert code == 1 and out.count("finished already") == 2
    assert errors(err) == [  # at the start and again at the end
        "gsanet: nothing matches gone*",
        "gsanet: no such file or folder: gone.mp4",
        "gsanet: 2 of 4 clips failed: nothing matches gone*, no such file or folder: gone.mp4",
    ]


def test_numbered_images_are_one_clip_or_single_images(gsanet, tiny_frames, tiny_weights, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("f").mkdir()
    for i in range(3):
        write_rgb(Path(f"f/{i:04d}.png"), tiny_frames[i])
    options = ("--model", tiny_weights, "--save", "masks")
    for pattern, folder in (("f/*.png", "a"), ("f/%04d.png", "b")):
        code, out, err = gsanet("segment", pattern, "-o", folder, *options)
        assert code == 0 and "3 frames in" in out, err
        assert file_names(Path(folder)) == ["f"]
    code, out, err = gsanet("segment", "f/*.png", "-o", "c", *options, "--each")
    assert code == 0 and out.count("1 frame in") == 3, err
    assert file_names(Path("c")) == ["0000", "0001", "0002"]


def test_a_part_of_a_clip(gsanet, tiny_clip, tiny_weights, tmp_path):
    part = ("--start", "0:00.25", "--duration", "0.5", "--every", 2)
    code, _, err = gsanet("segment", tiny_clip, "-o", tmp_path, "--model", tiny_weights, "--save", "masks", *part)
    assert code == 0, err
    assert file_names(tmp_path / "tiny" / "masks") == ["00003.png", "00005.png", "00007.png"]
