"""``gsanet app``."""

import json
import os
import socket
import sys
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from unittest.mock import Mock

import httpx
import pytest
from desktop_helpers import download_and_quit, get, open_result
from page_helpers import DONE, run, wait_until

from gsanet import GsanetError
from gsanet.preview.correct.request import CorrectionRequest
from gsanet.serve.desktop import app as desktop
from gsanet.serve.desktop.browser import open_browser, remove_redirect_file
from gsanet.serve.desktop.routes import IDLE_SECONDS, Desktop
from gsanet.serve.jobs.folder import make_job_folder
from gsanet.serve.jobs.job import ServedJob
from gsanet.serve.jobs.limits import Limits
from gsanet.serve.jobs.queue import JobQueue
from gsanet.serve.jobs.requests import RenderRequest, SegmentationRequest
from waiting import wait_until as wait_for


@pytest.mark.process
def test_work_stays_until_it_is_deleted_on_the_page(start_app, browser, tiny_clip, tmp_path):
    (file := tmp_path / 'Fähre "1".mp4').write_bytes(tiny_clip.read_bytes())
    first, address = start_app()
    second, with_clip = start_app(file)
    assert second.wait(60) == 0 and with_clip.startswith(f"{address}#")
    assert (
        httpx.post(httpx.URL(address).join("/v1/app/quit"), headers={"Origin": "http://other.example"}).status_code
        == 403
    )
    assert download_and_quit(open_result(browser, with_clip)).startswith(b"\x1aE") and first.wait(60) == 0
    preview = next(tmp_path.rglob("sample/preview.bin"))
    written = preview.stat().st_mtime_ns

    with socket.create_server(("127.0.0.1", httpx.URL(address).port)):  # another program has taken its port
        page = open_result(browser, start_app()[1])
    sample = page.evaluate("fetch('v1/jobs/sample').then(answer => answer.json())")
    assert (sample["state"], preview.stat().st_mtime_ns) == ("done", written)
    assert file.name in page.inner_text("#jobs") and "deleted in" not in page.inner_text("#jobs")
    assert "1 MB" in page.inner_text("#space") and "CC BY-NC" in page.text_content("#license")
    page.set_viewport_size({"width": 390, "height": 844})
    assert page.locator("#quit").evaluate("button => button.getBoundingClientRect().right") <= 390
    page.click("#jobs li button:last-child")
    page.click("#jobs .undo")
    wait_until(page, DONE)
    page.click("#jobs li button:last-child")
    page.clock.set_system_time(time.time() + 61)
    wait_until(page, "fetch('/v1/health').then(answer => answer.json()).then(counts => !counts.kept)")
    assert file.read_bytes() == tiny_clip.read_bytes()


@pytest.mark.process
@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not show the command line of the browser")
def test_only_the_browser_that_the_app_opens_has_access(start_app, browser, tiny_clip, tmp_path):
    opened = tmp_path / "arguments"
    app, link = start_app(tiny_clip, browser=f"sh -c 'echo %s > {opened}'")
    url = httpx.URL(link)
    token, job = url.params["token"], f"/v1/jobs/{url.fragment}"
    for path in ("/", "/?token=guess", "/v1/app", job, f"{job}/source/frame", f"/v1/app/clips/{url.fragment}"):
        assert httpx.get(url.join(path)).status_code == 401
    assert httpx.post(url.join("/v1/app/quit")).status_code == 401
    assert get(link, job)["name"] == tiny_clip.name

    wait_for(lambda: opened.exists() and opened.read_text())
    assert token not in opened.read_text()
    with_token = [file for file in tmp_path.rglob(".gsanet-*") if token in file.read_text()]
    assert [file.stat().st_mode & 0o777 for file in with_token] == [0o600, 0o600]
    page = browser.new_page(reduced_motion="reduce")
    page.set_default_timeout(60_000)
    for _ in range(2):  # the second time, the browser has a cookie
        page.goto(opened.read_text().strip(), wait_until="commit")
        page.wait_for_url(f"http://127.0.0.1:{url.port}/login-*/#{url.fragment}")
        wait_until(page, DONE)
    download_and_quit(page)
    assert app.wait(60) == 0 and not any(tmp_path.rglob("*.html"))

    _, later = start_app()
    assert httpx.URL(later).port == url.port and httpx.get(link).status_code == 401
    assert page.request.get(str(httpx.URL(page.url).join("v1/app"))).status == 401
    page.close()


@pytest.mark.process
def test_another_server_on_this_machine_gets_no_login(start_app, browser, tiny_clip):
    class Other(BaseHTTPRequestHandler):
        def do_GET(self):
            received.append(str(self.headers).lower())
            self.send_error(404)

    _, link = start_app(tiny_clip)
    page, received = open_result(browser, link), []
    with ThreadingHTTPServer(("127.0.0.1", 0), Other) as other:
        Thread(target=other.serve_forever).start()
        try:
            with page.expect_navigation():
                page.evaluate(f"location = 'http://127.0.0.1:{other.server_port}/'")
        finally:
            other.shutdown()
    assert received and not any("cookie" in headers or "login" in headers for headers in received)
    page.goto(str(httpx.URL(link).copy_remove_param("token")), wait_until="commit")  # a bookmark still works
    page.wait_for_url("**/login-*/#*")
    wait_until(page, DONE)
    page.dispatch_event("footer a", "click")
    page.get_by_text("/v1/jobs/{id}/exports").first.wait_for()
    page.close()


def test_the_browser_of_windows_gets_the_address_from_wsl(monkeypatch):
    monkeypatch.setenv("WSL_DISTRO_NAME", "Debian")
    monkeypatch.setattr("webbrowser.open", opened := Mock())
    open_browser(address := "http://127.0.0.1:1/?token=secret")
    opened.assert_called_once_with(address)


@pytest.mark.skipif(sys.platform != "linux", reason="Snap and Flatpak are for Linux")
def test_a_sandboxed_browser_gets_a_file_outside_the_hidden_folders(tmp_path, monkeypatch):
    (downloads := tmp_path / "Downloads").mkdir()
    monkeypatch.setattr(os, "environ", {"HOME": str(tmp_path)})
    monkeypatch.setattr("webbrowser.open", opened := Mock())
    open_browser("http://127.0.0.1:1/?token=secret")
    (file,) = downloads.iterdir()
    opened.assert_called_once_with(file.as_uri())
    assert "token=secret" in file.read_text() and file.stat().st_mode & 0o777 == 0o600
    remove_redirect_file()
    assert not file.exists()


def test_the_app_ends_without_a_page_but_never_during_a_job():
    busy = iter(range(2 * IDLE_SECONDS, 0, -1))
    queue = Mock(counts=Mock(side_effect=lambda: {"waiting": 0, "running": next(busy, 0)}))
    Desktop(queue).wait(tick=0)
    assert queue.counts.call_count == 3 * IDLE_SECONDS


def test_the_disk_limit_deletes_only_downloads(tmp_path):
    with closing(JobQueue(tmp_path, Limits(max_disk=1e-9), keeps_work=True)) as queue:
        requests = {"segmentation": SegmentationRequest(), "export": RenderRequest(), "correction": CorrectionRequest()}
        for kind, request in requests.items():
            make_job_folder(tmp_path / kind)
            queue.submit(job := ServedJob(kind, tmp_path / kind, request, state="done", ended=1.0))
        queue.make_space(job)
        assert [job.id for job in queue.jobs()] == ["segmentation", "correction"]


@pytest.mark.process
def test_an_unreadable_clip_is_listed_with_the_cause_until_it_is_deleted(start_app, browser, tiny_clip, tmp_path):
    app, link = start_app(tiny_clip)
    run(page := open_result(browser, link), "#again")
    file = tmp_path / "data" / "jobs" / httpx.URL(page.url).fragment / "job.json"
    download_and_quit(page)
    app.wait(60)
    file.write_text(json.dumps(json.loads(file.read_text()) | {"options": {"sharpen": 1}}))

    page, errors = browser.new_page(reduced_motion="reduce"), []
    page.set_default_timeout(60_000)
    page.on("pageerror", lambda error: errors.append(error))
    page.goto(start_app()[1])
    for place in ("#jobs li", ".notice"):
        assert tiny_clip.name in page.locator(place, has_text="sharpen").inner_text()
    assert not page.is_visible("#progress") and file.with_name("clip.mp4").exists()
    run(page, "#undo")
    assert not errors and "sharpen" not in page.inner_text("body")
    page.click("#jobs li button:last-child")
    page.locator("#jobs li", has_text="Deleted").locator("button:last-child").click()
    wait_for(lambda: not file.parent.exists())
    page.close()


@pytest.mark.parametrize(
    ("running", "arguments", "opens", "message"),
    [
        ("lite", {"name_or_path": "free"}, False, "--model lite: for free, choose Quit on http"),
        ("free", {"name_or_path": "mine.onnx"}, False, "--model free: for mine.onnx"),
        ("free", {"name_or_path": "lite"}, True, "--model free: for lite"),
        ("lite", {"device": "cuda"}, True, "--device auto: for cuda"),
        ("free", {"name_or_path": "free"}, True, ""),
    ],
)
def test_a_second_start_reports_other_settings(running, arguments, opens, message, tmp_path, monkeypatch, caplog):
    def start_again(address):
        if opens:
            desktop.run_app(None, arguments, shown.append)
            assert shown == [address] and message in caplog.text and bool(message) == bool(caplog.text)
        else:
            with pytest.raises(GsanetError, match=message):
                desktop.run_app(None, arguments, shown.append)
            assert not shown

    shown = []
    monkeypatch.setenv("GSANET_DATA", str(tmp_path))
    monkeypatch.setattr(desktop, "start_queue", Mock())
    monkeypatch.setattr(Desktop, "wait", Mock())
    desktop.run_app(None, {"name_or_path": running}, start_again)


def test_the_free_model_warns_of_clips_of_another_model(tmp_path):
    with closing(JobQueue(tmp_path, arguments={"name_or_path": "free"})) as queue:
        for id, origin, is_free in (("old", "", False), ("corrected", "old", True), ("new", "", True)):
            queue.submit(ServedJob(id, tmp_path / id, origin=origin, free_weights=is_free, state="done", ended=1.0))
        assert ["commercial use" in str(queue.status(job).warnings) for job in queue.jobs()] == [True, True, False]
