"""Recipes in the package."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import load_any
from gsanet.model_files.packaged import find_weights
from gsanet.model_files.transfer import init_from_checkpoint
from gsanet.training.config import load_config
from gsanet.training.recipes import find_recipe, packaged_recipes, read_with_parents
from gsanet.utils.errors import GsanetError

NAMES = [
    "ablation",
    "base",
    "lite",
    "lite-closer",
    "lite-finetune",
    "paper-mit-b2",
    "paper-mit-b2-ytvos",
]


def test_packaged_recipes_load_and_have_a_summary():
    recipes = packaged_recipes()
    assert [recipe.name for recipe in recipes] == NAMES
    for recipe in recipes:
        assert load_config(recipe.name) == load_config(recipe.file)
        assert len(recipe.summary) > 20 and not recipe.summary.startswith("#")
        assert recipe.summary.endswith(".")
        # Commands in a recipe work wherever gsanet is installed.
        assert "recipes/" not in recipe.text


@pytest.mark.parametrize("name", NAMES)
def test_a_packaged_recipe_has_no_ignored_setting_and_repeats_none_of_its_parent(name, caplog):
    load_config(name)
    assert not caplog.messages
    *parents, own = read_with_parents(name)
    if parents:
        assert not set(as_changes(own.values)) & set(as_changes(load_config(parents[-1].name).to_dict()))


def as_changes(values):
    for name, value in values.items():
        if isinstance(value, dict):
            yield from (f"{name}.{change}" for change in as_changes(value))
        else:
            yield f"{name}={json.dumps(value)}"


def test_a_recipe_extends_files_and_packaged_recipes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("lite").write_text("seed = 5")  # never the parent of a recipe
    Path("own").mkdir()
    Path("own/lite.toml").write_text('extends = "lite"\n[train]\nlr = 0.5\nheld_out = ["a"]\nflow.blank = 0.5')
    Path("own/child.toml").write_text('extends = "lite.toml"\n[train]\nlr = 0.25\nsteps = 1\nflow.rest = 0.5')
    changes = ["train.lr=0.25", "train.held_out=a", "train.flow.blank=0.5", "train.flow.rest=0.5", "train.steps=2"]
    child = load_config("own/child.toml", ["train.steps=2"])
    Path("lite").unlink()
    assert child == load_config("lite", changes)


@pytest.mark.parametrize(
    ("parent", "message"),
    [
        ("train.lr = -1", r"^parent\.toml: train\.lr should be greater than or equal to 0"),
        ('extends = "child.toml"', r"^parent\.toml: extends leads back to child\.toml"),
        ('extends = "liet"', r"^parent\.toml: extends must be a file, .* \(ablation, .*, got 'liet'$"),
        ('extends = ["lite"]', r"^parent\.toml: extends must be a file, .*, got \['lite'\]$"),
    ],
)
def test_an_error_in_a_parent_names_its_file(parent, message, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("parent.toml").write_text(parent)
    Path("child.toml").write_text('extends = "parent.toml"\ntrain.steps = 1')
    with pytest.raises(GsanetError, match=message):
        load_config("child.toml")


def test_a_file_wins_over_a_name(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert load_config("lite").seed == 0
    (tmp_path / "lite").write_text("seed = 5\n")
    assert load_config("lite").seed == load_config(Path("lite")).seed == 5
    (tmp_path / "lite").unlink()
    (tmp_path / "lite").mkdir()
    assert find_recipe("lite").name == "lite"


def test_an_unknown_name_is_an_error_that_lists_the_recipes(tmp_path):
    for name in ("liet", str(tmp_path / "none.toml")):
        with pytest.raises(
            GsanetError,
            match=rf"no recipe '.*': neither a file nor a packaged recipe \({', '.join(NAMES)}\)",
        ):
            load_config(name)


def test_the_command_lists_and_prints_recipes(tmp_path):
    run = CliRunner()
    listed = run.invoke(app, ["recipes"])
    assert listed.exit_code == 0
    for recipe in packaged_recipes():
        assert f"{recipe.name} " in listed.output and recipe.summary in listed.output and recipe.file in listed.output
    printed = run.invoke(app, ["recipes", "lite"]).stdout
    (tmp_path / "my.toml").write_text(printed)
    assert load_config(tmp_path / "my.toml") == load_config("lite")
    unknown = run.invoke(app, ["recipes", "liet"])
    assert isinstance(unknown.exception, GsanetError) and "'liet'" in str(unknown.exception)


@pytest.mark.process
def test_recipes_for_the_packaged_weights_have_their_structure():
    """Checks the recipes of all documented commands with `--pretrained lite`."""
    root = Path(__file__).parents[2]
    pages = [
        root / "README.md",
        *root.glob("docs/*.md"),
        *root.glob("src/gsanet/recipes/*"),
        *root.glob("src/gsanet/cli/*.py"),
    ]
    commands = [
        line
        for page in pages
        for line in page.read_text().splitlines()
        if re.search(r"--pretrained lite\b(?!\.)", line)
    ]
    recipes = {name for line in commands for name in re.findall(r"--config (\S+)", line)}
    assert recipes >= {"lite-finetune"} and all("--config" in line for line in commands)
    with find_weights("lite") as file:
        packaged = load_any(file)
    for name in recipes:
        init_from_checkpoint(GSANet(load_config(name).model), packaged)


@pytest.mark.process
def test_the_list_of_recipes_does_not_import_torch():
    code = "import sys; sys.argv = ['gsanet', 'recipes']\n"
    code += "from gsanet.cli.commands import register; from gsanet.cli.app import app; register()\n"
    code += "app(standalone_mode=False); print('torch' in sys.modules)"
    process = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True)
    assert process.stdout.splitlines()[-1] == "False", process.stderr
