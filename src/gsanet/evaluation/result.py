"""Evaluation results and their JSON format."""

import json
import math
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Annotated, Any

import numpy as np
from pydantic import BeforeValidator

from gsanet.results.report_files import EVALUATION_FORMAT, write_report_file
from gsanet.utils.errors import GsanetError
from gsanet.utils.text_files import check_schema, read_json

DIGITS = 6
"""Decimal places of numbers in a result file."""

Value = Annotated[float, BeforeValidator(lambda value: math.nan if value is None else value)]
"""Number. In JSON, null stands for NaN."""

Scores = dict[str, Value]
"""Measure -> value as a fraction. NaN if the measure does not apply."""


@dataclass
class SequenceResult:
    """Per-frame values and summary of one sequence."""

    name: str
    frames: list[str]
    """Names of the evaluated frames, in temporal order."""
    values: dict[str, list[Value]]
    """Measure -> values per frame, parallel to :attr:`frames`."""
    summary: Scores
    areas: list[float] = field(default_factory=list)
    """Fraction of the image that the ground truth covers, parallel to :attr:`frames`."""
    curves: dict[str, list[Value]] = field(default_factory=dict)
    """F and E at 256 thresholds, averaged over the frames. Only for video saliency."""
    skipped: list[str] = field(default_factory=list)
    """Annotated frames that are excluded because their ground truth is empty."""
    warnings: list[str] = field(default_factory=list)


@dataclass
class Result:
    """Evaluation of one run with one protocol."""

    name: str
    """Name of the run in tables."""
    protocol: str
    headline: str
    """Measure that ranks runs, a key of :attr:`overall`."""
    choices: list[str]
    """Rules and options of the evaluation, one sentence each."""
    sequences: list[SequenceResult]
    overall: Scores
    classes: dict[str, Scores] = field(default_factory=dict)
    """Mean scores of each class, if the protocol has classes."""
    warnings: list[str] = field(default_factory=list)
    facts: dict[str, Any] = field(default_factory=dict)
    """Metadata such as duration, version, model and speed."""

    @property
    def frames(self) -> int:
        return sum(len(s.frames) for s in self.sequences)

    @property
    def values_shown(self) -> list[str]:
        """Per-frame measures to plot: the components of the headline."""
        return self.headline.split("&")

    def save(self, path: Path) -> None:
        """Writes the result as JSON, atomically. Values are rounded to six decimals, and NaN becomes null.

        Raises:
            GsanetError: the file cannot be written, or it exists and is no report.
        """
        content = json.loads(
            json.dumps({"format": EVALUATION_FORMAT, **asdict(self)}),
            parse_float=lambda text: round(float(text), DIGITS),
            parse_constant=lambda name: None,
        )
        write_report_file(path, json.dumps(content, indent=1) + "\n")

    @classmethod
    def load(cls, path: Path) -> Result:
        """Reads a file written by :meth:`save`.

        Raises:
            GsanetError: the file is missing or incomplete, or has another format.
        """
        data = read_json(path)
        if not isinstance(data, dict) or data.pop("format", None) != EVALUATION_FORMAT:
            raise GsanetError(f"{path} was not written by `gsanet evaluate --json`")
        result = check_schema(data, str(path), cls)
        if not result.sequences:
            raise GsanetError(f"{path} has no sequences: evaluate the masks again")
        if result.headline not in result.overall:
            raise GsanetError(f"{path} has no value of its headline {result.headline!r}: evaluate the masks again")
        for sequence in result.sequences:
            lengths = {len(values) for values in sequence.values.values()} - {len(sequence.frames)}
            if lengths or not sequence.summary.keys() >= {result.headline}:
                raise GsanetError(f"{path}: values of the sequence {sequence.name} are missing")
        return result


def mean_scores(summaries: list[Scores]) -> Scores:
    """Mean of each measure over all summaries that have a value for it."""
    keys = dict.fromkeys(key for summary in summaries for key in summary)
    means = {}
    for key in keys:
        present = [s[key] for s in summaries if key in s and not math.isnan(s[key])]
        means[key] = float(np.mean(present)) if present else math.nan
    return means
