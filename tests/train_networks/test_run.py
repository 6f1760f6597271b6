"""The recipe of the bundled weights trains for a few steps on tiny data."""

import json
import math
from dataclasses import replace
from unittest.mock import Mock

import numpy as np
import pytest
import torch
from safetensors.torch import load_file

from gsanet import Segmenter
from gsanet.model.mask_refiner import MaskRefiner
from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.runtime.onnx.export_refiner import decoder_inputs
from gsanet.runtime.onnx.metadata import REFINER_INPUTS
from gsanet.runtime.onnx.providers import new_session
from gsanet.runtime.torch_refiner import open_refiner
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text
from gsanet.weights.models import packaged_model
from train_networks import run as stages
from train_networks import views
from train_networks.choice.real_clips import ClipWithBoxes
from train_networks.labels.records import write_records
from train_networks.matting import samples as edges
from train_networks.recipe import RECIPE, Recipe
from train_networks.run import STAGES, Run
from train_networks.samples import sha256
from train_networks.tracker.segments import Segments
from train_networks.training_data import ResearchData

pytestmark = pytest.mark.process

SHORT = [
    *("loop.log_every=1", "views.clips=4", "segments.clips=4", "propagation.clips=2", "matting.clips=2"),
    *(f"{stage}.{change}" for stage in STAGES[2:6] for change in ("steps=2", "batch=2", "validate_frames=1")),
]


@pytest.fixture
def make_run(data, monkeypatch):
    monkeypatch.setattr(views, "SIZES", ((84, 112), (112, 84)))
    monkeypatch.setattr("train_networks.first_network.SIDE", 96)
    monkeypatch.setattr("train_networks.detector.validation.SIDE", 84)
    monkeypatch.setattr("train_networks.keyframes.INPUT_SIDES", (84,))
    monkeypatch.setattr(edges, "STYLE", edges.Style(0.2, 0, (0.5, 1), edges=["fur"]))  # natural ones need pymatting
    monkeypatch.setattr(stages, "find_segments", lambda _, stored: Segments(stored.ids[:1] == 0))  # instead of SAM
    labelled = ResearchData(data, data / "labels.jsonl")
    labelled.clip_labels = data / "clips.jsonl"
    write_records(labelled.clip_labels, [])  # the committed ones need their clips
    return lambda out, *changes: Run(labelled, out, Recipe(changes=[*SHORT, "segments.share=0.5", *changes]))


def assert_trained(folder):
    rows = [line.split(",") for line in (folder / "metrics.csv").read_text().splitlines()]
    losses = [float(value) for _, name, value in rows if name.endswith("loss")]
    assert len(losses) == 2 and all(0 < loss < math.inf for loss in losses)


def test_the_head_continues_bit_for_bit(make_run, tmp_path, monkeypatch):
    exports = []

    def export_detector(_, file):  # the real one is slow
        exports.append(file)
        write_text(file, "", parents=True)

    monkeypatch.setattr(stages.export, "export_detector", export_detector)

    def weights_after(name, steps):
        run = make_run(tmp_path / name, f"detector.steps={steps}")
        run.views()
        run.detector()
        return load_file(run.out / "detector" / "last.safetensors")

    first, continued = weights_after("continued", 1), weights_after("continued", 2)
    assert not torch.equal(first["project.weight"], continued["project.weight"])
    torch.testing.assert_close(continued, weights_after("whole", 2), rtol=0, atol=0)
    weights_after("whole", 2)
    assert len(exports) == 3, "more steps give a new file, and a finished stage keeps its own"
    with pytest.raises(GsanetError, match="another recipe"):
        make_run(tmp_path / "whole", "detector.steps=3", "detector.lr=1").detector()
    assert exports[-1].exists()
    assert "val/held" in (tmp_path / "whole" / "detector" / "metrics.csv").read_text()


@pytest.mark.parametrize("stage", ["tracker", "propagation", "matting"])
def test_a_stage_learns_from_the_files_before_it(make_run, tmp_path, monkeypatch, stage):
    """The bundled files stand for those of the earlier stages. The exports are slow."""
    run = replace(make_run(tmp_path), pretrained=packaged_model("lite").matting.parent)
    for name in ("export_tracker", "export_propagation_encoder", "export_propagation", "export_matting"):
        monkeypatch.setattr(stages.export, name, lambda *_: None)
    if stage == "tracker":
        run.views()
    getattr(run, stage)()
    assert_trained(tmp_path / stage)
    assert stage != "tracker" or "val/segment" in (tmp_path / stage / "metrics.csv").read_text()


@pytest.mark.usefixtures("free_video")
def test_the_model_free_learns_only_from_its_own_gsanet_and_data(make_run, free_data, tmp_path, monkeypatch):
    monkeypatch.setattr(views, "find_moving", find_moving := Mock(return_value=np.ones((2, 2), np.float32)))
    recipe = Recipe(RECIPE.with_name("free.toml"), [*SHORT, f"views.clips={len(views.STYLES)}"])
    run = Run(free_data, tmp_path / "run", recipe)
    run.views()
    assert run.refiner.name == "free.refiner.onnx"
    assert {call.args[0] for call in find_moving.call_args_list} == {"free"}
    with pytest.raises(GsanetError, match="weights of the same model"):
        replace(run, pretrained=packaged_model("lite").matting.parent)


@pytest.mark.usefixtures("free_video")
def test_views_from_another_list_of_videos_are_refused(free_data, tmp_path, monkeypatch):
    monkeypatch.setattr("train_networks.training_data.VIDEO_NAMES", names := tmp_path / "videos.txt")
    run = Run(free_data, tmp_path / "run", Recipe(RECIPE.with_name("free.toml"), ["views.clips=0"]))
    names.write_text("square")
    run.views()
    names.write_text("square circle")
    with pytest.raises(GsanetError, match="from other labels or weights"):
        run.views()


@pytest.mark.slow
def test_the_files_of_a_whole_run_work_in_the_engine(make_run, tmp_path, tiny_frames, tiny_clip, monkeypatch):
    monkeypatch.setattr("train_networks.tracker.prompts.TASKS", {Task.SUBJECT: 1})  # four samples may lack this task
    boxes = {"0": [[444, 444, 556, 556]]}, {"0": [[0, 0, 111, 111]]}
    clips = [ClipWithBoxes("owner/name", str(tiny_clip), 0, is_held_out, *boxes) for is_held_out in (False, True)]
    monkeypatch.setattr("train_networks.training_data.read_choices", lambda: clips)
    run = make_run(tmp_path, "choice.clips=6")
    maps = np.zeros((2, 9, 9), np.float32)
    maps[0, 4, 4] = maps[1, 0, 0] = 1
    people = [Detection(own, Kind.PERSON, 0.9, 0) for own in maps]
    for stage in STAGES:
        with monkeypatch.context() as patch:
            if stage == "choice":  # after two steps, the detector finds nothing
                patch.setattr(type(run._tracker), "detect", lambda *_: people)
            getattr(run, stage)()
    manifest = json.loads((tmp_path / "manifest.json").read_text())["files"]
    assert all(sha256(tmp_path / name) == value for name, value in manifest.items())
    assert {f"weights/{file.name}" for file in run.refiner.parent.iterdir()} <= manifest.keys()
    assert Segmenter.from_pretrained(refine=str(run.refiner)).segment(tiny_frames).shape == tiny_frames.shape[:3]

    # One file has all tasks. PyTorch, which runs it on a GPU, computes the same.
    example, _ = decoder_inputs(MaskRefiner(run.recipe.training("tracker").model))
    inputs = {
        name: torch.rand(own.shape).to(own.dtype).numpy() for name, own in zip(REFINER_INPUTS, example, strict=True)
    }
    session, (on_gpu, _) = new_session(str(run.refiner), "the decoder"), open_refiner(run.refiner, "cpu")
    by_task = [inputs | {TASK_INPUT: np.array([task])} for task in Task]
    by_task.append(by_task[Task.SUBJECT] | {DETECTED_INPUT: inputs["mask"]})
    masks = [session.run(None, own)[0] for own in by_task]
    np.testing.assert_array_equal(session.run(None, inputs)[0], masks[Task.OBJECT])
    assert not np.array_equal(masks[Task.OBJECT], masks[Task.SUBJECT])
    assert not np.array_equal(masks[Task.SUBJECT], masks[-1])
    np.testing.assert_allclose([on_gpu.run(None, own)[0] for own in by_task], masks, atol=1e-3)
