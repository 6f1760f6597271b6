"""Each script of ``benchmarks/`` runs with a tiny input and prints its table. No test looks at measured times."""

import csv
import io
import json
import runpy
import shutil
import subprocess
import sys
from contextlib import redirect_stdout
from pathlib import Path

import numpy as np
import pytest
import torch

from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import load_model, load_saliency
from gsanet.model_files.transfer import init_from_checkpoint
from gsanet.runtime.interface import NetworkInput
from gsanet.training.config import load_config
from gsanet.video.images.io import write_mask, write_rgb
from worlds import make_world

pytestmark = [pytest.mark.fake_networks, pytest.mark.filterwarnings("ignore:.*found in sys.modules")]

SCRIPTS = Path(__file__).parents[2] / "benchmarks"


def run(script, *words):
    """Runs a module of ``benchmarks``, or any module after ``-m``, in this process. Returns the printed lines."""
    module, *words = words if script == "-m" else (f"benchmarks.{script}", *words)
    printed = io.StringIO()
    before, sys.argv = sys.argv, [script, *map(str, words)]
    try:
        with redirect_stdout(printed):
            runpy.run_module(module, run_name="__main__")
    except SystemExit as end:
        assert not end.code, f"{script} {words} ended with {end.code}\n{printed.getvalue()}"
    finally:
        sys.argv = before
    return printed.getvalue().splitlines()


@pytest.fixture
def _no_new_process(monkeypatch):
    """Runs Python commands that a script starts in this process."""
    start = subprocess.run

    def run_here(command, stdout=None, **options):
        if command[0] != sys.executable:
            return start(command, stdout=stdout, **options)
        printed = "\n".join(run(*command[1:]))
        if stdout is None:
            print(printed)
        return subprocess.CompletedProcess(command, 0, printed, "")

    monkeypatch.setattr(subprocess, "run", run_here)


def table(lines):
    """Cells of the first Markdown table in *lines*, without its heading."""
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines if line.startswith("|")]
    return rows[2:]


@pytest.mark.parametrize(
    "script",
    sorted(f"{file.parent.name}.{file.stem}" for file in SCRIPTS.glob("*/*.py") if "__main__" in file.read_text()),
)
def test_help(script):
    lines = run(script, "--help")
    assert lines[0].startswith(f"usage: {script}") and "options:" in lines


def test_corrections(tiny_weights):
    """The rows that are quick to measure have the numbers of docs/paper.md."""
    script = runpy.run_path(str(SCRIPTS / "paper/corrections.py"))
    names = ("pooling", "knn_filter", "metrics", "augmentation")
    rows = [row for name in names for row in script[f"measure_{name}"]()] + script["count_unused_parameters"]()
    assert [row[2:] for row in rows] == [
        ("x 16.0", "x 1.0"),
        ("576", "64"),
        ("0.00", "1.00"),
        ("0.61", "0.99"),
        ("364", "0"),
        ("90°", "0°"),
        ("706,304", "0"),
    ]
    assert [row.gsanet for row in script["measure_kmeans"](str(tiny_weights))] == ["0%", "0"]


def test_long_clips(tiny_clip, tmp_path):
    (row,) = table(run("speed.long_clips", tiny_clip, "--seconds", 0.25, "--runs", "fast", "--out", tmp_path))
    assert row[:2] == [tiny_clip.stem, "fast"] and float(row[3]) > 0
    (cutout,) = tmp_path.iterdir()
    assert runpy.run_path(str(SCRIPTS / "speed/long_clips.py"))["compare_masks"](cutout, cutout).startswith(
        "1.000 | 1.000"
    )


@pytest.mark.slow
def test_speed(tiny_clip):
    (row,) = table(run("speed.short_clips", tiny_clip, "--heights", 96, "--qualities", "plain"))
    assert row[:2] == [f"{tiny_clip.stem}-96, plain", "gsanet"] and row[-2:] == ["1.00", "1.00"]


def test_every_edit_and_every_bar_has_a_row():
    script = runpy.run_path(str(SCRIPTS / "speed/feature_rows.py"))
    assert script["BARS"].keys() <= {row.name for row in script["all_rows"]()}


@pytest.mark.slow
def test_features(tiny_clip):
    behind, _, _, *reactions = table(run("speed.features", tiny_clip, "--rows", "behind", "reactions"))
    assert behind[0] == "`render -o a.webm --behind title.png`" and all(float(ratio) > 0 for ratio in behind[1:4])
    assert behind[4].endswith("%") and reactions[0][0] == "first progress"


@pytest.mark.slow
def test_live(tiny_clip):
    assert [row[0] for row in table(run("speed.live", tiny_clip))] == ["True", "False"]


@pytest.mark.slow
def test_live_stream():
    rows = table(run("speed.live", "--stream", "--seconds", 1, "--rows", 2))
    assert len(rows) == 2 and all(0 < float(median) <= float(high) for _, median, high, *_ in rows)


@pytest.mark.usefixtures("_no_new_process")
@pytest.mark.slow
def test_folds(tmp_path):
    """Each sequence is segmented by a model that was trained without it. A second run keeps finished folds."""
    data, out = make_world(tmp_path / "data"), tmp_path / "folds"
    words = [
        data,
        "-o",
        out,
        "--recipe",
        data / "tiny.toml",
        "--folds",
        2,
        "--quality",
        "fast",
        "--set",
        "train.steps=1",
    ]
    assert run("paper.folds", *words, "--only", 1)[0] == "fold 1, without right"
    lines = run("paper.folds", *words)
    assert [line for line in lines if line.startswith("fold ")] == ["fold 0, without left"]
    earlier = tmp_path / "earlier"
    earlier.mkdir()
    shutil.copy(out / "scores.json", earlier)
    lines = run("paper.folds", *words, "--compare", earlier)
    for number, name in enumerate(("left", "right")):
        assert list(load_config(out / f"fold{number}" / "recipe.toml").train.held_out) == [name]
    scores = json.loads((out / "scores.json").read_text())
    assert [sequence["name"] for sequence in scores["sequences"]] == ["left", "right"]
    assert any("too few" in line for line in lines), lines


@pytest.fixture
def still_corner(tmp_path):
    """A dataset whose label is a corner of a still image."""
    image, corner = np.random.default_rng(0).integers(0, 256, (64, 96, 3), np.uint8), np.zeros((64, 96), bool)
    corner[:30, :30] = True
    for folder, write, content in (("RGB", write_rgb, image), ("GT", write_mask, corner)):
        (tmp_path / "still" / folder).mkdir(parents=True)
        for index in range(3):
            write(tmp_path / "still" / folder / f"{index:05d}.png", content)
    return tmp_path


@pytest.mark.usefixtures("_no_new_process")
def test_davis(still_corner):
    """Only the row with the first mask can know the label."""
    automatic, prompted = table(run("paper.davis", still_corner, "--rows", "balanced", "mask"))
    assert float(automatic[2]) < 50 and float(prompted[2]) > 90


@pytest.mark.usefixtures("_no_new_process")
def test_stored_scores_replace_only_their_own_row(still_corner):
    file = still_corner / "scores.csv"
    file.write_text("model,row,sequence,J&F,J,F\nlite,mask,old,1,1,1\nother,mask,old,2,2,2\n")
    (printed,) = table(run("paper.davis", still_corner, "--rows", "mask", "--store", file))
    new, kept = csv.DictReader(file.read_text().splitlines())
    assert new["sequence"] == "still" and float(new["J"]) == pytest.approx(float(printed[2]), abs=0.06)
    assert (kept["model"], kept["J"]) == ("other", "2")


def test_slots(still_corner, tiny_weights):
    first, *_, last = table(run("paper.slots", still_corner, "--model", tiny_weights))
    assert first[0] == "as-trained"
    assert last[:4] == ["own-reference", *first[1:4]], "all frames of a still image are the same reference"


def test_manual_has_the_stored_runs_of_the_ablation(tmp_path):
    manual = (SCRIPTS.parent / "docs" / "paper.md").read_text(encoding="utf-8")
    rows = [row for row in table(run("paper.ablation", tmp_path, "--seeds", "")) if row[2] == "3"]
    assert {encoder for encoder, *_ in rows} == {"DINOv2", "ResNet-50"}
    assert [row for row in rows if f"| {row[3]} |" not in manual] == []


def test_each_variant_changes_the_slots(tiny_weights):
    open_variant = runpy.run_path(str(SCRIPTS / "paper/slots.py"))["open_variant"]
    images = np.random.default_rng(0).integers(0, 256, (2, 2, 128, 128, 3), np.uint8)
    frame, other = NetworkInput(*images[0]), NetworkInput(*images[1] // 8)
    runtimes = [open_variant(load_model(tiny_weights), row) for row in ("as-trained", "no-iterations", "own-reference")]
    maps = [runtime([frame], runtime.encode_references([other]), slots=True)[0].slots for runtime in runtimes]
    assert len({slots["coarse_fg_rgb"].tobytes() for slots in maps}) == 1, "all have the same weights"
    assert len({slots["fine_fg_rgb"].tobytes() for slots in maps}) == len(runtimes) > 2


def test_stage_1_weights_fit_the_recipe():
    """A renamed setting or tensor of the model would make the committed file useless."""
    file = SCRIPTS / "lite-stage1.safetensors"
    if not file.is_file():
        pytest.skip(f"no {file.name}: a source distribution leaves it out, for its size")
    saliency = load_saliency(file)
    model = GSANet(load_config("lite-closer").model)
    init_from_checkpoint(model, saliency)
    started = model.state_dict()
    assert all(torch.equal(started[name], tensor) for name, tensor in saliency.state_dict().items())
