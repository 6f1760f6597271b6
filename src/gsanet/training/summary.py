"""Summary of a finished run: its scores before and after, and the command that uses its weights."""

import logging
from dataclasses import dataclass
from pathlib import Path

from gsanet.training.stored_recipe import RECIPE
from gsanet.utils.shell import quote_argument
from gsanet.utils.text_files import read_json

log = logging.getLogger("gsanet")

_COMMANDS = {
    "pretrain": "gsanet train --config {recipe} --pretrained {weights}",
    "train": "gsanet segment clip.mp4 -o out --model {weights}",
}


@dataclass
class _Result:
    """Fields of ``run.json``. See :class:`gsanet.training.checkpoint.TrainState`."""

    stage: str
    step: int
    best: float
    best_step: int
    initial: float | None = None
    latest: float | None = None


def summarize(weights: Path) -> list[str]:
    """Lines about the run whose best *weights* these are. Logs a warning if they are still the initial ones."""
    file = weights.with_name("run.json")
    if not file.is_file():
        return []
    result = read_json(file, _Result)
    if result.best >= 0 and result.best_step == 0 < result.step:
        log.warning(
            "no step beat the initial weights, so %s has them. Label more frames, or lower %s.lr, and train into "
            "another --out",
            weights, result.stage,
        )  # fmt: skip
    paths = {"weights": quote_argument(str(weights)), "recipe": quote_argument(str(weights.with_name(RECIPE)))}
    return [*_scores(result, weights.name), f"to use the weights: {_COMMANDS[result.stage].format(**paths)}"]


def _scores(result: _Result, name: str) -> list[str]:
    measure, data = ("J", "clips") if result.stage == "train" else ("IoU", "images")
    moments = (("before training", result.initial), ("after the last step", result.latest))
    scores = [f"{100 * score:.1f} {moment}" for moment, score in moments if score is not None]
    if result.best >= 0:
        scores.append(f"{100 * result.best:.1f} with {name} (step {result.best_step})")
        return [f"{measure} on the held-out {data}: {', '.join(scores)}"]
    unchecked = f"no held-out {data}: {name} has the last weights, which may be worse on other {data}"
    if result.stage == "train":
        unchecked += ". To check this, train with --set train.held_out=CLIP into another --out"
    return [f"{measure} on training {data}: {', '.join(scores)}", unchecked] if scores else [unchecked]
