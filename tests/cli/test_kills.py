"""A command that is killed at a random time and repeated writes the same files as an uninterrupted run."""

import os
import random
import shutil
import subprocess
import sys
import time

import pytest
import torch
from safetensors.torch import load_file

from worlds import make_world

pytestmark = pytest.mark.slow

KILLS = 6
"""Kills of each command."""

COMMANDS = {
    "segment": "segment DAVIS_train/RGB -o out --save masks,rle --runtime onnx --size 96 --resume",
    "flow": "flow DAVIS_train --save picture,npz",
    "prepare": "prepare folder clips -o out --name mine",
    "export": "export lite -o out",
    "train": "train --config tiny.toml --data . -o out --accelerator cpu --quiet",
}

WITH_TIMES = {"summary.json", "run.json", "environment.json", "README.md", "metrics.csv", "last.pt"}
"""Files that contain times or process IDs. Only their existence is compared."""


def start(folder, command):
    return subprocess.Popen(
        [sys.executable, "-m", "gsanet", *command.split()],
        cwd=folder,
        env={**os.environ, "OMP_NUM_THREADS": "1"},
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
    )


def finish(folder, command):
    """Runs the command to its end and returns the seconds."""
    started = time.monotonic()
    process = start(folder, command)
    _, errors = process.communicate(timeout=300)
    assert process.returncode == 0, errors.decode()
    return time.monotonic() - started


def files(folder):
    """All files of a folder by relative path, without caches and TensorBoard's events."""
    paths = (path for path in folder.rglob("*") if path.is_file())
    names = {str(path.relative_to(folder)): path for path in paths}
    return {name: path for name, path in names.items() if "tensorboard" not in name and "cache" not in name}


def assert_same_files(folder, expected):
    actual_files, expected_files = files(folder), files(expected)
    assert actual_files.keys() == expected_files.keys()
    for name, path in actual_files.items():
        if path.suffix == ".safetensors":
            tensors, other_tensors = load_file(path), load_file(expected_files[name])
            assert tensors.keys() == other_tensors.keys()
            assert all(torch.equal(tensors[key], other_tensors[key]) for key in tensors), name
        elif path.name not in WITH_TIMES:
            assert path.read_bytes() == expected_files[name].read_bytes(), name


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    """A data folder, and the same frames as clips of a user."""
    folder = make_world(tmp_path_factory.mktemp("world"))
    for kind in ("RGB", "GT"):
        for image in (folder / "DAVIS_train" / kind).iterdir():
            target = folder / "clips" / image.stem.split("_")[0] / kind
            target.mkdir(parents=True, exist_ok=True)
            shutil.copy2(image, target)
    return folder


@pytest.mark.parametrize("name", COMMANDS)
def test_killed_command_can_be_repeated(name, world, tmp_path):
    expected = shutil.copytree(world, tmp_path / "uninterrupted")
    seconds = finish(expected, COMMANDS[name])
    rng = random.Random(name)
    for kill in range(KILLS):
        folder = shutil.copytree(world, tmp_path / f"killed{kill}")
        process = start(folder, COMMANDS[name])
        time.sleep(seconds * rng.uniform(0.3, 1))
        process.kill()
        process.communicate()
        finish(folder, COMMANDS[name])
        assert_same_files(folder, expected)
        shutil.rmtree(folder)
