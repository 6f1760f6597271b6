"""Many images in one call."""

import threading
from pathlib import Path

import numpy as np
import pytest

from gsanet import Segmenter
from gsanet.results.clip_folder import MAX_PARALLEL_IMAGES, segment_clip, segment_jobs
from gsanet.results.resume.clip_jobs import ClipJob, plan_clips
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_mask, write_rgb
from gsanet.video.inputs.clip_spec import parse_clip


def jobs(*names):
    return [ClipJob(parse_clip(name), Path("out") / name) for name in names]


def test_images_are_recognized_by_their_suffix():
    assert [job.source.is_image for job in jobs("a.png", "b.JPG", "c.mp4", "folder")] == [True, True, False, False]


def test_images_run_in_parallel_and_videos_alone():
    barrier = threading.Barrier(2, timeout=100)
    running = set()

    def work(job):
        running.add(job.source.display_name)
        if job.source.is_image:
            barrier.wait()  # times out unless two images run at the same time
        else:
            assert running == {job.source.display_name}
        running.discard(job.source.display_name)
        return {"clip": job.source.display_name}

    names = ["a.png", "b.png", "film.mp4", "c.png", "d.png"]
    results = list(segment_jobs(jobs(*names), work, 2))
    assert [result["clip"] for result in results if isinstance(result, dict)] == names


def test_number_of_parallel_images_is_limited():
    lock, running, peak = threading.Lock(), 0, 0
    limit_reached = threading.Event()

    def work(job):
        nonlocal running, peak
        with lock:
            running += 1
            peak = max(peak, running)
            if peak == MAX_PARALLEL_IMAGES:
                limit_reached.set()
        assert limit_reached.wait(10)
        with lock:
            running -= 1
        return {}

    assert len(list(segment_jobs(jobs(*(f"{i}.png" for i in range(20))), work, 64))) == 20
    assert peak == MAX_PARALLEL_IMAGES


def test_failed_image_does_not_stop_the_others():
    def work(job):
        if job.source.display_name == "b.png":
            raise GsanetError("b.png is not an image")
        return {"clip": job.source.display_name}

    first, second, last = segment_jobs(jobs("a.png", "b.png", "c.png"), work, 2)
    assert first == {"clip": "a.png"} and last == {"clip": "c.png"}
    assert isinstance(second, GsanetError) and str(second) == "b.png is not an image"


@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.fake_networks
def test_parallel_images_have_the_masks_of_single_ones(tiny_runtime, tiny_frames, tmp_path, workers):
    segmenter = Segmenter(tiny_runtime)
    files = []
    for k, frame in enumerate(tiny_frames[:4]):
        files.append(tmp_path / f"picture{k}.png")
        write_rgb(files[-1], frame[:, : 96 - 8 * k])
    planned = plan_clips(files, tmp_path / "out")
    summaries = list(
        segment_jobs(planned, lambda job: segment_clip(segmenter, job, save=("masks",), already_locked=True), workers)
    )
    assert [item.frames for item in summaries] == [1] * 4
    for k, job in enumerate(planned):
        (mask,) = (read_mask(file) for file in (job.folder / "masks").iterdir())
        np.testing.assert_array_equal(mask, segmenter.segment(tiny_frames[k : k + 1, :, : 96 - 8 * k])[0])
