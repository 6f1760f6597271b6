"""Resolution, margin, shadow and single frames: on the page and in the REST service."""

import json
from io import BytesIO

import av
import numpy as np
import pytest
from page_helpers import DONE, canvas_image, download, open_sample, seek, wait_until
from PIL import Image
from serve_client import SMALL, post, wait_for_job

pytestmark = pytest.mark.process

SQUARE = "(({width, height}) => width === height)(document.querySelector('#canvas'))"


def type_resolution(page, text):
    page.fill("#resolution", text)
    page.press("#resolution", "Enter")


def test_the_page_shows_the_video_and_the_photograph_of_a_shop(page):
    open_sample(page, "#ffffff")
    page.locator("#part-start").fill("10")
    page.locator("#part-end").fill("14")
    for name in ("center", "shadow"):
        page.check(f"#{name}")
    type_resolution(page, "480 x 480")
    page.reload()
    wait_until(page, DONE)
    seek(page, 12)
    wait_until(page, SQUARE)
    assert page.is_disabled("[name=aspect][value='1:1']")
    shown = canvas_image(page)
    with av.open(str(download(page, "full").path())) as video:
        frames = [frame.to_ndarray(format="rgb24") for frame in video.decode(video=0)]
    photograph = Image.open(download(page, "png").path()).convert("RGB")
    assert np.shape(frames) == (5, 480, 480, 3) and np.abs(np.asarray(photograph, float) - frames[2]).mean() < 2
    reduced = np.asarray(photograph.resize(shown.shape[:2], Image.Resampling.BOX))
    assert np.abs(shown - reduced).mean() < 2
    page.uncheck("#shadow")
    wait_until(page, SQUARE)
    plain = canvas_image(page)
    shadow = (plain.min(axis=2) == 255) & (shown.max(axis=2) < 240)
    assert shadow.sum() > 500 and np.abs(shown - reduced)[shadow].mean() < 4


def test_the_page_names_a_wrong_resolution(page):
    open_sample(page)
    type_resolution(page, "1080")
    wait_until(page, "document.querySelector('#notices').innerText.includes('must be like 1080x1080')")
    type_resolution(page, "100x100")
    wait_until(page, f"{SQUARE} && !document.querySelector('#notices').innerText.includes('1080')")


def test_rest_has_the_same_edits_and_refuses_large_sizes(client, clip):
    shop = {"resolution": "120x80", "margin": "10%", "shadow": True, "background": "white"}
    job = wait_for_job(client, post(client, clip, SMALL | shop | {"save": ["composite"]}).json()["id"])
    with av.open(BytesIO(client.get(f"/v1/jobs/{job['id']}/results/composite.mp4").content)) as video:
        assert (video.streams.video[0].codec_context.width, video.streams.video[0].codec_context.height) == (120, 80)
    assert post(client, clip, SMALL | {"save": ["alpha"], "resolution": "4000x4000"}).status_code == 413
    preview = wait_for_job(client, post(client, clip, SMALL, preview=(None, "true")).json()["id"])["id"]

    def export(**options):
        return client.post(f"/v1/jobs/{preview}/exports", files={"options": (None, json.dumps(shop | options))})

    job = wait_for_job(client, export(format="jpg", at=0.1).json()["id"])
    assert Image.open(BytesIO(client.get(job["results"][0]["url"]).content)).size == (120, 80)
    assert export(format="mp4", resolution="4000x4000").status_code == 413
    assert "no frame at 99 s" in export(format="png", at=99).text
    assert "at needs the format png or jpg" in export(format="mp4", at=0).text
