"""What the page says about a file that fails, and about a download before it is made."""

from fractions import Fraction
from io import BytesIO

import av
import httpx
import pytest
from page_helpers import DONE, download, drop, drop_on, open_job, wait_for_colors, wait_until
from PIL import Image

from gsanet import GsanetError, open_clip
from gsanet.video import VideoWriter

pytestmark = pytest.mark.process


def test_each_failed_file_has_a_row_with_the_cause_that_the_command_names(page, clip, tmp_path):
    photo = BytesIO()
    Image.effect_noise((200, 200), 60).save(photo, "JPEG")
    rejected = {
        "no_index.mp4": clip.read_bytes()[:32] + bytes(4000),
        "header.jpg": photo.getvalue()[:30],
        "letter.txt": b"Dear Sir or Madam",
    }
    files = rejected | {"half.jpg": photo.getvalue()[:4000]}
    for name, content in files.items():
        (tmp_path / name).write_bytes(content)
    drop(page, clip, *(tmp_path / name for name in files))
    page.locator(".notice", has_text="half.jpg: ").wait_for()
    page.click("#jobs .open:text('half.jpg')")
    page.wait_for_selector("#editor[data-state=failed]")
    assert "truncated" in page.inner_text("#faults") and "Continue" not in page.inner_text("#editor")
    for name in rejected:
        with pytest.raises(GsanetError) as error:
            open_clip(tmp_path / name)
        assert str(error.value).removeprefix(str(tmp_path / name)) in page.inner_text(f"#jobs li:has-text('{name}')")
    assert "its index is missing" in page.inner_text("#jobs")
    page.click("[aria-label='Delete letter.txt']")
    assert page.locator("#jobs li").count() == 4


def test_the_line_names_the_size_and_the_losses_of_the_file(page, tiny_frames, tmp_path):
    def line_has(text):
        page.locator("#contents", has_text=text).wait_for()

    with VideoWriter(tmp_path / "pause.mp4", Fraction(12)) as writer:
        for frame, time in zip(tiny_frames, (0, 0.1, 0.2, 0.9), strict=False):
            writer.write(frame, time)
    drop(page, tmp_path / "pause.mp4")
    line_has("96 × 64 pixels, transparent.")
    page.select_option("#format", "mp4")
    line_has("540 × 360 pixels, opaque.")
    page.fill("#title-text", "Hare")
    page.check("[value=transparent]", force=True)
    line_has("The title has the color of the background")
    page.fill("#title-color", "#ff0000")
    assert page.inner_text("#faults") == ""
    with av.open(str(download(page, "mp4").path())) as video:
        frame = next(video.decode(video=0)).to_ndarray(format="rgb24")
    assert frame.shape == (360, 540, 3) and (frame[..., 0] > frame[..., 1] + 150.0).any()

    page.check("#shadow")
    for kind, loss in (("gif", "it lacks the shadow"), ("prores", "Its frame rate varies")):
        page.select_option("#format", kind)
        line_has(loss)
    download(page, "prores")
    assert "--" not in page.inner_text("#contents") and "varies" not in page.inner_text("#notices")


def test_the_line_names_what_a_new_run_could_not_repeat(page, rabbit_job):
    def with_loss(route):
        route.fulfill(json=[job | {"not_repeated": ["The new run lacks an object."]} for job in route.fetch().json()])

    page.route("**/v1/jobs?id=*", with_loss)
    open_job(page, rabbit_job)
    page.locator("#faults", has_text="The new run lacks an object.").wait_for()
    page.unroute_all(behavior="ignoreErrors")


def test_a_still_is_not_the_default_of_the_next_video(page, clip, rabbit_job):
    open_job(page, rabbit_job)
    wait_until(page, DONE)
    page.select_option("#format", "prores")
    page.select_option("#format", "png")
    drop(page, clip)
    wait_until(page, f"document.title.startsWith('tiny') && {DONE}")
    assert page.input_value("#format") == "prores"


def test_an_image_that_is_dropped_on_its_tile_becomes_the_background(page, rabbit_job, tmp_path):
    Image.new("RGB", (64, 36), "#ff0000").save(tmp_path / "red.png")
    open_job(page, rabbit_job)
    wait_until(page, DONE)
    drop_on(page, ".swatch.file", tmp_path / "red.png")
    wait_for_colors(page, [[255, 0, 0]], (0.02, 0.02))
    assert page.locator("#jobs li").count() == 1 and not page.is_visible("#paid-work")


def test_the_printed_address_logs_in(start_app, browser):
    _, link = start_app()
    page = browser.new_page()
    page.goto(str(httpx.URL(link).copy_with(query=None)))
    assert "needs no login" not in page.inner_text("main")
    page.fill("#token", link)
    page.click("button")
    page.wait_for_selector("#quit")
    page.close()
