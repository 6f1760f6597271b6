"""Plans the work on each clip: its output folder, and whether it is finished.

Only names and summaries are read, so invalid arguments are reported before a model is loaded.
"""

import hashlib
import logging
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, fields, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, get_args

from gsanet.results.render.background import DEFAULT_BACKGROUND
from gsanet.results.render.edits import NO_EDITS, Edits
from gsanet.results.resume.damaged_results import find_empty_output, has_edited_masks
from gsanet.results.resume.journal import Journal, describe_differences
from gsanet.results.resume.settings import has_other_defaults, other_settings, result_settings, run_header
from gsanet.results.store.folder_locks import recover_folder
from gsanet.results.store.folder_names import journal_path, unique_folder_names
from gsanet.results.store.folder_state import FolderState, Stamp, refuse_changes, stamp
from gsanet.results.store.output_paths import is_output
from gsanet.results.store.stored_masks import missing_sources
from gsanet.results.store.summary import Summary, read_summary, source_mismatch
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import check_not_input, protect_inputs
from gsanet.utils.shell import quote_argument
from gsanet.utils.version import __version__
from gsanet.video.inputs.clip_spec import ClipSpec, parse_clip
from gsanet.video.inputs.file_kinds import SUMMARY
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.inputs.input_files import input_files
from gsanet.video.trim import TimeRange

if TYPE_CHECKING:
    from gsanet.segment.segmenter import Segmenter

log = logging.getLogger("gsanet")

Existing = Literal["error", "resume", "overwrite"]
"""How to handle existing results.

``error`` is the default, because masks may have been corrected by hand, and skipping them silently could hide changed
settings. ``resume`` keeps finished clips with the same source and the same settings. Both continue stopped clips.
``overwrite`` replaces all, and starts at the first frame.
"""


@dataclass(frozen=True)
class ClipJob:
    """One clip and its output folder."""

    source: ClipSpec
    folder: Path
    """Output folder."""
    finished: bool = False
    """The results exist and are kept."""
    time_range: TimeRange = field(default_factory=TimeRange)
    """The frames to segment."""
    error: str | None = None
    """Reason why the clip cannot be segmented, in one line."""
    previous_summary: Summary | None = None
    """The summary of existing results, if they may be kept."""
    added_outputs: tuple[str, ...] = ()
    """Outputs to add to existing results, made from their masks."""
    edits: Edits = NO_EDITS
    """Edits of the cut-outs."""
    resumes: bool = False
    """Whether a stopped run with the same source and settings continues."""
    overwrites: bool = True
    """Whether it may replace any results, and any stopped run."""
    summary_stamp: Stamp | None = None
    """Of the summary that its folder had when the job was planned."""

    @property
    def may_continue(self) -> bool:
        """Whether it resumes and has a journal. :func:`skip_finished` compares their settings."""
        return self.resumes and journal_path(self.folder).exists()

    def require_planned_results(self, state: FolderState) -> None:
        """Raises a GsanetError if another command has written the folder since the job was planned without a lock."""
        if not self.overwrites and state.get(SUMMARY) != self.summary_stamp:
            refuse_changes(self.folder, [SUMMARY])


def plan_clips(
    sources: Sequence[ClipSpec | Path],
    out: Path,
    existing: Existing = "error",
    part: TimeRange | None = None,
    share: slice = slice(None),
) -> list[ClipJob]:
    """Creates one job per clip: chooses its output folder and finds existing results.

    :func:`gsanet.results.store.folder_names.unique_folder_names` names the folders. If a folder has results of another
    clip, its job gets an :attr:`ClipJob.error`. The other clips are not affected.

    A batch that was stopped inside a clip is resumed, also if *existing* is ``error``.

    Args:
        part: time range of every clip; all frames if None.
        share: slice of the clips to plan. Their folder names are unique among all clips.

    Raises:
        GsanetError: existing results may neither be replaced nor kept.
    """
    if existing not in get_args(Existing):
        raise GsanetError(f"existing must be one of {', '.join(get_args(Existing))}, got {existing}")
    clips = [source if isinstance(source, ClipSpec) else parse_clip(source) for source in dict.fromkeys(sources)]
    names = unique_folder_names(clips, partial(_has_folder, out=out) if existing == "resume" else None)[share]
    for name in names:
        recover_folder(out / name)
    if existing == "error" and any(journal_path(out / name).exists() and not (out / name).exists() for name in names):
        existing = "resume"
    jobs = []
    with protect_inputs(input_files(clips)):
        for clip, name in zip(clips[share], names, strict=True):
            job = ClipJob(
                clip, out / name, time_range=part or TimeRange(), resumes=existing != "overwrite",
                overwrites=existing == "overwrite", summary_stamp=stamp(out / name / SUMMARY),
            )  # fmt: skip
            if job.folder.exists():
                if existing != "resume":
                    check_not_input(job.folder)
                job = check_existing(job, str(job.folder), read_summary(job.folder), existing)
            jobs.append(job)
    return jobs


def _has_folder(clip: ClipSpec, name: str, out: Path) -> bool:
    summary = read_summary(out / name)
    return summary is not None and source_mismatch(clip, name, summary) is None


def skip_finished(
    jobs: Sequence[ClipJob],
    segmenter: Segmenter,
    save: Sequence[str],
    background: str = DEFAULT_BACKGROUND,
    truth: str | os.PathLike[str] | None = None,
) -> list[ClipJob]:
    """Marks jobs as finished if their results exist.

    If all missing outputs can be made from the stored masks, the job gets :attr:`ClipJob.added_outputs`.
    A stopped run that was overwriting results continues, unless they have changed since its start.

    Results of an earlier release are kept if the user gave the same options.
    A job whose results have other settings gets an :attr:`ClipJob.error`. The other clips are not affected.

    Args:
        save: requested outputs (:func:`gsanet.results.store.folder_writer.parse_outputs`).
        background: of a ``composite``.
        truth: a folder of ground truth, for panels.

    Raises:
        GsanetError: the results of the only clip have other settings, or a clip has no ground truth.
    """
    checked_jobs = []
    folders_by_release: dict[str, list[Path]] = {}
    for job in jobs:
        if job.may_continue and open_journal(segmenter, job, save).matches():
            checked_jobs.append(replace(job, error=None, previous_summary=None))
            continue
        if (stored := job.previous_summary) is None:
            checked_jobs.append(job)
            continue
        wanted = result_settings(segmenter, job.source, job.time_range, save, background, job.edits, truth)
        missing = set(save) - set(stored.saved)
        differences = other_settings(stored, wanted, names_matting=bool(segmenter.networks.chosen.matting_option))
        impossible = missing_sources(missing, job.folder, stored.options)
        if differences or impossible:
            message = _other_settings_error(job.folder, stored, differences, impossible)
            if len(jobs) == 1:
                raise GsanetError(message)
            checked_jobs.append(replace(job, error=message, previous_summary=None))
        elif empty := find_empty_output(job.folder, stored):
            checked_jobs.append(_repeat_job(job, empty, stored, save))
        else:
            if has_other_defaults(stored, wanted):
                folders_by_release.setdefault(stored.versions.get("gsanet") or __version__, []).append(job.folder)
            checked_jobs.append(replace(job, finished=not missing, added_outputs=tuple(sorted(missing))))
    for release, folders in folders_by_release.items():
        names = shorten_list([str(folder) for folder in folders], 3)
        log.warning("%s: kept the results of gsanet %s, with its defaults; --overwrite replaces them", names, release)
    return checked_jobs


def _other_settings_error(
    folder: Path, stored: Summary, differences: Mapping[str, tuple[Any, Any]], impossible: Mapping[str, str]
) -> str:
    """The message for results with other settings. *impossible* are the outputs that cannot be added, with reasons."""
    changes = describe_differences(differences)
    changes += [f"without {output}, which {reason}" for output, reason in sorted(impossible.items())]
    message = f"{folder} was made with other settings ({'; '.join(changes)}): --overwrite replaces it"
    if stored.corrected:
        message += f" and your corrections; --mask {quote_argument(folder / 'masks')} with another --out uses them"
    if differences.keys() & {"background", "behind_hash", *(edit.name for edit in fields(Edits))}:
        message += f". `gsanet render {quote_argument(folder)}` changes edits and backgrounds without segmenting"
    return message


def _repeat_job(job: ClipJob, empty: Path, summary: Summary, save: Sequence[str]) -> ClipJob:
    """A *job* that replaces results with an *empty* file. It has an error if that would lose anything."""
    problem, error = f"{empty} is empty, as after a power failure", None
    if has_edited_masks(job.folder, summary):
        error = f"{problem}: --overwrite replaces the results and your corrections"
    elif not {*save}.issuperset(summary.saved):
        error = f"{problem}: --resume --save {','.join(sorted({*save, *summary.saved}))} writes the results again"
    else:
        log.warning("%s: the results are written again", problem)
    return replace(job, error=error, previous_summary=None)


def open_journal(segmenter: Segmenter, job: ClipJob, save: Sequence[str] = (), path: Path | None = None) -> Journal:
    """The journal of a job with the outputs *save*. By default, its *path* is beside the output folder."""
    header = run_header(segmenter, job.source, job.time_range, save)
    if job.folder.exists():  # the user has agreed to replace exactly these files by these outputs
        header.replaces = [_outputs_hash(job.folder), sorted(save)]
    return Journal(path or journal_path(job.folder), header)


def _outputs_hash(folder: Path) -> str:
    """Hash of the names, sizes and modification times of the outputs in a *folder*."""
    digest = hashlib.sha256()
    for file in sorted(folder.rglob("*")):
        if is_output(name := file.relative_to(folder)):
            status = file.lstat()
            digest.update(os.fsencode(f"{name}:{status.st_size}:{status.st_mtime_ns}\0"))
    return digest.hexdigest()


def check_existing(job: ClipJob, folder: str, summary: Summary | None, existing: Existing) -> ClipJob:
    """Updates a job whose folder exists.

    Args:
        folder: its name in messages.
        summary: of the results there. None if it was not made by gsanet.

    Raises:
        GsanetError: its contents may neither be replaced nor kept.
    """
    if summary is None:
        raise GsanetError(f"{folder} exists and was not made by gsanet segment: choose another --out, or move it away")
    if existing == "overwrite":
        return job
    if existing == "error":
        raise GsanetError(
            f"{folder} exists already: --resume keeps finished clips, --overwrite replaces them "
            "(from Python existing='resume' or 'overwrite')"
        )
    problem = source_mismatch(job.source, folder, summary)
    return replace(job, error=problem, previous_summary=None if problem else summary)
