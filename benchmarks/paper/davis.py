"""Scores the bundled weights on DAVIS-2016 val with the commands of users. `make results` calls this.

    python -m benchmarks.paper.davis DATA/DAVIS_test [--rows best mask] [--store benchmarks/paper/davis.csv]

The row `mask` follows the true mask of the first frame. The others get no prompt.
"""

import argparse
import tempfile
from pathlib import Path

from benchmarks.paper.command import run_gsanet
from benchmarks.paper.sequence_scores import METRICS, score_cells, store_sequences
from gsanet.data.layout import sequences
from gsanet.evaluation import evaluate

ROWS = {
    "balanced": "`balanced`, the default",
    "fast": "`fast`",
    "best": "`best`",
    "base-best": "`best` with `--model base`",
    "free": "`balanced` with `--model free`",
    "mask": "`balanced` with the true first mask",
    "plain": "`plain`: GSA-Net alone, as in papers",
    "base": "`plain` with `--model base`",
}


def model_and_quality(row: str) -> tuple[str, str]:
    """The model of a *row*, and its preset or ``mask``."""
    others = {"free": ("free", "balanced"), "base": ("base", "plain"), "base-best": ("base", "best")}
    return others.get(row, ("lite", row))


def write_masks(row: str, data: Path, out: Path) -> None:
    """Segments each sequence of *data* into a folder of *out*."""
    if row != "mask":
        model, quality = model_and_quality(row)
        run_gsanet("score", model, "--data", data, "--quality", quality, "-o", out)
        return
    for sequence in sequences(data, need_gt=True):
        first = sequence.frames[0]
        run_gsanet("segment", first.rgb.parent, "--mask", first.gt, "--save", "masks", "-o", out)
        (out / first.rgb.parent.name).rename(out / sequence.name)


def main() -> None:
    """Prints the table of docs/results.md."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="a folder that `gsanet prepare davis16` wrote")
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS))
    parser.add_argument("--store", type=Path, metavar="CSV", help="gets the scores of each sequence")
    arguments = parser.parse_args()
    if not arguments.data.is_dir():
        parser.error(f"there is no folder {arguments.data}: `gsanet prepare davis16` writes it")
    print(f"| `--quality` | {' | '.join(METRICS)} |\n|---|---|---|---|", flush=True)
    for row in arguments.rows:
        with tempfile.TemporaryDirectory() as out:
            write_masks(row, arguments.data, Path(out))
            result = evaluate(out, arguments.data, protocol_name="davis16").result
        print(f"| {ROWS[row]} | {score_cells(result)} |", flush=True)
        if arguments.store:
            store_sequences(arguments.store, *model_and_quality(row), result)


if __name__ == "__main__":
    main()
