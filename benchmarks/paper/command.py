"""Runs the ``gsanet`` command line for benchmark scripts."""

import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

SCORES_FILE = "scores.json"
"""Name of the result file in the folder of a run. The file exists only if the run is finished."""


def run_gsanet(*arguments: object, show_output: bool = False) -> None:
    """Run a ``gsanet`` command in a new process. If it fails, end this script with its error message.

    Args:
        show_output: whether to print the standard output of the command.
    """
    command = [sys.executable, "-m", "gsanet", *map(str, arguments)]
    stdout = None if show_output else subprocess.DEVNULL
    process = subprocess.run(command, check=False, stdout=stdout, stderr=subprocess.PIPE, text=True)
    if process.returncode:
        sys.exit(f"{' '.join(command)}\n{process.stderr}")


def train_and_score(
    folder: Path, recipe: str, data: Path, train_arguments: Sequence[object], score_arguments: Sequence[object]
) -> None:
    """Train a video model, then segment sequences of its dataset and evaluate the masks.

    Args:
        folder: folder of the run. :data:`SCORES_FILE` is written last.
        recipe: name or file of the training recipe.
        data: folder in the data layout.
        train_arguments: additional arguments of ``gsanet train``.
        score_arguments: additional arguments of ``gsanet score``.
    """
    run_gsanet("train", "--config", recipe, "--data", data, "-o", folder, *train_arguments)
    output = ["--json", folder / SCORES_FILE]
    run_gsanet("score", folder / "last.safetensors", "--data", data / "DAVIS_train", *output, *score_arguments)
