"""Measured times of all stages."""

from __future__ import annotations

import json

import pytest
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.results import profile
from gsanet.results.profile import PARTS, STAGES, profile_process, profile_stages
from gsanet.segment import Segmenter
from gsanet.utils.errors import GsanetError


def test_all_stages_are_timed_and_hooks_are_removed(tiny_runtime, tiny_clip):
    segmenter = Segmenter(tiny_runtime, flip=True, flow_directions="both")
    stages = profile_stages(segmenter, tiny_clip, save=("masks", "overlay"), frames=5)
    assert list(stages) == [name for name in STAGES if name != "refine"]
    assert all(value > 0 for value in stages.values())
    # The parts run inside the network.
    assert sum(stages[part] for part in PARTS) < stages["network"]
    model = segmenter.runtime.model
    assert not any(module._forward_hooks or module._forward_pre_hooks for module in model.modules())


def test_too_short_clip_is_an_error(tiny_runtime, tiny_clip):
    with pytest.raises(GsanetError, match="needs at least 4 frames, this clip has 3"):
        profile_stages(Segmenter(tiny_runtime), tiny_clip, save=("masks",), frames=3)


def test_command_prints_measured_stages_and_writes_json(tiny_weights, short_clip, tmp_path, monkeypatch):
    measured = {"import": 0.5, "load": 1.0, "first_frame": 1.5, "frames": 4, "frames_per_second": 9.0, "peak_mb": 200}
    monkeypatch.setattr(profile, "profile_process", lambda *arguments: measured)
    file = tmp_path / "bench.json"
    args = ["bench", "--clip", str(short_clip), "--model", str(tiny_weights), "--repeat", "1", "--json", str(file)]
    result = CliRunner().invoke(app, args)
    assert result.exit_code == 0, result.output
    assert all(f"\n{name} " in result.stdout for name in ("decode", "network", "first network", "second network"))
    assert not any(f"\n{name} " in result.stdout for name in PARTS)  # ONNX Runtime does not measure them
    written = json.loads(file.read_text())
    assert written["runs"] == [measured]
    assert written["machine"]["first network"].startswith("cpu, ") and written["machine"]["second network"] == "none"


@pytest.mark.process
def test_measurement_in_a_new_process(short_clip, tmp_path):
    arguments = {"name_or_path": "lite", "runtime": "onnx", "size": 64, "flow_size": 64}
    run = profile_process(short_clip, arguments, ("masks",))
    assert 0 < run["import"] < run["load"] < run["first_frame"] and run["frames"] == 4
    assert run["frames_per_second"] > 0
    with pytest.raises(GsanetError, match=r"nothing\.mp4"):
        profile_process(tmp_path / "nothing.mp4", arguments, ("masks",))
