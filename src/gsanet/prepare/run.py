"""Converts an official download to the data layout, for ``gsanet prepare``."""

from collections.abc import Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from gsanet.data.layout import GT
from gsanet.data.mask_rules import FAINT, SOFT, find_mask_problem
from gsanet.prepare.archive import ENDINGS, Archive, open_archives
from gsanet.prepare.datasets import DATASETS
from gsanet.prepare.empty_masks import EmptyMasks, remove_skipped, skip_unlabeled
from gsanet.prepare.plan import DatasetFormat, Part, Plan, PrepareOptions
from gsanet.prepare.preview import write_preview
from gsanet.prepare.write import WriteJob, WriteReport, jobs_of, require_space, write_jobs
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.processes import Progress, cpu_count
from gsanet.video.inputs.image_sequence import RGB, shorten_list


@dataclass(frozen=True)
class FrameCounts:
    """Numbers of frames by their mask."""

    with_object: int
    empty: int
    without_mask: int


@dataclass
class PartReport:
    """Report of one output folder."""

    folder: str
    sequences: int
    """Number of sequences. 0 for single images."""
    frames: int
    masks: int
    to_write: int
    """Number of images with files to write or compare. A dry run reports it without writing."""
    bytes_to_write: int
    """Size of the images to write. Masks add a few kilobytes each."""
    shortfalls: list[str]
    """Problems, one sentence each: unexpected counts, empty masks or inverted masks."""
    missing: list[str]
    """Names of missing files and sequences, and errors of unreadable files."""
    surplus: list[str]
    """Names of masks without an image."""
    protocol: str = ""
    outcome: WriteReport = field(default_factory=WriteReport)
    counts: FrameCounts | None = None
    """Frames by their mask, for a user dataset. After a conversion, unreadable frames do not count."""
    preview: str = ""
    """Name of the image of some frames with their masks, for a user dataset. It lies beside the output folder."""


@dataclass
class Report:
    """Report of :func:`prepare_dataset`."""

    title: str
    root: Path
    dry_run: bool
    parts: list[PartReport]
    notes: list[str]

    def to_dict(self) -> dict[str, Any]:
        """Plain data for JSON."""
        return {**asdict(self), "root": str(self.root)}


def prepare_dataset(
    name: str,
    paths: Sequence[Path | str],
    root: Path | str,
    *,
    choices: PrepareOptions | None = None,
    dry_run: bool = False,
    jobs: int | None = None,
    progress: Progress | None = None,
) -> Report:
    """Converts the dataset *name* and writes it below *root*. Existing files are kept.

    Args:
        name: key of :data:`gsanet.prepare.datasets.DATASETS`.
        paths: archives, or folders with their content. All paths together are one download.
        dry_run: plan and count without writing.
        jobs: number of threads; by default the number of CPU cores.
        progress: called with the numbers of finished images and of all images.

    Raises:
        GsanetError: an archive is damaged, has unsafe paths or contains another dataset. Or no image is usable, or the
            output folder contains other data or is not writable.
    """
    if name not in DATASETS:
        raise GsanetError(f"unknown dataset {name!r}: choose one of {', '.join(DATASETS)}")
    dataset_format, choices, root = DATASETS[name], choices or PrepareOptions(), Path(root)
    inputs = [Path(path) for path in paths]
    for path in inputs:
        if path.is_dir() and root.resolve().is_relative_to(path.resolve()):
            raise GsanetError(f"the output folder {root} is inside the input {path}: choose another -o")
    existing = next(folder for folder in (root, *root.resolve().parents) if folder.is_dir())
    with open_archives(inputs, existing) as download:
        plan = _plan(dataset_format, download, choices)
        threads = jobs or cpu_count()
        empty = {
            part.folder: skip_unlabeled(part, root, choices.keep_empty, threads) for part in plan.parts if part.own
        }
        todo = {part.folder: jobs_of(part, root) for part in plan.parts}
        outcomes: dict[str, WriteReport] = {}
        if not dry_run:
            make_folder(root, "choose another -o")
            require_space(root, [job for members in todo.values() for job in members])
            outcomes = write_jobs(todo, threads, progress)
            errors = [reason for outcome in outcomes.values() for reason in outcome.unreadable]
            if errors and not any(outcome.written or outcome.kept for outcome in outcomes.values()):
                raise GsanetError(f"none of the {len(errors):,} images could be read; the first: {errors[0]}")
        parts = [_report(part, todo[part.folder], outcomes) for part in plan.parts]
        with protect_inputs(entry.path for entry in download.entries):
            for part, report in zip(plan.parts, parts, strict=True):
                if part.own:
                    _finish_own(part, todo[part.folder], empty[part.folder], report, None if dry_run else root)
    notes = plan.notes + [
        f"{part.folder}: {sentence} ({len(names):,} masks, such as {names[0]})"
        for part in parts
        for sentence, names in part.outcome.assumed.items()
        if sentence != SOFT  # the usual threshold
    ]
    for part in (part for part in plan.parts if part.own):
        folder, members = root / part.folder, todo[part.folder]
        expected = {job.rgb for job in members} | {job.gt for job in members if job.item.masks}
        # Such as removed clips, or another dataset.
        others = [file for kind in (RGB, GT) for file in sorted(folder.glob(f"*/{kind}/[!.]*")) if file not in expected]
        if others:
            notes.append(
                f"{folder} also holds {len(others):,} files that are not in the input, such as "
                f"{others[0].relative_to(folder)}: remove them, or training and evaluation will use them"
            )
    return Report(dataset_format.title, root, dry_run, parts, notes)


def _plan(dataset_format: DatasetFormat, download: Archive, choices: PrepareOptions) -> Plan:
    """Plan of the chosen dataset.

    Raises:
        GsanetError: the download has another format. The message suggests the matching dataset.
    """
    plan = dataset_format.plan(download, choices)
    if plan.usable:
        return plan
    folders = list(dict.fromkeys("/".join(entry.parts[1:-1][:3]) or entry.name for entry in download.entries))
    content = f"found {shorten_list(folders, 3)}" if folders else "it is empty"
    others = (d for d in DATASETS.values() if d is not dataset_format and d.name != "folder")
    other = next((other.name for other in others if _matches(other, download, choices)), None)
    hint = f"; it looks like `gsanet prepare {other}`" if other else ""
    has_labels = any(entry.suffix in (".json", ".xml", ".yaml") for entry in download.entries)
    if has_labels and dataset_format.name in ("folder", "coco"):
        hint = hint or "; annotations in other formats must be exported as COCO or as masks"
    inner_archive = next((entry.name for entry in download.entries if entry.name.lower().endswith(ENDINGS)), None)
    if inner_archive:
        hint = f"; archives inside are not opened: pass {inner_archive} itself"
    raise GsanetError(
        f"{download.label} is not {dataset_format.title}: expected {dataset_format.expects}; {content}{hint}"
    )


def _matches(dataset_format: DatasetFormat, download: Archive, choices: PrepareOptions) -> bool:
    try:
        return dataset_format.plan(download, choices).usable
    except GsanetError:  # a file of this name has another format
        return False


def _finish_own(part: Part, jobs: list[WriteJob], empty: EmptyMasks, report: PartReport, root: Path | None) -> None:
    """Counts the frames of a user dataset. With a *root*, also removes its skipped masks and writes its preview."""
    jobs = [job for job in jobs if root is None or job.is_written]
    without_object = {job.item for job in empty.kept}
    frames = (
        [job for job in jobs if job.item.masks and job.item not in without_object],
        [job for job in jobs if job.item in without_object],
        [job for job in jobs if not job.item.masks],
    )
    report.counts = FrameCounts(*map(len, frames))
    if root is not None:
        remove_skipped(part, empty.skipped)
        report.preview = f"{part.folder}-preview.jpg"
        write_preview(root / report.preview, *frames)


def _report(part: Part, jobs: list[WriteJob], outcomes: dict[str, WriteReport]) -> PartReport:
    outcome = outcomes.get(part.folder, WriteReport(kept=sum(job.done for job in jobs)))
    problem = find_mask_problem([job.gt for job in jobs if job.need_gt and job.gt.is_file()])
    return PartReport(
        part.folder,
        0 if part.form == "pairs" else len(part.sequence_names),
        len(part.items),
        part.annotated,
        sum(not job.done for job in jobs),
        sum(job.item.photo.size for job in jobs if job.need_rgb),
        [*part.shortfalls(), *_empty(jobs, outcome), *([problem] if problem.startswith("objects cover") else [])],
        [*part.missing, *outcome.unreadable],
        part.surplus,
        part.protocol,
        outcome,
    )


def _empty(jobs: list[WriteJob], outcome: WriteReport) -> list[str]:
    """Warning about sequences with only new and empty masks. Their format was probably misinterpreted."""
    first_masks: dict[str, str] = {}
    for job in jobs:
        if job.need_gt:
            first_masks.setdefault(job.item.sequence, str(job.item.masks[0]))
    existing = {job.item.sequence for job in jobs if job.item.masks and not job.need_gt}
    empty = {name.rpartition("/")[0] for name in outcome.empty} - existing - outcome.with_object.keys()
    names = [name for name in first_masks if name in empty]
    if not names:
        return []
    all_empty = not existing and not outcome.with_object
    subject = f"all {len(outcome.empty):,} masks are" if all_empty else f"all masks of {shorten_list(names)} are"
    is_faint = any(name.rpartition("/")[0] == names[0] for name in outcome.assumed.get(FAINT, ()))
    reason = (
        "no pixel is brighter than half: save masks as PNG, object 255 on 0" if is_faint else "is 0 their background?"
    )
    return [f"{subject} empty, such as {first_masks[names[0]]}: {reason}"]
