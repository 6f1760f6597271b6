"""Plans the work on each clip: its output folder, and whether it is finished.

Only names and summaries are read, so invalid arguments are reported before a model is loaded.
"""

from __future__ import annotations

import hashlib
import json
import logging
import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, get_args

from gsanet.results.old_summaries import predates_free_matting, release_of, settings_in_this_release
from gsanet.results.render.background import DEFAULT_BACKGROUND, background_hash
from gsanet.results.render.behind import behind_hash
from gsanet.results.render.edits import NO_EDITS, Edits
from gsanet.results.render.ground_truth import PANELS, find_ground_truth
from gsanet.results.resume.damaged_results import find_empty_output, has_edited_masks
from gsanet.results.resume.journal import Journal
from gsanet.results.store.folder_writer import CUTOUTS
from gsanet.results.store.folders import journal_path, unique_folder_names
from gsanet.results.store.output_paths import is_output
from gsanet.results.store.stored_masks import missing_sources
from gsanet.results.store.summary import matting_hash, read_summary, source_mismatch
from gsanet.runtime.onnx.metadata import part_file, subject_weights_file
from gsanet.segment.matting.network import NONE, PACKAGED
from gsanet.segment.motion.flow_source import flow_files
from gsanet.segment.prompts.mask_sources import hash_masks
from gsanet.utils.config import diff_settings
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import check_not_input, protect_inputs
from gsanet.utils.shell import quote_argument
from gsanet.video.inputs.clip_spec import ClipSpec, parse_clip
from gsanet.video.inputs.fingerprint import hash_files, source_fingerprint
from gsanet.video.inputs.image_sequence import shorten_list
from gsanet.video.inputs.input_files import input_files
from gsanet.video.trim import TimeRange
from gsanet.weights.packaged import FREE, is_tracker_file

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
    previous_summary: Mapping[str, Any] | None = None
    """The summary of existing results, if they may be kept."""
    added_outputs: tuple[str, ...] = ()
    """Outputs to add to existing results, made from their masks."""
    edits: Edits = NO_EDITS
    """Edits of the cut-outs."""
    resumes: bool = False
    """Whether a stopped run with the same source and settings continues."""

    @property
    def may_continue(self) -> bool:
        """Whether it resumes and has a journal. :func:`skip_finished` compares their settings."""
        return self.resumes and journal_path(self.folder).exists()


def plan_clips(
    sources: Sequence[ClipSpec | Path],
    out: Path,
    existing: Existing = "error",
    part: TimeRange | None = None,
    share: slice = slice(None),
) -> list[ClipJob]:
    """Creates one job per clip: chooses its output folder and finds existing results.

    :func:`gsanet.results.store.folders.unique_folder_names` names the folders. If a folder has results of another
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
    if existing == "error" and any(journal_path(out / name).exists() and not (out / name).exists() for name in names):
        existing = "resume"
    jobs = []
    with protect_inputs(input_files(clips)):
        for clip, name in zip(clips[share], names, strict=True):
            job = ClipJob(clip, out / name, time_range=part or TimeRange(), resumes=existing != "overwrite")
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

    Results of an earlier release are kept if the user gave the same options (:mod:`gsanet.results.old_summaries`).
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
        if job.previous_summary is None:
            checked_jobs.append(job)
            continue
        settings = result_settings(segmenter, job, save, background, truth)
        # Early summaries describe whole clips and have no hashes.
        default_hashes = {key: settings.get(key) for key in ("weights", "flow_hash", "background_hash", "behind_hash")}
        stored = {"part": TimeRange().to_dict(), **default_hashes, **job.previous_summary}
        stored.setdefault("matting", PACKAGED if CUTOUTS & {*stored.get("saved", ())} else settings.get("matting"))
        if stored["matting"] == PACKAGED and segmenter.options.chosen_matting != segmenter.options.matting:
            settings["matting"] = PACKAGED  # only the preset leaves the network out, so these cut-outs stay
        if predates_free_matting(stored) and settings.get("matting") == FREE and not segmenter.options.matting:
            settings["matting"] = NONE
        stored.setdefault("edits", {} if CUTOUTS & {*stored.get("saved", ())} else settings.get("edits"))
        missing = set(save) - set(stored.get("saved", ()))
        has_moved = stored["background_hash"] and stored["background_hash"] == settings.get("background_hash")
        if "composite" in missing or has_moved:  # existing results have no other background
            stored.update({key: settings.get(key) for key in ("background", "background_hash")})
        if (layer_hash := settings.get("behind_hash")) and layer_hash == job.previous_summary.get("behind_hash"):
            stored["edits"] = {**stored["edits"], "behind": job.edits.behind}  # the file may have moved
        stored, settings = without_folders(stored), without_folders(settings)
        impossible = missing_sources(missing, job.folder, stored)
        if differences := _other_settings(settings_in_this_release(stored, settings), settings, impossible):
            message = f"{job.folder} was made with other settings ({differences}): --overwrite replaces it"
            if stored.get("corrected"):
                masks = quote_argument(job.folder / "masks")
                message += f" and your corrections; --mask {masks} with another --out uses them"
            if any(
                stored.get(key) != settings[key] for key in settings.keys() & {"edits", "background", "behind_hash"}
            ):
                command = f"gsanet render {quote_argument(job.folder)}"
                message += f". `{command}` changes edits and backgrounds without segmenting"
            if len(jobs) == 1:
                raise GsanetError(message)
            checked_jobs.append(replace(job, error=message, previous_summary=None))
            continue
        if empty := find_empty_output(job.folder, stored):
            checked_jobs.append(_repeat_job(job, empty, stored, save))
            continue
        if any(stored.get(key) != settings[key] for key in ("options", "weights")):
            folders_by_release.setdefault(release_of(stored), []).append(job.folder)
        checked_jobs.append(replace(job, finished=not missing, added_outputs=tuple(sorted(missing))))
    for release, folders in folders_by_release.items():
        names = shorten_list([str(folder) for folder in folders], 3)
        log.warning("%s: kept the results of gsanet %s, with its defaults; --overwrite replaces them", names, release)
    return checked_jobs


def _repeat_job(job: ClipJob, empty: Path, summary: Mapping[str, Any], save: Sequence[str]) -> ClipJob:
    """A *job* that replaces results with an *empty* file. It has an error if that would lose anything."""
    problem, error = f"{empty} is empty, as after a power failure", None
    if has_edited_masks(job.folder, summary):
        error = f"{problem}: --overwrite replaces the results and your corrections"
    elif not {*save}.issuperset(summary["saved"]):
        error = f"{problem}: --resume --save {','.join(sorted({*save, *summary['saved']}))} writes the results again"
    else:
        log.warning("%s: the results are written again", problem)
    return replace(job, error=error, previous_summary=None)


_FILES = ("masks", "refine", "flow", "flow_weights")
"""Options that may name files. These files may have moved, because their contents have hashes in the summary."""


def without_folders(summary: Mapping[str, Any]) -> dict[str, Any]:
    """Settings with the names of files instead of their paths."""
    options = {**(summary.get("options") or {})}
    for name in options.keys() & {*_FILES}:
        value = options[name]
        options[name] = [Path(file).name for file in value] if isinstance(value, list) else value and Path(value).name
    return {**summary, "options": options}


def _other_settings(stored: Mapping[str, Any], settings: Mapping[str, Any], impossible: Mapping[str, str]) -> str:
    """Differences between stored and requested settings, for a message; empty if there are none.

    Args:
        impossible: outputs that cannot be added, each with the reason.
    """
    before, now = (summary["given"]["quality"] for summary in (stored, settings))
    if stored["options"] != settings["options"] and None not in (before, now) and before != now:
        # Names the preset, not each option that it changes.
        stored, settings = {**stored, "options": {"quality": before}}, {**settings, "options": {"quality": now}}
    differences = {
        names[-1]: ["none" if value is None else value for value in values]
        for names, *values in diff_settings(stored, {**settings, "given": stored["given"]})
    }
    for name in differences.keys() & {"background", "behind"}:
        differences.pop(f"{name}_hash", None)
    changed = [f"{name} {there} there, {here} now" for name, (there, here) in differences.items()]
    changed += [f"without {output}, which {reason}" for output, reason in sorted(impossible.items())]
    return "; ".join(changed)


def result_settings(
    segmenter: Segmenter, job: ClipJob, save: Sequence[str], background: str, truth: str | os.PathLike[str] | None
) -> dict[str, Any]:
    """Settings that affect the saved results of a clip, as stored in its summary. Arguments as :func:`skip_finished`.

    Raises:
        GsanetError: the clip has no ground truth.
    """
    settings = {**mask_settings(segmenter, job.source), "part": job.time_range.to_dict()}
    if "composite" in save:
        settings |= background_hash(background) | behind_hash(job.edits)
    if not CUTOUTS.isdisjoint(save):
        settings["matting"] = matting_hash(segmenter.options.chosen_matting, segmenter.networks.free_weights)
        settings["edits"] = job.edits.given()
    if not PANELS.isdisjoint(save):
        files = [] if truth is None else [*find_ground_truth(Path(truth), job.source.name).values()]
        settings["truth_hash"] = hash_files(files) if files else None
    return settings


def mask_settings(segmenter: Segmenter, clip: ClipSpec) -> dict[str, Any]:
    """Settings that affect the masks of *clip*, as JSON types. Streams are always segmented online."""
    options = segmenter.options.change({"online": True}) if clip.is_stream else segmenter.options
    settings = {
        "model": segmenter.name,
        "weights": segmenter.runtime.weights,
        "options": json.loads(json.dumps(options.to_dict())),
        "given": json.loads(json.dumps(options.given)),
        "precision": segmenter.runtime.precision,
        "runtime": segmenter.runtime.name,
    }
    if options.flow_weights is not None:
        settings["flow_hash"] = hash_files([Path(options.flow_weights)])
    elif not options.methods and options.flow != "none":
        with suppress(GsanetError):  # segmentation reports missing files
            settings["flow_hash"] = hash_files([*flow_files(Path(options.flow), clip.name)[0].values()])
    if options.refine and is_tracker_file(options.refine):
        file = Path(options.refine)
        files = [file, part_file(file, "clicks"), part_file(file, "things"), part_file(file, "subjects")]
        files.append(subject_weights_file(file))
        settings["refine_hash"] = hash_files([*filter(Path.is_file, files)])
    if options.masks:
        settings["masks_hash"] = hash_masks(options.masks)
    return settings


def open_journal(segmenter: Segmenter, job: ClipJob, save: Sequence[str] = (), path: Path | None = None) -> Journal:
    """The journal of a job with the outputs *save*. By default, its *path* is beside the output folder."""
    settings = journal_settings(segmenter, job.source, job.time_range, save)
    if job.folder.exists():  # the user has agreed to replace exactly these files by these outputs
        settings["replaces"] = _outputs_hash(job.folder), sorted(save)
    return Journal(path or journal_path(job.folder), settings)


def journal_settings(
    segmenter: Segmenter, source: ClipSpec, time_range: TimeRange, save: Sequence[str] = ()
) -> dict[str, Any]:
    """Everything that affects the results in a journal."""
    settings = without_folders(mask_settings(segmenter, source))
    del settings["given"]
    settings["source"], settings["part"] = source_fingerprint(source).get("hash"), time_range.to_dict()
    settings["has_ids"] = "ids" in save or segmenter.options.choice is not None
    return settings


def _outputs_hash(folder: Path) -> str:
    """Hash of the names, sizes and modification times of the outputs in a *folder*."""
    digest = hashlib.sha256()
    for file in sorted(folder.rglob("*")):
        if is_output(name := file.relative_to(folder)):
            status = file.lstat()
            digest.update(os.fsencode(f"{name}:{status.st_size}:{status.st_mtime_ns}\0"))
    return digest.hexdigest()


def check_existing(job: ClipJob, folder: str, summary: Mapping[str, Any] | None, existing: Existing) -> ClipJob:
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
