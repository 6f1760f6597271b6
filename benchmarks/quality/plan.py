"""Finds the clips that a run of `make quality` can score, and a reason for each of the others."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from benchmarks.quality.fetch_clips import fetch_clips, read_sources
from benchmarks.quality.sets import SETS, Clip
from gsanet.utils.errors import GsanetError


@dataclass
class SetPlan:
    """The selected clips of a set."""

    name: str
    clips: list[Clip] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)
    """A line for each part that cannot be scored, with the reason."""


def plan_sets(names: list[str], only: list[str], stored: Mapping[str, Collection[str]]) -> list[SetPlan]:
    """Lists the clips of some sets, and downloads the public ones that are missing.

    Args:
        only: names of the clips to select. An empty list selects all.
        stored: the clips of each set in the stored run. They show which clips have vanished from a folder.

    Raises:
        GsanetError: the name of a set or clip is unknown.
    """
    if unknown := [name for name in names if name not in SETS]:
        raise GsanetError(f"there is no set {', '.join(unknown)}: choose from {', '.join(SETS)}")
    plans = [_list_set(name, only, stored.get(name, ())) for name in names]
    clips = [clip for plan in plans for clip in plan.clips]
    known = {clip.name for clip in clips}.union(*(stored.get(name, ()) for name in names))
    if unknown := [name for name in only if name not in known]:
        raise GsanetError(
            f"found no clip {', '.join(unknown)} in {', '.join(names)}: benchmarks/quality/lite.json has the names"
        )
    files = {file for clip in clips for file in clip.files}
    failures = fetch_clips(source for source in read_sources() if source.file in files)
    for plan in plans:
        _drop_missing(plan, failures)
    return plans


def _list_set(name: str, only: list[str], stored: Collection[str]) -> SetPlan:
    plan, reason = SetPlan(name), None
    try:
        for clip in SETS[name]():
            if not only or clip.name in only:
                plan.clips.append(clip)
    except GsanetError as error:
        reason = str(error)
    listed = {clip.name for clip in plan.clips}
    if reason and not only:
        plan.gaps.append(f"the rest of {name}: {reason}" if listed else f"{name}: {reason}")
    elif absent := [clip for clip in stored if clip not in listed and (not only or clip in only)]:
        reason = reason or "the stored run has a score, but the set has no such clip: restore its files"
        plan.gaps.append(f"{name} ({', '.join(absent)}): {reason}")
    return plan


def _drop_missing(plan: SetPlan, failures: dict[Path, str]) -> None:
    """Turns the clips that lack a file into gaps. Clips with the same reason share a line."""
    by_reason = defaultdict(list)
    for clip in list(plan.clips):
        if file := next((file for file in clip.files if not file.is_file()), None):
            by_reason[failures.get(file, f"there is no {file}")].append(clip.name)
            plan.clips.remove(clip)
    plan.gaps += [f"{plan.name} ({', '.join(clips)}): {reason}" for reason, clips in by_reason.items()]
