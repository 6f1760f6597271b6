"""A job goes only when it expires, when a client deletes it, or when an accepted job needs its space."""

import errno
import json
import os
import time
from contextlib import ExitStack, closing
from unittest.mock import Mock

import pytest
from fastapi.testclient import TestClient
from serve_client import post

from gsanet.preview.finished_frames import FINISHED
from gsanet.serve.http.server import application
from gsanet.serve.jobs import sample
from gsanet.serve.jobs.folder import make_job_folder
from gsanet.serve.jobs.limits import Limits
from gsanet.serve.jobs.probe import MediaInfo, MediaProbe
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.worker_group import WorkerGroup
from waiting import wait_until

MEGABYTE = 10**6


class Server:
    """The REST service of a queue that runs no jobs."""

    def __init__(self, queue, clip):
        self.queue, self.clip = queue, clip
        self.client = TestClient(application(queue, Mock()), base_url="http://127.0.0.1")

    def add(self, megabytes=0, finished=True):
        job = self.queue.find(post(self.client, self.clip).json()["id"])
        (results := job.folder / "results").mkdir()
        for name in ("masks.zip", "summary.json"):
            (results / name).touch()
        os.truncate(results / "masks.zip", megabytes * MEGABYTE)
        if finished:
            job.update("done", [], [], {"masks.zip": 0, "summary.json": 0})
        return job

    def render(self, id):
        return self.client.post(f"/v1/jobs/{id}/render", files={"options": (None, '{"save": ["alpha"]}')})

    def has(self, *jobs):
        return [self.client.get(f"/v1/jobs/{job.id}").is_success and job.folder.exists() for job in jobs]


@pytest.fixture
def start(tmp_path, tiny_clip, monkeypatch):
    for kind, name in ((WorkerGroup, "submit"), (WorkerGroup, "start"), (MediaProbe, "start")):
        monkeypatch.setattr(kind, name, Mock())
    monkeypatch.setattr(MediaProbe, "__call__", Mock(return_value=MediaInfo(".mp4", 96, 64, 1.0)))
    with ExitStack() as stack:
        yield lambda **limits: Server(stack.enter_context(closing(JobQueue(tmp_path, Limits(**limits)))), tiny_clip)


def test_a_nearly_full_disk_and_a_small_limit_delete_nothing(start, monkeypatch):
    monkeypatch.setattr("shutil.disk_usage", lambda _: Mock(free=MEGABYTE))
    server = start(max_disk=0.5)
    jobs = [server.add(), server.add()]
    assert server.render(jobs[0].id).status_code == 202 and server.has(*jobs) == [True, True]


def test_a_refused_request_deletes_nothing(start, monkeypatch, tmp_path_factory):
    server = start(max_disk=0.001)
    job = server.add(megabytes=2)
    assert post(server.client, server.clip, {"sharpen": 1}).status_code == 422
    (large := tmp_path_factory.mktemp("upload") / "large.mp4").write_bytes(bytes(2 * MEGABYTE))
    answer = post(server.client, large)
    assert answer.status_code == 413 and "disk limit" in answer.text
    monkeypatch.setattr("shutil.copyfileobj", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device")))
    answer = post(server.client, server.clip)
    assert answer.status_code == 413 and "No space left" in answer.text
    assert [*server.queue.root.iterdir()] == [job.folder] and server.has(job) == [True]


def test_a_cancelled_upload_deletes_nothing(start, monkeypatch):
    async def is_disconnected(request):
        return True

    server = start(max_disk=0.001)
    job = server.add(megabytes=2)
    monkeypatch.setattr("starlette.requests.Request.is_disconnected", is_disconnected)
    post(server.client, server.clip)
    assert server.queue.jobs() == [job]


def test_unfinished_jobs_that_fill_the_limit_delay_the_next_one(start):
    server = start(max_disk=0.001)
    jobs = [server.add(), server.add(megabytes=2, finished=False)]
    assert post(server.client, server.clip).status_code == 429 and server.has(*jobs) == [True, True]


def test_an_accepted_job_deletes_only_as_many_old_jobs_as_it_needs(start):
    server = start(max_disk=0.005)
    jobs = [server.add(megabytes=2) for _ in range(3)]
    assert server.has(*jobs) == [True, True, True]
    server.add()
    assert server.has(*jobs) == [False, True, True]


def test_the_source_of_a_job_stays(start):
    server = start(max_disk=0.003)
    jobs = [server.add(megabytes=2) for _ in range(2)]
    assert server.render(jobs[0].id).status_code == 202 and server.has(*jobs) == [True, False]


@pytest.mark.parametrize("finished", [True, False])
@pytest.mark.parametrize(
    ("damage", "cause", "keeps_name"),
    [
        (lambda job: json.dumps(job | {"options": {"sharpen": 1}}), "sharpen", True),
        (lambda job: json.dumps(job | {"state": "paused"}), "job.json: state", True),
        (lambda job: json.dumps(job | {"format": job["format"] + 1}), "job.json: format", True),
        (lambda job: json.dumps(job)[:40], "Invalid JSON", False),
        (lambda job: "", "Invalid JSON", False),
        (lambda job: "[]", "job.json", False),
    ],
)
def test_an_unreadable_job_keeps_its_files_and_names_the_cause(start, caplog, damage, cause, keeps_name, finished):
    job = start().add(finished=finished)
    file = job.folder / "job.json"
    good = file.read_text()
    file.write_text(bad := damage(json.loads(good)))
    files = {*job.folder.rglob("*")}

    server = start()
    server.queue.start()
    (status,) = server.client.get("/v1/jobs", params={"id": job.id}).json()
    assert (status["state"], status["unreadable"], status["name"]) == ("failed", True, job.upload.name * keeps_name)
    assert cause in status["error"] and "\n" not in status["error"] and status["expires_in"] > 3500
    assert job.id in caplog.text and cause in caplog.text
    url = f"/v1/jobs/{job.id}"
    answers = server.render(job.id), server.client.post(f"{url}/stop"), server.client.get(f"{url}/results/masks.zip")
    assert {(answer.status_code, answer.json()["detail"]) for answer in answers} == {(409, status["error"])}
    assert {*job.folder.rglob("*")} == files and file.read_text() == bad

    file.write_text(good)
    assert start().client.get(url).json()["state"] == job.state


def test_an_unreadable_job_can_be_deleted_and_expires(start):
    server = start()
    deleted, expired = jobs = [server.add(), server.add()]
    for job in jobs:
        (job.folder / "job.json").write_text("{")
    os.utime(expired.folder, (time.time() - 3601,) * 2)
    server = start()
    assert server.client.delete(f"/v1/jobs/{deleted.id}").status_code == 204
    server.queue.start()
    wait_until(lambda: not any(server.queue.root.iterdir()))


@pytest.mark.fake_networks
def test_an_unreadable_sample_is_replaced_once(tmp_path, monkeypatch):
    first = next(sample.sample_results())
    monkeypatch.setattr(sample, "sample_results", lambda: [first])
    make_job_folder(tmp_path / sample.ID)
    (tmp_path / sample.ID / "job.json").write_text("{")
    for _ in range(2):
        with closing(JobQueue(tmp_path, keeps_work=True)) as queue:
            sample.add_sample(queue)
            assert queue.find(sample.ID).state == "done" and len([*tmp_path.iterdir()]) == 2


def fill_disk(monkeypatch):
    """Leaves no space for the file of a job."""
    monkeypatch.setattr("gsanet.utils.files.sync", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device")))


def test_a_job_that_cannot_be_stored_is_refused(start, monkeypatch):
    server = start()
    fill_disk(monkeypatch)
    answer = post(server.client, server.clip)
    assert answer.status_code == 413 and "cannot store the job" in answer.text
    assert not server.queue.jobs() and not any(server.queue.root.iterdir()) and not WorkerGroup.submit.called


def test_a_full_disk_leaves_the_next_server_what_it_needs_to_continue(start, monkeypatch):
    job = start().add(finished=False)
    (job.folder / FINISHED).touch()
    fill_disk(monkeypatch)
    job.update("done", [], [], {})
    later = start()
    later.queue.start()
    assert later.has(job) == [True] and (job.folder / FINISHED).exists() and WorkerGroup.submit.call_count == 2
