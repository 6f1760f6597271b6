"""The title behind the subject, and the colors of a keyed subject: on the page and in the REST service."""

import json
from io import BytesIO

import numpy as np
import pytest
from page_helpers import BLUE, DONE, RABBIT, canvas_image, colors, download, drop, open_sample, show, wait_until
from PIL import Image
from serve_client import SMALL, post, wait_for_job

pytestmark = pytest.mark.process


def downloaded_image(page):
    return np.asarray(Image.open(download(page, "png").path()).convert("RGB"), float)


def letters(image):
    """Places (x,y) of the red pixels, from 0 to 1."""
    return (np.argwhere(np.abs(image - (255, 0, 0)).max(axis=2) < 100) / image.shape[:2])[:, ::-1]


def add_title(page):
    open_sample(page)
    page.fill("#title-text", "HELLO")
    page.fill("#title-color", "#ff0000")


def drag(page, start, end):
    box = page.locator("#canvas").bounding_box()
    for (x, y), button in ((start, page.mouse.down), (end, page.mouse.up)):
        page.mouse.move(box["x"] + x * box["width"], box["y"] + y * box["height"])
        button()


def test_the_download_has_the_title_of_the_page(page):
    add_title(page)
    for aspect, scale in (("", "100"), ("9:16", "60")):
        page.check(f"[name=aspect][value='{aspect}']", force=True)
        page.locator("#scale").fill(scale)
        saved, shown = letters(downloaded_image(page)), letters(canvas_image(page))
        assert len(saved) > 1000 and len(saved) == pytest.approx(len(shown), rel=0.05)
        assert saved.mean(axis=0) == pytest.approx(shown.mean(axis=0), abs=0.005)
    assert download(page, "masks").suggested_filename.endswith(".zip")


def test_a_drag_moves_the_title_where_it_shows(page):
    add_title(page)
    start = canvas_image(page)
    drag(page, (0.6, 0.3), (0.6, 0.5))
    page.reload()
    show(page, 12)
    assert letters(canvas_image(page))[:, 1].mean() == pytest.approx(0.5, abs=0.04)
    drag(page, RABBIT, (RABBIT[0] + 0.1, RABBIT[1]))
    assert (page.input_value("#title-x"), page.input_value("#move-x")) == ("50", "10")
    page.click("#reset")
    assert page.input_value("#title-text") == "HELLO"
    page.fill("#title-text", "TYPO")
    page.locator("#title-text").blur()  # in the field, the browser undoes the typing
    for _ in range(4):
        page.keyboard.press("Control+z")
    assert np.array_equal(canvas_image(page), start)


def test_the_page_removes_the_tint_of_a_green_screen(page, tmp_path):
    photo = np.full((240, 320, 3), (60, 170, 90), float)
    photo[60:, 100:220] = (120, 140, 110)
    photo[70:, 110:210] = (220, 170, 150)
    photo += np.random.default_rng(0).normal(0, 2, photo.shape) + np.linspace(-10, 10, 320)[:, None]
    Image.fromarray(photo.astype(np.uint8)).save(tmp_path / "screen.png")
    drop(page, tmp_path / "screen.png")
    wait_until(page, DONE)
    page.check("[value=color]", force=True)
    page.fill("#color", "#0000ff")
    assert colors(page, (0.1, 0.1)) == [BLUE]

    def rim(image):
        return image[100:200, 104:107].mean(axis=(0, 1))

    saved = rim(downloaded_image(page))
    assert saved[1] < rim(photo)[1] - 10 and rim(canvas_image(page)) == pytest.approx(saved, abs=3)
    page.check("#compare")
    assert rim(canvas_image(page)) == pytest.approx(rim(photo), abs=3)
    page.uncheck("#compare")
    page.check("[value=original]", force=True)
    for image in (canvas_image(page), downloaded_image(page)):
        assert rim(image) == pytest.approx(rim(photo), abs=3)


def test_rest_takes_the_layer_only_as_an_upload(client, tiny_frames, tmp_path):
    photo, title = tmp_path / "photo.png", tmp_path / "title.png"
    Image.fromarray(tiny_frames[0]).save(photo)
    Image.new("RGBA", (30, 10), (255, 0, 0, 250)).save(title)
    upload = {"behind": ("title.png", title.read_bytes())}
    stored = wait_for_job(client, post(client, photo).json()["id"])["id"]
    preview = wait_for_job(client, post(client, photo, SMALL | {"scale": 1}, preview=(None, "true")).json()["id"])["id"]

    def send(route, options, **files):
        return client.post(route, data={"options": json.dumps(options)}, files={"job": (None, stored), **files})

    routes = {
        "/v1/jobs": SMALL | {"save": ["composite"]},
        f"/v1/jobs/{stored}/render": {},
        f"/v1/jobs/{preview}/exports": {"format": "png"},
    }
    for route, options in routes.items():
        refused = send(route, options | {"behind": str(title)})
        assert refused.status_code == 422 and "behind must be an uploaded" in refused.text
        job = wait_for_job(client, send(route, options | {"scale": 0.5}, **upload).json()["id"])
        image = np.asarray(Image.open(BytesIO(client.get(f"/v1/jobs/{job['id']}/results/composite.png").content)))
        assert np.abs(image[len(image) // 2, 1] - np.array([255, 0, 0])).max() < 8, route
    assert "behind does not change a preview" in send("/v1/jobs", {}, preview=(None, "true"), **upload).text
