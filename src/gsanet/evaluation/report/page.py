"""Renders and writes the HTML page of the report. The template formats the results of the evaluation."""

import math
from collections.abc import Iterator, Sequence
from functools import cache
from importlib.resources import files as resources
from pathlib import Path
from typing import NamedTuple

import numpy as np
from jinja2 import Environment, FunctionLoader, StrictUndefined
from markupsafe import Markup

from gsanet.evaluation.compare import compare, interval
from gsanet.evaluation.evaluator import Evaluation
from gsanet.evaluation.protocols import PROTOCOLS
from gsanet.evaluation.report.overlays import frame_values, most_different, overlay, rank
from gsanet.evaluation.result import Result, SequenceResult
from gsanet.evaluation.table import Column, columns, describe, rows
from gsanet.results.report_files import write_report_file

WORST, BEST, DIFFERENT = 8, 4, 6
"""Number of frames in each group."""


class Series(NamedTuple):
    """A curve of a plot: label, CSS class of its color, and values in [0, 1]."""

    label: str
    style: str
    values: Sequence[float]

    @property
    def percentages(self) -> tuple[str, list[float]]:
        """Label and values, which ``report.js`` shows at the pointer."""
        return self.label, [round(100 * value, 1) for value in self.values]


def write_report(runs: Sequence[Evaluation | Result], path: Path) -> None:
    """Write the report of one or several runs. The first run is compared with each of the others.

    A ``Result``, such as one loaded from JSON, has no frames to show.

    Raises:
        GsanetError: the runs have different protocols, or *path* cannot be written, or it exists and is no report.
    """
    write_report_file(path, render(runs))


def render(runs: Sequence[Evaluation | Result]) -> str:
    """Render the page as HTML.

    Raises:
        GsanetError: the runs have different protocols.
    """
    results = [run if isinstance(run, Result) else run.result for run in runs]
    first, others = results[0], results[1:]
    rules = PROTOCOLS.get(first.protocol)
    shown = _headlines(first)
    single_measures = [(f"m-{measure[0].lower()}", measure) for measure in first.values_shown]
    run_keys = [(_run_style(i), run.name) for i, run in enumerate(results)] if others else []
    with_frames = [run for run in runs[:2] if isinstance(run, Evaluation) and not run.settings.protocol.objects]
    has_frames = bool(with_frames) and with_frames[0] is runs[0]
    return (
        environment()
        .get_template("report.html.j2")
        .render(
            results=results,
            first=first,
            others=others,
            style=Markup(_asset("report.css")),
            script=Markup(_asset("report.js")),
            protocol=rules.title if rules else first.protocol,
            facts=list(_facts(first)),
            columns=columns([first]),
            headline=next(column for column in columns([first]) if column.key == first.headline),
            figures=[column for column in columns([first]) if column.key in shown],
            compared=[column for column in columns(results) if column.key in shown and column.key != "J_class"],
            warnings=[(run.name, text) for run in results for text in run.warnings],
            run_keys=run_keys,
            curve_keys=run_keys or single_measures,
            distributions=_distributions(results),
            runs=with_frames if has_frames else [],
            differing=most_different(others[0], first, DIFFERENT) if has_frames and len(with_frames) > 1 else [],
            groups=[("Worst", rank(first, WORST)), ("Best", rank(first, BEST, best=True))] if has_frames else [],
            choices=[first, *(run for run in others if run.choices != first.choices)],
            rows=[rows(results, "markdown"), rows(results, "latex")],
        )
    )


@cache
def environment() -> Environment:
    """Templates of the page and of its plots."""
    environment = Environment(
        loader=FunctionLoader(_asset),
        autoescape=True,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    environment.globals |= {
        "change": _change,
        "compare": compare,
        "curves": _curves,
        "describe": describe,
        "differences": _differences,
        "frame_values": frame_values,
        "overlay": overlay,
        "points": _points,
        "run_style": _run_style,
        "spread": _spread,
    }
    return environment


def _asset(name: str) -> str:
    return (resources("gsanet.evaluation.report") / name).read_text(encoding="utf-8")


def _run_style(number: int) -> str:
    """CSS class with the color of a run."""
    return f"run{number % 5}"


def _headlines(result: Result) -> tuple[str, ...]:
    """Keys of the measures at the top of the page."""
    if result.headline == "S":
        return ("S", "F_max", "E_max", "MAE")
    return ("J&F", "J", "J_class", "F", "stability") if result.headline == "J&F" else ("J", "J_class", "J_recall")


def _facts(result: Result) -> Iterator[str]:
    yield f"{len(result.sequences)} sequences"
    yield f"{result.frames:,} frames"
    speed = result.facts.get("frames_per_second")
    if speed:
        yield f"segmented at {speed:.1f} frames per second"
    if result.facts.get("device"):
        yield f"on {result.facts['device']}"


def _spread(result: Result, column: Column) -> str:
    """Interval of a measure over sequences. Empty for one sequence, and for the maximum of an averaged curve."""
    if column.key not in result.sequences[0].summary or column.key.endswith("_max"):
        return ""
    bounds = interval(result, column.key)
    return "" if math.isnan(bounds.low) else f"{column.format(bounds.low)} – {column.format(bounds.high)}"


def _change(first: Result, other: Result, column: Column) -> tuple[str, str]:
    """Mean difference of two runs, and ``gain`` or ``loss`` if it is significant."""
    if any(math.isnan(s.summary.get(column.key, math.nan)) for run in (first, other) for s in run.sequences):
        return column.format(math.nan), ""
    comparison = compare(other, first, column.key)
    mean = comparison.difference.mean
    mark = "gain" if (mean > 0) == column.rising else "loss"
    return column.format(mean, signed=True), mark if comparison.significant else ""


def _differences(first: Result, other: Result) -> Iterator[tuple[str, float, float, float]]:
    """Sequences from the largest gain to the largest loss: name, values of both runs, and relative difference."""
    pairs = compare(other, first).sequences
    largest = max(abs(ours - theirs) for theirs, ours in pairs.values()) or 1
    for name, (theirs, ours) in sorted(pairs.items(), key=lambda item: item[1][0] - item[1][1]):
        yield name, ours, theirs, (ours - theirs) / largest


def _distributions(results: Sequence[Result]) -> Iterator[tuple[str, str, list[tuple[Series, str]], Sequence[int]]]:
    """For each measure in the headline: its name, the share of frames up to 0.5 in each run, and :func:`histogram`."""
    for measure in results[0].values_shown:
        all_runs = [
            Series(run.name, _run_style(i), [v for s in run.sequences for v in s.values.get(measure, [])])
            for i, run in enumerate(results)
        ]
        series = [s for s in all_runs if s.values]
        below = [
            f"{f'{s.label} ' if len(results) > 1 else ''}{100 * sum(v <= 0.5 for v in s.values) / len(s.values):.1f} %"
            for s in series
        ]
        yield measure, ", ".join(below), *histogram(series)


def histogram(series: Sequence[Series], bins: int = 20) -> tuple[list[tuple[Series, str]], Sequence[int]]:
    """Outline of the histogram of each series, as an SVG path, and ticks of the vertical axis in percent."""
    shares = [np.histogram(line.values, bins=bins, range=(0, 1))[0] / max(1, len(line.values)) for line in series]
    highest = 100 * max(float(np.max(share)) for share in shares)
    step = next(step for step in (5, 10, 20, 25, 50) if highest <= 4 * step)
    ceiling = step * max(1, int(np.ceil(highest / step - 1e-9)))
    outlines = [
        "".join(f"V{156 - 14600 * value / ceiling:.1f}H{40 + 370 * i / bins:.1f}" for i, value in enumerate(share, 1))
        for share in shares
    ]
    return list(zip(series, outlines, strict=True)), range(0, ceiling + 1, step)


def _points(values: Sequence[float], left: float, top: float, width: float, height: float) -> str:
    """Points of an SVG polyline in a box."""
    steps = max(1, len(values) - 1)
    return " ".join(
        f"{left + width * i / steps:.1f},{top + height * (1 - min(1.0, max(0.0, v))):.1f}" for i, v in enumerate(values)
    )


def _curves(results: Sequence[Result], sequence: SequenceResult) -> list[Series]:
    """Frame scores over time. A single run has a curve for each measure in its headline, several runs have one each.

    Runs with other frames of the sequence are omitted.
    """
    if len(results) == 1:
        return [Series(m, f"m-{m[0].lower()}", sequence.values[m]) for m in results[0].values_shown]
    return [
        Series(run.name, _run_style(i), frame_values(run, sequence.name))
        for i, run in enumerate(results)
        if any(s.name == sequence.name and s.frames == sequence.frames for s in run.sequences)
    ]
