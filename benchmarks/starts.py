"""J of short parts of clips, which begin at different frames and run forwards and backwards.

    python benchmarks/starts.py CLIPS LABELS [--quality fast] [--online]

The first frames of a shot decide what its object is, and the first network finds other parts of it in each frame.
LABELS/CLIP/00008.png is the mask of frame 8 of CLIPS/CLIP.mp4: 255 is the object, and 128 does not count. Each part
begins and ends at a frame with a mask.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import cv2
import numpy as np

from gsanet import Segmenter, open_clip
from gsanet.evaluation import region_similarity
from gsanet.segment.options import QUALITY

MASKS_PER_PART = 4


def score_parts(segmenter: Segmenter, clip: Path, labels: Path) -> list[float]:
    """Mean J of each part of a clip, in percent."""
    masks = {int(file.stem): cv2.imread(str(file), cv2.IMREAD_GRAYSCALE) for file in sorted(labels.glob("*.png"))}
    images = [frame.image for frame in open_clip(clip).frames_at(range(max(masks) + 1))]
    scores = []
    for first, last in [*zip(masks, [*masks][MASKS_PER_PART - 1 :], strict=False)][::2]:
        for indices in (range(first, last + 1), range(last, first - 1, -1)):
            found = dict(zip(indices, segmenter.segment([images[index] for index in indices]), strict=True))
            part = []
            for index in found.keys() & masks.keys():
                truth = cv2.resize(masks[index], found[index].shape[::-1], interpolation=cv2.INTER_NEAREST)
                part.append(region_similarity(found[index] & (truth != 128), truth == 255))
            scores.append(100 * float(np.mean(part)))
    return scores


def main() -> None:
    """Print one row for each clip, and one for all parts."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", type=Path)
    parser.add_argument("labels", type=Path)
    parser.add_argument("--quality", choices=QUALITY)
    parser.add_argument("--online", action="store_true")
    arguments = parser.parse_args()
    segmenter = Segmenter.from_pretrained(quality=arguments.quality, online=arguments.online)
    scores = []
    for clip in sorted(arguments.clips.glob("*.mp4")):
        own = score_parts(segmenter, clip, arguments.labels / clip.stem)
        print(f"{clip.stem:20}", *(f"{j:5.1f}" for j in own), flush=True)
        scores += own
    print(f"{len(scores)} parts: mean J {np.mean(scores):.1f}, lowest {min(scores):.1f}")


if __name__ == "__main__":
    main()
