"""``--resume`` with result folders of earlier releases, which ``make_results.py`` wrote."""

from __future__ import annotations

import json
import shutil
import sys
from pathlib import Path

import pytest
from make_results import COMMANDS

from gsanet.cli.main import main
from gsanet.results.resume.clip_jobs import plan_clips, skip_finished
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.find_clips import find_clips

FOLDERS = sorted(Path(__file__).parent.glob("*/results"))


@pytest.fixture(params=FOLDERS, ids=lambda folder: folder.parent.name)
def release(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A copy of a release's result folder. It is the working directory."""
    folder = Path(shutil.copytree(request.param, tmp_path / "results"))
    monkeypatch.chdir(folder)
    return folder


def contents(folder: Path) -> dict[Path, bytes]:
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def test_results_of_both_releases_exist():
    assert {"f62eafd", "6fc2cfd"} <= {folder.parent.name for folder in FOLDERS}


@pytest.mark.parametrize("out", COMMANDS)
@pytest.mark.fake_networks
def test_resume_keeps_all_finished_clips(release, out, monkeypatch, capsys):
    before = contents(Path(out))
    command = ["segment", *COMMANDS[out], "-o", out, "--save", "masks", "--model", "tiny.safetensors", "--resume"]
    monkeypatch.setattr(sys, "argv", ["gsanet", *command, "--device", "cpu"])
    with pytest.raises(SystemExit) as error:
        main()
    output = capsys.readouterr().out
    assert not error.value.code and output.count("finished already, kept") == len(list(Path(out).iterdir()))
    assert contents(Path(out)) == before


@pytest.mark.fake_networks
def test_resume_segments_missing_clips(release, monkeypatch, capsys):
    before = contents(Path("default/a"))
    command = ["segment", "a.mp4", "b.mp4", "-o", "default", "--save", "masks", "--model", "tiny.safetensors"]
    monkeypatch.setattr(sys, "argv", ["gsanet", *command, "--device", "cpu", "--resume"])
    with pytest.raises(SystemExit) as error:
        main()
    assert not error.value.code and "b.mp4: 4 frames" in capsys.readouterr().out
    assert contents(Path("default/a")) == before and len(list(Path("default/b/masks").iterdir())) == 4
    old, new = (json.loads(Path(f"default/{name}/summary.json").read_text()) for name in "ab")
    assert old.keys() - new.keys() <= {"backend"} and old["versions"].keys() <= new["versions"].keys()


@pytest.mark.parametrize(
    ("options", "message"),
    [({"size": 64}, "size none there, 64 now"), ({"quality": "fast"}, "quality balanced there, fast now")],
    ids=["size", "quality"],
)
@pytest.mark.fake_networks
def test_resume_with_other_settings_is_an_error(release, options, message):
    segmenter = Segmenter.from_pretrained("tiny.safetensors", device="cpu", **options)
    jobs = plan_clips(find_clips(["a.mp4", "b.mp4"]).clips, Path("default"), "resume")
    with pytest.raises(GsanetError, match=message):
        skip_finished(jobs[:1], segmenter, ("masks",))
    first, other = skip_finished(jobs, segmenter, ("masks",))
    assert message in str(first.error) and not first.finished
    assert other.error is None and not other.finished, "the other clip is segmented"
