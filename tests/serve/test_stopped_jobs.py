"""A stopped job keeps its frames. The next server continues an unfinished job inside its clip."""

import json
import re
import shutil
import zipfile
from contextlib import closing
from functools import partial

import numpy as np
import pytest
from serve_client import SMALL, run_fake_worker

from gsanet import open_clip
from gsanet.preview.finished_frames import FINISHED, read_finished, write_finished
from gsanet.preview.frames import PREVIEW, decode_ids, read_mask, write_frame
from gsanet.segment.result import result_from_masks
from gsanet.serve.http.correction_jobs import submit_correction, submit_part
from gsanet.serve.http.submissions import submit_clip
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.worker import JOURNAL
from waiting import wait_until

pytestmark = pytest.mark.process

FRAMES = 12


def add_clip(queue, clip, preview=True):
    with queue.reserve() as job:
        file = shutil.copy(clip, job.folder / "file.part")
        fields = {"options": json.dumps(SMALL), "preview": str(preview)}
        submit_clip(queue, job, UploadForm({"file": file}, {"file": "a.mp4"}, fields))
    return job


@pytest.mark.parametrize("preview", [False, True])
def test_job_continues_after_a_restart(tiny_clip, tmp_path, monkeypatch, preview):
    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", partial(run_fake_worker, hold_at=3))
    with closing(JobQueue(tmp_path)) as queue:
        queue.start()
        stopped = add_clip(queue, tiny_clip, preview)
        wait_until(lambda: stopped.progress.frames == 3)
    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", run_fake_worker)
    with closing(JobQueue(tmp_path)) as queue:
        queue.start()
        (job,) = queue.jobs()
        wait_until(lambda: job.over)
    assert job.state == "done" and not (job.folder / JOURNAL).exists()
    (count,) = re.findall(r"continues a stopped run after (\d+)", " ".join(job.notes))
    assert int(count) >= stopped.progress.frames
    if preview:
        assert len(job.preview.views) == FRAMES and job.preview.views[:3] == stopped.preview.views
    else:
        with zipfile.ZipFile(job.folder / "results" / "masks.zip") as archive:
            assert len(archive.namelist()) == FRAMES


def test_stop_keeps_the_finished_frames_for_the_next_server(tiny_clip, tmp_path, monkeypatch):
    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", partial(run_fake_worker, hold_at=3))
    with closing(JobQueue(tmp_path)) as queue:
        running, waiting = add_clip(queue, tiny_clip), add_clip(queue, tiny_clip)
        wait_until(lambda: running.progress.frames == 3)
        queue.stop(waiting)
        queue.stop(running)
    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", run_fake_worker)
    with closing(JobQueue(tmp_path)) as queue:
        for id, state, count in ((running.id, "done", 3), (waiting.id, "stopped", 0)):
            stopped = queue.find(id)
            assert (stopped.state, len(stopped.preview.views)) == (state, count)
            with queue.reserve() as job:
                submit_part(queue, stopped, job, UploadForm())
            wait_until(lambda job=job: job.over)
            assert len(job.preview.views) == FRAMES and job.preview.views[:count] == stopped.preview.views
    assert open_clip(tiny_clip, **running.settings.span.to_dict()).length == 3


def test_stop_keeps_the_finished_frames_of_a_failed_job(tiny_clip, tmp_path, monkeypatch):
    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", partial(run_fake_worker, hold_at=3))
    with closing(JobQueue(tmp_path)) as queue:
        job = add_clip(queue, tiny_clip)
        wait_until(lambda: job.progress.frames == 3)
        job.update("failed", "not enough memory")
        queue.stop(job)
        assert (job.state, job.error, len(job.preview.views)) == ("done", None, 3)


def test_a_stopped_correction_keeps_its_finished_frames_and_the_old_ones(tiny_clip, tmp_path, monkeypatch):
    def correct(source, **options):
        with queue.reserve("correction") as job:
            submit_correction(queue, source, job, UploadForm(fields={"options": json.dumps(options)}))
        return job

    def masks(job):
        return [read_mask(job.folder, view) for view in job.preview.views]

    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", run_fake_worker)
    with closing(JobQueue(tmp_path)) as queue:
        source = add_clip(queue, tiny_clip)
        wait_until(lambda: source.over)
    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", partial(run_fake_worker, hold_at=2))
    marks = [{"points": [[84, 12]], "width": 20}]
    with closing(JobQueue(tmp_path)) as queue:
        job = correct(source, marks=marks, more=[{"time": 0.3, "marks": marks}])
        wait_until(lambda: job.progress.frames == 2)
        assert queue.status(job).can_stop
        queue.stop(job)
    monkeypatch.setattr("gsanet.serve.jobs.queue.run_worker", run_fake_worker)
    with closing(JobQueue(tmp_path)) as queue:
        job = queue.find(job.id)
        assert (job.state, len(job.preview.corrections)) == ("done", 1), "the second one has not begun"
        assert masks(job)[4:] == masks(source)[4:] and not decode_ids(masks(source)[3], (64, 96))[12, 84]
        assert all(decode_ids(mask, (64, 96))[12, 84] for mask in masks(job)[:4])
        again = correct(job, quality="fast")
        wait_until(lambda: again.over)
        assert decode_ids(masks(again)[0], (64, 96))[12, 84]


@pytest.mark.parametrize("damaged", [FINISHED, PREVIEW])
def test_an_incomplete_frame_is_not_finished(tiny_clip, tmp_path, damaged):
    with (tmp_path / PREVIEW).open("wb") as file:
        mask = np.ones((8, 8), np.float32)
        views = [
            write_frame(file, result_from_masks(frame, mask), 3) for frame in open_clip(tiny_clip).frames_at([0, 1])
        ]
    write_finished(tmp_path, views)
    (tmp_path / damaged).write_bytes((tmp_path / damaged).read_bytes()[:-5])
    assert read_finished(tmp_path) == views[:1]
