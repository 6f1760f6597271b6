"""Accuracy of whole runs on rendered clips with two objects.

    python benchmarks/second_object.py DATA/DAVIS_train --sequences hike,lucia,rhino [--model FILE --refine FILE]

The scenes are those of `objects.py`, but the networks find the masks. In `entering`, there is no prompt, and both
objects count. In the other scenes, the pasted object is followed from its true mask in the first frame, and only it
counts. J is the intersection over union of all frames together, because the object is missing in some of them.
"""

from __future__ import annotations

import argparse
from pathlib import Path
from zlib import crc32

import numpy as np
from objects import Labels, ObjectSequence, load_sequence, render_clip

from gsanet import Segmenter
from gsanet.data.layout import sequences
from gsanet.utils.types import ImageArray

MIN_VISIBLE = 0.5
"""Minimum area of the pasted object in the first frame, relative to its largest area. It must also be a fifth of the
other object's."""

ATTEMPTS = 20


def render(scene: str, number: int, videos: list[ObjectSequence]) -> tuple[list[ImageArray], list[Labels]]:
    """Clip *number* of a scene. Random ones are drawn until the pasted object is visible enough."""
    rng = np.random.default_rng(crc32(f"{scene} {number}".encode()))
    for _ in range(ATTEMPTS):
        base, other = (videos[index] for index in rng.choice(len(videos), 2, replace=False))
        frames, truths = render_clip(scene, base, [other], rng)
        shown = truths[-1 if scene == "entering" else 0]
        largest = max(np.count_nonzero(truth == 2) for truth in truths)
        if np.count_nonzero(shown == 2) > max(MIN_VISIBLE * largest, 0.2 * np.count_nonzero(shown == 1)):
            break
    return frames, truths


def main() -> None:
    """Prints one row per scene."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--sequences", required=True, help="names, separated by commas")
    parser.add_argument("--clips", type=int, default=8, help="number of clips per scene")
    parser.add_argument("--only", default="touching,front,behind,leaving,entering", help="scenes, separated by commas")
    parser.add_argument("--model", default="lite")
    parser.add_argument("--refine", default="lite")
    arguments = parser.parse_args()
    segmenter = Segmenter.from_pretrained(arguments.model, refine=arguments.refine)
    found = {video.name: video for video in sequences(arguments.data, need_gt=True, check_sizes=False)}
    videos = [load_sequence(found[name]) for name in arguments.sequences.split(",")]
    print("| scene | mean J | J of each clip |\n|---|---|---|")
    for scene in arguments.only.split(","):
        scores = []
        for number in range(arguments.clips):
            frames, labels = render(scene, number, videos)
            truth = np.stack(labels) > 0 if scene == "entering" else np.stack(labels) == 2
            masks = segmenter.segment(np.stack(frames), masks=() if scene == "entering" else {0: truth[0]})
            scores.append(100 * np.count_nonzero(masks & truth) / max(1, np.count_nonzero(masks | truth)))
        print(f"| {scene} | {np.mean(scores):.1f} | {', '.join(f'{score:.1f}' for score in scores)} |", flush=True)


if __name__ == "__main__":
    main()
