"""Worker process of the server: loads the network once and runs one job after the other."""

import json
import logging
import os
import shutil
import zipfile
from collections.abc import Callable, Iterator, Mapping
from functools import cache, partial
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from gsanet.model_files.models import DEFAULT_MODEL, commercial_model
from gsanet.preview.correct.corrections import JobCorrections
from gsanet.preview.correct.drafts import Drafts
from gsanet.preview.correct.new_run import segment_afresh
from gsanet.preview.correct.request import DRAFTS, CorrectionRequest
from gsanet.preview.frames import PREVIEW, PreviewFrame, copy_to_preview, write_frame, write_sound
from gsanet.preview.missing_frames import MissingFrames, warn_of_frames
from gsanet.results.clip_folder import segment_clip
from gsanet.results.render.background import check_background
from gsanet.results.render.two_passes import Progress
from gsanet.results.resume.clip_jobs import ClipJob
from gsanet.results.store.annotations import CocoWriter, CvatWriter
from gsanet.results.store.folder_writer import parse_outputs
from gsanet.results.store.summary import read_summary, write_summary
from gsanet.runtime.load import has_free_weights
from gsanet.segment.segmenter import Segmenter
from gsanet.serve.jobs.job import RESULTS, ServedJob
from gsanet.serve.jobs.requests import SegmentationRequest
from gsanet.utils.errors import GsanetError
from gsanet.utils.sync import sync_tree
from gsanet.video.clip import Clip
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.open_clip import open_clip

_NICENESS = 5
"""Niceness of worker processes. The server still responds while they use all CPU cores."""

JOURNAL = "journal.bin"
"""File with the finished frames of a job with result files. It is outside these, which a stopped server deletes."""

Messages = tuple[list[str], list[str]]
"""Warnings and notes of a job."""


def run_worker(pipe: Connection, arguments: Mapping[str, Any], max_frames: int) -> None:
    """Main function of a process that segments clips, or follows corrected objects through them.

    Args:
        arguments: of :meth:`gsanet.Segmenter.from_pretrained`.
        max_frames: maximum number of frames of a clip. It does not depend on the length in the file header.
    """
    load_segmenter = cache(partial(open_segmenter, arguments))
    is_free = has_free_weights(arguments.get("name_or_path", DEFAULT_MODEL))
    segmenter = load_segmenter(is_free)
    pipe.send("ready")
    _ = segmenter.networks.tracker  # before the first job needs it
    run_jobs(pipe, lambda job: _segment(pipe, load_segmenter(is_free or job.free_weights), max_frames, job))


def open_segmenter(arguments: Mapping[str, Any], free_weights: bool) -> Segmenter:
    """The model of the server. A job that needs *free_weights* gets the model ``free``, unless that one has them."""
    if free_weights and not has_free_weights(arguments.get("name_or_path", DEFAULT_MODEL)):
        return Segmenter.from_pretrained(commercial_model().name, device=arguments.get("device", "auto"))
    return Segmenter.from_pretrained(**arguments)


def run_jobs(pipe: Connection, run: Callable[[ServedJob], Messages]) -> None:
    """Run the jobs from *pipe*, each in its folder, until it closes.

    Before, the process sends ``ready``. During a job it sends ``("frames", done, total)``, ``("playback", fields)``,
    ``("draft", index, frame)``, ``("unfinished", work, parts)``, ``("losses", losses)`` and ``("view", frame)``.
    The last message is ``("done", warnings, notes, {name of a result: bytes})`` or ``("failed", line)``.

    Args:
        run: writes the results of a job and returns its warnings and notes.
    """
    logging.getLogger("gsanet").addHandler(logging.NullHandler())  # job results contain the warnings
    if hasattr(os, "nice"):
        os.nice(_NICENESS)
    while True:
        job: ServedJob = pipe.recv()
        folder = os.path.realpath(job.folder)
        try:
            os.chdir(folder)  # relative names keep the paths of the server out of messages and summaries
            warnings, notes = ([*map(job.with_upload_name, lines)] for lines in run(job))
            files = sorted(filter(Path.is_file, Path(RESULTS).glob("*")))
            sync_tree(Path())  # the server then deletes the list of finished frames
            pipe.send(("done", warnings, notes, {file.name: file.stat().st_size for file in files}))
        except GsanetError as error:
            # A cancelled job has no folder any more, so the system cannot tell the current one.
            pipe.send(("failed", job.with_upload_name(str(error).replace(f"{folder}{os.sep}", ""))))
        except OSError as error:
            pipe.send(("failed", f"the results cannot be written: {error.strerror}"))
        except MemoryError:
            pipe.send(("failed", "not enough memory for this clip: try a part of it, or smaller frames"))
        finally:
            os.chdir("/")


def _segment(pipe: Connection, segmenter: Segmenter, max_frames: int, job: ServedJob) -> Messages:
    def progress(done: int, total: int | None) -> None:
        if done > max_frames:
            raise GsanetError(
                f"the clip has more than {max_frames} frames, the limit of this server: "
                "choose a part with the options start and end"
            )
        pipe.send(("frames", done, total))

    request, settings = job.request, job.settings
    segmenter = Segmenter(segmenter.runtime, settings.options, batch=segmenter.batch, name=segmenter.name)
    if job.has_preview:
        return _write_preview(pipe, segmenter, job, progress)
    assert isinstance(request, SegmentationRequest)
    clip_job, background = _clip_job(job), request.background or settings.background
    segment_clip(
        segmenter,
        clip_job,
        save=parse_outputs(settings.save, background, settings.edits),
        background=check_background(background, settings.edits),
        progress=progress,
        journal_file=Path(JOURNAL),
    )
    return publish(job, clip_job.folder)


def _clip_job(job: ServedJob) -> ClipJob:
    source, settings = parse_clip(job.clip), job.settings
    return ClipJob(source, Path(RESULTS, source.name), time_range=settings.span, edits=settings.edits, resumes=True)


def publish(job: ServedJob, folder: Path) -> Messages:
    """Make the results in *folder* those of the job, with the name of the upload. Returns their warnings and notes."""
    summary = read_summary(folder)
    assert summary is not None
    name, warnings = job.upload.name, [*map(job.with_upload_name, summary.warnings)]
    # The fingerprint of the source contains its path.
    write_summary(folder, summary.replace(clip=Path(name).stem, source=name, source_facts=None, warnings=warnings))
    pack(job, folder)
    return summary.warnings, summary.notes


def _write_preview(pipe: Connection, segmenter: Segmenter, job: ServedJob, progress: Progress) -> Messages:
    """Segment the clip, or follow its corrected objects, and write its preview; no result files."""
    clip, times = open_clip(job.clip, **job.settings.span.to_dict()), []
    pipe.send(("playback", {"fps": float(clip.fps), "pixel_aspect": float(clip.pixel_aspect)}))
    progress(job.progress.frames, clip.length)
    views = (_corrected_frames if job.applies_corrections else _segmented_frames)(pipe, segmenter, clip, job, progress)
    for view in views:
        pipe.send(("view", view))
        times.append(view.time)
    if not (job.upload.damage or job.applies_corrections):
        clip.whole.check_end()
    if len(times) > 1:
        pipe.send(("playback", {"sound": write_sound(job.clip, times[0], times[-1] + float(1 / clip.fps))}))
    return clip.warnings, clip.notes


def _corrected_frames(
    pipe: Connection, segmenter: Segmenter, clip: Clip, job: ServedJob, progress: Progress
) -> Iterator[PreviewFrame]:
    request, networks, preview = job.request, segmenter.networks, job.preview
    assert isinstance(request, CorrectionRequest)
    edges = job.edges(networks.devices.onnx)
    drafts = Drafts(preview.drafts, job.progress.total, edges, lambda index, view: pipe.send(("draft", index, view)))
    if request.repeats:
        segment_afresh(segmenter, clip, request, preview.corrections[: preview.applied], drafts, progress)
    corrections = JobCorrections(
        networks, clip, preview, request, drafts, lambda *work: pipe.send(("unfinished", *work))
    )
    corrections.run(progress)
    if corrections.unfinished.runs_again or corrections.lacks_frames:
        corrections.segment_again(progress)
    else:
        progress(len(drafts.views), clip.length)
    pipe.send(("losses", corrections.losses))
    warn_of_frames(clip, drafts.frames)
    yield from copy_to_preview(Path(DRAFTS), drafts.frames)


def _segmented_frames(
    pipe: Connection, segmenter: Segmenter, clip: Clip, job: ServedJob, progress: Progress
) -> Iterator[PreviewFrame]:
    if not (segmenter.options.choice or segmenter.options.has_prompts):
        segmenter = segmenter.with_options(object="all")
        if clip.length != 1 and not job.progress.frames:
            _send_first_frame(pipe, segmenter, clip)
    return MissingFrames(segmenter, clip, job.preview, progress).complete()


def _send_first_frame(pipe: Connection, segmenter: Segmenter, clip: Clip) -> None:
    """Segments the first frame as a photo. The page shows it until the clip has frames."""
    with Path(PREVIEW).open("ab") as file:
        for frame in clip.frames_at([0]):
            for result in Segmenter(segmenter.runtime, quality="fast", object="all").stream(frame.image):
                position = write_frame(file, result, clip.length)[1:4]
                pipe.send(("playback", {"draft": (frame.time, *position, [item.id for item in result.objects])}))


def pack(job: ServedJob, folder: Path) -> None:
    """Move results to the parent of *folder*, and pack subfolders into ZIP files.

    Annotations of a photo name the upload, unless ``frames/`` has the image that they name.
    """
    if job.upload.media.kind == "image" and not (folder / "frames").is_dir():
        for file in filter(Path.is_file, (folder / CocoWriter.name, folder / CvatWriter.name)):
            file.write_text(file.read_text().replace(f'"{job.clip}"', json.dumps(job.upload.name)))
    for child in sorted(folder.iterdir()):
        if child.is_dir():
            with zipfile.ZipFile(folder.with_name(f"{child.name}.zip"), "w") as archive:
                for file in sorted(filter(Path.is_file, child.rglob("*"))):
                    archive.write(file, file.relative_to(folder))
        else:
            child.replace(folder.with_name(child.name))
    shutil.rmtree(folder)
