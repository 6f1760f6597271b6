"""The stages train for a few steps on tiny data."""

import json
import math
import os
import shutil
import signal
from contextlib import nullcontext
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import load_file

import train_networks
from gsanet import Segmenter
from gsanet.model_files.models import packaged_model
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.utils.errors import GsanetError, Interrupted
from gsanet.utils.locks import hold_lock
from train_networks import loop
from train_networks.checkpoint import NETWORKS
from train_networks.labels.records import write_records
from train_networks.matting.objective import MattingObjective
from train_networks.propagation.network import FrozenEncoder
from train_networks.propagation.objective import PropagationObjective
from train_networks.recipe import RECIPE, read_recipe
from train_networks.ring import Clips
from train_networks.run import STAGES, Run, sha256
from train_networks.tracker.objective import TrackerObjective
from train_networks.training_data import FreeData, ResearchData

pytestmark = pytest.mark.process

MASTER_COPIES = Path(train_networks.__file__).with_name("checkpoints") / "free"
TRAINED = ("tracker", "propagation", "matting")
SHORT = [f"{stage}.{change}" for stage in TRAINED for change in ("samples=2", "batch=1", "window=2", "validation=1")]


@pytest.fixture(autouse=True)
def small_samples(monkeypatch):
    for name in ("tracker.pairs.LARGE", "tracker.pairs.SMALL", "detector.views.SIZES"):
        monkeypatch.setattr(f"train_networks.{name}", ((84, 112),))
    monkeypatch.setattr("train_networks.keyframes.INPUT_SIDES", (84,))
    monkeypatch.setattr("train_networks.matting.samples.CROP", (64, 64))
    monkeypatch.setattr(loop, "_LOG_EVERY", 1)


@pytest.fixture
def quick_exports(monkeypatch):
    """The packaged files stand for the exported ones."""

    def export(checkpoints, names, folder):
        folder.mkdir(exist_ok=True)
        for file in packaged_model("free").folder.glob("free.refiner.*"):
            if not (folder / file.name).exists():
                shutil.copy(file, folder)

    monkeypatch.setattr("train_networks.run.export_networks", export)


def make_run(data, out, *changes):
    files = [RECIPE.with_name("free.toml")] * isinstance(data, FreeData)
    return Run(data, out, read_recipe(files, [*SHORT, "run.workers=0", "run.device=cpu", "matting.uses=4", *changes]))


def logged(folder, name):
    rows = [line.split(",") for line in (folder / "metrics.csv").read_text().splitlines()]
    return [float(value) for _, own, value in rows if own == name]


@pytest.mark.parametrize("stage", TRAINED)
def test_each_loss_runs_on_another_device(library, stage):
    """A tensor that is made on the CPU, or a value that is read from the device, fails on the meta device."""
    device, model, rng = torch.device("meta"), packaged_model("free"), np.random.default_rng(0)
    if stage == "tracker":
        objective = TrackerObjective(library, {}, 1, device, nullcontext)
    elif stage == "propagation":
        encoder = FrozenEncoder(FreeData.propagation_backbone()).to(device).eval()
        objective = PropagationObjective(library, model.tracker.decoder, encoder, {}, nullcontext)
    else:
        objective = MattingObjective(library, model, 1, None)
    networks = torch.nn.ModuleDict({name: NETWORKS[name]() for name in objective.names}).to(device)
    (batch,) = objective.batches(rng, Clips.stack([objective.render(rng)] * 2, device), 1)
    sum(objective.losses(rng, networks, batch).values()).backward()
    assert all(parameter.grad.device == device for parameter in networks.parameters())


@pytest.mark.usefixtures("quick_exports", "free_video")
@pytest.mark.parametrize("stage", TRAINED)
def test_a_stage_continues_the_master_copies_and_a_stop_changes_nothing(free_data, tmp_path, monkeypatch, stage):
    make_run(free_data, tmp_path / "whole").run([stage], MASTER_COPIES)
    with monkeypatch.context() as patch, pytest.raises(Interrupted, match="after step 1 of 2"):
        patch.setattr(loop.RunLog, "step", lambda *_: os.kill(os.getpid(), signal.SIGTERM))
        make_run(free_data, tmp_path / "stopped").run([stage], MASTER_COPIES)
    make_run(free_data, tmp_path / "stopped").run([stage], MASTER_COPIES)
    for name in NETWORKS:
        folders = (MASTER_COPIES, tmp_path / "whole/checkpoints", tmp_path / "stopped/checkpoints")
        start, whole, stopped = (load_file(folder / f"{name}.safetensors") for folder in folders)
        torch.testing.assert_close(stopped, whole, rtol=0, atol=0)
        changes = [float((whole[key] - start[key]).abs().max()) for key in start]
        assert (max(changes) > 0) == (name == stage or (name, stage) == ("detector", "tracker"))
        assert max(changes) < 0.01
    losses = logged(tmp_path / "whole" / stage, "loss")
    assert len(losses) == 2 and all(0 < loss < math.inf for loss in losses)


@pytest.fixture
def research_data(data):
    research = ResearchData(data, data / "labels.jsonl")
    research.clip_labels = data / "clips.jsonl"
    write_records(research.clip_labels, [])  # the committed ones need their clips
    return research


@pytest.mark.usefixtures("quick_exports")
def test_lite_starts_from_scratch_and_validates_on_the_sets_that_exist(research_data, tmp_path, capsys):
    make_run(research_data, tmp_path).run(["tracker"])
    for score in ("first", "later", "edge", "deep", "detector"):
        (value,) = logged(tmp_path / "tracker", f"val/duts/{score}")
        assert 0 <= value <= 100
    assert "skipping the validation set people" in capsys.readouterr().out
    assert not (tmp_path / "model.json").exists(), "it lacks two networks"


def test_missing_networks_those_of_another_model_and_a_second_run_are_refused(research_data, tmp_path):
    run = make_run(research_data, tmp_path)
    with pytest.raises(GsanetError, match=r"tracker\.safetensors does not exist: train it"):
        run.run(["propagation"])
    with pytest.raises(GsanetError, match="belongs to the model free"):
        run.run(["propagation"], MASTER_COPIES)
    with hold_lock(tmp_path / ".lock"), pytest.raises(GsanetError, match="another run uses"):
        run.run()
    assert not (tmp_path / "checkpoints").exists()


@pytest.fixture
def two_detections(monkeypatch):
    maps = np.zeros((2, 9, 9), np.float32)
    maps[0, 4, 4] = maps[1, 0, 0] = 1
    monkeypatch.setattr(DinoTracker, "detect", lambda *_: [Detection(own, Kind.PERSON, 0.9, 0) for own in maps])


@pytest.mark.usefixtures("quick_exports", "two_detections")
def test_the_choice_is_fitted_for_the_exported_detector(free_data, tmp_path):
    make_run(free_data, tmp_path / "run", "choice.clips=3").run(["choice"], MASTER_COPIES)
    files = (
        folder / "free.refiner.things.json" for folder in (tmp_path / "run/weights", packaged_model("free").folder)
    )
    fitted, packaged = (json.loads(file.read_text()) for file in files)
    assert fitted.keys() == packaged.keys() and fitted != packaged


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:# The axis name")
@pytest.mark.usefixtures("free_video", "two_detections")
def test_the_files_of_a_whole_run_work_in_the_engine(free_data, tmp_path, tiny_frames):
    out = tmp_path / "run"
    make_run(free_data, out, "choice.clips=3").run(STAGES)
    manifest = json.loads((out / "manifest.json").read_text())["files"]
    assert all(sha256(out / name) == value for name, value in manifest.items()) and len(manifest) == 10
    assert Segmenter.from_pretrained(out).segment(tiny_frames).shape == tiny_frames.shape[:3]
