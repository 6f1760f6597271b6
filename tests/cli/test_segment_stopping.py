"""Results of ``gsanet segment`` after it was interrupted or killed."""

import os
import re
import signal
import subprocess
import sys
import time

import av
import pytest

from fake_networks import WITH_FAKE_NETWORKS
from gsanet import open_clip
from gsanet.video.images.io import write_rgb

if sys.platform == "win32":
    pytest.skip("no POSIX signals", allow_module_level=True)

pytestmark = pytest.mark.process


def start(folder, *args, **options):
    command = [*WITH_FAKE_NETWORKS, "segment", *args, "-o", "out", "--size", "96"]
    return subprocess.Popen(
        command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        # Background jobs of a shell ignore SIGINT, and their child processes inherit this.
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL), **options,
    )  # fmt: skip


def wait_for_file(folder, pattern, process):
    deadline = time.monotonic() + 120
    while not list(folder.glob(pattern)) and process.poll() is None and time.monotonic() < deadline:
        time.sleep(0.02)
    assert list(folder.glob(pattern)), process.communicate(timeout=10)


@pytest.fixture
def clips(tiny_frames, tmp_path):
    """A clip of one frame and a long one, named a and b."""
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
    write_rgb(tmp_path / "a" / "0.png", tiny_frames[0])
    for index in range(12):
        write_rgb(tmp_path / "b" / f"{index}.png", tiny_frames[index])
    for index in range(12, 400):
        os.link(tmp_path / "b" / f"{index % 12}.png", tmp_path / "b" / f"{index}.png")
    return tmp_path


def test_ctrl_c_keeps_finished_clips_and_a_journal(clips):
    process, out = start(clips, "a", "b"), clips / "out"
    wait_for_file(out, ".b.part/masks/*3.png", process)
    process.send_signal(signal.SIGINT)
    stdout, stderr = process.communicate(timeout=60)
    assert process.returncode == 130, stderr
    assert "a: 1 frame in" in stdout
    assert stderr.endswith("gsanet: stopped at b; to continue, repeat the command with --resume\n")
    assert "Traceback" not in stderr
    assert sorted(path.name for path in out.iterdir()) == [".b.resume", "a"]


@pytest.mark.fake_networks
@pytest.mark.parametrize("stop", [signal.SIGTERM, signal.SIGKILL])
def test_resume_continues_inside_the_clip(gsanet, clips, monkeypatch, stop):
    monkeypatch.chdir(clips)
    process, out = start(clips, "b", "--end", "4"), clips / "out"
    wait_for_file(out, ".b.part/masks/3.png", process)
    finished = {file.name: file.read_bytes() for file in out.glob(".b.part/masks/*.png")}
    process.send_signal(stop)
    process.communicate(timeout=60)
    code, _, stderr = gsanet("segment", "b", "--end", "4", "-o", "out", "--size", "96", "--resume")
    assert code == 0, stderr
    (count,) = re.findall(r"continues a stopped run after (\d+) of 96", (out / "b" / "summary.json").read_text())
    assert int(count) >= len(finished)
    masks = {file.name: file.read_bytes() for file in out.glob("b/masks/*")}
    assert finished.items() <= masks.items() and len(masks) == open_clip(out / "b" / "overlay.mp4").length == 96
    assert [path.name for path in out.iterdir()] == ["b"]


@pytest.mark.fake_networks
def test_folder_in_use_is_refused_and_leftovers_are_removed(gsanet, clips, tiny_weights, monkeypatch):
    monkeypatch.chdir(clips)
    options = ("-o", "out", "--model", tiny_weights, "--save", "masks")
    first, out = start(clips, "b", "--save", "masks"), clips / "out"
    wait_for_file(out, ".b.part/masks/*3.png", first)
    first.send_signal(signal.SIGSTOP)  # otherwise it may finish before the second run starts
    try:
        code, stdout, stderr = gsanet("segment", "a", "b", *options)
    finally:
        first.kill()
        first.communicate(timeout=60)
    assert (code, stdout) == (1, "")
    assert f"another run (process {first.pid} on " in stderr and "is writing out/b: wait for it" in stderr
    assert (out / ".b.part").is_dir()
    code, _, stderr = gsanet("segment", "a", *options)
    assert code == 0, stderr
    assert sorted(path.name for path in out.iterdir()) == [".b.resume", "a"]


def test_sigterm_keeps_the_finished_frames_of_a_pipe(tiny_frames, tmp_path):
    data = tmp_path / "long.ts"
    with av.open(str(data), "w") as container:
        stream = container.add_stream("libx264", rate=12, options={"g": "6", "bf": "0", "qp": "10"})
        stream.codec_context.height, stream.codec_context.width, stream.codec_context.pix_fmt = 64, 96, "yuv420p"
        for i in range(120):
            container.mux(stream.encode(av.VideoFrame.from_ndarray(tiny_frames[i % 12], format="rgb24")))
        container.mux(stream.encode(None))
    read_end, write_end = os.pipe()
    process = start(tmp_path, "-", "--save", "masks", stdin=read_end)
    os.close(read_end)
    with os.fdopen(write_end, "wb") as feed:
        feed.write(data.read_bytes())
        feed.flush()  # the pipe stays open without further data
        wait_for_file(tmp_path / "out", ".stdin.part/masks/*50.png", process)
        process.send_signal(signal.SIGTERM)
        stdout, stderr = process.communicate(timeout=60)
    assert process.returncode == 143, stderr
    assert "Traceback" not in stderr and stderr.endswith(
        "gsanet: stopped at stdin, whose finished frames are kept; with --resume the finished clips are kept\n"
    )
    masks = list((tmp_path / "out" / "stdin" / "masks").iterdir())
    assert len(masks) >= 51 and f"stdin: {len(masks)} frames in" in stdout
