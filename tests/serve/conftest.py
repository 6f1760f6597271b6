"""A server in its own process, as `gsanet serve` starts it. It has fake networks."""

import os
import subprocess
from contextlib import ExitStack
from fractions import Fraction
from unittest.mock import patch

import httpx
import pytest
from page_helpers import DONE, open_job, seek, wait_until
from serve_client import LIMITS, post, start_server, wait_for_job
from two_shots import FPS, FRAMES, HOLD, PROGRAM, write_clip

from fake_networks import WITH_FAKE_NETWORKS
from gsanet import sample_clip
from gsanet.serve.desktop.projects import PageSettings, write_settings
from gsanet.video import VideoWriter
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import limit_size


@pytest.fixture(scope="session", autouse=True)
def _keep_priority():
    """Some tests run the code of a worker in their own process. Each run would lower its priority for good."""
    with patch("gsanet.serve.jobs.worker._NICENESS", 0):
        yield


@pytest.fixture(scope="package")
def address(tmp_path_factory):
    temp = tmp_path_factory.mktemp("server")
    options = [option for name, value in LIMITS.items() for option in (f"--{name.replace('_', '-')}", str(value))]
    process, url = start_server(*options, temp=temp)
    yield url
    process.terminate()
    assert process.wait(60) in (-15, 143)
    assert not list(temp.glob("gsanet*")), "the server deletes its files"


@pytest.fixture
def client(address):
    with httpx.Client(base_url=address, timeout=60, verify=False) as client:  # plain HTTP needs no certificates
        yield client


FLAGS = [
    *("--no-sandbox", "--disable-dev-shm-usage"),  # root may not use Chromium's sandbox
    *("--use-angle=swiftshader", "--enable-unsafe-swiftshader"),  # WebGL runs on the CPU
    "--disable-gpu-compositing",  # the rest of the page is drawn faster without it
]


@pytest.fixture(scope="module")
def browser(chromium):
    from playwright.sync_api import sync_playwright

    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=chromium, args=FLAGS)
        yield browser
        browser.close()


@pytest.fixture
def page(browser, address):
    # The page then plays nothing by itself, which would slow the tests down without a GPU.
    context = browser.new_context(viewport={"width": 1280, "height": 900}, reduced_motion="reduce")
    context.set_default_timeout(120_000)
    page = context.new_page()
    errors = []
    local = (address, "data:", "blob:")
    page.on("request", lambda request: None if request.url.startswith(local) else errors.append(request.url))
    page.on("pageerror", lambda error: errors.append(str(error)))
    page.on("console", lambda message: errors.append(message.text) if is_error(message) else None)
    page.goto(address)
    page.select_option("#quality", "fast")
    yield page
    context.close()
    assert not errors, "an error, or a request to another host"


def is_error(message):
    """Whether a console message is an error of the page, and not a 4xx answer."""
    return message.type == "error" and "Failed to load resource" not in message.text


@pytest.fixture(scope="module")
def clip(tiny_frames, tmp_path_factory):
    """A clip of three frames."""
    path = tmp_path_factory.mktemp("page") / "tiny.mp4"
    with VideoWriter(path, Fraction(12)) as writer:
        for frame in tiny_frames[:3]:
            writer.write(frame)
    return path


@pytest.fixture(scope="session")
def rabbit(tmp_path_factory):
    """Three frames of the packaged clip: a rabbit in front of its hole, beside a stone."""
    return write_rabbit(tmp_path_factory.mktemp("page") / "rabbit.mp4", 1.72)


@pytest.fixture(scope="module")
def rabbit_job(address, tmp_path_factory):
    """ID of its finished job, for all tests that only correct it. Corrections are jobs of their own.

    It has half the size, because WebGL runs on the CPU.
    """
    rabbit = write_rabbit(tmp_path_factory.mktemp("page") / "rabbit.mp4", 1.72, side=320)
    with httpx.Client(base_url=address, timeout=60) as client:
        id = post(client, rabbit, {"quality": "fast"}, preview=(None, "true")).json()["id"]
        assert wait_for_job(client, id)["state"] == "done"
    return id


@pytest.fixture
def longer_rabbit(tmp_path):
    """Twenty frames of it."""
    return write_rabbit(tmp_path / "rabbit.mp4", 2.4)


def write_rabbit(path, end, side=640):
    with VideoWriter(path, Fraction(25)) as writer:
        for frame in open_clip(sample_clip(), start=1.6, end=end):
            writer.write(limit_size(frame.image, side))
    return path


@pytest.fixture(scope="package")
def two_shots_temp(tmp_path_factory):
    return tmp_path_factory.mktemp("server")


@pytest.fixture(scope="package")
def two_shots_address(two_shots_temp):
    """Of a server whose networks tell the boxes of the clip with two shots apart."""
    process, url = start_server(temp=two_shots_temp, program=PROGRAM)
    yield url
    process.terminate()
    process.wait()


@pytest.fixture
def hold(two_shots_temp):
    """Lets the jobs of that server wait after a number of frames, or never."""
    yield lambda frames: (two_shots_temp / HOLD).write_text(str(frames or ""))
    (two_shots_temp / HOLD).unlink(missing_ok=True)


@pytest.fixture
def open_two_shots(page, client, tmp_path):
    """Opens the clip of two shots, with its first frames cut out."""

    def open(frames=FRAMES):
        options = {"size": 160, "flow": "dis-fast", "flow_size": 160, "end": frames / FPS}
        id = post(client, write_clip(tmp_path / "two.mp4"), options, preview=(None, "true")).json()["id"]
        wait_for_job(client, id)
        open_job(page, id)
        wait_until(page, DONE)
        seek(page, 0)

    return open


@pytest.fixture
def start_app(tmp_path):
    """Starts ``gsanet app`` with some arguments. Returns its process and its address with the token.

    If *answered*, the user has answered the question about paid work before.
    """

    def start(*arguments, browser="true", answered=True):
        root = tmp_path / "data" / "jobs"
        if answered and not root.exists():
            root.mkdir(0o700, parents=True)
            write_settings(root, PageSettings(answered=True))
        environment = os.environ | {"GSANET_DATA": str(tmp_path / "data"), "BROWSER": browser}
        command = [*WITH_FAKE_NETWORKS, "app", *arguments]
        process = stack.enter_context(subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True))
        stack.callback(process.kill)
        return process, process.stdout.readline().strip()

    with ExitStack() as stack:
        yield start
