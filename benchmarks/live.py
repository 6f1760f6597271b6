"""Time of the steps of a live session whose frames come at the rate of a camera, and what not waiting costs.

    python benchmarks/live.py [CLIP] [--fps 30]

A frame is late if its step ends after the next frame has come. The first frame is left out: it opens the networks. IoU
compares the masks with those of the default preset, which sees the whole clip.

``--stream`` measures `gsanet live` instead, from the arrival of a frame until it is read from the socket.
"""

import argparse
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import islice

import av
import numpy as np

from gsanet import Segmenter, open_clip, sample_clip
from gsanet.evaluation import region_similarity
from gsanet.serve.live import cut_out_live
from gsanet.serve.live_stream import LiveImage, serve_frames
from gsanet.utils.latest import LatestValue


def measure_stream(source: str, seconds: float = 15) -> None:
    """Prints the frame rate and the delay of the stream."""
    clip, frames, delays = open_clip(source), LatestValue[LiveImage](), []

    def send(frame: LiveImage) -> None:
        if frames.closed:
            raise InterruptedError
        frame.image[0, :2] = np.frombuffer(np.float64(frame.time).tobytes(), np.uint8).reshape(2, 4)
        frames.put(frame)

    with ThreadPoolExecutor(1) as pool, serve_frames(frames, clip.fps, 0) as address:
        pool.submit(cut_out_live, clip, Segmenter.from_pretrained(quality="fast"), None, send)
        with av.open(address, format="nut", options={"probesize": "32", "analyzeduration": "0"}) as stream:
            decoded = islice(stream.decode(video=0), 5, None)  # the first frames open the networks
            next(decoded)
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                (arrival,) = np.frombuffer(next(decoded).to_ndarray()[0, :2][:, [2, 1, 0, 3]].tobytes())
                delays.append(1000 * (time.monotonic() - arrival))
    print("| frames per second | delay in ms: median | 95th percentile |\n|---|---|---|")
    print(f"| {len(delays) / seconds:.1f} | {np.median(delays):.0f} | {np.percentile(delays, 95):.0f} |")


def main() -> None:
    """Prints a row for a session that waits for the networks, and one for a session that does not."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clip", nargs="?", default=sample_clip())
    parser.add_argument("--fps", type=float, default=30)
    parser.add_argument("--stream", action="store_true")
    arguments = parser.parse_args()
    if arguments.stream:
        measure_stream(arguments.clip)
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
            rate, iou = len(steps) / (time.perf_counter() - start), np.mean([*map(region_similarity, masks, offline)])
        print(f"| {wait} | {rate:.1f} | {np.median(steps):.0f} | {max(steps):.0f} | {late} | {iou:.3f} |")


if __name__ == "__main__":
    main()
