"""A blind comparison from the list of clips to the counts, with models that keep all of a clip or nothing."""

import sys
from fractions import Fraction
from types import SimpleNamespace
from unittest.mock import Mock

import numpy as np
import pytest

from benchmarks.quality import blind, sheets
from gsanet import open_clip
from gsanet.utils.errors import GsanetError
from gsanet.video import VideoWriter
from gsanet.video.images.io import read_rgb

CLIPS = ("one", "two", "three")


def fake_segmenter(model):
    """``lite`` keeps each whole frame, and ``free`` nothing."""
    alpha = np.full((16, 32), 255 * (model == "lite"), np.uint8)
    return SimpleNamespace(
        stream=lambda clip: (SimpleNamespace(cutout=np.dstack([frame.image, alpha])) for frame in open_clip(clip))
    )


@pytest.fixture
def run(tmp_path, monkeypatch):
    """Runs the script on three clips of a video that gets brighter."""
    with VideoWriter(tmp_path / "video.mp4", Fraction(25)) as writer:
        for index in range(8):
            writer.write(np.full((32, 64, 3), 30 * index, np.uint8))
    columns = {"repository": "-", "commit": "-", "path": "video.mp4", "first_frame": "2", "subject": "gray"}
    blind.write_table(tmp_path / "clips.tsv", [{"clip": clip} | columns for clip in CLIPS])
    monkeypatch.setattr(blind, "CLIPS", tmp_path / "clips.tsv")
    monkeypatch.setattr(blind, "FRAMES", 6)
    monkeypatch.setattr(blind, "LONG_SIDE", 32)
    monkeypatch.setattr(sheets, "WIDTH", 200)
    monkeypatch.setattr(blind, "download_file", lambda *_: (tmp_path / "video.mp4").read_bytes())
    monkeypatch.setattr(blind.Segmenter, "from_pretrained", fake_segmenter)
    monkeypatch.setattr(blind, "Renderer", lambda _: lambda result: result)

    def run(*words):
        monkeypatch.setattr(sys, "argv", ["blind.py", "--folder", str(tmp_path), *map(str, words)])
        blind.main()

    return run


def test_the_verdicts_reach_the_model_that_drew_the_sheet(run, tmp_path, capsys):
    run("cut", "free", "--label", "empty")
    run("cut", "lite")
    run("draw", "empty", "lite")
    verdicts = []
    for sheet in tmp_path.glob("sheets/*/?.png"):
        has_fault = "yes" if (read_rgb(sheet) == sheets.BACKGROUND).all(axis=2).any() else "no"
        verdicts.append({"clip": sheet.parent.name, "letter": sheet.stem, "has_fault": has_fault, "what": ""})
    assert {verdict["letter"] for verdict in verdicts if verdict["has_fault"] == "yes"} == {"A", "B"}
    blind.write_table(tmp_path / "verdicts.tsv", verdicts)
    run("join", tmp_path / "verdicts.tsv", "--out", tmp_path / "out.tsv")
    joined = {(row["clip"], row["model"], row["has_fault"]) for row in blind.read_table(tmp_path / "out.tsv")}
    assert joined == {(clip, *verdict) for clip in CLIPS for verdict in (("empty", "yes"), ("lite", "no"))}
    assert "empty has a fault in 3 of 3 clips\nlite has a fault in 0 of 3 clips" in capsys.readouterr().out


def test_a_clip_begins_at_its_first_frame(run, tmp_path):
    run("cut", "lite")
    cutouts = blind.read_cutouts(tmp_path / "cutouts/lite/one.png")
    assert cutouts[..., :3].mean(axis=(1, 2, 3)) == pytest.approx(range(60, 240, 30), abs=5)


def test_a_label_keeps_the_results_of_one_model(run, monkeypatch):
    run("cut", "lite")
    monkeypatch.setattr(blind.Segmenter, "from_pretrained", lambda _: Mock(stream=Mock(side_effect=AssertionError)))
    run("cut", "lite")
    with pytest.raises(GsanetError, match="results of other weights"):
        run("cut", "free", "--label", "lite")
    with pytest.raises(GsanetError, match="lacks results of free"):
        run("draw", "free", "lite")


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ("one\tA\tno", "no verdict: add one B"),
        ("one\tA\tno\none\tA\tyes", "one A is no sheet, or has two verdicts"),
        ("one\tA\tperhaps", "write yes or no"),
    ],
)
def test_each_sheet_needs_one_clear_verdict(lines, message, tmp_path):
    (tmp_path / "key.tsv").write_text("clip\tletter\tmodel\none\tA\tfree\none\tB\tlite\n")
    (tmp_path / "verdicts.tsv").write_text(f"clip\tletter\thas_fault\twhat\n{lines}\n")
    with pytest.raises(GsanetError, match=message):
        blind.join([tmp_path / "verdicts.tsv"], tmp_path)


def test_the_region_holds_the_cutouts_of_all_models():
    first, second = np.zeros((2, 3, 100, 200, 4), np.uint8)
    assert first[0][sheets.shared_region([first, second])].shape == (100, 200, 4)
    first[0, 5, 50] = second[2, 60, 120] = 255
    assert sheets.shared_region([first, second]) == np.s_[0:73, 38:133]


def test_the_listed_clips_are_distinct_and_in_no_other_set():
    clips, sources = blind.read_clips(), blind.read_table(blind.HERE / "labels/sources.tsv")
    assert len({clip["clip"] for clip in clips}) == len(clips) >= 60
    assert {clip["repository"] for clip in clips}.isdisjoint(source["repository"] for source in sources)
