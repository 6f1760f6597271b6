"""The page in Debian's Chromium (``make chromium``), from a dropped file to a download."""

import io
from base64 import b64decode
from fractions import Fraction

import av
import cv2
import httpx
import numpy as np
import pytest
from page_helpers import DONE, OVERVIEW_DRAWN, SAMPLE_START, colors, download, drop, drop_on, open_sample, wait_until
from PIL import Image

from gsanet.video import VideoWriter
from tiny import moving_square

pytestmark = pytest.mark.process


def test_from_a_dropped_clip_to_a_download(page, clip):
    page.emulate_media(reduced_motion="no-preference")
    page.select_option("#quality", "balanced")  # fast takes the noise around the square for the object
    drop(page, clip)
    wait_until(page, DONE)
    assert page.input_value("#scrubber") is not None and page.get_attribute("#scrubber", "max") == "2"
    page.keyboard.press("Space")
    assert page.get_attribute("#play", "aria-label") == "Play"
    page.keyboard.press("ArrowRight")

    # The background changes at once, and in the download.
    page.check("[value=color]", force=True)
    page.fill("#color", "#0000ff")
    assert colors(page, (0.02, 0.02)) == [[0, 0, 255]]
    with page.expect_download() as download:
        page.click("#download")
    assert download.value.suggested_filename == "tiny-composite.mp4"
    with av.open(str(download.value.path())) as video:
        red, _, blue = next(video.decode(video=0)).to_ndarray(format="rgb24")[1, 1]
        assert blue > 200 > 60 > red

    # The address contains the job.
    page.reload()
    wait_until(page, DONE)
    assert page.title() == "tiny.mp4 - gsanet"


def test_playback_shows_every_frame(page, tmp_path):
    """The clip has more frames than the page keeps in memory."""
    with VideoWriter(tmp_path / "long.mp4", Fraction(12)) as writer:
        for frame in moving_square(60, 64, 96):
            writer.write(frame)
    drop(page, tmp_path / "long.mp4")
    wait_until(page, DONE)
    assert page.get_attribute("#play", "aria-label") == "Play", "nothing starts by itself with reduced motion"
    page.check("[value=original]", force=True)
    page.click("#play")
    page.evaluate(
        """() => {
            const canvas = document.querySelector('#canvas'), gl = canvas.getContext('webgl2');
            const pixel = new Uint8Array(4);
            window.played = new Set();
            window.blank = [];
            const look = () => {
                gl.readPixels(canvas.width / 2, canvas.height - 9, 1, 1, gl.RGBA, gl.UNSIGNED_BYTE, pixel);
                const frame = document.querySelector('#scrubber').value;
                window.played.add(frame);
                if (canvas.hidden || pixel[0] + pixel[1] + pixel[2] === 0) window.blank.push(frame);
                requestAnimationFrame(look);
            };
            look();
        }"""
    )
    wait_until(page, "window.played.size > 45")  # a busy machine always skips the same frames
    assert page.evaluate("window.blank") == []


def test_a_small_image_removes_and_restores_its_object(page):
    open_sample(page)
    page.locator("#objects button").click()
    page.mouse.move(0, 0)
    assert colors(page, (0.3, 0.6)) == [[0, 0, 255]]
    page.locator("#objects [aria-pressed=false]").press("Enter")  # the same by keyboard
    assert colors(page, (0.3, 0.6)) != [[0, 0, 255]]


def test_the_tint_shows_on_red_things(page, tmp_path):
    Image.fromarray(cv2.circle(np.full((128, 128, 3), 230, np.uint8), (64, 64), 36, (240, 60, 50), -1)).save(
        tmp_path / "a.png"
    )
    drop(page, tmp_path / "a.png")
    wait_until(page, DONE)
    plain = colors(page, (0.5, 0.5))
    page.check("#tint")
    assert plain[0][0] > 230 and np.abs(np.subtract(colors(page, (0.5, 0.5)), plain)).max() > 80


def test_the_whole_line_between_before_and_after_can_be_dragged(page):
    open_sample(page)
    page.check("#compare")
    box = page.locator("#canvas").bounding_box()
    page.mouse.move(box["x"] + box["width"] / 2, box["y"] + 0.9 * box["height"])  # beside the handle
    page.mouse.down()
    page.mouse.move(box["x"] + 0.3 * box["width"], box["y"] + 0.6 * box["height"])  # on the object
    page.mouse.up()
    assert 290 <= int(page.input_value("#compare-slider")) <= 310
    assert page.locator("#objects [aria-pressed=false]").count() == 0


def test_arrow_keys_work_after_a_click_on_a_button(page):
    open_sample(page)
    page.click("#next")
    page.keyboard.press("ArrowRight")
    page.keyboard.press("ArrowRight")
    page.keyboard.press("ArrowLeft")
    wait_until(page, f"document.querySelector('#frame-number').textContent === 'Frame {SAMPLE_START + 14}'")


def test_space_plays_from_the_playhead_while_its_frame_loads(page):
    open_sample(page)
    drag_and_play = """scrubber => {
        scrubber.value = 30;
        scrubber.dispatchEvent(new Event('input'));
        scrubber.dispatchEvent(new KeyboardEvent('keydown', { key: ' ', bubbles: true }));
        return new Promise(resolve => {
            const observer = new MutationObserver(() => resolve(Number(scrubber.value)));
            observer.observe(scrubber, { attributeFilter: ['aria-valuetext'] });
        });
    }"""
    assert page.locator("#scrubber").evaluate(drag_and_play) >= 30
    assert page.get_attribute("#play", "aria-label") == "Pause"


def test_only_the_object_has_colors(page):
    open_sample(page)
    page.check("[value=grayscale]", force=True)
    (corner, rabbit) = colors(page, (0.05, 0.05), (0.4, 0.7))
    assert len({*corner}) == 1 < len({*rabbit})


@pytest.mark.parametrize(("edge", "effects"), [(5, ()), (50, ("#tint", "#outline")), (95, ())])
def test_the_page_looks_like_its_download(page, edge, effects):
    open_sample(page)
    for effect in effects:
        page.check(effect)
    page.locator("#edge").fill(str(edge))
    url = page.evaluate("document.querySelector('#canvas').toDataURL()")
    files = io.BytesIO(b64decode(url.partition(",")[2])), download(page, "png").path()
    shown, saved = (np.asarray(Image.open(file).convert("RGB"), float) for file in files)
    assert np.abs(shown - saved).mean() < 3
    assert (np.abs(shown - saved).max(axis=2) > 60).mean() < (0.0005 if effects else 0.01)


def test_a_photo_gives_a_png_and_text_an_error(page, tiny_frames, tmp_path):
    photo, text = tmp_path / "a photo.jpg", tmp_path / "<b>letter.txt"
    Image.fromarray(tiny_frames[0]).save(photo)
    text.write_text("Dear Sir or Madam")
    drop(page, photo)
    wait_until(page, DONE)
    drop(page, text)
    notice = page.locator(".notice", has_text="<b>letter.txt: the upload cannot be read as a video")
    notice.locator("button").click()
    assert not notice.is_visible()
    wait_until(page, DONE)
    assert page.title() == "a photo.jpg - gsanet", "the page returns to the last result"
    assert not page.is_visible("#timeline") and not page.is_visible("#play")
    with page.expect_download() as download:
        page.click("#download")
    assert download.value.suggested_filename == "a photo-cutout.png"
    with Image.open(download.value.path()) as image:
        assert image.mode == "RGBA" and image.size == (96, 64)


def test_a_deleted_result_gives_a_notice(page, address, clip):
    drop(page, clip)
    wait_until(page, "location.hash.length > 1")
    assert httpx.delete(f"{address}/v1/jobs/{page.evaluate('location.hash.slice(1)')}").status_code == 204
    page.locator(".notice", has_text="Deleted from the server: tiny.mp4.").wait_for()
    assert page.is_visible("#welcome")


def test_two_tabs_share_the_list_of_files(page, address, clip, tiny_frames, tmp_path):
    Image.fromarray(tiny_frames[0]).save(tmp_path / "photo.png")
    other = page.context.new_page()
    other.goto(address)
    drop(page, clip)
    drop(other, tmp_path / "photo.png")
    for tab in (page, other):
        wait_until(tab, "document.querySelectorAll('#jobs .open:enabled').length === 2")
    other.reload()
    wait_until(other, "document.querySelectorAll('#jobs .open:enabled').length === 2")


def test_a_clip_runs_again_with_the_best_quality(page, clip):
    drop(page, clip)
    wait_until(page, DONE)
    first = page.evaluate("location.hash")
    page.click("#again")
    wait_until(page, f"location.hash !== '{first}'")
    wait_until(page, DONE)
    page.locator("#jobs li", has_text="Quality best").wait_for()
    page.click("#undo")
    wait_until(page, f"location.hash === '{first}' && {DONE}")


def test_the_line_beside_download_offers_a_run_for_commercial_use(page, clip):
    drop(page, clip)
    page.locator("#contents", has_text="For non-commercial use only").wait_for()
    page.click("#save #again-commercial")
    page.locator("#jobs li", has_text="Quality fast, for commercial use").wait_for()
    page.locator("#contents", has_text="Commercial use is allowed (MIT).").wait_for()
    assert not page.is_visible("#again-commercial")


def test_the_page_asks_about_paid_work_once_before_the_first_upload(page, clip):
    def model_of_upload(action):
        with page.expect_response(lambda answer: answer.url.endswith("/jobs")) as sent:
            action()
        return sent.value.json()["model"]

    drop_on(page, "body", clip)
    page.wait_for_selector("#paid-work")
    assert page.locator("#jobs li").count() == 0
    assert model_of_upload(lambda: page.click("#paid-work [value=yes]")) == "free"
    page.reload()
    page.click("#home")
    assert model_of_upload(lambda: drop_on(page, "body", clip)) == "free"
    page.click("#home")
    page.uncheck("#commercial")
    assert model_of_upload(lambda: drop_on(page, "body", clip)) != "free"


def test_a_part_of_a_long_clip(page, tmp_path):
    with VideoWriter(tmp_path / "long.mp4", Fraction(1)) as writer:
        for i in range(30):  # seconds; this server takes 20
            writer.write(np.full((32, 32, 3), 8 * i, np.uint8))
    drop(page, tmp_path / "long.mp4")
    wait_until(page, DONE)
    assert (page.get_attribute("#scrubber", "max"), page.input_value("#part-end")) == ("29", "19")
    with page.expect_response("**/part") as answer:
        page.locator("#part-end").fill("24")
    assert page.input_value("#part-start") == "5" and answer.value.json()["part"] == [5, 25]


def test_accessible_in_both_color_schemes_and_at_all_widths(browser, address, clip):
    axe = pytest.importorskip("axe_playwright_python.sync_playwright")
    context = browser.new_context(bypass_csp=True, reduced_motion="reduce")
    page = context.new_page()

    def check():
        for width, scheme in ((768, None), (1440, "light"), (390, "dark")):
            page.set_viewport_size({"width": width, "height": 844})
            assert page.evaluate("document.documentElement.scrollWidth") <= width
            if scheme:
                page.emulate_media(color_scheme=scheme)
                assert not problems(axe, page), (page.url, width)

    for path in ("/docs", "/"):
        page.goto(address + path)
        page.wait_for_selector("main")
        check()
    page.select_option("#quality", "fast")
    drop(page, clip)
    wait_until(page, DONE)
    page.check("#compare")
    check()
    page.click("#correct")
    check()
    page.click("#overview-toggle")
    wait_until(page, OVERVIEW_DRAWN)
    page.evaluate("for (const [i, mark] of ['unsure', 'changed'].entries()) grid.children[i].className = mark")
    check()
    context.close()


def problems(axe, page):
    """Violations of WCAG."""
    violations = axe.Axe().run(page).response["violations"]
    return [f"{violation['id']}: {node['html']}" for violation in violations for node in violation["nodes"]]
