"""Uploads, the list of files, and what the page keeps."""

import httpx
import pytest
from page_helpers import DONE, colors, drop, open_job, open_sample, wait_for_colors, wait_until
from PIL import Image
from serve_client import post, wait_for_job

from waiting import wait_until as wait_for

pytestmark = pytest.mark.process


def test_cancel_during_an_upload_stops_only_the_upload(page, address, rabbit, tmp_path):
    drop(page, rabbit)
    wait_until(page, "location.hash.length > 1")
    running = page.evaluate("location.hash.slice(1)")
    large = tmp_path / "large.mp4"
    large.write_bytes(rabbit.read_bytes() + bytes(200_000))
    network = page.context.new_cdp_session(page)
    slow = {"offline": False, "latency": 0, "downloadThroughput": -1, "uploadThroughput": 5_000}
    network.send("Network.emulateNetworkConditions", slow)
    drop(page, large)
    wait_until(page, "document.querySelector('#progress-text').innerText.startsWith('Uploading large.mp4')")
    page.dblclick("#cancel")
    wait_until(page, "document.querySelectorAll('#jobs li').length === 1")
    network.send("Network.emulateNetworkConditions", {**slow, "uploadThroughput": -1})
    assert page.evaluate("location.hash.slice(1)") == running
    wait_until(page, DONE)
    wait_for(lambda: httpx.get(f"{address}/v1/health").json()["waiting"] == 0)  # the upload has stopped


def test_back_returns_to_the_page_before(page):
    open_sample(page)
    page.go_back()
    wait_until(page, "!document.querySelector('#welcome').hidden")
    page.go_forward()
    wait_until(page, DONE)


def test_settings_outlast_a_reload(page):
    open_sample(page, "#00ff00")
    page.check("#outline")
    page.select_option("#quality", "best")
    sliders = {"#edge": "70", "#part-start": "5", "#part-end": "20"}
    for slider, value in sliders.items():
        page.locator(slider).fill(value)
    page.reload()
    wait_until(page, DONE)
    assert colors(page, (0.02, 0.02)) == [[0, 255, 0]]
    assert page.is_checked("#outline") and page.input_value("#quality") == "best"
    assert {slider: page.input_value(slider) for slider in sliders} == sliders


def test_the_tile_for_an_own_background_asks_for_a_file(page, tmp_path):
    Image.new("RGB", (64, 36), "#ff0000").save(tmp_path / "red.png")
    open_sample(page)
    with page.expect_file_chooser() as chooser:
        page.click("text=Yours")
    assert colors(page, (0.02, 0.02)) == [[0, 0, 255]], "nothing changes without a file"
    chooser.value.set_files(tmp_path / "red.png")
    wait_until(page, "document.querySelector('#background-file').files.length === 1")
    wait_for_colors(page, [[255, 0, 0]], (0.02, 0.02))
    page.reload()
    wait_for_colors(page, [[255, 0, 0]], (0.02, 0.02))


def test_an_own_background_shows_in_a_browser_that_stores_no_blobs(page, tmp_path):
    Image.new("RGB", (64, 36), "#ff0000").save(tmp_path / "red.png")
    open_sample(page)
    page.evaluate("""() => {
        const { put } = IDBObjectStore.prototype;
        IDBObjectStore.prototype.put = function (value, key) {
            if (value instanceof Blob) throw new DOMException('Error preparing Blob/File data', 'UnknownError');
            return put.call(this, value, key);
        };
    }""")
    page.set_input_files("#background-file", tmp_path / "red.png")
    wait_for_colors(page, [[255, 0, 0]], (0.02, 0.02))
    page.reload()
    wait_for_colors(page, [[255, 0, 0]], (0.02, 0.02))


def test_an_error_ends_with_the_next_clip(page, tmp_path):
    (tmp_path / "a.txt").write_text("Dear Sir or Madam")
    drop(page, tmp_path / "a.txt")
    page.locator(".notice", has_text="a.txt").wait_for()
    page.click("#sample")
    assert page.locator(".notice").count() == 0


def test_a_lost_connection_does_not_end_an_upload(page, clip):
    attempts = []

    def fail_once(route):
        attempts.append(route)
        return route.abort("connectionreset") if len(attempts) == 1 else route.continue_()

    page.route(lambda url: url.endswith("/v1/jobs"), fail_once)
    drop(page, clip)
    page.locator(".notice", has_text="The file is sent again").wait_for()
    wait_until(page, DONE)
    assert len(attempts) == 2 and page.locator(".notice", has_text="sent again").count() == 0


def test_a_job_that_fails_before_the_answer_to_its_upload_is_named(page, client, clip, tmp_path):
    def answer_at_the_end(route):
        route.fulfill(status=202, json=wait_for_job(client, route.fetch().json()["id"]))

    Image.effect_noise((200, 200), 60).save(half := tmp_path / "half.jpg")
    half.write_bytes(half.read_bytes()[:4000])
    page.route(lambda url: url.endswith("/v1/jobs"), answer_at_the_end)
    drop(page, clip, half)
    assert "truncated" in page.locator(".notice", has_text="half.jpg: ").inner_text()


def test_a_removed_object_stays_removed_after_a_reload(page, rabbit_job):
    open_job(page, rabbit_job)
    wait_until(page, DONE)
    page.locator("#objects button").first.click()
    page.reload()
    wait_until(page, "document.querySelector('#objects button')?.ariaPressed === 'false'")


@pytest.mark.parametrize("has_frames", [True, False])
def test_a_wider_part_that_fails_leaves_the_finished_frames(page, client, clip, has_frames):
    def fail_later_jobs(route):
        failure, jobs = {"state": "failed", "error": "the disk is full"}, route.fetch().json()
        route.fulfill(json=[job if job["id"] in (id, *stopped) else job | failure for job in jobs])

    def stop(route):
        job = wait_for_job(client, route.request.url.split("/")[-2])
        stopped.append(job["id"])
        route.fulfill(json=job if has_frames else job | {"state": "failed"})

    id, stopped = post(client, clip, {"quality": "fast", "end": 0.1}, preview=(None, "true")).json()["id"], []
    open_job(page, id)
    wait_until(page, DONE)
    page.route("**/v1/jobs?id=*", fail_later_jobs)
    page.route("**/stop", stop)
    page.locator("#part-end").fill("2")
    page.locator(".notice", has_text="the disk is full").wait_for()
    wait_until(page, f"location.hash === '#{stopped[0] if has_frames else id}' && {DONE}")
    page.wait_for_selector("#continue", state="hidden" if has_frames else "visible")
    page.unroute_all(behavior="ignoreErrors")


def test_a_title_is_saved_while_it_is_typed(page, rabbit_job):
    open_job(page, rabbit_job)
    wait_until(page, DONE)
    page.locator("#title-text").press_sequentially("Hare")
    page.reload()
    wait_until(page, DONE)
    assert page.input_value("#title-text") == "Hare"
    page.click("#undo")
    assert page.input_value("#title-text") == "" and page.is_disabled("#undo")


def test_a_late_failure_of_a_draft_does_not_block_the_finished_frame(page):
    page.evaluate(
        """async () => {
            const { Preview } = await import('/static/preview.js'), preview = new Preview('sample'), { fetch } = window;
            await preview.update();
            let fail;
            window.fetch = () => new Promise((_, reject) => { fail = reject; });
            preview.ready(0);
            window.fetch = fetch;
            preview.correcting = true;
            await preview.update();
            preview.ready(0);
            fail();
            window.isReady = () => Boolean(preview.ready(0));
        }"""
    )
    wait_until(page, "window.isReady()", seconds=30)
