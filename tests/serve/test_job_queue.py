"""Job queue: crashes, cancelled jobs, errors of the disk, and deleted results."""

import io
import json
import multiprocessing
import os
import pickle
import shutil
import signal
import sys
import threading
import time
from contextlib import closing
from pathlib import Path

import cv2
import numpy as np
import pytest
from PIL import Image
from serve_client import SMALL

from gsanet.serve.http.submissions import shown_name, submit_clip
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.job import ServedJob, Upload
from gsanet.serve.jobs.limits import Limits, RequestError
from gsanet.serve.jobs.probe import MediaInfo, MediaProbe, probe
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.worker import run_jobs, run_worker
from gsanet.utils.errors import GsanetError
from gsanet.utils.worker_process import WorkerDiedError
from waiting import wait_until


@pytest.fixture(scope="module")
def queue(tmp_path_factory):
    queue = JobQueue(tmp_path_factory.mktemp("jobs"), Limits(queue=3, keep=1))
    queue.start()
    yield queue
    queue.close()


def add_job(queue, clip, name="../../a.mp4", *, watch=False, prepare=lambda folder: None):
    with queue.reserve() as job:
        file = shutil.copy(clip, job.folder / "file.part")
        prepare(job.folder)
        fields = {"options": json.dumps(SMALL), "preview": str(watch)}
        submit_clip(queue, job, UploadForm({"file": Path(file)}, {"file": name}, fields))
    return job


def worker_of(job):
    """Process ID of the worker that runs the job; None if there is none. A worker runs in the folder of its job."""
    children = [child.pid for child in multiprocessing.active_children()]
    return next((pid for pid in children if Path(f"/proc/{pid}/cwd").resolve() == job.folder), None)


@pytest.mark.process
def test_a_killed_worker_fails_only_its_job(queue, tiny_clip):
    first, second = add_job(queue, tiny_clip), add_job(queue, tiny_clip, watch=True)
    wait_until(lambda: worker_of(first))
    os.kill(worker_of(first), signal.SIGKILL)
    wait_until(lambda: first.over and second.over)
    assert first.state == "failed" and "SIGKILL" in str(first.error)
    assert second.state == "done" and second.upload.name == "a.mp4"
    assert len(second.preview.views) == 12 and (second.folder / "preview.bin").stat().st_size == sum(
        second.preview.views[-1][1:4]
    )


@pytest.mark.process
@pytest.mark.parametrize(
    ("name", "create", "message"),
    [
        (".clip.part", Path.touch, "cannot make the folder results/.clip.part"),
        ("masks.zip", Path.mkdir, "the results cannot be written: Is a directory"),
    ],
)
def test_disk_errors_do_not_show_paths_of_the_server(queue, tiny_clip, name, create, message):
    def prepare(folder):
        (folder / "results").mkdir()
        create(folder / "results" / name)

    job = add_job(queue, tiny_clip, prepare=prepare)
    wait_until(lambda: job.over)
    assert job.state == "failed" and str(job.error).startswith(message)


def test_waiting_and_running_jobs_are_cancelled_at_once(mock_worker, tmp_path, tiny_clip, caplog):
    def work(worker):
        if worker.task is None:
            return "ready"
        (worker.task.folder / "results").mkdir()
        worker.killed.wait(60)
        worker.lives = False
        raise WorkerDiedError("the process was killed")

    mock_worker.work = work
    queue = JobQueue(tmp_path)
    queue.start()
    running, waiting = add_job(queue, tiny_clip), add_job(queue, tiny_clip)
    wait_until(lambda: (running.folder / "results").exists())
    assert (running.state, queue.status(waiting).waiting_before) == ("running", 0)
    assert 25 <= queue.status(waiting).starts_in <= 30
    later = add_job(queue, tiny_clip)
    assert 55 <= queue.status(later).starts_in <= 60
    for job in (later, waiting, running):
        queue.remove(job)
        assert (job.state, queue.find(job.id), job.folder.exists()) == ("cancelled", None, False)
    ended = add_job(queue, tiny_clip)
    wait_until(lambda: ended.state == "running")
    queue.close()
    assert not caplog.records, "neither a cancelled job nor the end of the server is a crash"


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot delete the working directory of a process")
@pytest.mark.parametrize("is_missing", [False, True], ids=["while the job runs", "before the job"])
def test_a_deleted_folder_fails_only_its_job(tmp_path, monkeypatch, is_missing):
    monkeypatch.chdir("/")
    folders = [tmp_path / "a", tmp_path / "b"]
    for folder in folders[is_missing:]:
        folder.mkdir()

    def work(job):
        if job.folder == folders[0]:
            job.folder.rmdir()
            raise GsanetError(f"cannot read {job.folder}/clip.mp4")
        return ["a warning"], ["a note"]

    ours, theirs = multiprocessing.Pipe()
    for folder in folders:
        ours.send(ServedJob(folder.name, folder, upload=Upload("holiday.mp4", MediaInfo(".mp4", 1, 1, 1.0))))
    worker = threading.Thread(target=pytest.raises, args=(EOFError, run_jobs, theirs, work))
    worker.start()
    answers = [ours.recv() for _ in range(2)]
    ours.close()
    worker.join()
    failure = "the results cannot be written: No such file or directory" if is_missing else "cannot read holiday.mp4"
    assert answers == [("failed", failure), ("done", ["a warning"], ["a note"], {})]


@pytest.mark.process
def test_a_full_queue_and_failed_uploads_leave_no_files(queue):
    before = set(queue.root.iterdir())
    with pytest.raises(RequestError, match="cannot store the upload: No space left"), queue.reserve() as job:
        (job.folder / "file.part").touch()
        raise OSError(28, "No space left on device")
    with queue.reserve(), queue.reserve(), queue.reserve(), pytest.raises(RequestError) as error, queue.reserve():
        pass
    assert error.value.status == 429 and (error.value.after or 0) >= 1
    assert set(queue.root.iterdir()) == before and queue.counts()["waiting"] == 0


@pytest.mark.process
@pytest.mark.skipif(not Path("/proc").is_dir(), reason="threads are counted in /proc")
def test_uploads_are_read_with_one_thread(tiny_clip, monkeypatch):
    """With one thread per processor, large machines exceeded the memory limit and rejected every upload."""
    monkeypatch.delenv("OMP_NUM_THREADS", raising=False)
    before = set(multiprocessing.active_children())
    media_probe = MediaProbe(Limits())
    assert media_probe(tiny_clip).width == 96
    (process,) = set(multiprocessing.active_children()) - before
    threads = list(Path(f"/proc/{process.pid}/task").iterdir())
    media_probe.close()
    assert len(threads) == 2  # the second one detects the end of the server


def test_a_slow_start_does_not_reject_an_upload(monkeypatch, tiny_clip):
    class SlowWorker(MockWorker):
        """Takes a minute to start, and a second for a file."""

        loaded = False

        def receive(self, seconds):
            if seconds < (1 if self.loaded else 60):
                raise WorkerDiedError("no sign of life")
            self.loaded = True
            return MediaInfo(".mp4", 96, 64, 1.0)

    monkeypatch.setattr("gsanet.serve.jobs.answers.WorkerProcess", SlowWorker)
    assert MediaProbe(Limits())(tiny_clip).width == 96


@pytest.mark.process
@pytest.mark.parametrize(("name", "frames"), [("film.mjpeg", 3), ("photo.jpg", 1)])
def test_file_of_several_jpegs_is_a_photo_or_a_video_by_its_name(queue, tmp_path, name, frames):
    image = io.BytesIO()
    Image.new("RGB", (96, 64), "green").save(image, "JPEG")
    (tmp_path / "row").write_bytes(image.getvalue() * 3)
    job = add_job(queue, tmp_path / "row", name)
    wait_until(lambda: job.over)
    assert (job.state, job.progress.frames) == ("done", frames)


def test_probe_of_an_hdr_image(tmp_path):
    cv2.imwrite(str(tmp_path / "a.hdr"), np.ones((40, 60, 3), np.float32))
    assert probe((tmp_path / "a.hdr").rename(tmp_path / "file.part")) == (".hdr", 60, 40, 0, "image")


def test_the_time_left_is_not_estimated_from_the_first_frame(monkeypatch):
    job = ServedJob("a", Path(), state="running")
    estimates = []
    for now in range(100):
        monkeypatch.setattr(time, "monotonic", lambda now=now: float(now))
        if now >= 20:  # the first frame takes 20 seconds, each other one second
            job.update("frames", now - 19, 100)
        estimates.append(job.progress.seconds_left)
    known = [seconds for seconds in estimates if seconds is not None]
    assert estimates[:25] == [None] * 25 and len(known) > 60
    assert known == sorted(known, reverse=True) and known[0] == 91


@pytest.mark.process
def test_old_jobs_are_deleted(queue, tiny_clip):
    job = add_job(queue, tiny_clip)
    wait_until(lambda: job.over)
    assert job.state == "done" and 0 < queue.status(job).expires_in <= 60
    job.ended -= 60
    wait_until(lambda: queue.find(job.id) is None and not job.folder.exists())


class MockWorker:
    """Worker without a process. *work* returns its messages. A killed worker stays alive for a moment."""

    def __init__(self, *_):
        self.lives, self.task, self.killed = False, None, threading.Event()

    def begin(self):
        if self.lives:
            return False
        self.lives, self.task = True, None
        self.killed.clear()
        return True

    def send(self, task):
        self.task = pickle.loads(pickle.dumps(task))

    def receive(self, seconds):
        if self.killed.is_set():
            raise WorkerDiedError("the process was killed")
        return type(self).work(self)

    def kill(self):
        self.killed.set()

    def close(self):
        self.lives = False


@pytest.fixture
def mock_worker(monkeypatch):
    """Job queue without processes."""
    monkeypatch.setattr("gsanet.serve.jobs.worker_group.WorkerProcess", MockWorker)
    monkeypatch.setattr(MediaProbe, "start", lambda self: None)
    monkeypatch.setattr(MediaProbe, "__call__", lambda self, file, **options: MediaInfo(".mp4", 96, 64, 1.0))
    return MockWorker


def test_a_job_cancelled_at_its_end_does_not_affect_the_next(mock_worker, tmp_path, tiny_clip):
    added = threading.Event()

    def work(worker):
        if worker.task is None:
            return "ready"
        assert added.wait(60)
        if worker.task.id == jobs[0].id:
            queue.remove(jobs[0])  # before its last message is handled
        return ("done", [], [], {})

    mock_worker.work = work
    queue = JobQueue(tmp_path)
    jobs = [add_job(queue, tiny_clip), add_job(queue, tiny_clip)]
    added.set()
    wait_until(lambda: jobs[1].over)
    queue.close()
    assert [(job.state, job.error) for job in jobs] == [("cancelled", None), ("done", None)]


def test_a_request_may_read_a_job_while_it_is_sent(mock_worker, tmp_path):
    class Note(str):
        def __reduce__(self):  # pickle calls it, and another thread may run then
            queue.status(job)
            return str, (str(self),)

    mock_worker.work = lambda worker: "ready" if worker.task is None else ("done", [], [], {})
    with closing(JobQueue(tmp_path)) as queue, queue.reserve() as job:
        job.notes = [Note("a note")]
        queue.submit(job)
        wait_until(lambda: job.over)
    assert (job.state, job.error) == ("done", None)


def test_an_unexpected_error_fails_only_its_job(mock_worker, tmp_path, tiny_clip, caplog):
    def work(worker):
        if worker.task is None:
            return "ready"
        if worker.task.upload.name == "first.mp4":
            raise KeyError(tmp_path)
        return ("done", [], [], {})

    mock_worker.work = work
    with closing(JobQueue(tmp_path)) as queue:
        first, second = (add_job(queue, tiny_clip, name) for name in ("first.mp4", "second.mp4"))
        wait_until(lambda: second.over)
    assert (first.state, first.error) == ("failed", "the job crashed: the server raised KeyError")
    assert second.state == "done" and isinstance(caplog.records[0].exc_info[1], KeyError)


def test_the_next_queue_continues_with_the_jobs(mock_worker, tmp_path, tiny_clip):
    mock_worker.work = lambda worker: "ready" if worker.task is None else ("done", [], [], {"a.png": 1})
    with closing(JobQueue(tmp_path)) as queue:
        done, expired, incomplete = jobs = [add_job(queue, tiny_clip) for _ in range(3)]
        wait_until(lambda: all(job.over for job in jobs))
        status = queue.status(done)
    unfinished = add_job(queue, tiny_clip)  # while the server stops
    (unfinished.folder / "results").mkdir()
    expired.ended -= 3600
    expired.save()
    (incomplete.folder / "job.json").unlink()
    with closing(JobQueue(tmp_path)) as queue:
        assert queue.find(unfinished.id).state == "waiting"
        queue.start()
        # On Windows, exists() would open the folder, which can prevent its deletion.
        wait_until(lambda: queue.find(unfinished.id).state == "done" and expired.folder not in [*tmp_path.iterdir()])
        assert {**vars(queue.status(queue.find(done.id))), "expires_in": status.expires_in} == vars(status)
    assert {*tmp_path.iterdir()} == {done.folder, unfinished.folder} and not (unfinished.folder / "results").exists()


def test_the_queue_closes_while_the_model_loads(mock_worker, tmp_path, tiny_clip):
    loading = threading.Event()

    def work(worker):
        loading.set()
        worker.killed.wait(60)
        raise WorkerDiedError("the process was killed")

    mock_worker.work = work
    threads = set(threading.enumerate())
    queue = JobQueue(tmp_path)
    job = add_job(queue, tiny_clip)
    assert loading.wait(60)
    queue.close()
    assert job.over
    wait_until(lambda: set(threading.enumerate()) <= threads)


def test_missing_model_is_an_error_at_the_start(mock_worker, tmp_path):
    mock_worker.work = lambda worker: run_worker(None, {"name_or_path": tmp_path / "none.safetensors"}, 1)
    queue = JobQueue(tmp_path)
    with pytest.raises(GsanetError, match=r"none\.safetensors"):
        queue.start()
    queue.close()


@pytest.mark.parametrize(
    ("name", "shown"),
    [
        ("../../etc/x.mp4", "x.mp4"),
        ("C:\\films\\a b.mov", "a b.mov"),
        ("%22Größe%22 100%.mp4", '"Größe" 100%.mp4'),
        ("\x00\n", "clip"),
        ("", "clip"),
        ("ä" * 300, "ä" * 120),
    ],
)
def test_names_are_shown_without_paths(name, shown):
    assert shown_name(name) == shown
