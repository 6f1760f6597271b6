"""Time and memory of the whole command that cuts out a clip, beside another revision and MediaPipe.

    python -m benchmarks.speed.short_clips ../shared/subjects/clips/{office,skater}.mp4 --revision 2815c0c9 --stages
    python -m benchmarks.speed.short_clips ../shared/subjects/clips/striped_shirt.mp4 --phone --revision 4d278477

``--phone`` measures 48 frames of each clip as phones store them, and the demo.
Otherwise, each clip is enlarged to each height. Revisions take turns, so that they share the state of the machine.
``--mediapipe`` names a Python with ``mediapipe==0.10.14``. Its selfie segmenter knows only people, and its row
includes decoding, but no cut-out and no encoding. ``--stages`` adds the table of ``gsanet bench``, whose sum is the CPU
time of the command without its imports.
"""

import argparse
import subprocess
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from itertools import product
from pathlib import Path

import numpy as np

from benchmarks.speed.phone_clips import write_phone_clip
from benchmarks.speed.processes import GSANET, ROOT, Cost, export_revision, measure
from gsanet import open_clip, sample_clip
from gsanet.video import VideoWriter
from gsanet.video.resize import resize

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


def enlarge(source: Path, height: int, folder: Path) -> Path:
    """Writes the clip with another *height*."""
    clip, file = open_clip(source), folder / f"{source.stem}-{height}.mp4"
    with VideoWriter(file, clip.fps) as writer:
        for frame in clip:
            writer.write(resize(frame.image, (height, 2 * round(height * clip.width / clip.height / 2))))
    return file


def print_rows(job: str, frames: int, runs: dict[str, list[Cost]]) -> None:
    """Prints the median of the runs of each program, and how many times faster it is than the first one."""
    costs = {name: Cost(*np.median(own, axis=0)) for name, own in runs.items()}
    first = next(iter(costs.values()))
    for name, (seconds, cpu_seconds, gigabytes) in costs.items():
        ratios = f"{first.seconds / seconds:.2f} | {first.cpu_seconds / cpu_seconds:.2f}"
        times = f"{seconds:.1f} | {cpu_seconds:.1f} | {cpu_seconds / frames:.3f}"
        print(f"| {job} | {name} | {times} | {gigabytes:.2f} | {ratios} |", flush=True)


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
    compare("gsanet demo", sample_clip(), partial(measure, [*GSANET, "demo", "-o", folder]))


def main() -> None:
    """Prints a row for each job and program."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--heights", type=int, nargs="+", default=[720, 1080])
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
            for quality in arguments.qualities:
                options = ["-o", folder / "out.webm", "--overwrite", "--quality", quality]
                runs: dict[str, list[Cost]] = {program: [] for program in sources}
                for _, (program, path) in product(range(arguments.repeat), sources.items()):
                    runs[program].append(measure([*GSANET, "segment", clip, *options], path))
                print_rows(f"{clip.stem}, {quality}", frames, runs)
            if arguments.mediapipe:
                print_rows(clip.stem, frames, {"MediaPipe": [measure([arguments.mediapipe, "-c", MEDIAPIPE, clip])]})
            if arguments.stages:
                subprocess.run([*GSANET, "bench", "--clip", clip, "--save", "alpha", "--repeat", "1"], check=True)


if __name__ == "__main__":
    main()
