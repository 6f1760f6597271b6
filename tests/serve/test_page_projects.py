"""A long clip in the app: its part, Stop and Continue, and its project on disk."""

import json
import re
import zipfile

import httpx
import pytest
from desktop_helpers import get, open_result
from page_helpers import ANSWERED, DONE, download, drag, drop, run, wait_for_colors, wait_until
from PIL import Image
from serve_client import write_square_clip

from waiting import wait_until as wait_for

pytestmark = pytest.mark.process

CORNER = 0.02, 0.02


def mask_numbers(page):
    with zipfile.ZipFile(download(page, "masks").path()) as archive:
        return [int(name[-9:-4]) for name in archive.namelist()]


def wait_for_saved(page, link):
    """Waits until the app has the last change of each clip."""
    clips = page.evaluate("Object.values(localStorage).map(text => JSON.parse(text)).filter(clip => clip.key)")
    changed = {clip["key"]: clip["changed"] for clip in clips}
    wait_for(lambda: changed.items() <= get(link, "/v1/app")["changed"].items())


def test_trim_during_a_run_then_stop_download_and_continue(start_app, browser, tmp_path):
    _, address = start_app(write_square_clip(tmp_path / "long.mp4", 9000, fps=25))
    page = browser.new_page(reduced_motion="reduce", viewport={"width": 1366, "height": 768})
    page.set_default_timeout(120_000)
    page.goto(address)
    page.locator("#part-text", has_text="to go, about").wait_for()
    page.locator("#scrubber").fill("5000")
    wait_until(page, "document.querySelector('#source-image[src$=\"=200\"]')?.naturalWidth === 96")
    with page.expect_response("**/part") as answer:
        page.keyboard.press("i")
    wait_until(page, f"location.hash === '#{answer.value.json()['id']}'")
    page.locator("#progress-text", has_text="of 4000").wait_for()
    page.locator("#scrubber").fill("8999")
    page.click("#cancel")
    wait_until(page, f"{DONE} && document.querySelector('#source').hidden")
    kept = mask_numbers(page)
    assert kept == [*range(5000, kept[-1] + 1)] and page.input_value("#part-end") == "8999"

    page.locator("#part-end").fill(str(kept[-1] + 3))
    run(page, "#continue")
    assert mask_numbers(page) == [*range(5000, kept[-1] + 4)] and not page.is_visible("#continue")
    page.check("#part-only")
    assert [int(page.get_attribute("#scrubber", end)) for end in ("min", "max")] == [5000, kept[-1] + 3]
    continued = page.url
    page.click("#undo")
    assert page.url == continued and page.input_value("#part-end") == "8999", "Undo keeps the added frames"
    row = page.locator("#jobs li").bounding_box()
    assert row["y"] + row["height"] < 768
    page.close()


def test_a_stopped_correction_is_shown_and_continues(start_app, browser, tmp_path):
    _, link = start_app(write_square_clip(tmp_path / "long.mp4", 400, fps=25))
    page = open_result(browser, link)
    page.click("#correct")
    page.keyboard.press("b")
    drag(page, (0.05, 0.1), (0.2, 0.1))
    wait_until(page, ANSWERED)
    page.click("#apply")
    page.click("#stop-correction")
    wait_until(page, DONE)
    ((first, last),) = get(link, f"/v1/jobs/{httpx.URL(page.url).fragment}")["uncorrected"]
    assert page.inner_text("#contents").startswith(f"{last + 1 - first} frames are not corrected")
    assert page.is_visible("#uncorrected span") and "Correction stopped" in page.inner_text("#jobs")
    download(page, "masks")
    assert "a stopped correction has not finished" in page.inner_text("#notices")

    run(page, "#continue")
    assert not any(map(page.is_visible, ("#uncorrected span", "#continue", ".notice:has-text('stop')")))
    assert "not corrected" not in page.inner_text("#contents")
    page.close()


def test_a_fresh_browser_opens_the_project_after_a_kill(start_app, browser, tiny_clip, clip, tmp_path):
    Image.new("RGB", (64, 36), "#ff0000").save(tmp_path / "red.png")
    app, link = start_app(tiny_clip)
    page = browser.new_context(reduced_motion="reduce").new_page()
    page.set_default_timeout(120_000)
    page.goto(link)
    wait_until(page, DONE)
    key = httpx.URL(link).fragment
    page.locator("#part-start").fill("2")
    page.set_input_files("#background-file", tmp_path / "red.png")
    wait_for_colors(page, [[255, 0, 0]], CORNER)
    with page.expect_response("**/settings"):
        page.select_option("#quality", "fast")
    drop(page, clip)
    wait_until(page, f"location.hash !== '#{key}' && {DONE}")
    assert page.is_checked("[value=transparent]")
    page.check("[value=sunset]", force=True)
    run(page, "#jobs li:last-child .open")

    app.kill()
    app.wait()
    page.locator(".notice", has_text="Start it again").wait_for()
    page.check("#outline")
    _, new_link = start_app(clip)
    assert get(new_link, f"/v1/jobs/{httpx.URL(new_link).fragment}")["options"]["quality"] == "fast"
    page.wait_for_event("response", lambda response: response.status == 401)
    with page.context.new_page() as tab:  # the app opens one
        tab.goto(new_link.partition("#")[0])
    page.locator(".notice", has_text="Start it again").wait_for(state="detached")
    wait_for_saved(page, new_link)
    page.context.close()

    page = open_result(browser, str(httpx.URL(new_link).copy_with(fragment=key)))
    wait_for_colors(page, [[255, 0, 0]], CORNER)
    assert Image.open(download(page, "png").path()).getpixel((1, 1))[:3] == (255, 0, 0)
    assert page.is_checked("#outline") and page.input_value("#part-start") == "2"
    page.click("#undo")
    page.click("#undo")
    assert not page.is_checked("#outline") and page.input_value("#part-start") == "0"
    page.close()


def test_the_crop_follows_a_change_that_was_made_while_the_app_had_ended(start_app, browser, tiny_clip):
    app, link = start_app(tiny_clip)
    page = browser.new_context(reduced_motion="reduce").new_page()
    page.set_default_timeout(120_000)
    page.goto(link)
    wait_until(page, DONE)
    app.kill()
    app.wait()
    page.fill("#resolution", "100x100")
    with page.expect_event("requestfailed", lambda request: request.url.endswith("/crops")):
        page.press("#resolution", "Enter")
    with page.context.new_page() as tab:
        tab.goto(start_app()[1])
    wait_until(page, "(({width, height}) => width === height)(document.querySelector('#canvas'))")
    page.select_option("#format", "png")
    page.locator("#contents", has_text="100 × 100 pixels").wait_for()
    assert Image.open(download(page, "png").path()).size == (100, 100)
    page.context.close()


def test_a_clip_from_the_command_gets_the_question_about_paid_work_once(start_app, browser, tiny_clip):
    _, link = start_app(tiny_clip, answered=False)
    page = open_result(browser, link)
    with page.expect_response("**/corrections") as answer, page.expect_response("**/settings"):
        page.click("#paid-work [value=yes]")
    assert answer.value.json()["commercial_use"]
    page.close()
    page = browser.new_page(reduced_motion="reduce")
    page.goto(link := start_app(tiny_clip)[1])
    page.wait_for_selector("#editor")
    assert get(link, f"/v1/jobs/{httpx.URL(link).fragment}")["commercial_use"] and not page.is_visible("#paid-work")
    page.close()


def test_the_work_in_a_browser_of_revision_ec5dfeec_becomes_a_project(start_app, browser, tiny_clip):
    _, link = start_app(tiny_clip, answered=False)
    address, key = link.partition("/?")[0], httpx.URL(link).fragment
    step = {"id": key, "removed": [], "clicks": [], "replaces": False}
    steps = [step, step | {"edits": {"grow": "3"}}]
    stored = {
        f"gsanet.clip.{key}": {
            "key": key,
            "name": "a",
            "order": 1,
            "steps": steps,
            "at": 1,
            "part": [1, 4],
            "edge": "60",
        },
        "gsanet.settings": {"color": "#00ff00", "tint": False, "quality": "best", "background": "color"},
    }
    items = [{"name": name, "value": json.dumps(value)} for name, value in stored.items()]
    open_result(browser, link).close()  # another browser comes first
    old = browser.new_page(storage_state={"origins": [{"origin": address, "localStorage": items}]})
    with old.expect_response(f"**/clips/{key}"):
        old.goto(link)
    old.close()
    page = open_result(browser, link)
    wait_for_colors(page, [[0, 255, 0]], CORNER)
    values = [page.input_value(f"#{name}") for name in ("part-start", "part-end", "grow", "edge", "quality")]
    assert values == ["1", "4", "3", "60", "best"] and page.is_enabled("#undo")
    page.close()


def test_quit_says_that_it_cancels_a_download(start_app, browser, tiny_clip):
    _, link = start_app(tiny_clip)
    page, questions = open_result(browser, link), []
    page.route("**/exports", lambda route: route.fulfill(json=route.fetch().json() | {"state": "running"}))
    page.route("**/v1/jobs/*", lambda route: route.abort() if route.request.method == "GET" else route.fallback())
    with page.expect_request(lambda request: re.search(r"/jobs/[\w-]+$", request.url)):
        page.click("#download")
    page.on("dialog", lambda dialog: (questions.append(dialog.message), dialog.accept()))
    with page.expect_response(lambda response: response.request.method == "DELETE"):
        page.click("#quit")
    page.wait_for_selector("#ended")
    assert questions == ["A download is not ready. Quitting cancels it. Quit now?"]
    page.close()
