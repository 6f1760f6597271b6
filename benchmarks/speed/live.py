"""Time of the steps of a live session whose frames come at the rate of a camera, and what not waiting costs.

    python -m benchmarks.speed.live [CLIP] [--fps 30]

A frame is late if its step ends after the next frame has come. The first frame is left out: it opens the networks. IoU
compares the masks with those of the default preset, which sees the whole clip.

``--stream`` measures `gsanet live` instead, from the arrival of a frame until it is read from the socket. It starts
with the first frame that shows a subject. A clip of `talkers` also gets the MAD of the streamed alpha.

    python -m benchmarks.speed.live CLIP --stream [--revision ec5dfeec] [--seconds 60 --rows 10]
"""

import argparse
import os
import resource
import subprocess
import sys
import tempfile
import time
from bisect import bisect
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import av
import cv2
import numpy as np

from benchmarks.speed.processes import export_revision
from gsanet import Segmenter, open_clip, sample_clip
from gsanet.evaluation import region_similarity
from gsanet.live.cutout import cut_out_live
from gsanet.live.stream import LiveImage, serve_frames
from gsanet.utils.latest import LatestValue
from gsanet.video import Frame
from gsanet.video.readers.video_file import VideoFile


class LoggedVideo(VideoFile):
    """Notes when each frame is decoded."""

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        self._log: list[tuple[float, int]] = []

    def __iter__(self) -> Iterator[Frame]:
        for frame in super().__iter__():
            self._log.append((time.perf_counter(), frame.index))
            yield frame

    def index_at(self, moment: float) -> int:
        """Of the frame that was played at this *moment*."""
        return self._log[bisect(self._log, (moment,)) - 1][1]


def measure_stream(file: Path, seconds: float, rows: int) -> None:
    """Prints the frame rate, the delay, the error and the peak memory of the stream, in *rows* of some *seconds*."""
    clip, frames = LoggedVideo(file), LatestValue[LiveImage]()
    truth_file = file.parent.parent / "alpha" / f"{file.stem}.npz"
    truth = np.load(truth_file)["alpha"] if truth_file.is_file() else None

    def send(frame: LiveImage) -> None:
        if frames.closed:
            raise InterruptedError
        frame.image[0, :8, 1] = np.frombuffer(np.float64(frame.time).tobytes(), np.uint8)
        frames.put(frame)

    print("| frames per second | delay in ms: median | 95th percentile | MAD | GB |\n" + "|---" * 5 + "|")
    with ThreadPoolExecutor(1) as pool, serve_frames(frames, clip.fps, 0) as address:
        running = pool.submit(cut_out_live, clip, Segmenter.from_pretrained(quality="fast"), None, send)
        running.add_done_callback(lambda _: frames.close())
        with av.open(address, format="nut", options={"probesize": "32", "analyzeduration": "0"}) as stream:
            images = (frame.to_ndarray() for frame in stream.decode(video=0))
            next(image for image in images if image[..., 3].any())
            for _ in range(rows):
                end, delays, errors = time.perf_counter() + seconds, [], []
                while time.perf_counter() < end:
                    image = next(images)
                    (arrival,) = np.frombuffer(image[0, :8, 1].tobytes())
                    delays.append(1000 * (time.perf_counter() - arrival))
                    if truth is not None:
                        errors.append(cv2.absdiff(cv2.extractChannel(image, 3), truth[clip.index_at(arrival)]).mean())
                speed = f"{len(delays) / seconds:.1f} | {np.median(delays):.0f} | {np.percentile(delays, 95):.0f}"
                mad = f"{1000 * np.mean(errors) / 255:.1f}" if errors else ""
                peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)
                print(f"| {speed} | {mad} | {peak / 1e9:.2f} |", flush=True)


def measure_revision(revision: str, file: Path, seconds: float) -> None:
    """Runs :func:`measure_stream` with the package of another *revision*."""
    print(revision, flush=True)
    with tempfile.TemporaryDirectory() as folder:
        environment = os.environ | {"PYTHONPATH": str(export_revision(revision, Path(folder)))}
        command = [sys.executable, "-m", "benchmarks.speed.live", file, "--stream", f"--seconds={seconds}"]
        subprocess.run(command, env=environment, check=True)
    print("\nthis version")


def main() -> None:
    """Prints a row for a session that waits for the networks, and one for a session that does not."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clip", nargs="?", type=Path, default=sample_clip())
    parser.add_argument("--fps", type=float, default=30)
    parser.add_argument("--stream", action="store_true")
    parser.add_argument("--seconds", type=float, default=15, help="of each row of --stream")
    parser.add_argument("--rows", type=int, default=1)
    parser.add_argument("--revision", help="of this repository, to compare the stream with")
    arguments = parser.parse_args()
    if arguments.stream:
        if arguments.revision:
            measure_revision(arguments.revision, arguments.clip, arguments.seconds)
        measure_stream(arguments.clip, arguments.seconds, arguments.rows)
        return
    images = [frame.image for frame in open_clip(arguments.clip)]
    offline = Segmenter.from_pretrained().segment(images)
    print("| wait | frames per second | step in ms: median | maximum | late frames | IoU |\n" + "|---" * 6 + "|")
    for wait in (True, False):
        with Segmenter.from_pretrained(quality="fast").live(fps=arguments.fps, wait=wait) as live:
            masks, steps, late = [live.step(images[0]).mask], [], 0
            start = time.perf_counter()
            for number, image in enumerate(images[1:]):
                time.sleep(max(0, start + number / arguments.fps - time.perf_counter()))
                before = time.perf_counter()
                masks.append(live.step(image).mask)
                steps.append(1000 * (time.perf_counter() - before))
                late += time.perf_counter() > start + (number + 1) / arguments.fps
            rate = len(steps) / (time.perf_counter() - start)
            iou = np.mean([*map(region_similarity, masks, offline, strict=True)])
        print(f"| {wait} | {rate:.1f} | {np.median(steps):.0f} | {max(steps):.0f} | {late} | {iou:.3f} |")


if __name__ == "__main__":
    main()
