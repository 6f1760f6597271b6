"""Plans a batch of clips for several workers."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from gsanet.results.resume.clip_jobs import ClipJob, check_existing, plan_clips
from gsanet.results.store.folder_names import unique_folder_names
from gsanet.runtime.devices import has_gpu
from gsanet.utils.errors import GsanetError
from gsanet.utils.paths import is_url
from gsanet.utils.processes import cpu_count, free_memory
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.trim import TimeRange
from gsanet.workers.report import ClipReport
from gsanet.workers.store import MARK, RemoteStore
from gsanet.workers.task import BatchConfig


def plan_batch(
    clips: Sequence[ClipSpec], batch: BatchConfig, part: TimeRange, share: slice = slice(None)
) -> list[ClipJob]:
    """Plan one job per clip, for local and remote output (:func:`gsanet.results.resume.clip_jobs.plan_clips`).

    Args:
        part: time range of each clip.
        share: selects the clips of this shard (:func:`parse_shard`).

    Raises:
        GsanetError: results exist and may be neither replaced nor kept, or a clip is a pipe or camera, which only this
            process can read.
    """
    for clip in clips:
        if clip.kind in ("pipe", "camera"):
            raise GsanetError(f"{clip.display_name} needs a local folder as --out, without --jobs and --engine")
    if not is_url(batch.out):
        return plan_clips(clips, Path(batch.out), batch.existing, part, share)
    store = RemoteStore(batch.out)
    clips = list(dict.fromkeys(clips))
    names = unique_folder_names(clips)[share]
    existing_names = store.names()
    summaries = store.summaries(name for name in names if name in existing_names)
    jobs = []
    for clip, name in zip(clips[share], names, strict=True):
        job = ClipJob(clip, Path(name), time_range=part)
        if name in summaries or (name in existing_names and not store.has(f"{name}/{MARK}")):
            job = check_existing(job, f"{store.out}/{name}", summaries.get(name), batch.existing)
        jobs.append(job)
    return jobs


def outcomes_of(jobs: Sequence[ClipJob], out: str) -> list[ClipReport]:
    """Create an empty report for each job."""
    folder = f"{out.rstrip('/')}/" if is_url(out) else ""
    return [ClipReport(job.source.display_name, f"{folder}{job.folder}") for job in jobs]


def parse_shard(text: str) -> slice:
    """Parse a shard: ``2/5`` selects every fifth clip, starting with the second.

    Neighboring clips in a folder often have the same length, so they go to different shards. All shards must get the
    same list of clips.

    Raises:
        GsanetError: the text is not ``i/n`` with i from 1 to n.
    """
    number, _, count = text.strip().partition("/")
    if not (number.isdecimal() and count.isdecimal() and 1 <= int(number) <= int(count)):
        raise GsanetError(f"a shard is written i/n, with i from 1 to n, as 2/5 for the second of five; got {text!r}")
    return slice(int(number) - 1, None, int(count))


PROCESSORS = 4
"""CPU cores per worker. Decoding, flow and preparation use one thread for a seventh of the time of a frame, so one
process keeps about seven cores busy. Four leave room for the start and end of clips."""

MEMORY = 3 << 29
"""Bytes of memory per worker: the peak for a cut-out of 1080p (docs/performance.md), with a margin."""


def default_worker_count(clips: int, arguments: Mapping[str, Any]) -> int:
    """Default number of workers: one per four CPU cores, limited by free memory and the number of clips.

    On a GPU the default is one worker.

    Args:
        arguments: arguments of the segmenter.
    """
    device = str(arguments.get("device", "auto"))
    if device not in ("auto", "cpu") or (device == "auto" and has_gpu()):
        return 1
    return max(1, min(cpu_count() // PROCESSORS, clips, free_memory() // MEMORY))
