"""``gsanet segment`` into folders: in this process or in several, on a cluster, in shares, and with a report."""

import time
from collections.abc import Sequence
from contextlib import closing, nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gsanet.cli.choices import ENGINES, choice
from gsanet.cli.progress import BatchProgress, Preview, frame_progress, result_line, table
from gsanet.cli.stopping import FINISHED_ARE_KEPT, handle_stop, how_to_continue
from gsanet.utils.errors import GsanetError, Interrupted
from gsanet.utils.paths import is_url
from gsanet.utils.startup import stop_signal

if TYPE_CHECKING:
    from gsanet.results.render.edits import Edits
    from gsanet.results.resume.clip_jobs import ClipJob
    from gsanet.results.store.summary import Summary
    from gsanet.segment.segmenter import Segmenter
    from gsanet.video.inputs.clip_spec import ClipSpec
    from gsanet.video.trim import TimeRange
    from gsanet.workers.report import BatchReport, ClipReport
    from gsanet.workers.scheduler import WorkerPool
    from gsanet.workers.task import BatchConfig


@dataclass
class BatchRun:
    """Options for many clips.

    Args:
        jobs: Number of clips to segment in parallel, each in its own process. auto: one for every four processors.
        engine: Where these processes run.
        address: Address of the Ray cluster: auto, HOST:6379 or ray://HOST:10001.
        shard: Segment only the I-th of N shares of the clips, for schedulers such as Slurm. Give every share the same
            clips.
        retries: With --jobs or --engine ray: number of retries for a clip whose process was killed or
            whose disk failed.
        report: Also write the state of each clip, as JSON.

    Raises:
        GsanetError: an option is invalid.
    """

    jobs: Annotated[
        str, typer.Option(metavar="N|auto", show_default="1; with --engine ray one for every processor of the cluster")
    ] = ""
    engine: Annotated[str, choice("--engine", ENGINES)] = "local"
    address: Annotated[str | None, typer.Option(metavar="ADDRESS", show_default="a temporary one on this machine")] = (
        None
    )
    shard: Annotated[str | None, typer.Option(metavar="I/N", show_default="all clips")] = None
    retries: Annotated[int, typer.Option(min=0, metavar="N")] = 2
    report: Annotated[Path | None, typer.Option(metavar="FILE", show_default="none")] = None

    def __post_init__(self) -> None:
        from gsanet.workers.batch import parse_shard

        if self.address is not None and self.engine != "ray":
            raise GsanetError("--address needs --engine ray")
        if self.jobs not in ("", "auto") and not (self.jobs.isdecimal() and int(self.jobs)):
            raise GsanetError(f"--jobs must be auto or a number of at least 1, not {self.jobs!r}")
        self.share = slice(None) if self.shard is None else parse_shard(self.shard)

    @property
    def workers(self) -> int | None:
        """Number of workers; chosen automatically if None."""
        if self.jobs.isdecimal():
            return int(self.jobs)
        return None if self.jobs == "auto" or self.engine == "ray" else 1

    def run(
        self,
        clips: Sequence[ClipSpec],
        config: BatchConfig,
        time_range: TimeRange,
        missing: Sequence[str],
        preview: bool = False,
        edits: Edits | None = None,
    ) -> BatchReport:
        """Segments each clip into a folder. Prints finished clips on stdout, errors and progress on stderr.

        At the end, even after an error, prints a table of several clips and writes the report.

        Args:
            missing: as in :class:`gsanet.workers.report.BatchReport`.
            preview: show small frames, which only this process can do.
            edits: of the cut-outs of all clips.

        Raises:
            GsanetError: the only clip failed, the model cannot be loaded, no worker can start, or existing results may
                neither be replaced nor kept.
            Interrupted: a signal arrived. Finished clips are kept.
        """
        from gsanet.results.resume.clip_jobs import plan_clips
        from gsanet.segment.segmenter import Segmenter
        from gsanet.workers.batch import default_worker_count, outcomes_of, plan_batch
        from gsanet.workers.process_pool import ProcessPool
        from gsanet.workers.ray_pool import RayPool
        from gsanet.workers.report import BatchReport
        from gsanet.workers.scheduler import Scheduler

        count = len(clips[self.share])
        workers = min(count, self.workers or default_worker_count(count, config.arguments))
        pool: WorkerPool | None = None
        segmenter = None
        if not preview and (self.engine == "ray" or is_url(config.out) or workers > 1):
            jobs = plan_batch(clips, config, time_range, self.share)
            if jobs and self.engine == "ray":
                pool = RayPool(config, self.workers, self.address, max_actors=count)
                if pool.dashboard:
                    typer.echo(f"dashboard http://{pool.dashboard}", err=True)
            elif jobs:
                pool = ProcessPool(config, workers)
        else:
            jobs = plan_clips(clips, Path(config.out), config.existing, time_range, self.share)
            segmenter = Segmenter.from_pretrained(config.model, **config.arguments) if jobs else None
        if edits is not None:
            jobs = [replace(job, edits=edits) for job in jobs]
        if not jobs:
            typer.echo("no clips for this shard", err=True)
        report = BatchReport(outcomes_of(jobs, config.out), engine=self.engine, missing=missing)
        started = time.monotonic()
        try:
            if pool is not None:
                report.workers = pool.size
                events = Scheduler(jobs, report.outcomes, pool, retries=self.retries).run()
                with handle_stop(f"stopped; {_how_to_continue(config, count)}"), closing(events):
                    BatchProgress(report).show(events)
            elif segmenter is not None:
                _segment_here(segmenter, jobs, config, report.outcomes, preview)
        finally:
            report.seconds = time.monotonic() - started
            if len(report.outcomes) > 1:
                for line in table(report):
                    typer.echo(line, err=True)
            if self.report is not None:  # every shard writes a report, even without clips
                report.write(self.report)
                typer.echo(f"report    {self.report}", err=True)
        return report


def _how_to_continue(config: BatchConfig, clips: int) -> str:
    from gsanet.results.store.folder_writer import NOT_RESUMABLE

    if is_url(config.out) or not NOT_RESUMABLE.isdisjoint(config.save):
        return FINISHED_ARE_KEPT
    return how_to_continue(clips, config.existing == "overwrite", config.existing == "resume")


def _segment_here(
    segmenter: Segmenter, jobs: Sequence[ClipJob], config: BatchConfig, outcomes: Sequence[ClipReport], preview: bool
) -> None:
    """Segments the clips in this process, and updates their *outcomes*.

    Raises:
        GsanetError: the only clip failed, or another run is writing one of the folders.
    """
    from rich.console import Console

    from gsanet.results.clip_folder import segment_clip, segment_jobs
    from gsanet.results.resume.clip_jobs import skip_finished
    from gsanet.results.store.folder_locks import lock_folders

    jobs = skip_finished(jobs, segmenter, config.save, config.background, config.truth)
    unfinished = [job for job in jobs if not job.finished]

    def run_job(job: ClipJob) -> Summary:
        preview_frames = Preview(Console(stderr=True)) if preview else None
        # Several images need no progress bars, because a line is printed for each.
        show_bar = preview_frames is not None or len(unfinished) == 1 or not job.source.is_image
        with frame_progress(job.folder.name, preview_frames) if show_bar else nullcontext() as progress:
            return segment_clip(
                segmenter, job, save=config.save, background=config.background, truth=config.truth, progress=progress,
                watch=preview_frames, already_locked=True,
            )  # fmt: skip

    workers = 1 if preview else segmenter.runtime.workers
    with (
        lock_folders(job.folder for job in unfinished),
        closing(segment_jobs(unfinished, run_job, workers)) as summaries,
    ):
        for job, outcome in zip(jobs, outcomes, strict=True):
            if job.finished:
                outcome.state = "kept"
                typer.echo(result_line(outcome))
                continue
            outcome.attempts = 1
            with handle_stop(f"stopped at {job.source.display_name}; {_how_to_continue(config, len(jobs))}"):
                summary = next(summaries)
            if isinstance(summary, GsanetError):
                outcome.state, outcome.error = "failed", str(summary)
                if len(jobs) == 1:
                    raise summary
            else:
                outcome.state, outcome.frames, outcome.seconds = "done", summary.frames, summary.seconds
                outcome.warnings = summary.warnings
            typer.echo(result_line(outcome), err=outcome.state == "failed")
            if stop_signal and outcome.state == "done":
                message = f"stopped at {job.source.display_name}, whose finished frames are kept; {FINISHED_ARE_KEPT}"
                raise Interrupted(message, stop_signal.code)
