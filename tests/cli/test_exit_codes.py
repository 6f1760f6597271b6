"""The exit code and the last line say how a command has ended."""

import errno
import json
from fractions import Fraction
from unittest.mock import Mock

import numpy as np
import pytest

from gsanet.video import VideoWriter

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def gray(tmp_path):
    with VideoWriter(tmp_path / "gray.mp4", Fraction(4)) as writer:
        for _ in range(3):
            writer.write(np.full((64, 96, 3), 128, np.uint8))
    return tmp_path / "gray.mp4"


@pytest.mark.parametrize(("out", "written"), [("out", "out/{}/summary.json"), ("{name}.webm", "{}.webm")])
def test_a_clip_without_an_object_is_no_error(gsanet, gray, short_clip, tmp_path, caplog, out, written):
    assert gsanet("segment", gray, short_clip, "-o", tmp_path / out)[0] == 0
    assert "gray.mp4: no object found in any frame" in caplog.text
    assert all((tmp_path / written.format(name)).exists() for name in ("gray", "short"))


def test_the_report_names_the_clips_without_an_object(gsanet, gray, short_clip, tmp_path):
    report = tmp_path / "report.json"
    assert gsanet("segment", gray, short_clip, "missing.mp4", "-o", tmp_path / "out", "--report", report)[0] == 1
    clips = json.loads(report.read_text())["clips"]
    assert [(clip["state"], clip["empty"]) for clip in clips] == [("done", True), ("done", False)]


@pytest.mark.parametrize(
    ("error", "options", "line"),
    [
        (MemoryError(), ("--resolution", "16384x16384"), "out of memory: use a smaller --resolution"),
        (MemoryError(), (), "out of memory: use smaller frames, a smaller --size or fewer --jobs"),
        (OSError(errno.ENOSPC, "No space left"), (), "cannot write to the disk: No space left"),
    ],
)
def test_a_lack_of_memory_or_space_gives_one_line(gsanet, monkeypatch, error, options, line):
    monkeypatch.setattr("gsanet.results.render_again.render", Mock(side_effect=error))
    assert gsanet("render", "out", *options) == (1, "", f"gsanet: {line}\n")
