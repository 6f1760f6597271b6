"""CPU time of one cut-out on one thread, at 1280x720 and at 1920x1080.

    python benchmarks/cutouts.py [CLIP ...]

gsanet segments the first second of each clip. Its last frame is stretched to both sizes. The time grows with the
bounding box of the object.
"""

import argparse
import statistics
import time
from pathlib import Path

import cv2

from gsanet import Segmenter, open_clip, sample_clip
from gsanet.segment.matting.alpha import cutout
from gsanet.utils.masks import THRESHOLD, object_mask

SIZES = ((1280, 720), (1920, 1080))


def main() -> None:
    """Prints one row for each clip."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="*", default=[sample_clip()], help="default: the sample clip")
    parser.add_argument("--repeats", type=int, default=15, help="the median of these counts")
    arguments = parser.parse_args()
    segmenter = Segmenter.from_pretrained()
    results = [list(segmenter.stream(open_clip(clip, end=1)))[-1] for clip in arguments.clips]
    cv2.setNumThreads(1)
    print("| clip | box of the object | 1280x720 | 1920x1080 |\n|---|---|---|---|")
    for clip, result in zip(arguments.clips, results, strict=True):
        _, _, width, height = cv2.boundingRect(result.mask.view("uint8"))
        row = [clip.stem, f"{100 * width * height / result.mask.size:.0f} %"]
        for size in SIZES:
            image, probability = cv2.resize(result.image, size), cv2.resize(result.probability, size)
            mask, seconds = object_mask(probability), []
            for _ in range(arguments.repeats):
                start = time.process_time()
                cutout(image, mask, probability, THRESHOLD)
                seconds.append(time.process_time() - start)
            row.append(f"{1000 * statistics.median(seconds):.0f} ms")
        print("|", " | ".join(row), "|")


if __name__ == "__main__":
    main()
