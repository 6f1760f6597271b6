"""Time of the steps of a live session whose frames come at the rate of a camera, and what not waiting costs.

    python benchmarks/live.py [CLIP] [--fps 30]

A frame is late if its step ends after the next frame has come. The first frame is left out: it opens the networks. IoU
compares the masks with those of the default preset, which sees the whole clip.
"""

import argparse
import time

import numpy as np

from gsanet import Segmenter, open_clip, sample_clip
from gsanet.evaluation import region_similarity


def main() -> None:
    """Prints a row for a session that waits for the networks, and one for a session that does not."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clip", nargs="?", default=sample_clip())
    parser.add_argument("--fps", type=float, default=30)
    arguments = parser.parse_args()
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
