"""A server continues with the jobs of earlier releases, which ``make_jobs.py`` wrote."""

import json
import shutil
import socket
from pathlib import Path

import httpx
import pytest
from make_jobs import STONE, describe, start_server, submit

from gsanet.preview.frames import decode_ids
from gsanet.serve.desktop.projects import read_project
from gsanet.serve.jobs.folder import jobs_folder
from gsanet.serve.jobs.stored_jobs import stored_jobs

pytestmark = pytest.mark.process

FOLDERS = sorted(Path(__file__).parent.glob("*/jobs"))


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    """Client of one server that has the jobs of all releases."""
    temp = tmp_path_factory.mktemp("server")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TMPDIR", str(temp))
        with jobs_folder(port, keep=1) as root:
            for folder in FOLDERS:
                shutil.copytree(folder, root, dirs_exist_ok=True)
    server, url = start_server("--no-page", "--keep", "100000000", temp=temp, port=port)  # the jobs ended long ago
    with httpx.Client(base_url=url, timeout=120) as client:
        yield client
    server.terminate()
    server.wait()


@pytest.fixture(params=FOLDERS, ids=lambda folder: folder.parent.name)
def answers(request):
    """ID of each job -> what the server of its release answered."""
    return json.loads((request.param / "answers.json").read_text())


def test_the_newest_releases_have_jobs():
    assert {"9f2fe005", "235186f8", "0388be68", "3eb7ed02"} <= {folder.parent.name for folder in FOLDERS}


def test_jobs_give_the_same_answers(client, answers):
    for id, before in answers.items():
        now = describe(client, id)
        old, new = before.pop("options"), now.pop("options")  # their defaults are those of the running release
        assert old.keys() - {"fovea"} <= new.keys() and (old["quality"], old["save"]) == (new["quality"], new["save"])
        for old, new in zip(before.pop("corrections"), now.pop("corrections"), strict=True):
            assert old.items() <= new.items(), "later releases may add options"
        assert now == before


def test_a_stored_click_holds_in_a_further_correction_and_its_export(client, answers):
    (clicked,) = (id for id, job in answers.items() if job["corrections"] and "frames" in job)
    id = submit(client, f"{clicked}/corrections", time=0.08, exclude=[[5, 5]])
    _, offset, image_bytes, mask_bytes, _ = describe(client, id)["frames"][0]
    mask = client.get(f"/v1/jobs/{id}/preview/file").content[offset + image_bytes :][:mask_bytes]
    assert decode_ids(mask, (90, 160))[STONE[::-1]]
    assert describe(client, submit(client, f"{id}/exports", format="png"))["results"]


def test_a_job_that_is_stored_again_stays_a_job(tmp_path):
    """The folders of early releases have no marker."""
    shutil.copytree(Path(__file__).parent / "9f2fe005" / "jobs", tmp_path, dirs_exist_ok=True)
    before = stored_jobs(tmp_path)
    for job in before.values():
        job.save()
    assert {id: job.preview for id, job in stored_jobs(tmp_path).items()} == {
        id: job.preview for id, job in before.items()
    }


@pytest.mark.parametrize(
    "file", sorted(Path(__file__).parent.glob("*/project.json")), ids=lambda file: file.parent.name
)
def test_a_project_keeps_all_its_values(file):
    assert json.loads(read_project(file.parent).to_json()) == json.loads(file.read_text()) | {"format": 2}
