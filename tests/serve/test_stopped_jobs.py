"""The next server continues an unfinished job inside its clip."""

import json
import re
import shutil
import zipfile
from contextlib import closing
from functools import partial

import pytest
from serve_client import SMALL, run_fake_worker

from gsanet.serve.job_queue import JobQueue
from gsanet.serve.submissions import submit_clip
from gsanet.serve.uploads import UploadForm
from gsanet.serve.worker import JOURNAL
from waiting import wait_until

pytestmark = pytest.mark.process

FRAMES = 12


@pytest.mark.parametrize("preview", [False, True])
def test_job_continues_after_a_restart(tiny_clip, tmp_path, monkeypatch, preview):
    monkeypatch.setattr("gsanet.serve.job_queue.run_worker", partial(run_fake_worker, hold_at=3))
    with closing(JobQueue(tmp_path)) as queue:
        queue.start()
        with queue.reserve() as stopped:
            file = shutil.copy(tiny_clip, stopped.folder / "file.part")
            fields = {"options": json.dumps(SMALL), "preview": str(preview)}
            submit_clip(queue, stopped, UploadForm({"file": file}, {"file": "a.mp4"}, fields))
        wait_until(lambda: stopped.frames == 3)
    monkeypatch.setattr("gsanet.serve.job_queue.run_worker", run_fake_worker)
    with closing(JobQueue(tmp_path)) as queue:
        queue.start()
        (job,) = queue.jobs()
        wait_until(lambda: job.over)
    assert job.state == "done" and not (job.folder / JOURNAL).exists()
    (count,) = re.findall(r"continues a stopped run after (\d+)", " ".join(job.notes))
    assert int(count) >= stopped.frames
    if preview:
        assert len(job.views) == FRAMES and job.views[0].boxes == stopped.views[0].boxes
    else:
        with zipfile.ZipFile(job.folder / "results" / "masks.zip") as archive:
            assert len(archive.namelist()) == FRAMES
