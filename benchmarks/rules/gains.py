"""Measures what each rule of the engine gains on the clips of `make quality`, and prints a table.

    python -m benchmarks.rules.gains [--sets subjects,cases] [--rules 'tent,second pass'] [--most 10]

A first run of each clip records how much each rule of places.py changes in it. Each rule is then switched off for
those clips, the most affected ones first. The labels have no part in this order. Its net gain is the sum over them.

All sets take some hours on one core. A stopped run continues from `runs/rules`. Delete that folder when the engine
has changed.
"""

import argparse
import json
import sys
from collections import defaultdict
from collections.abc import Container, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

from benchmarks.quality.cached_session import prune_cache
from benchmarks.quality.folders import RUNS
from benchmarks.quality.plan import SetPlan, plan_sets
from benchmarks.quality.run import open_segmenter, split_names
from benchmarks.quality.sets import SETS, Clip
from benchmarks.rules.places import RULES
from benchmarks.rules.switches import switchable
from gsanet import Segmenter
from gsanet.model_files.models import packaged_models
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import write_text

MIN_GAIN = 1
"""A smaller change of a clip's score is neither a gain nor a loss."""


@dataclass
class Record:
    """The measurements of one clip."""

    score: float
    effects: dict[str, float]
    """Of the rules that act in it."""
    without: dict[str, float] = field(default_factory=dict)
    """Its score without each of some rules."""


class Records(dict[str, Record]):
    """By ``set/clip``. Each is a file in the *folder*."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        for file in sorted(folder.glob("*/*.json")):
            self[f"{file.parent.name}/{file.stem}"] = Record(**json.loads(file.read_text()))

    def save(self, name: str) -> None:
        """Writes the record of one clip."""
        write_text(self._folder / f"{name}.json", json.dumps(asdict(self[name])), parents=True)


def affected_clips(records: Mapping[str, Record], rule: str) -> list[str]:
    """The clips in which a *rule* acts, with the largest effect first."""
    names = [name for name, record in records.items() if rule in record.effects]
    return sorted(names, key=lambda name: (-records[name].effects[rule], name))


def gains_of(records: Mapping[str, Record], rule: str) -> dict[str, float]:
    """By the clips that were scored without a *rule*."""
    return {name: record.score - record.without[rule] for name, record in records.items() if rule in record.without}


def next_clip(records: Mapping[str, Record], rule: str, most: int) -> str | None:
    """The clip to score without a *rule*. None after the *most* affected clips."""
    gains = gains_of(records, rule)
    return next((name for name in affected_clips(records, rule)[:most] if name not in gains), None)


def table_row(records: Mapping[str, Record], rule: str) -> str:
    """The clips that gain and lose by a *rule*, as Markdown."""
    gains = gains_of(records, rule)
    ordered = sorted(gains.items(), key=lambda item: -abs(item[1]))
    better, worse = (
        ", ".join(f"{name} {sign * gain:.1f}" for name, gain in ordered if sign * gain >= MIN_GAIN) for sign in (1, -1)
    )
    net = f"{sum(gains.values()):+.1f}" if gains else ""
    return f"| {rule} | {len(gains)} of {len(affected_clips(records, rule))} | {net} | {better} | {worse} |"


def open_clips(
    plans: Sequence[SetPlan], names: Container[str | None], arguments: argparse.Namespace
) -> Iterator[tuple[str, Clip, Segmenter]]:
    """The clips with these full *names*, each with its segmenter."""
    for plan in plans:
        if clips := [clip for clip in plan.clips if f"{plan.name}/{clip.name}" in names]:
            prune_cache(arguments.cache)
            segmenter = open_segmenter(plan.name, arguments)
            yield from ((f"{plan.name}/{clip.name}", clip, segmenter) for clip in clips)


def measure(records: Records, plans: Sequence[SetPlan], arguments: argparse.Namespace) -> None:
    """Adds the measurements that the *records* lack. The rules take turns, so a stopped run has some of each."""
    names = {f"{plan.name}/{clip.name}" for plan in plans for clip in plan.clips}
    with switchable(RULES) as switches:
        for name, clip, segmenter in open_clips(plans, names - records.keys(), arguments):
            switches.effects = defaultdict(float)
            records[name] = Record(clip.score(segmenter).mean, dict(switches.effects))
            records.save(name)
            print(f"{name}: {records[name].score:.1f}", file=sys.stderr)
        switches.effects = None
        selected = {name: records[name] for name in names}
        for _ in range(arguments.most):
            chosen = {rule: next_clip(selected, rule, arguments.most) for rule in arguments.rules}
            for name, clip, segmenter in open_clips(plans, chosen.values(), arguments):
                for rule in (rule for rule in chosen if chosen[rule] == name):
                    switches.off = rule
                    records[name].without[rule] = score = clip.score(segmenter).mean
                    records.save(name)
                    print(f"{name} without {rule}: {score - records[name].score:+.1f}", file=sys.stderr)


def parse_rules(text: str) -> list[str]:
    """The names in a list with commas."""
    names = [name.strip() for name in text.split(",")]
    if unknown := set(names) - {rule.name for rule in RULES}:
        raise GsanetError(f"there is no rule {', '.join(sorted(unknown))}: places.py has the names")
    return names


def main() -> None:
    """Prints the table, and the data that is missing."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--sets", type=split_names, default=[*SETS], help=f"only some of {', '.join(SETS)}")
    parser.add_argument("--clips", type=split_names, default=[], help="only these, separated by commas")
    parser.add_argument("--rules", type=parse_rules, default=[rule.name for rule in RULES], help="likewise")
    parser.add_argument("--most", type=int, default=10, help="clips to score without each rule, at most")
    parser.add_argument("--model", choices=packaged_models(), default="lite")
    parser.add_argument("--cache", type=Path, default=RUNS / "quality")
    parser.add_argument("-o", "--out", type=Path, default=RUNS / "rules")
    parser.set_defaults(quality="balanced")
    arguments = parser.parse_args()
    records, plans = Records(arguments.out / arguments.model), plan_sets(arguments.sets, arguments.clips, {})
    measure(records, [plan for plan in plans if plan.clips], arguments)
    print("| rule | clips scored | net gain | gains | losses |\n|---|---|---|---|---|")
    for rule in arguments.rules:
        print(table_row(records, rule))
    for plan in plans:
        for gap in plan.gaps:
            print(f"Not scored: {gap}")


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
    except GsanetError as error:
        sys.exit(f"error: {error}")
