"""Measures the CPU time and the file size per frame of each output format (``--save``), on the scaled sample clip.

    python benchmarks/saving.py --height 480

Masks are computed before the measurement, so the network's time is not included. The time of edges of cut-outs is.
"""

from __future__ import annotations

import argparse
import shutil
import tempfile
import time
from itertools import islice
from pathlib import Path

import numpy as np

from gsanet.results.writer import KINDS, ClipWriter
from gsanet.segment import FrameResult, Segmenter
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import resize
from gsanet.video.sample_clip import sample_clip


def main() -> None:
    """Prints one row per format."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--height", type=int, default=480, help="of the frames, in pixels")
    parser.add_argument("--frames", type=int, default=60, help="number of frames to write in each format")
    parser.add_argument("--model", default="lite")
    parser.add_argument("--kinds", default=",".join(KINDS), help="formats, separated by commas")
    arguments = parser.parse_args()

    clip = open_clip(sample_clip())
    size = (arguments.height, round(arguments.height * clip.width / clip.height / 2) * 2)
    segmenter = Segmenter.from_pretrained(arguments.model)
    results = [resized(result, size) for result in islice(segmenter.stream(clip, slots=True), arguments.frames)]
    print(f"{len(results)} frames of {size[1]}x{size[0]}\n")
    print("| --save | ms per frame | relative to overlay | KB per frame |\n|---|---|---|---|")
    kinds = [kind for kind in ("overlay", *arguments.kinds.split(",")) if kind]
    overlay_seconds = None
    for kind in dict.fromkeys(kinds):
        seconds, file_size = write(kind, results)
        overlay_seconds = overlay_seconds or seconds  # overlay is written first
        ratio = seconds / overlay_seconds
        print(f"| {kind} | {1000 * seconds:.1f} | {ratio:.1f}x | {file_size / 1000:.1f} |", flush=True)


def resized(result: FrameResult, size: tuple[int, int]) -> FrameResult:
    """The result with image and probability map at *size* (H,W)."""
    image, probability = resize(result.image, size), resize(result.probability, size)
    return FrameResult(result.index, result.time, result.name, image, probability, result.flow, result.slots)


def write(kind: str, results: list[FrameResult]) -> tuple[float, float]:
    """Writes all results in one format. Returns CPU seconds and bytes per frame, including the audio of the clip."""
    folder = Path(tempfile.mkdtemp())
    # A mask is computed on first use. That time does not belong to the format.
    for result in results:
        result.mask.any()
    try:
        start = time.process_time()
        with ClipWriter(folder, open_clip(sample_clip()), (kind,)) as writer:
            for result in results:
                writer.add(result)
        seconds = time.process_time() - start
        file_size = sum(file.stat().st_size for file in folder.rglob("*") if file.is_file())
    finally:
        shutil.rmtree(folder)
    return seconds / len(results), float(np.divide(file_size, len(results)))


if __name__ == "__main__":
    main()
