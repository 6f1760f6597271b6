"""Runs a row of features.py through the command, through Python, or as a job of the app."""

import json
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, NamedTuple, get_args
from unittest.mock import patch

from PIL import Image

import gsanet
from benchmarks.speed.feature_rows import Inputs, Row, flags
from benchmarks.speed.processes import GSANET, ROOT, cpu_seconds_of, measure, running
from gsanet.preview.download.options import Format
from gsanet.results.correct.folder import correct_results
from gsanet.video.writers import exr
from gsanet.video.writers.animation import GifWriter
from gsanet.video.writers.formats import VideoFormat
from gsanet.video.writers.video_writer import VideoWriter

ENCODERS = (
    (VideoWriter, "_encode"),
    (VideoWriter, "_finish"),
    (GifWriter, "_frame"),
    (Image.Image, "save"),
    (exr, "_encode"),
)
"""The functions that only call the encoders of FFmpeg and Pillow."""


class CpuTime(NamedTuple):
    """Of one job, in seconds."""

    total: float
    encoder: float | None = None


Run = Callable[[Row, Path], CpuTime | None]
"""Runs a row with an empty folder for its files. It returns None if the interface has no such job."""


@contextmanager
def command(inputs: Inputs) -> Iterator[Run]:
    """Each job is a new process."""

    def run(row: Row, scratch: Path) -> CpuTime:
        out = [] if row.command == "correct" else ["-o", scratch / f"a{row.suffix}"]
        words = [*GSANET, row.command, inputs.source(row, scratch), *out, *flags(inputs.options(row))]
        return CpuTime(measure(words, ROOT / "src").cpu_seconds)

    yield run


@contextmanager
def python(inputs: Inputs) -> Iterator[Run]:
    """All jobs run in this process, whose networks are open."""
    segmenter = open_segmenter(inputs.clip)

    def run(row: Row, scratch: Path) -> CpuTime:
        source, out, options = inputs.source(row, scratch), scratch / f"a{row.suffix}", inputs.options(row)
        with _encoder_times() as times:
            started = time.process_time()
            if row.command == "correct":
                correct_results(source)
            elif row.command == "render":
                gsanet.render(source, out, **options)
            else:
                write = gsanet.segment_to_file if row.suffix else gsanet.segment_to_folder
                write(source, out, segmenter=segmenter, **options)
            return CpuTime(time.process_time() - started, sum(times))

    yield run


def open_segmenter(clip: Path) -> gsanet.Segmenter:
    """A segmenter that has cut out the first frames of a *clip*, so that all its networks are open."""
    segmenter = gsanet.Segmenter.from_pretrained()
    for result in segmenter.stream(gsanet.open_clip(clip, end=0.1)):
        result.estimate_alpha()
    return segmenter


@contextmanager
def _encoder_times() -> Iterator[list[float]]:
    """Collects the CPU time of each call of an encoder. Encoders get one thread, so that its clock has all of it."""
    times: list[float] = []

    def with_clock(encode: Callable[..., Any]) -> Callable[..., Any]:
        def call(*arguments: Any, **options: Any) -> Any:
            started = time.thread_time()
            result = encode(*arguments, **options)
            times.append(time.thread_time() - started)
            return result

        return call

    options_for = VideoFormat.options_for
    with ExitStack() as stack:
        stack.enter_context(patch.object(VideoFormat, "options_for", lambda *own: options_for(*own) | {"threads": "1"}))
        for owner, name in ENCODERS:
            stack.enter_context(patch.object(owner, name, with_clock(getattr(owner, name))))
        yield times


@contextmanager
def app(inputs: Inputs) -> Iterator[Run]:
    """Each job is a correction or a download of a clip that one server has segmented. It needs the extra ``test``."""
    import httpx

    def finish(route: str, **form: Any) -> str:
        job = client.post(route, **form).raise_for_status().json()
        while job["state"] in ("waiting", "running"):
            time.sleep(0.2)
            job = client.get(f"/v1/jobs/{job['id']}").json()
        assert job["state"] == "done", job
        return f"/v1/jobs/{job['id']}"

    def correct() -> CpuTime:
        started = cpu_seconds_of(server)
        job = finish(f"{preview}/corrections", files={"options": (None, json.dumps(inputs.erasing_stroke()))})
        seconds = cpu_seconds_of(server) - started
        client.delete(job).raise_for_status()
        return CpuTime(seconds)

    def run(row: Row, scratch: Path) -> CpuTime | None:
        if row.command == "correct":
            return correct()
        options = inputs.options(row)
        format = options.pop("save", "prores" if row.suffix == ".mov" else row.suffix[1:])
        if format == "overlay":  # the app shows it as a tint
            format, options = "mp4", options | {"background": "original", "tint": "red"}
        if row.command != "render" or format not in get_args(Format):
            return None
        files = {name: options.pop(name).read_bytes() for name in [*options] if isinstance(options[name], Path)}
        files["options"], started = (None, json.dumps({"format": format, **options})), cpu_seconds_of(server)
        job = finish(f"{preview}/exports", files=files)
        for result in client.get(job).json()["results"]:
            client.get(f"{job}/results/{result['name']}").raise_for_status()
        seconds = cpu_seconds_of(server) - started
        client.delete(job).raise_for_status()
        return CpuTime(seconds)

    with running([*GSANET, "serve", "--port", 0, "--no-page"]) as server:
        address = next(line for line in server.stdout if line.startswith(b"http")).decode().strip()
        with httpx.Client(base_url=address, timeout=60, trust_env=False) as client:
            preview = finish("/v1/jobs", files={"file": inputs.clip.read_bytes()}, data={"preview": "true"})
            run(Row("render", ".png"), inputs.folder)  # starts the process for downloads
            yield run


INTERFACES = {"command": command, "python": python, "app": app}
