"""Files of stopped servers."""

import errno
import json
import os
import shutil
import socket
import time
from pathlib import Path
from unittest.mock import Mock

import pytest
from serve_client import start_server

from gsanet.serve.jobs.folder import job_folders, jobs_folder, make_job_folder, remove_expired_jobs, remove_job_folder
from gsanet.utils.errors import GsanetError
from waiting import wait_until


@pytest.fixture(autouse=True)
def _temporary_folder(monkeypatch, tmp_path):
    monkeypatch.setenv("TMPDIR", str(tmp_path))


def add_job(root, minutes_ago, finished=True):
    folder, then = root / f"{minutes_ago}-{finished}", time.time() - 60 * minutes_ago
    make_job_folder(folder)
    (folder / "job.json").write_text(json.dumps({"ended": then if finished else None}))
    os.utime(folder, (then, then))
    return folder


def test_jobs_expire_after_the_time_of_their_own_server(tmp_path):
    with jobs_folder(1, keep=100) as root:
        jobs = [add_job(root, minutes, finished) for minutes in (90, 110) for finished in (True, False)]
    remove_expired_jobs(tmp_path / "own")
    assert [job.exists() for job in jobs] == [True, True, False, False]


def test_jobs_of_an_earlier_release_stay_because_their_time_is_unknown(tmp_path):
    with jobs_folder(1, keep=1) as root:
        jobs = [add_job(root, 120), add_job(root, 100_000, finished=False)]
    (root / "keep").unlink()
    remove_expired_jobs(tmp_path / "own")
    assert [job.exists() for job in jobs] == [True, True]


def test_only_folders_of_a_server_are_jobs(tmp_path):
    for stored in Path(__file__).parents[1].glob("released/*/jobs"):
        shutil.copytree(stored, tmp_path, dirs_exist_ok=True)
    make_job_folder(tmp_path / "upload")
    jobs = {*filter(Path.is_dir, tmp_path.iterdir())}
    for job in jobs:
        shutil.copytree(job, f"{job} copy")
    for name, text in enumerate(('{"id": "0", "folder": "0"}', "[]", "{", "null")):
        (tmp_path / str(name)).mkdir()
        (tmp_path / str(name) / "job.json").write_text(text)
    assert len(jobs) > 1 and {*job_folders(tmp_path)} == jobs


def test_a_partly_deleted_job_stays_marked(tmp_path, monkeypatch):
    job = add_job(tmp_path, 0)
    with monkeypatch.context() as patch:
        patch.setattr(shutil, "rmtree", lambda folder, **_: [file.unlink() for file in folder.iterdir()])
        remove_job_folder(job)
    assert job_folders(tmp_path) == [job]


@pytest.mark.process
def test_a_server_cleans_up_after_stopped_ones_and_names_its_own_folder(tmp_path, capfd):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with jobs_folder(1, keep=1) as root:
        of_stopped = add_job(root, 5)
    with jobs_folder(2, keep=1) as root:
        of_running = add_job(root, 5)
        server, _ = start_server("--no-page", temp=tmp_path, port=port)
        try:
            wait_until(lambda: not of_stopped.exists())
            (own,) = tmp_path.glob(f"gsanet-jobs-*-{port}")
            add_job(own, 0)
        finally:
            server.terminate()
            server.wait()
    assert of_running.exists()
    assert f"uploads and results are in {own}." in capfd.readouterr().err.splitlines()[-1]


@pytest.mark.parametrize("port", [0, 1])
def test_a_server_stays_in_a_full_temporary_folder(port, tmp_path, tmp_path_factory, monkeypatch):
    """Python passes over a folder in which it cannot write a file."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path_factory.mktemp("other")))
    with jobs_folder(port, keep=1) as root:
        assert root.parent == tmp_path


def test_a_server_on_a_full_disk_has_its_jobs(monkeypatch):
    with jobs_folder(1, keep=1) as root:
        job = add_job(root, 0)
    monkeypatch.setattr(Path, "write_text", Mock(side_effect=OSError(errno.ENOSPC, "No space left on device")))
    with jobs_folder(1, keep=1) as root:
        assert job_folders(root) == [job]
    with pytest.raises(GsanetError, match="No space left"), jobs_folder(1, keep=100):
        pass  # other servers would delete its jobs too early
