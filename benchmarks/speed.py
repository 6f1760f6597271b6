"""Time and memory of the whole command that cuts out a clip, beside another revision and MediaPipe.

    python benchmarks/speed.py ../shared/subjects/clips/{office,skater}.mp4 --revision 2815c0c9 --stages

Each clip is enlarged to each height first. Revisions take turns, so that they share the state of the machine.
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
from collections.abc import Sequence
from itertools import product
from pathlib import Path
from typing import NamedTuple

import numpy as np

from gsanet import open_clip
from gsanet.video import VideoWriter
from gsanet.video.resize import resize

ROOT = Path(__file__).parents[1]

FORMATS = {"webm": [], "mp4": ["--background", "white"], "mov": []}
"""Options that give a cut-out in each format."""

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
        print(
            f"| {job} | {name} | {seconds:.1f} | {cpu_seconds / frames:.3f} | {gigabytes:.2f} | {ratios} |", flush=True
        )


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
    arguments, gsanet = parser.parse_args(), [sys.executable, "-m", "gsanet"]
    print("| job | program | seconds | CPU seconds per frame | GB | times as fast | by CPU time |\n" + "|---" * 7 + "|")
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        sources = {arguments.revision: export_revision(arguments.revision, folder)} if arguments.revision else {}
        sources["gsanet"] = ROOT / "src"
        subprocess.run([sys.executable, "-m", "compileall", "-q", *sources.values()], check=True)
        for source, height in product(arguments.clips, arguments.heights):
            clip = enlarge(source, height, folder)
            frames = open_clip(clip).length
            for quality, suffix in product(arguments.qualities, arguments.formats):
                options = ["-o", folder / f"out.{suffix}", "--overwrite", "--quality", quality, *FORMATS[suffix]]
                runs: dict[str, list[Cost]] = {program: [] for program in sources}
                for _, (program, path) in product(range(arguments.repeat), sources.items()):
                    runs[program].append(measure([*gsanet, "segment", clip, *options], path))
                transcode = [sys.executable, "-c", CODECS, clip, folder / f"plain.{suffix}"]
                runs["codecs alone"] = [measure(transcode, sources["gsanet"])]
                print_rows(f"{clip.stem}, {quality}, {suffix}", frames, runs)
            if arguments.mediapipe:
                print_rows(clip.stem, frames, {"MediaPipe": [measure([arguments.mediapipe, "-c", MEDIAPIPE, clip])]})
            if arguments.stages:
                subprocess.run([*gsanet, "bench", "--clip", clip, "--save", "alpha", "--repeat", "1"], check=True)


if __name__ == "__main__":
    main()
