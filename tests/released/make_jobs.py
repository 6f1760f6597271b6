"""Write the jobs of one release's server, for ``test_jobs.py``. Never edit what it wrote.

With the sources of the release: ``PYTHONPATH=src python make_jobs.py FOLDER``
"""

import hashlib
import json
import shutil
import socket
import sys
import tempfile
from pathlib import Path
from typing import Any

import httpx
from make_cutouts import write_rabbit

sys.path.extend(str(Path(__file__).parents[1] / folder) for folder in ("", "serve"))
from serve_client import post, start_server, wait_for_job

STONE = (133, 43)
"""Pixel of a thing beside the rabbit."""


def describe(client: httpx.Client, id: str) -> dict[str, Any]:
    """What a client gets of a finished job: its status, its frames, and hashes of its files."""
    job = wait_for_job(client, id)
    assert job["state"] == "done", job
    answers = {name: job[name] for name in ("name", "options", "corrections", "warnings", "results")}
    urls = [result["url"] for result in job["results"]]
    if (preview := client.get(f"/v1/jobs/{id}/preview")).is_success:
        answers["frames"] = preview.json()["frames"]
        urls.append(preview.json()["url"])
    return answers | {"sha256": {url: hashlib.sha256(client.get(url).content).hexdigest() for url in urls}}


def submit(client: httpx.Client, route: str, **options: Any) -> str:
    """Submit an export or a correction. Returns the ID of the finished job."""
    answer = client.post(f"/v1/jobs/{route}", files={"options": (None, json.dumps(options))})
    return str(wait_for_job(client, answer.raise_for_status().json()["id"])["id"])


def main(folder: Path, temp: Path) -> None:
    """Run a server, and keep its folder and its answers."""
    write_rabbit(clip := temp / "rabbit.mp4")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    server, url = start_server("--no-page", temp=temp, port=port, fake_networks=False)
    try:
        with httpx.Client(base_url=url, timeout=300) as client:
            files = post(client, clip, {"quality": "fast", "save": ["masks", "alpha"]}).json()["id"]
            preview = wait_for_job(client, post(client, clip, {"quality": "fast"}, preview=(None, "true")).json()["id"])
            clicked = submit(client, f"{preview['id']}/corrections", hint=[STONE])
            export = submit(
                client, f"{clicked}/exports", format="gif", background="blur", outline="white", aspect="1:1"
            )
            answers = {id: describe(client, id) for id in (files, preview["id"], clicked, export)}
    finally:
        server.terminate()
        server.wait()
    (root,) = temp.glob("gsanet-jobs-*")
    shutil.copytree(root, folder, ignore=shutil.ignore_patterns("lock"))
    for file in folder.glob("*/job.json"):  # other machines have other folders
        file.write_text(file.read_text().replace(json.dumps(str(root))[1:-1], "/released"))
    (folder / "answers.json").write_text(json.dumps(answers, indent=1) + "\n")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as name:
        main(Path(sys.argv[1]).resolve(), Path(name))
