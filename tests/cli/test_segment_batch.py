"""``gsanet segment`` for many clips."""

import json
import re
from pathlib import Path

import pytest

from gsanet.cli.progress import table
from gsanet.video.images.io import write_rgb
from gsanet.workers.report import BatchReport, ClipReport
from systems import native_paths

SMALL = ("--size", 64, "--flow-size", 64, "--save", "masks")


@pytest.fixture
def clips(tiny_frames, tmp_path):
    """Three clips of two frames, and a file that is not a video."""
    for name in ("a", "b", "c"):
        (tmp_path / "clips" / name).mkdir(parents=True)
        for index in range(2):
            write_rgb(tmp_path / "clips" / name / f"{index}.png", tiny_frames[index])
    (tmp_path / "clips" / "d.mp4").write_bytes(b"no video" * 100)
    return tmp_path / "clips"


@pytest.mark.process
@pytest.mark.fake_networks
def test_report_and_table_list_failed_clips(gsanet, clips, tmp_path):
    report = tmp_path / "reports" / "batch.json"
    code, out, err = gsanet("segment", clips / "*", "-o", tmp_path / "out", *SMALL, "--report", report)
    assert code == 1
    assert [line.split(":")[0] for line in out.splitlines()] == [str(clips / name) for name in ("a", "b", "c")]
    assert re.search(r"^ +3  segmented\n +1  failed\n +4  clips in [\d.]+ s, 6 frames, [\d.]+ per second$", err, re.M)
    assert re.search(r"^failed    .*d\.mp4 cannot be read as a video", err, re.M)
    contents = json.loads(report.read_text())
    assert contents["counts"] == {"done": 3, "kept": 0, "failed": 1, "stopped": 0}
    assert (contents["engine"], contents["workers"], contents["frames"]) == ("local", 1, 6)
    by_name = {Path(clip["clip"]).name: clip for clip in contents["clips"]}
    assert by_name["a"]["folder"] == str(tmp_path / "out" / "a") and by_name["a"]["frames"] == 2
    assert "cannot be read as a video" in by_name["d.mp4"]["error"]

    code, out, err = gsanet("segment", clips / "[abc]", "-o", tmp_path / "out", *SMALL, "--resume", "--report", report)
    assert code == 0 and json.loads(report.read_text())["counts"]["kept"] == 3
    assert out.count("finished already, kept in") == 3


@pytest.mark.process
@pytest.mark.fake_networks
def test_report_lists_missing_clips(gsanet, clips, tmp_path):
    report = tmp_path / "batch.json"
    sources = (clips / "a", clips / "gone.mp4")
    code, _, err = gsanet("segment", *sources, "-o", tmp_path / "out", *SMALL, "--report", report)
    assert code == 1 and "1 of 2 clips failed" in err
    contents = json.loads(report.read_text())
    assert contents["counts"]["done"] == 1
    assert len(contents["missing"]) == 1 and "gone.mp4" in contents["missing"][0]


@pytest.mark.process
@pytest.mark.fake_networks
def test_shards_share_the_clips(gsanet, clips, tmp_path):
    segmented = []
    for i in (1, 2, 3, 4):
        code, out, err = gsanet("segment", clips / "[abc]", "-o", tmp_path / "out", *SMALL, "--shard", f"{i}/4")
        assert code == 0, err
        segmented.append([line.split(":")[0] for line in out.splitlines()])
    assert segmented == [[str(clips / name)] for name in ("a", "b", "c")] + [[]]
    assert err == "no clips for this shard\n", "an empty shard is no error"
    report = tmp_path / "4.json"
    gsanet("segment", clips / "[abc]", "-o", tmp_path / "out", *SMALL, "--shard", "4/4", "--report", report)
    assert json.loads(report.read_text())["clips"] == []


@pytest.mark.process
def test_several_processes_write_the_same_masks(gsanet, clips, tmp_path):
    report = tmp_path / "batch.json"
    base = ("segment", clips / "*", *SMALL)
    code, out, err = gsanet(*base, "-o", tmp_path / "two", "--jobs", 2, "--report", report)
    assert code == 1
    assert sorted(line.split(":")[0] for line in out.splitlines()) == [str(clips / name) for name in ("a", "b", "c")]
    assert err.splitlines()[-1] == f"gsanet: 1 of 4 clips failed: {clips / 'd.mp4'}"
    assert json.loads(report.read_text())["workers"] == 2
    assert gsanet(*base, "-o", tmp_path / "one")[0] == 1
    for mask in sorted((tmp_path / "one").rglob("*.png")):
        assert mask.read_bytes() == (tmp_path / "two" / mask.relative_to(tmp_path / "one")).read_bytes()
    assert sorted(path.name for path in (tmp_path / "two").iterdir()) == ["a", "b", "c"]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--jobs", "0"], "--jobs must be auto or a number of at least 1, not '0'"),
        (["--jobs", "many"], "--jobs must be auto or a number of at least 1, not 'many'"),
        (["--shard", "5/4"], "a shard is written i/n, .*; got '5/4'"),
        (["--address", "auto"], "--address needs --engine ray"),
        (["--engine", "spark"], "--engine must be local or ray, not 'spark'"),
        (["-o", "memory://x"], "results at memory://x are lost when the command ends: choose another --out"),
        (["--report", "s3://b/r.json"], native_paths("cannot write s3:/b/r.json: it must be a file on this machine")),
        (["-o", "s3://b/x", "--preview"], "--preview needs a local folder as --out, and s3://b/x is not one"),
    ],
)
def test_mistakes_are_one_line(gsanet, clips, tmp_path, arguments, message):
    code, out, err = gsanet("segment", clips / "a", "-o", tmp_path / "out", *arguments)
    assert (code, out) == (1, "") and re.fullmatch(f"gsanet: {message}\n", err), err
    assert not (tmp_path / "out").exists()


def test_stdin_needs_a_single_process(gsanet, clips, tmp_path):
    code, out, err = gsanet("segment", "-", clips / "a", "-o", tmp_path / "out", "--jobs", 2)
    assert (code, out) == (1, "")
    assert err == "gsanet: stdin needs a local folder as --out, without --jobs and --engine\n"


def test_table_lists_only_the_first_failed_clips():
    outcomes = [ClipReport(f"{i}.mp4", f"out/{i}", "failed", error=f"{i}.mp4 is no video") for i in range(3000)]
    lines = table(BatchReport(outcomes, seconds=3725.0))
    assert lines[:2] == ["   3000  failed", "   3000  clips in 1:02:05"]
    assert len(lines) == 23 and lines[-1] == "failed    2980 more, in the report (--report FILE)"
