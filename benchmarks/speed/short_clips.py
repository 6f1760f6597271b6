"""Time and memory of the whole command that cuts out a clip, beside another revision and MediaPipe.

    python -m benchmarks.speed.short_clips ../shared/subjects/clips/{office,skater}.mp4 --revision 2815c0c9 --stages
    python -m benchmarks.speed.short_clips ../shared/subjects/clips/striped_shirt.mp4 --phone --revision 4d278477

``--phone`` measures 48 frames of each clip as phones store them, a download from the page, and the demo.
Otherwise, each clip is enlarged to each height. Revisions take turns, so that they share the state of the machine.
``--mediapipe`` names a Python with ``mediapipe==0.10.14``. Its selfie segmenter knows only people, and its row
includes decoding, but no cut-out and no encoding. ``--stages`` adds the table of ``gsanet bench``, whose sum is the CPU
time of the command without its imports.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product
from pathlib import Path
from typing import NamedTuple

import numpy as np

from benchmarks.speed.phone_clips import write_phone_clip
from gsanet import open_clip, sample_clip
from gsanet.video import VideoWriter
from gsanet.video.resize import resize

ROOT = Path(__file__).parents[2]

FORMATS = {"webm": [], "mp4": ["--background", "white"], "mov": []}
"""Options that give a cut-out in each format."""

GSANET = [sys.executable, "-m", "gsanet"]

PHONE_JOBS = {
    "upright, .webm": ({}, ["out.webm"]),
    "rotated, .webm": ({"rotated": True}, ["out.webm"]),
    "upright, .webm --quality fast": ({}, ["out.webm", "--quality", "fast"]),
    "upright, .webm --quality best": ({}, ["out.webm", "--quality", "best"]),
    "upright, .webm --model free": ({}, ["out.webm", "--model", "free"]),
    "upright, .webm --feather 2": ({}, ["out.webm", "--feather", 2]),
    "upright, .mov": ({}, ["out.mov"]),
    "rotated, HLG, .mov": ({"rotated": True, "hdr": True}, ["out.mov"]),
    "two frames, .webm": ({"frames": 2}, ["out.webm"]),
    "rotated, 4K at 60 fps, .webm": ({"rotated": True, "width": 2160, "fps": 60}, ["out.webm"]),
}
"""Arguments of :func:`write_phone_clip`, and the output with its options."""

MEDIAPIPE = """
import sys, cv2, mediapipe
segmenter, video = mediapipe.solutions.selfie_segmentation.SelfieSegmentation(), cv2.VideoCapture(sys.argv[1])
while (frame := video.read()[1]) is not None:
    segmenter.process(cv2.cvtColor(frame, cv2.COLOR_BGR2RGB))
"""


CODECS = """
import sys, av
from pathlib import Path
from gsanet.video.writers.output_file import CLIP_FORMATS
format = CLIP_FORMATS[Path(sys.argv[2]).suffix]
with av.open(sys.argv[1]) as source, av.open(sys.argv[2], "w") as target:
    video = source.streams.video[0]
    options = format.options_for(video.width * video.height)
    stream = target.add_stream(format.encoders[0], video.average_rate, options)
    stream.width, stream.height, stream.pix_fmt = video.width, video.height, format.pixels
    for frame in source.decode(video):
        target.mux(stream.encode(frame))
    target.mux(stream.encode(None))
"""
"""Decodes a clip, and encodes it with the settings of gsanet."""


class Cost(NamedTuple):
    """Of one process."""

    seconds: float
    cpu_seconds: float
    gigabytes: float


def measure(command: Sequence[object], source: Path | None = None) -> Cost:
    """Runs a command. It imports gsanet from the folder *source*."""
    environment, started = os.environ | {"PYTHONPATH": str(source or "")}, time.perf_counter()
    with tempfile.TemporaryFile() as output:
        process = subprocess.Popen([*map(str, command)], env=environment, stdout=output, stderr=output)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode:
            output.seek(0)
            sys.exit(output.read().decode())
    peak = usage.ru_maxrss * (1 if sys.platform == "darwin" else 1024)
    return Cost(time.perf_counter() - started, usage.ru_utime + usage.ru_stime, peak / 1e9)


def enlarge(source: Path, height: int, folder: Path) -> Path:
    """Writes the clip with another *height*."""
    clip, file = open_clip(source), folder / f"{source.stem}-{height}.mp4"
    with VideoWriter(file, clip.fps) as writer:
        for frame in clip:
            writer.write(resize(frame.image, (height, 2 * round(height * clip.width / clip.height / 2))))
    return file


def export_revision(revision: str, folder: Path) -> Path:
    """The source of a revision of this repository."""
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", revision, "src"])
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return folder / "src"


def print_rows(job: str, frames: int, runs: dict[str, list[Cost]]) -> None:
    """Prints the median of the runs of each program, and how many times faster it is than the first one."""
    costs = {name: Cost(*np.median(own, axis=0)) for name, own in runs.items()}
    first = next(iter(costs.values()))
    for name, (seconds, cpu_seconds, gigabytes) in costs.items():
        ratios = f"{first.seconds / seconds:.2f} | {first.cpu_seconds / cpu_seconds:.2f}"
        times = f"{seconds:.1f} | {cpu_seconds:.1f} | {cpu_seconds / frames:.3f}"
        print(f"| {job} | {name} | {times} | {gigabytes:.2f} | {ratios} |", flush=True)


def measure_download(clip: Path, source: Path) -> Cost:
    """Of the export process of a server, for a WebM with an outline. It needs Linux and the extra ``dev``."""
    import httpx

    def finish(route: str, **form: object) -> str:
        job = client.post(route, **form).raise_for_status().json()
        while job["state"] in ("waiting", "running"):
            time.sleep(0.2)
            job = client.get(f"/v1/jobs/{job['id']}").json()
        assert job["state"] == "done", job
        return job["id"]

    def cpu_seconds_by_child() -> dict[Path, float]:
        stats = {own.parent: own.read_text().rpartition(")")[2].split() for own in Path("/proc").glob("[0-9]*/stat")}
        ticks = {own: int(stat[11]) + int(stat[12]) for own, stat in stats.items() if int(stat[1]) == server.pid}
        return {own: count / os.sysconf("SC_CLK_TCK") for own, count in ticks.items()}

    command = [sys.executable, "-m", "gsanet", "serve", "--port", "0", "--no-page"]
    environment = os.environ | {"PYTHONPATH": str(source), "TMPDIR": str(clip.parent)}
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as server:
        try:
            address = next(line for line in server.stdout if line.startswith(b"http")).decode().strip()
            client = httpx.Client(base_url=address, timeout=60, trust_env=False)
            preview = finish("/v1/jobs", files={"file": clip.read_bytes()}, data={"preview": "true"})
            before, started = cpu_seconds_by_child(), time.perf_counter()
            finish(f"/v1/jobs/{preview}/exports", files={"options": (None, '{"format": "webm", "outline": "white"}')})
            cpu_seconds, process = max((now - before.get(own, 0), own) for own, now in cpu_seconds_by_child().items())
            peak = int((process / "status").read_text().partition("VmHWM:")[2].split()[0]) * 1024
            return Cost(time.perf_counter() - started, cpu_seconds, peak / 1e9)
        finally:
            server.terminate()


def print_phone_rows(source: Path, folder: Path, programs: dict[str, Path], repeat: int) -> None:
    """Prints the rows of ``--phone`` for one clip."""

    def compare(job: str, clip: Path, run: Callable[[Path], Cost]) -> None:
        runs: dict[str, list[Cost]] = {program: [] for program in programs}
        for _, (program, path) in product(range(repeat), programs.items()):
            runs[program].append(run(path))
        print_rows(job, open_clip(clip).length, runs)

    def write_clip(**form: object) -> Path:
        with ProcessPoolExecutor(1) as pool:  # the peak memory of a command includes that of its parent
            return pool.submit(write_phone_clip, source, folder / "phone.mp4", **form).result()

    for job, (form, (out, *options)) in PHONE_JOBS.items():
        clip = write_clip(**form)
        compare(job, clip, partial(measure, [*GSANET, "segment", clip, "-o", folder / out, "--overwrite", *options]))
    clip = write_clip(rotated=True)
    compare("rotated, download from the page", clip, partial(measure_download, clip))
    compare("gsanet demo", sample_clip(), partial(measure, [*GSANET, "demo", "-o", folder]))


def main() -> None:
    """Prints a row for each job and program."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--heights", type=int, nargs="+", default=[720, 1080])
    parser.add_argument("--formats", nargs="+", choices=FORMATS, default=[*FORMATS])
    parser.add_argument("--qualities", nargs="+", default=["fast", "balanced", "best"])
    parser.add_argument("--revision", help="of this repository, to compare with")
    parser.add_argument("--mediapipe", metavar="PYTHON")
    parser.add_argument("--stages", action="store_true")
    parser.add_argument("--repeat", type=int, default=1)
    parser.add_argument("--phone", action="store_true")
    arguments = parser.parse_args()
    print("| job | program | seconds | CPU seconds | per frame | GB | times as fast | by CPU time |")
    print("|---" * 8 + "|")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        sources = {arguments.revision: export_revision(arguments.revision, folder)} if arguments.revision else {}
        sources["gsanet"] = ROOT / "src"
        subprocess.run([sys.executable, "-m", "compileall", "-q", *sources.values()], check=True)
        if arguments.phone:
            for source in arguments.clips:
                print_phone_rows(source, folder, sources, arguments.repeat)
            return
        for source, height in product(arguments.clips, arguments.heights):
            clip = enlarge(source, height, folder)
            frames = open_clip(clip).length
            for quality, suffix in product(arguments.qualities, arguments.formats):
                options = ["-o", folder / f"out.{suffix}", "--overwrite", "--quality", quality, *FORMATS[suffix]]
                runs: dict[str, list[Cost]] = {program: [] for program in sources}
                for _, (program, path) in product(range(arguments.repeat), sources.items()):
                    runs[program].append(measure([*GSANET, "segment", clip, *options], path))
                transcode = [sys.executable, "-c", CODECS, clip, folder / f"plain.{suffix}"]
                runs["codecs alone"] = [measure(transcode, sources["gsanet"])]
                print_rows(f"{clip.stem}, {quality}, {suffix}", frames, runs)
            if arguments.mediapipe:
                print_rows(clip.stem, frames, {"MediaPipe": [measure([arguments.mediapipe, "-c", MEDIAPIPE, clip])]})
            if arguments.stages:
                subprocess.run([*GSANET, "bench", "--clip", clip, "--save", "alpha", "--repeat", "1"], check=True)


if __name__ == "__main__":
    main()
