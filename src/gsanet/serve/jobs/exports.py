"""Worker process that writes files from stored masks: downloads of a preview, and result files with other edits."""

import shutil
from collections.abc import Mapping
from functools import cache, partial
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from gsanet.preview.download.maps import write_maps
from gsanet.preview.download.request import ExportRequest
from gsanet.preview.download.writer import DownloadWriter
from gsanet.results import render_again
from gsanet.results.render.two_passes import Progress
from gsanet.runtime.devices import choose_devices
from gsanet.segment.segmenter import Segmenter
from gsanet.serve.jobs.job import RESULTS, STORED, ServedJob
from gsanet.serve.jobs.requests import RenderRequest
from gsanet.serve.jobs.worker import Messages, open_segmenter, pack, publish, run_jobs


def run_exports(pipe: Connection, arguments: Mapping[str, Any]) -> None:
    """Main function of the export process. It loads the network only for slot maps. *arguments* as for the worker."""
    load_segmenter = cache(partial(open_segmenter, arguments))

    def progress(done: int, total: int | None) -> None:
        pipe.send(("frames", done, total))

    def run(job: ServedJob) -> Messages:
        request, device = job.request, arguments.get("device", "auto")
        if isinstance(request, RenderRequest):
            return _render_again(job, request, device, progress)
        assert isinstance(request, ExportRequest)
        if request.options.format != "maps":
            return write_download(job, request, device, progress)
        segmenter = Segmenter(load_segmenter(job.free_weights).runtime, job.settings.options)
        write_maps(segmenter, job.clip, request.views[0].time, Path(RESULTS))
        return [], []

    pipe.send("ready")
    run_jobs(pipe, run)


def write_download(job: ServedJob, request: ExportRequest, device: str, progress: Progress) -> Messages:
    """Writes the result file of an export, in the current folder."""
    span, has_prompts = job.settings.span, job.settings.options.has_prompts
    writer = DownloadWriter(request, job.clip, span, job.edges(choose_devices(device).onnx), has_prompts=has_prompts)
    writer.write(folder := Path(RESULTS, "clip"), progress)
    pack(job, folder)
    return writer.clip.warnings, writer.clip.notes


def _render_again(job: ServedJob, request: RenderRequest, device: str, progress: Progress) -> Messages:
    """Writes result files from the masks of another job."""
    for archive in Path(STORED).glob("*.zip"):
        shutil.unpack_archive(archive, STORED)
    settings = job.settings
    folder = render_again.render(
        STORED,
        RESULTS,
        save=settings.save,
        background=request.background or settings.background,
        clip=job.clip,
        device=device,
        progress=progress,
        **settings.edits.given(),
    )
    return publish(job, folder)
