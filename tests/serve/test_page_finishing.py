"""Fill holes, Harden and Match light: the page shows what its download has."""

import json
from fractions import Fraction

import numpy as np
import pytest
from page_helpers import BLUE, DONE, RABBIT, canvas_image, colors, download, open_job, open_sample, show, wait_until
from PIL import Image
from serve_client import wait_for_job

from gsanet.video import VideoWriter

pytestmark = pytest.mark.process


def downloaded_image(page):
    return np.asarray(Image.open(download(page, "png").path()).convert("RGB"), float)


def analyzed(page, change):
    """Makes a *change*, and waits until the page has drawn the answer of the server."""
    with page.expect_response(lambda response: response.request.method == "DELETE"):
        change()
    for _ in range(3):
        page.evaluate("new Promise(requestAnimationFrame)")


def assert_same_change(page, change):
    """The page and the download differ by the JPEG images of the preview. The effect of a *change* must not."""
    shown, saved = canvas_image(page), downloaded_image(page)
    change()
    shown, saved = canvas_image(page) - shown, downloaded_image(page) - saved
    changed = (np.maximum(np.abs(shown), np.abs(saved)) > 4).any(axis=2)
    assert changed.sum() > 200 and np.abs(shown - saved)[changed].mean() < 0.25 * np.abs(saved)[changed].mean()


def test_match_light_looks_the_same_in_the_download(page, tmp_path):
    open_sample(page)
    page.check("[value=night]", force=True)
    page.locator("#scale").fill("80")
    assert_same_change(page, lambda: analyzed(page, lambda: page.check("#match-light")))
    with VideoWriter(tmp_path / "dawn.webm", Fraction(10)) as writer:
        for index in range(20):
            writer.write(np.full((90, 160, 3), (250, 220, 170) if index > 6 else (20, 30, 60), np.uint8))
    analyzed(page, lambda: page.set_input_files("#background-file", tmp_path / "dawn.webm"))
    saved = downloaded_image(page)
    assert np.abs(canvas_image(page) - saved)[160:200, 210:250].mean() < 4, "one frame has the light of the video"
    page.check("[value=transparent]", force=True)
    assert page.is_disabled("#match-light") and download(page, "png").suggested_filename.endswith("cutout.png")


def test_harden_looks_the_same_in_the_download(page):
    open_sample(page)
    assert_same_change(page, lambda: page.check("#harden"))


def test_a_filled_hole_looks_the_same_in_the_download(page, client, rabbit_job):
    hole = {"time": 0, "marks": [{"points": [[115, 90], [116, 90]], "width": 10, "keep": False}]}
    job = client.post(f"/v1/jobs/{rabbit_job}/corrections", files={"options": (None, json.dumps(hole))}).json()
    open_job(page, wait_for_job(client, job["id"])["id"])
    show(page, 0)
    assert colors(page, RABBIT) == [BLUE]
    analyzed(page, lambda: page.locator("#fill-holes").fill("0.1"))
    assert colors(page, RABBIT) == [BLUE]
    page.locator("#fill-holes").fill("8")
    saved = downloaded_image(page)
    assert colors(page, RABBIT) != [BLUE] and np.abs(canvas_image(page) - saved)[80:100, 105:125].max() < 30
    analyzed(page, page.reload)
    wait_until(page, DONE)
    assert page.input_value("#fill-holes") == "8"
