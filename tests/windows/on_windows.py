"""The command line and the server, without POSIX calls. ``make test-windows`` and ``.ci/light`` run this file."""

import json
import socket
import subprocess
import sys
import time
from pathlib import Path
from urllib.request import urlopen

import pytest
from PIL import Image

from gsanet import open_clip, render, sample_clip
from gsanet.utils.files import atomic_write, remove_leftovers

GSANET = [sys.executable, "-m", "gsanet"]
QUICK = ["--quality", "plain", "--size", "64"]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def segment(*arguments):
    process = subprocess.run([*GSANET, "segment", *arguments, *QUICK], capture_output=True)
    assert process.returncode == 0, process.stderr


def photo(name, width=96):
    Image.effect_mandelbrot((width, 64), (-2, -1, 1, 1), 20).save(name)
    return name


def wait_for(condition):
    end = time.monotonic() + 200
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.1)


def test_brackets_are_part_of_a_name_and_any_name_can_be_printed():
    photo("take1.jpg", 80)
    segment(photo("take[1].jpg"), "-o", "切り抜き.png")
    assert open_clip("切り抜き.png").width == 96


def test_a_pattern_runs_in_two_processes_and_is_written_again():
    photo("cat.png"), photo("Möwe.png")
    segment("*.png", "-o", "out", "--each", "--jobs", "2")
    assert sorted(path.name for path in Path("out").iterdir()) == ["Möwe", "cat"]
    assert (render("out/Möwe", save="cutout") / "cutout" / "Möwe.png").is_file()


@pytest.mark.parametrize("out", ["out", "out/bunny.webm"])
def test_the_next_run_removes_what_a_killed_one_has_left(out):
    with subprocess.Popen([*GSANET, "segment", sample_clip(), "-o", out, *QUICK]) as process:
        wait_for(lambda: any(Path().glob("out/.*.part")))
        process.kill()
    segment(sample_clip(), "-o", out, "--end", "0.1", "--overwrite")  # the killed run may have finished frames
    assert [path.stem for path in Path("out").iterdir()] == ["bunny"]


def test_the_temporary_file_of_a_running_process_stays():
    with atomic_write(Path("a.png")) as file:
        remove_leftovers(Path())
        assert file.exists()
    assert not any(Path().glob(".a.png.*"))


def test_ctrl_c_before_the_first_frame_leaves_nothing():
    program = """
import signal
from gsanet import Segmenter
from gsanet.cli.main import main

def interrupted_stream(*arguments, **options):
    signal.raise_signal(signal.SIGINT)
    yield from stream(*arguments, **options)

stream, Segmenter.stream = Segmenter.stream, interrupted_stream
signal.signal(signal.SIGINT, signal.default_int_handler)  # background jobs ignore it
main()
"""
    process = subprocess.run([sys.executable, "-c", program, "segment", sample_clip(), "-o", "a.webm", *QUICK])
    assert process.returncode == 130 and not any(Path().iterdir())


def test_ctrl_c_leaves_only_the_journal_from_which_the_run_continues():
    """Wine has no console here that could send it, so the process raises the signal itself."""
    program = """
import pathlib, signal, threading, time
from gsanet.cli.main import main

def interrupt():
    while not pathlib.Path(".a.webm.resume").exists():
        time.sleep(0.1)
    signal.raise_signal(signal.SIGINT)

signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job of a shell ignores it
threading.Thread(target=interrupt, daemon=True).start()
main()
"""
    process = subprocess.run([sys.executable, "-c", program, "segment", sample_clip(), "-o", "a.webm", *QUICK])
    assert process.returncode == 130 and [*Path().iterdir()] == [Path(".a.webm.resume")]
    segment(sample_clip(), "-o", "a.webm", "--resume")
    assert [*Path().iterdir()] == [Path("a.webm")]
    assert open_clip("a.webm").length == open_clip(sample_clip()).length


def test_the_server_runs_without_a_console():
    program = "import sys; sys.stdout = sys.stderr = None; from gsanet.cli.main import main; main()"
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    with subprocess.Popen([sys.executable, "-c", program, "serve", "--no-page", "--port", str(port)]) as server:
        try:
            wait_for(lambda: socket.socket().connect_ex(("127.0.0.1", port)) == 0)
            assert json.load(urlopen(f"http://127.0.0.1:{port}/v1/health"))["status"] == "ok"
        finally:
            server.kill()
