"""Functions and JSON keys of earlier releases that ``surface.json`` lacks."""

import json
from importlib import import_module

import numpy as np
import pytest
from typer.testing import CliRunner

from gsanet import FrameResult
from gsanet.cli.app import app
from gsanet.results import profile

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")

STAGES = {
    "2815c0c9": "decode flow prepare network rgb motion slots refine resize smooth write",
    "9f2fe005": "flow network things refine smooth write other",
}


@pytest.mark.fake_networks
def test_bench_has_the_stages_of_all_releases(tiny_weights, tiny_clip, tmp_path, monkeypatch):
    run = dict.fromkeys(("import", "load", "first_frame", "frames_per_second", "peak_mb", "serial_share"), 1.0)
    monkeypatch.setattr(profile, "profile_process", lambda *_: run)
    file = tmp_path / "bench.json"
    arguments = ["--clip", tiny_clip, "--model", tiny_weights, "--refine", "none", "--json", file]
    assert CliRunner().invoke(app, ["bench", *map(str, arguments)]).exit_code == 0
    stages = json.loads(file.read_text())["stages"]
    assert set(" ".join(STAGES.values()).split()) <= set(stages)
    assert 0 < stages["rgb"] + stages["motion"] + stages["slots"] < stages["network"]


@pytest.mark.parametrize("name", ["cutout", "matte"])
def test_matting_takes_the_arguments_of_2815c0c9(name, tiny_frames):
    function, image = getattr(import_module("gsanet.segment.output.matting"), name), tiny_frames[0]
    probability = np.zeros((32, 48), np.float32)
    probability[8:24, 12:36] = 0.45
    result = FrameResult(0, 0, "", image, probability, image, {}, (64, 96), threshold=0.2)
    with pytest.warns(DeprecationWarning, match=f"use FrameResult.{name}"):
        values = function(image=image, mask=result.mask, probability=probability, threshold=0.2)
    assert values.any() and np.array_equal(values, getattr(result, name))
    assert not function(image, np.zeros((64, 96), bool), probability, 0.2).any()
