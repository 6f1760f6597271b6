"""Measured times of all stages."""

import itertools
import json

import pytest
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.evaluation import profile
from gsanet.evaluation.profile import PARTS, STAGES, profile_process, profile_stages
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError


@pytest.mark.fake_networks
def test_each_stage_is_timed(tiny_runtime, tiny_clip, monkeypatch):
    monkeypatch.setattr(profile.time, "process_time", itertools.count().__next__)
    stages = profile_stages(Segmenter(tiny_runtime, quality="plain"), tiny_clip, save=("masks", "overlay"), frames=5)
    assert list(stages) == list(STAGES)
    assert [name for name, value in stages.items() if value] == [
        "decode",
        "flow",
        "prepare",
        "network",
        *PARTS,
        "resize",
        "write",
        "other",
    ]


@pytest.mark.fake_networks
def test_stages_add_up_to_the_time_of_the_run(tiny_runtime, tiny_clip, monkeypatch):
    ticks = itertools.count()
    monkeypatch.setattr(profile.time, "process_time", ticks.__next__)
    stages = profile_stages(Segmenter(tiny_runtime), tiny_clip, save=("masks",), frames=3)
    assert 3 * sum(value for name, value in stages.items() if name not in PARTS) / 1000 == pytest.approx(
        next(ticks) - 1
    )


@pytest.mark.fake_networks
def test_command_prints_measured_stages_and_writes_json(tiny_weights, short_clip, tmp_path, monkeypatch):
    measured = {"import": 0.5, "load": 1.0, "first_frame": 1.5, "frames": 4, "frames_per_second": 9.0, "peak_mb": 200}
    measured["serial_share"] = 0.2
    monkeypatch.setattr(profile, "profile_process", lambda *arguments: measured)
    file = tmp_path / "bench.json"
    args = ["bench", "--clip", str(short_clip), "--model", str(tiny_weights), "--repeat", "1", "--json", str(file)]
    result = CliRunner().invoke(app, args)
    assert result.exit_code == 0, result.output
    assert all(f"\n{name} " in result.stdout for name in ("flow", "network", "GSA-Net", "tracker"))
    assert "cannot divide 20% of the CPU time, so up to 5 cores help" in result.stdout
    written = json.loads(file.read_text())
    assert written["runs"] == [measured]
    assert written["machine"]["first network"].startswith("cpu, ") and written["machine"]["second network"].startswith(
        "cpu"
    )


@pytest.mark.process
def test_measurement_in_a_new_process(short_clip, tmp_path):
    arguments = {"name_or_path": "lite", "runtime": "onnx", "size": 64, "flow_size": 64}
    run = profile_process(short_clip, arguments, ("masks",))
    assert 0 < run["import"] < run["load"] < run["first_frame"] and run["frames"] == 4
    assert run["frames_per_second"] > 0 and 0 < run["serial_share"] <= 1
    with pytest.raises(GsanetError, match=r"nothing\.mp4"):
        profile_process(tmp_path / "nothing.mp4", arguments, ("masks",))
