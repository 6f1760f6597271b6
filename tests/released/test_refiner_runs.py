"""Runs of `gsanet refiner` cannot continue, but can be listed, exported and used."""

from pathlib import Path

import pytest
from make_refiner import register_encoder
from make_tracker_maps import IMAGE, INCOMPLETE, WITH_PARTS, WITHOUT_MEMORY, predict
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.runtime.onnx.graph import Graph
from gsanet.segment.motion.inputs import CropBox
from gsanet.training.config import load_config
from gsanet.utils.text_files import parse_toml
from real_networks import open_refinement

HERE = Path(__file__).parent
RELEASES = ("ed6623d", "2815c0c9")


def gsanet(*arguments):
    result = CliRunner().invoke(app, [*map(str, arguments)], env={"COLUMNS": "200"}, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.stdout


@pytest.mark.parametrize("release", RELEASES)
def test_the_run_is_listed(release):
    listed = gsanet("runs", HERE / release / "runs" / "refiner")
    assert "refine" in listed and "60/60" in listed


@pytest.mark.parametrize("run", ["ed6623d/runs/pretrain", *(f"{release}/runs/refiner" for release in RELEASES)])
def test_a_recipe_with_a_third_stage_keeps_its_other_settings(run):
    file = HERE / run / "recipe.toml"
    stored, settings = parse_toml(file.read_text("utf-8"), run), load_config(file)
    assert "refine" in stored
    assert (settings.seed, settings.model.backbone) == (3, stored["model"]["backbone"])
    assert (settings.pretrain.steps, settings.train.lr) == (stored["pretrain"]["steps"], stored["train"]["lr"])


@pytest.mark.process
def test_the_export_predicts_like_that_of_its_release(tmp_path):
    register_encoder()
    gsanet("export", HERE / "2815c0c9/runs/refiner/best.safetensors", "-o", tmp_path / "mine.onnx")
    assert predict(tmp_path / "mine.onnx") == pytest.approx(predict(WITH_PARTS), abs=0.01)


@pytest.mark.slow  # quicker: test_the_export_predicts_like_that_of_its_release
def test_a_run_without_a_memory_is_exported_as_a_tracker_that_predicts_as_before(tmp_path):
    register_encoder()
    gsanet("export", HERE / "ed6623d/runs/refiner/best.safetensors", "-o", tmp_path / "mine.onnx")
    tracker = open_refinement(str(tmp_path / "mine.onnx"))
    crop = tracker.encode(IMAGE, CropBox(0, 1, 0, 1), 84)
    mask = crop.take(INCOMPLETE)
    (expected,) = Graph.open(WITHOUT_MEMORY, 1).run(None, {"rgb": crop.rgb[None], "mask": mask[None]})
    assert tracker.segment(crop, mask) == pytest.approx(expected[0], abs=0.01)
