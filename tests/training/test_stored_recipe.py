"""A run continues with its own recipe after the packaged recipe has changed."""

import json

import pytest

from gsanet.training import recipes
from gsanet.training.config import load_config
from gsanet.training.recipes import Recipe
from gsanet.utils.errors import GsanetError
from worlds import RECIPE

CHANGED = RECIPE.replace("channels = 8", 'channels = 16\nfrozen_encoders = ["hiera-small"]').replace(
    "batch = 2", "batch = 3"
)


@pytest.fixture
def packaged(monkeypatch):
    """Texts of the packaged recipes."""
    texts = {"tiny": RECIPE, "other": CHANGED}
    monkeypatch.setattr(recipes, "packaged_recipes", lambda: [Recipe(name, texts[name], name, True) for name in texts])
    return texts


@pytest.fixture
def run(packaged, run_command, tmp_path):
    """Folder of a run of one step. Its recipe has changed since."""
    run_command("pretrain", "--config", "tiny", "-o", tmp_path / "run", "--set", "pretrain.steps=1")
    packaged["tiny"] = CHANGED
    return tmp_path / "run"


@pytest.mark.parametrize("config", [("--config", "tiny"), ()])
def test_a_run_is_extended_with_its_own_recipe(run, run_command, config, caplog):
    run_command("pretrain", *config, "-o", run, "--set", "pretrain.steps=2")
    assert json.loads((run / "run.json").read_text())["step"] == 2
    assert load_config(run / "recipe.toml").model.channels == 8
    assert (f"the run continues with {run / 'recipe.toml'}, which differs from tiny in model." in caplog.text) == bool(
        config
    )


def test_explicit_changes_are_checked_as_before(run, run_command):
    with pytest.raises(GsanetError, match=r"another recipe \(differs in: pretrain\.lr\)"):
        run_command("pretrain", "--config", "tiny", "-o", run, "--set", "pretrain.lr=0.5")
    for name, changes in (("other", []), ("tiny", ["model.variant=mit_b0"])):
        assert load_config(name, changes, run=run) == load_config(name, changes)


def test_each_command_chooses_its_hardware_and_finds_moved_data(run, world):
    file = run / "recipe.toml"
    assert load_config("tiny", run=run).data == str(world)
    file.write_text(file.read_text().replace('devices = "1"', 'devices = "8"').replace(str(world), "gone"))
    recipe = load_config("tiny", run=run)
    assert (recipe.devices, recipe.data) == ("1", "data")
    assert load_config("tiny", options={"devices": "2"}, run=run).devices == "2"


def test_a_setting_that_is_newer_than_the_run_stays_off(run):
    file = run / "recipe.toml"
    file.write_text(file.read_text().replace("edge_channels = 24\n", ""))
    assert load_config("tiny", run=run).model.edge_channels == 0


def test_a_file_of_the_user_holds_but_its_packaged_parent_does_not(packaged, run_command, tmp_path):
    (file := tmp_path / "my file.toml").write_text('extends = "tiny"\npretrain.steps = 1')
    run_command("pretrain", "--config", file, "-o", run := tmp_path / "run")
    packaged["tiny"] = CHANGED
    file.write_text('extends = "tiny"\npretrain.steps = 2')
    recipe = load_config(file, run=run)
    assert (recipe.pretrain.steps, recipe.pretrain.batch) == (2, 2)
    file.write_text("pretrain.steps = 2")
    assert load_config(file, run=run) == load_config(file)


@pytest.mark.parametrize(
    "damage", [lambda run: (run / "last.pt").unlink(), lambda run: (run / "recipe.toml").write_text("=")]
)
def test_without_a_checkpoint_or_a_readable_recipe_the_given_recipe_holds(run, damage):
    damage(run)
    assert load_config("tiny", run=run) == load_config("tiny")
