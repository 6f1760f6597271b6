"""Helpers that start a server and send requests."""

import json
import os
import subprocess
import sys
import time
from fractions import Fraction
from types import SimpleNamespace

import numpy as np

from fake_networks import WITH_FAKE_NETWORKS, use_fake_networks
from gsanet.serve.jobs.job import ServedJob, Upload
from gsanet.serve.jobs.progress import Progress
from gsanet.serve.jobs.requests import SegmentationRequest
from gsanet.serve.jobs.worker import run_worker
from gsanet.video import VideoWriter
from tiny import moving_square

SMALL = {"size": 64, "flow": "none", "save": ["overlay", "masks"]}
"""Options of a quick job."""

LIMITS = {"max_size": 3, "max_seconds": 20, "max_pixels": 1, "queue": 4}


def start_server(*options, temp, port=0, fake_networks=True, program=None):
    """Start `gsanet serve` with *temp* for its files. Returns the process and its URL."""
    program = program or (WITH_FAKE_NETWORKS if fake_networks else [sys.executable, "-m", "gsanet"])
    command = [*program, "serve", "--port", str(port), *options]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env={**os.environ, "TMPDIR": str(temp)})
    for line in process.stdout:
        if line.startswith("http"):
            return process, line.strip()
    raise AssertionError("the server ended before it listened")


def run_fake_worker(pipe, *arguments, hold_at=None):
    """A worker process with fake networks. After *hold_at* frames, it waits until it is killed."""

    def send(message):
        pipe.send(message)
        if message[:2] == ("frames", hold_at):
            time.sleep(300)

    use_fake_networks(True)
    run_worker(SimpleNamespace(send=send, recv=pipe.recv), *arguments)


def post(client, file, options=None, **files):
    return client.post(
        "/v1/jobs",
        files={"file": (file.name, file.read_bytes()), **files},
        data={"options": json.dumps(options or SMALL)},
    )


def wait_for_job(client, id, seconds=120):
    """Status of the job when it is over."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        job = client.get(f"/v1/jobs/{id}").json()
        if job["state"] in ("done", "failed", "cancelled"):
            return job
        time.sleep(0.05)
    raise AssertionError(f"still {job['state']}")


def write_square_clip(path, frames, fps=12):
    """A bright square that moves slowly to and fro, on a dark ground."""
    with VideoWriter(path, Fraction(fps)) as writer:
        (first,) = moving_square(1, 64, 96)
        for index in range(frames):
            writer.write(np.roll(first, 20 + abs(index % 60 - 30), axis=1))
    return path


def preview_job(folder, media, total=None, **fields):
    """A job with a preview of an upload called a.mp4."""
    request, upload = SegmentationRequest(preview=True), Upload("a.mp4", media)
    return ServedJob(folder.name, folder, request, upload, progress=Progress(total=total), **fields)
