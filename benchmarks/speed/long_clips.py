"""Time and memory for a minute of video, from real clips. It can compare the presets with another revision.

    python -m benchmarks.speed.long_clips talker.mp4 --revision ec5dfeec --out runs/long

Each run cuts out the first 20 seconds as a WebM. Its time includes the start, and is scaled to a minute. With a
revision, the last columns compare each run with that revision's ``balanced``. ``--out`` then gets an image with the
consecutive frames in which the masks differ most: the revision above, this version below.
"""

import argparse
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from itertools import islice
from pathlib import Path

import av
import numpy as np
from PIL import Image

from benchmarks.speed.processes import GSANET, ROOT, export_revision, measure
from gsanet import open_clip
from gsanet.evaluation import region_similarity

WIDTH = 480
"""Of the frames that are compared."""

RUNS = {"balanced": [], "fast": ["--quality", "fast"], "best": ["--quality", "best"], "free": ["--model", "free"]}
"""The options of each run."""


def cutouts(file: Path) -> Iterator[np.ndarray]:
    """The reduced frames of a WebM, RGBA. Only libvpx decodes its alpha."""
    decoder = av.CodecContext.create("libvpx-vp9", "r")
    with av.open(str(file)) as container:
        for packet in container.demux(video=0):
            for frame in decoder.decode(packet):
                yield frame.to_ndarray(format="rgba", width=WIDTH, height=WIDTH * frame.height // frame.width)


def compare_masks(old: Path, new: Path) -> str:
    """The mean and the lowest IoU of two cut-outs. It writes an image of the frames around the lowest one."""
    pairs = zip(cutouts(old), cutouts(new), strict=True)
    ious = [region_similarity(first[..., 3] > 127, second[..., 3] > 127) for first, second in pairs]
    start = max(0, int(np.argmin(ious)) - 1)
    sheet = Image.fromarray(np.vstack([np.hstack([*islice(cutouts(own), start, start + 3)]) for own in (old, new)]))
    Image.alpha_composite(Image.new("RGBA", sheet.size, "white"), sheet).save(new.with_suffix(".png"))
    return f"{np.mean(ious):.3f} | {min(ious):.3f} in frame {np.argmin(ious)}"


def main(temporary: Path) -> None:
    """Prints a row for each clip and run."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--seconds", type=float, default=20)
    parser.add_argument("--runs", nargs="+", choices=RUNS, default=["balanced", "fast", "free"])
    parser.add_argument("--revision", help="of this repository, to compare with")
    parser.add_argument("--out", type=Path, default=temporary, help="keeps the cut-outs")
    arguments = parser.parse_args()
    runs = {name: (ROOT / "src", RUNS[name]) for name in arguments.runs}
    if arguments.revision:
        runs = {arguments.revision: (export_revision(arguments.revision, temporary), RUNS["balanced"]), **runs}
    subprocess.run([sys.executable, "-m", "compileall", "-q", *{source for source, _ in runs.values()}], check=True)
    arguments.out.mkdir(parents=True, exist_ok=True)
    print("| clip | run | minutes | CPU minutes | GB | times less CPU time | mean IoU | lowest IoU |")
    print("|---" * 8 + "|")
    for file in arguments.clips:
        clip, costs = open_clip(file, end=arguments.seconds), {}
        duration, outs = float(clip.length / clip.fps), {own: arguments.out / f"{file.stem}-{own}.webm" for own in runs}
        for name, (source, run_options) in runs.items():
            options = ["-o", outs[name], "--overwrite", "--end", arguments.seconds, *run_options]
            seconds, cpu_seconds, gigabytes = costs[name] = measure([*GSANET, "segment", file, *options], source)
            compared = " | | "
            if arguments.revision not in (None, name):
                ratio = costs[arguments.revision].cpu_seconds / cpu_seconds
                compared = f"{ratio:.2f} | {compare_masks(outs[arguments.revision], outs[name])}"
            cost = f"{seconds / duration:.1f} | {cpu_seconds / duration:.1f} | {gigabytes:.2f}"
            print(f"| {file.stem} | {name} | {cost} | {compared} |", flush=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        main(Path(folder))
