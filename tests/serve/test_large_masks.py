"""Downloads of a large clip have all the detail of its masks."""

import json
import zipfile
from fractions import Fraction

import cv2
import numpy as np
import pytest
from PIL import Image
from serve_client import preview_job
from test_corrections import correct, queue  # noqa: F401

from gsanet.preview.frames import PREVIEW, read_mask, write_frame
from gsanet.segment.result import result_from_masks
from gsanet.serve.http.submissions import submit_export
from gsanet.serve.http.uploads import UploadForm
from gsanet.serve.jobs.exports import write_download
from gsanet.serve.jobs.job import RESULTS
from gsanet.serve.jobs.probe import MediaInfo
from gsanet.video import VideoWriter
from gsanet.video.clip import Frame

pytestmark = pytest.mark.fake_networks

HEIGHT, WIDTH = 360, 2880

COMB = np.zeros((HEIGHT, WIDTH), bool)
COMB[150:300, 1000:1600] = COMB[100:150, 1000:1600:3] = True
"""An object with teeth of one pixel."""


@pytest.fixture
def source(queue):  # noqa: F811
    """A finished preview of two frames."""
    media = MediaInfo(".mp4", WIDTH, HEIGHT, 1.0)
    job = preview_job(queue.root / "a", media, total=2, state="done")
    job.folder.mkdir()
    image = np.random.default_rng(0).integers(0, 100, (HEIGHT, WIDTH, 3), np.uint8)
    image[COMB] = 230
    with VideoWriter(job.folder / job.clip, Fraction(2)) as writer, (job.folder / PREVIEW).open("wb") as file:
        for index in range(2):
            writer.write(image)
            frame = Frame(index, index / 2, str(index), image)
            result = result_from_masks(frame, COMB.astype(np.float32), COMB.astype(np.uint16))
            job.preview.views.append(write_frame(file, result, 2))
    queue.submit(job)
    return job


@pytest.fixture
def download(queue, monkeypatch):  # noqa: F811
    """Returns the downloaded masks of a job."""

    def run(source):
        with queue.reserve("export") as job:
            submit_export(queue, source, job, UploadForm(fields={"options": json.dumps({"format": "masks"})}))
        monkeypatch.chdir(job.folder)
        write_download(job, job.request, "cpu", lambda *_: None)
        with zipfile.ZipFile(job.folder / RESULTS / "masks.zip") as archive:
            return [np.asarray(Image.open(archive.open(name))) > 0 for name in archive.namelist()]

    return run


def test_the_download_is_exact_and_the_page_gets_a_small_mask(source, download):
    assert np.array_equal(download(source), [COMB, COMB])
    png = np.frombuffer(read_mask(source.folder, source.preview.views[0]), np.uint8)
    assert cv2.imdecode(png, cv2.IMREAD_COLOR).shape == (120, 960, 3)


def test_a_thin_stroke_is_exact_and_leaves_other_detail(source, correct, download):  # noqa: F811
    line = {"points": [[1300.5, 310.5], [1900.5, 310.5]], "width": 1}
    job = correct(source, time=0, marks=[line])
    expected = COMB.copy()
    expected[310, 1300:1901] = True
    first, second = download(job)
    assert np.array_equal(first, expected) and np.array_equal(second[:200], COMB[:200])
    again = correct(job, time=0.5, marks=[{"points": [[1300, 250]], "width": 30, "keep": False}])
    assert np.array_equal(download(again)[0][305:], expected[305:])
