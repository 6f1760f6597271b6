"""The sample of the page: the bundled clip with stored masks. ``tests/serve/make_sample.py`` computes them."""

import shutil
from collections.abc import Iterator
from typing import Any, Final

import numpy as np

from gsanet.model_files.models import DEFAULT_MODEL, model_for
from gsanet.preview.frames import PREVIEW, write_frame
from gsanet.preview.state import Playback
from gsanet.segment.networks.load import Networks
from gsanet.segment.options import Options
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.serve.jobs.folder import make_job_folder
from gsanet.serve.jobs.job import ServedJob, Upload
from gsanet.serve.jobs.probe import probe
from gsanet.serve.jobs.progress import Progress
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.requests import SegmentationRequest
from gsanet.utils.paths import unused_path
from gsanet.video.open_clip import open_clip
from gsanet.video.sample_clip import sample_clip

ID = "sample"

QUALITY: Final = "best"

MASKS = sample_clip().with_name("bunny-masks.mp4")
"""Probabilities as a gray video, which is smaller than images. It has the frames of the sample."""

TIMES: dict[str, Any] = {"start": 1.2, "end": 3.12}
"""Part of the clip, in seconds. Before, the rabbit's legs are in its hole. The preview of the 48 frames is written
while the model is loaded. More would delay the start."""


def sample_results() -> Iterator[FrameResult]:
    """Frames of the sample with the stored masks."""
    for mask, frame in zip(open_clip(MASKS), open_clip(sample_clip(), **TIMES), strict=True):
        probability = mask.image[..., 0].astype(np.float32) / np.float32(255)
        yield result_from_masks(frame, probability, np.ones(probability.shape, np.uint16))


def frame_times() -> list[float]:
    """Times of the frames of the sample. For the page, they are the whole clip."""
    times = (round(time, 4) for time in open_clip(sample_clip()).times or ())
    return [time for time in times if TIMES["start"] <= time < TIMES["end"]]


def first_frame() -> int:
    """Number of the first of these frames in the bundled clip."""
    return sum(round(time, 4) < TIMES["start"] for time in open_clip(sample_clip()).times or ())


def add_sample(queue: JobQueue) -> None:
    """Add a finished job for the sample clip. Its preview is written from the stored masks.

    That takes most of a start, so the app keeps the job.
    """
    if (stored := queue.find(ID)) and stored.state == "done":
        return
    folder = unused_path(queue.root / ID)
    job = ServedJob(ID, folder, SegmentationRequest(preview=True), Upload("Big Buck Bunny.mp4", probe(sample_clip())))
    make_job_folder(folder)
    shutil.copyfile(sample_clip(), job.folder / job.clip)
    with (job.folder / PREVIEW).open("wb") as file:
        matting = Networks(Options(), model=model_for(queue.free_weights)).chosen.model.matting
        results = (result.copy_with(matting=matting) for result in sample_results())
        job.preview.views = [write_frame(file, result, None) for result in results]
    job.model = DEFAULT_MODEL
    job.options = {"quality": QUALITY, **TIMES}
    job.preview.playback = Playback(float(open_clip(sample_clip()).fps))
    job.state, job.progress = "done", Progress(len(job.preview.views), len(job.preview.views))
    if queue.keeps_work:
        job.save()
    queue.submit(job)
