"""Tiny data and weights of stage 1, made once per test file."""

import sys

import pytest
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.training.pretrain import pretrain
from worlds import load_recipe, make_world


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    return make_world(tmp_path_factory.mktemp("world"))


@pytest.fixture(scope="module")
def pretrain_recipe(world):
    return load_recipe(world, "pretrain.steps=2", "checkpoint_minutes=1000")


@pytest.fixture(scope="module")
def pretrained(world, pretrain_recipe):
    """Best weights of a finished run of stage 1."""
    return pretrain(pretrain_recipe, world / "runs" / "pretrain", quiet=True)


@pytest.fixture
def run_command(world, monkeypatch):
    """Runs a training command on the tiny data. The run records the command, as in a process of its own."""

    def run(*words):
        words = [*map(str, words), "--data", str(world)]
        monkeypatch.setattr(sys, "argv", ["gsanet", *words])
        return CliRunner().invoke(app, words, catch_exceptions=False)

    return run
