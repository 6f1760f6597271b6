"""Segments a clip into an output folder, which is written atomically."""

import os
import platform
import time
from collections.abc import Callable, Generator, Iterable, Sequence
from contextlib import closing, nullcontext
from dataclasses import asdict, replace
from functools import partial
from importlib import metadata
from itertools import groupby
from pathlib import Path
from typing import Any, Unpack

import cv2

from gsanet.results.render.background import DEFAULT_BACKGROUND, check_background
from gsanet.results.render.edits import Changes, split_changes
from gsanet.results.render.two_passes import Progress, analyzed
from gsanet.results.resume.clip_jobs import ClipJob, Existing, open_journal, plan_clips, skip_finished
from gsanet.results.resume.settings import as_json, result_settings
from gsanet.results.store.clip_summary import matting_file
from gsanet.results.store.folder_locks import lock_folders
from gsanet.results.store.folder_state import read_state
from gsanet.results.store.folder_transaction import folder_transaction
from gsanet.results.store.folder_writer import DEFAULT, NEED_SLOTS, NO_IMAGE, NOT_RESUMABLE, ClipWriter, parse_outputs
from gsanet.results.store.output_paths import is_output_of
from gsanet.results.store.stored_results import StoredResults
from gsanet.results.store.summary import (
    MaskStatistics,
    ResultSettings,
    Summary,
    clip_fields,
    read_summary,
    write_summary,
)
from gsanet.results.store.write_loop import write_results
from gsanet.runtime.load import runtime_version
from gsanet.segment.engine.plan import make_plan
from gsanet.segment.object_choice import ALL, prompt_text
from gsanet.segment.options import OptionChanges
from gsanet.segment.prompts.mask_frames import given_frames
from gsanet.segment.prompts.mask_sources import mask_files
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.paths import find_path
from gsanet.utils.shell import quote_argument
from gsanet.utils.threads import parallel_map
from gsanet.utils.version import __version__
from gsanet.video.clip import Clip
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import source_fingerprint
from gsanet.video.inputs.input_files import input_files
from gsanet.video.open_clip import open_clip
from gsanet.video.trim import TimeRange


def segment_clip(
    segmenter: Segmenter,
    job: ClipJob,
    *,
    save: Sequence[str] = DEFAULT,
    background: str = DEFAULT_BACKGROUND,
    truth: str | os.PathLike[str] | None = None,
    progress: Callable[[int, int | None], None] | None = None,
    watch: Callable[[FrameResult], None] | None = None,
    already_locked: bool = False,
    keyframe_panels: bool = False,
    journal_file: Path | None = None,
    callbacks_cancel: bool = False,
) -> Summary:
    """Segments one clip into its folder and returns the summary.

    The files are written into a hidden folder beside it, which is renamed at the end. If the run fails or is stopped,
    that folder is removed and existing results stay. The finished frames stay in a journal, from which a job that
    :attr:`~gsanet.results.resume.clip_jobs.ClipJob.resumes` continues.

    Args:
        save: outputs (:data:`gsanet.results.store.folder_writer.KINDS`).
        background: of a ``composite`` (:func:`gsanet.results.render.background.open_background`).
        truth: a folder of ground truth, for panels (:func:`gsanet.results.render.ground_truth.open_ground_truth`).
        progress: called with the number of finished frames and the number of all frames, if it is known.
        watch: called with each saved result, in another thread. The results then have images and slot maps.
            Those of a stopped run have no slot maps or flow images.
        already_locked: the caller has locked the folder (:func:`gsanet.results.store.folder_locks.lock_folders`).
        keyframe_panels: whether only key frames get a ``panel``. GSA-Net then skips the other frames.
        journal_file: path of the journal; beside the folder if None.
        callbacks_cancel: whether an exception of *progress* or *watch* deletes the journal.

    Raises:
        GsanetError: the clip cannot be read, the results cannot be written, or another run is writing them. The
            job would replace results or a stopped run that it may not.
    """
    if job.error:
        raise GsanetError(job.error)
    options, started = segmenter.options, time.perf_counter()
    settings = result_settings(segmenter, job.source, job.time_range, save, background, job.edits, truth)
    fingerprint = source_fingerprint(job.source)  # before the source can change
    clip = open_clip(job.source, **job.time_range.to_dict())
    inputs = input_files([job.source], background, job.edits.behind, truth, options.flow, *mask_files(options.masks))
    with protect_inputs(inputs), nullcontext() if already_locked else lock_folders([job.folder]):
        state = read_state(job.folder)
        job.require_planned_results(state)
        if progress is not None:
            progress(0, clip.length)
        if job.added_outputs and job.previous_summary:
            matting, devices = segmenter.networks.chosen.named_matting, segmenter.networks.devices
            stored = StoredResults(job.folder, state, job.previous_summary, job.source, clip, matting, devices)
            summary = _add_outputs(stored, job, background, progress, watch)
            return summary.replace(seconds=round(time.perf_counter() - started, 3))  # the file keeps the first run's
        tracked: OptionChanges = {"object": ALL} if "ids" in save and options.choice is None else {}
        slots = watch is not None or not NEED_SLOTS.isdisjoint(save)
        images = watch is not None or not NO_IMAGE.issuperset(save)
        replaced = read_summary(job.folder)
        arguments: dict[str, Any] = {"slots": "keyframes" if keyframe_panels else slots, "images": images, **tracked}
        journal = open_journal(segmenter, job, save, journal_file)
        if callbacks_cancel:
            progress, watch = journal.cancelling(progress), journal.cancelling(watch)
        if not job.overwrites:
            journal.require_match()
        if kinds := ",".join(sorted(NOT_RESUMABLE.intersection(save))):
            if not job.overwrites and journal.has_frames():
                raise GsanetError(
                    f"--save {kinds} cannot continue the stopped run of {job.folder}: leave it out, or start again "
                    "with --overwrite"
                )
            results = segmenter.stream(clip, **arguments)
        else:
            results = journal.stream(segmenter, clip, resumes=job.resumes and journal.matches(), **arguments)
        is_outdated = partial(is_output_of, summary=replaced)
        with (
            closing(journal),
            folder_transaction(job.folder, state, is_outdated, on_commit=journal.remove) as folder,
            closing(results),
            analyzed(results, clip, job.edits, background, progress) as (results, analysis, progress),
        ):
            with ClipWriter(
                folder,
                clip,
                save,
                background=background,
                truth=truth,
                fps=job.source.fps,
                edits=job.edits,
                analysis=analysis,
                keyframe_panels=keyframe_panels,
            ) as writer:
                write_results(results, clip, writer.add, progress, watch, segmenter)
            summary = _summary(
                segmenter, clip, job, save, settings, writer.summary.statistics(), time.perf_counter() - started
            )
            plan = make_plan(segmenter.networks.with_options(**tracked), clip, has_prompts=options.has_prompts)
            summary = summary.replace(
                source_facts=fingerprint, crop_box=analysis.crop and list(analysis.crop), plan=as_json(asdict(plan))
            )
            write_summary(folder, summary)
    return summary


def _add_outputs(
    stored: StoredResults,
    job: ClipJob,
    background: str,
    progress: Progress | None,
    watch: Callable[[FrameResult], None] | None,
) -> Summary:
    """Makes the missing outputs of a *job* from its stored masks. Returns the new summary."""
    results = stored.read(stored.clip)
    with stored.rewrite(results, job.added_outputs, background, job.edits, progress, watch) as (_, summary, written):
        from_masks = stored.saved - {"masks", "frames", "flow", "slots"}
        if from_masks and summary.mask_hashes not in (None, written.mask_hashes):
            advice = f"`gsanet correct {quote_argument(job.folder)}` updates its other outputs, too"
            stored.clip.add_warning(f"its masks were edited: {advice}")
    return summary


def segment_to_folder(
    source: str | os.PathLike[str],
    out: str | os.PathLike[str],
    *,
    segmenter: Segmenter | None = None,
    save: Sequence[str] = DEFAULT,
    background: str | os.PathLike[str] | Sequence[int] | None = None,
    existing: Existing = "error",
    start: float | str = 0.0,
    end: float | str | None = None,
    every: int = 1,
    progress: Callable[[int, int | None], None] | None = None,
    watch: Callable[[FrameResult], None] | None = None,
    **changes: Unpack[Changes],
) -> Path:
    """Segments one clip into the folder ``OUT/<clip>``, like ``gsanet segment SOURCE -o OUT``.

    Args:
        source: a video, a folder of frames, an image, or another name that :func:`gsanet.open_clip` takes.
        segmenter: the default one if None.
        save: outputs (:data:`gsanet.results.store.folder_writer.KINDS`), as a list or as text with commas.
        background: of a ``composite`` (:func:`gsanet.results.render.background.open_background`). It adds this output.
        existing: how to handle existing results: ``error``, ``overwrite``, or ``resume``, which keeps them if source
            and settings are the same. A stopped run continues, except with ``overwrite``, or with *watch*, which needs
            slot maps. Only ``overwrite`` replaces one with other settings.
        start, end: time range to segment, in seconds or as ``1:02.5``.
        every: segments only every N-th frame.
        progress: called with the number of finished frames and the number of all frames, if it is known. Its exceptions
            end the run. The finished frames then stay in a journal only with ``resume``, or after Ctrl-C.
        watch: called with each saved result, in another thread. The results then have images and slot maps.
        changes: edits (:class:`gsanet.results.render.edits.Edits`), such as ``feather``, and options that replace those
            of the segmenter, such as ``hint``.

    Returns:
        The output folder. Its ``summary.json`` describes the run.

    Raises:
        GsanetError: the clip cannot be read, or the results exist or cannot be written.
    """
    if not isinstance(source, str | os.PathLike):
        raise GsanetError(
            f"segment_to_folder takes the name of a clip, not a {type(source).__name__}: "
            "pass frames to Segmenter.stream"
        )
    edits, options = split_changes(changes)
    kinds = parse_outputs(save, background, edits)
    background = check_background(prompt_text(background), edits)
    clip = parse_clip(source)
    if message := clip.missing_message:
        raise GsanetError(message)
    time_range, out = TimeRange.parse(start, end, every), Path(find_path(os.fspath(out)))
    jobs = [replace(job, edits=edits) for job in plan_clips([clip], out, existing, time_range)]
    segmenter = (segmenter or Segmenter.from_pretrained()).with_options(**options)
    (job,) = skip_finished(jobs, segmenter, kinds, background)
    if not job.finished:
        job = replace(job, resumes=job.resumes and watch is None)
        segment_clip(
            segmenter,
            job,
            save=kinds,
            background=background,
            progress=progress,
            watch=watch,
            callbacks_cancel=existing != "resume",
        )
    return job.folder


def _summary(
    segmenter: Segmenter,
    clip: Clip,
    job: ClipJob,
    save: Sequence[str],
    settings: ResultSettings,
    statistics: MaskStatistics,
    seconds: float,
) -> Summary:
    masks = segmenter.options.masks
    return Summary(
        **dict(settings),
        **dict(statistics),
        **clip_fields(job.source, clip),
        given_masks=" ".join(map(str, given_frames(clip, masks))) if masks else None,
        free_weights=segmenter.networks.free_weights,
        matting_file=matting_file(segmenter.networks.chosen.named_matting),
        device=segmenter.runtime.device,
        refine_device=segmenter.networks.tracker_device,
        saved=sorted(save),
        seconds=round(seconds, 3),
        frames_per_second=round(statistics.frames / seconds, 2),
        warnings=clip.warnings,
        notes=clip.notes,
        versions={
            "gsanet": __version__,
            "torch": next((package.version for package in metadata.distributions(name="torch")), None),
            **runtime_version(segmenter.runtime.name),
            "opencv": cv2.__version__,  # masks differ slightly between its versions
            "python": platform.python_version(),
        },
    )


MAX_PARALLEL_IMAGES = 4
"""Maximum number of images segmented in parallel. Each further image of 50 megapixels needs 0.65 GB of memory.

Four images in parallel take 9.6 s instead of 15.5 s for 48 images on two cores."""

Work = Callable[[ClipJob], Summary]
"""Segments a clip, and returns its summary."""


def segment_jobs(jobs: Iterable[ClipJob], work: Work, workers: int) -> Generator[Summary | GsanetError]:
    """Yields the summary or the error of each job, in order.

    Consecutive images are segmented in parallel, in at most *workers* and :data:`MAX_PARALLEL_IMAGES` threads. Other
    clips already use all cores and are segmented one after the other.
    """

    def attempt(job: ClipJob) -> Summary | GsanetError:
        try:
            return work(job)
        except GsanetError as error:
            return error
        except OSError as error:  # such as a folder without permission to read
            if error.filename is None:
                raise
            return GsanetError(f"cannot open {os.fsdecode(error.filename)}: {error.strerror}")

    for are_images, group in groupby(jobs, lambda job: job.source.is_image):
        tasks = (partial(attempt, job) for job in group)
        yield from parallel_map(tasks, min(workers, MAX_PARALLEL_IMAGES) if are_images else 1)
