"""Result folders that earlier releases made with their bundled weights (``make_cutouts.py``)."""

import shutil
from pathlib import Path

import numpy as np
import pytest
from make_cutouts import COMMANDS, arguments
from PIL import Image
from test_results import contents
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.results.correct.folder import correct_results
from gsanet.results.store.summary import read_summary

pytestmark = pytest.mark.process

FOLDERS = sorted(folder for folder in Path(__file__).parent.glob("*/cutouts/*") if folder.name in COMMANDS)


@pytest.fixture(params=FOLDERS, ids=lambda folder: f"{folder.parts[-3]}-{folder.name}")
def results(request, tmp_path, monkeypatch):
    """A copy of the results of one command, in the working directory."""
    monkeypatch.chdir(shutil.copytree(request.param.parent, tmp_path / "cutouts"))
    return Path(request.param.name, "rabbit")


def test_the_newest_releases_have_results():
    assert {"9f2fe005", "235186f8", "4d278477", "ec5dfeec", "c9621f02"} <= {folder.parts[-3] for folder in FOLDERS}


def test_resume_keeps_all_files_and_adds_a_format(results):
    before, stored = contents(results), read_summary(results)
    command = [*arguments(results.parent.name), "--resume"]
    assert "finished already, kept" in CliRunner().invoke(app, command, catch_exceptions=False).output
    assert contents(results) == before
    CliRunner().invoke(app, [*command, "--save", "rle"], catch_exceptions=False)
    del before[results / "summary.json"]
    assert before.items() <= contents(results).items() and (results / "rle.jsonl").is_file()
    assert dict(read_summary(results)) == dict(stored) | {"saved": sorted([*stored.saved, "rle"])}


def test_a_correction_keeps_the_outputs_and_their_edits(results):
    files, stored, edited = contents(results).keys(), read_summary(results), results / "masks" / "00001.png"
    mask = np.array(Image.open(edited))
    mask[:8, :8] = 255
    Image.fromarray(mask).save(edited)
    assert correct_results(results) == ["00001"]
    outputs = {file for file in contents(results) if ".undo" not in file.parts}
    assert outputs == files and read_summary(results).edits == stored.edits
    assert np.array_equal(Image.open(edited), mask)
