"""The rows of a table of scores on DAVIS, and a CSV file with the scores of their sequences."""

import csv
import io
from pathlib import Path

from gsanet.evaluation.result import Result
from gsanet.utils.files import write_text

METRICS = ("J&F", "J", "F")


def score_cells(result: Result) -> str:
    """The overall :data:`METRICS` in percent, as cells of a Markdown table."""
    return " | ".join(f"{100 * result.overall[metric]:.1f}" for metric in METRICS)


def store_sequences(file: Path, model: str, row: str, result: Result) -> None:
    """Replaces the scores of a *model* and a *row* in a CSV *file*. The others stay."""
    key = [Path(model).stem, row]
    lines = file.read_text(encoding="utf-8").splitlines()[1:] if file.is_file() else []
    records = [record for record in csv.reader(lines) if record[:2] != key]
    for sequence in result.sequences:
        records.append([*key, sequence.name, *(f"{100 * sequence.summary[metric]:.2f}" for metric in METRICS)])
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows([["model", "row", "sequence", *METRICS], *sorted(records)])
    write_text(file, text.getvalue(), parents=True)
