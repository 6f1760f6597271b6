"""Corrections of a preview by clicks. The network is a fake one that adds or removes the part around each click."""

import json
import sys
import threading
import time
from multiprocessing import Pipe
from pathlib import Path

import cv2
import numpy as np
import pytest

from gsanet.segment.result import result_from_masks
from gsanet.serve.clicks import ClickedMasks, answer_clicks, corrected_ids
from gsanet.serve.job import ServedJob
from gsanet.serve.job_queue import JobQueue
from gsanet.serve.limits import RequestError
from gsanet.serve.preview_options import Correction
from gsanet.serve.previews import PreviewWriter, read_ids, read_masks
from gsanet.serve.probe import MediaInfo
from gsanet.serve.submissions import correct_frame, submit_correction
from gsanet.serve.uploads import UploadForm
from gsanet.serve.worker import run_worker
from gsanet.video.clip import Frame

sys.path.insert(0, str(Path(__file__).parents[1] / "segment"))
from follow_network import ClickNetwork


@pytest.fixture
def queue(monkeypatch):
    """Job queue that runs no jobs. A thread answers clicks."""
    monkeypatch.setattr("gsanet.serve.worker_group.WorkerGroup.submit", lambda self, job: None)
    monkeypatch.setattr("gsanet.serve.clicks.load_mask_network", lambda device: ClickNetwork())
    monkeypatch.setattr("gsanet.segment.prompts.guidance.load_mask_network", lambda *_: ClickNetwork())
    ours, theirs = Pipe()
    thread = threading.Thread(target=pytest.raises, args=(EOFError, answer_clicks, theirs, "cpu"))
    thread.start()
    assert ours.recv() == "ready"
    monkeypatch.setattr(ClickedMasks, "ask", lambda self, request: (ours.send(request), ours.recv())[1])
    queue = JobQueue()
    yield queue
    queue.close()
    ours.close()
    thread.join()


@pytest.fixture
def source(queue, tiny_clip, tiny_frames):
    """A finished preview with a square as object 3."""
    job = ServedJob("a", queue.root / "a", name="a.mp4", media=MediaInfo(".mp4", 96, 64, 1.0), watch=True, total=12)
    job.folder.mkdir()
    (job.folder / "clip.mp4").write_bytes(tiny_clip.read_bytes())
    writer = PreviewWriter(job.folder, 12)
    ids = np.zeros((64, 96), np.uint16)
    ids[20:40, 30:60] = 3
    for i, image in enumerate(tiny_frames):
        result = result_from_masks(Frame(i, i / 12, str(i), image), (ids > 0).astype(np.float32), ids)
        job.views.append(writer.add(result))
    writer.close()
    queue.add_finished(job)
    return job


def submit(queue, source, **options):
    with queue.reserve("correction") as job:
        submit_correction(queue, source, job, UploadForm(fields={"options": json.dumps(options)}))
    return job


def run(job, monkeypatch):
    """Run a waiting correction in this thread, and handle its messages."""
    monkeypatch.chdir("/")
    ours, theirs = Pipe()
    job.state = "running"
    worker = threading.Thread(target=pytest.raises, args=(EOFError, run_worker, theirs, {}, 100))
    worker.start()
    assert ours.recv() == "ready"
    ours.send(job)
    while not job.over:
        job.update(*ours.recv())
    ours.close()
    worker.join()


def test_the_clip_follows_a_correction(queue, source, monkeypatch):
    job = submit(queue, source, time=0.5, hint=[[70, 30]])
    assert len(job.views) == 6, "earlier frames are ready at once"
    run(job, monkeypatch)
    assert (job.state, job.error, len(job.views), job.frames) == ("done", None, 12, 12)
    assert job.views[:6] == source.views[:6] and {frame.objects for frame in job.views} == {(3,)}
    masks = [probability > 0.5 for probability, _ in read_masks(job.folder, job.views)]
    assert [bool(mask[30, 70]) for mask in masks[:7]] == [False] * 6 + [True]
    assert masks[6][30, 40] and masks[11].any()


def test_a_correction_knows_what_was_removed(queue, source):
    job = submit(queue, source, time=0.5, hint=[[70, 30]], exclude=[[40, 30]])
    after, before = (read_ids(job.folder, frame, (64, 96)) for frame in job.corrected[1:])
    assert (after[30, [40, 70]] == [0, 3]).all() and (before[30, [40, 70]] == [3, 0]).all()


def test_another_object_replaces_all_in_the_whole_clip(queue, source, monkeypatch):
    job = submit(queue, source, time=0.5, hint=[[80, 10]], replace=True)
    assert job.views == []
    run(job, monkeypatch)
    assert (job.state, job.error, len(job.views), job.frames) == ("done", None, 12, 12)
    masks = [probability > 0.5 for probability, _ in read_masks(job.folder, job.views)]
    assert all(mask[10, 80] and not mask[30, 40] for mask in masks)


def test_removed_objects_stay_out_of_the_whole_clip(queue, source, monkeypatch):
    job = submit(queue, source, time=0.5, objects=[3], replace=True)
    assert (job.views, job.total) == ([], 12)
    run(job, monkeypatch)
    assert {frame.objects for frame in job.views} == {(3,)} and len(job.views) == 12


def test_clicks_in_one_frame_change_no_job(queue, source):
    before = source.preview.read_bytes()

    def mask(**options):
        answer = correct_frame(queue, source, UploadForm(fields={"options": json.dumps({"time": 0.5, **options})}))
        return cv2.imdecode(np.frombuffer(answer, np.uint8), cv2.IMREAD_COLOR)

    assert [mask()[30, x, 2] for x in (40, 70)] == [255, 0]
    assert [mask(hint=[[70, 30]], exclude=[[40, 30]])[30, x, 2] for x in (40, 70)] == [0, 255]
    assert source.preview.read_bytes() == before and queue.counts()["waiting"] == 0


@pytest.mark.parametrize("point", [(10, 30), (45, 30)])
def test_a_click_removes_all_of_a_separate_object(point):
    """The network removes the clicked pixels alone."""
    ids = np.zeros((64, 96), np.uint16)
    ids[20:40, 5:25], ids[20:40, 40:65] = 1, 2
    corrected = corrected_ids(ClickNetwork(), np.zeros((64, 96, 3), np.uint8), ids, Correction(exclude=(point,)))
    np.testing.assert_array_equal(corrected, np.where(ids == ids[30, point[0]], 0, ids))


def test_the_corrected_preview_stays(queue, source):
    """The client returns to it if it cancels the correction."""
    source.ended = time.monotonic() - 3000
    for job in (submit(queue, source, time=0.5, hint=[[70, 30]]), submit(queue, source, time=0.5, hint=[[72, 30]])):
        queue.remove(job)
    assert queue.find(source.id) is source and source.preview.is_file()
    assert queue.status(source)["expires_in"] > 3500


def test_a_frame_without_a_mask_cannot_be_corrected(queue, source):
    source.state = "running"
    with pytest.raises(RequestError, match="no mask yet"):
        submit(queue, source, time=5, hint=[[1, 1]])


def test_times_and_points_outside_the_clip(queue, source):
    with pytest.raises(RequestError, match="the clip ends before 5 s"):
        submit(queue, source, time=5, hint=[[1, 1]])
    with pytest.raises(RequestError, match="hint or exclude must have a point"):
        submit(queue, source, time=0.5)
    with pytest.raises(RequestError, match="900,10 is outside the frame, which has 96x64 pixels"):
        submit(queue, source, time=0.5, hint=[[1, 1]], exclude=[[900, 10]])
