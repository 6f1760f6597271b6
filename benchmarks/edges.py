"""Edges of cut-outs in real images: their error in photographs with true alpha, and their flicker in clips.

    python benchmarks/edges.py --photos ../shared/alpha --clips ../shared/subjects/clips

Photographs: the mask is true alpha above 0.5. The error is the mean absolute difference of alpha within 4 pixels of
all that is partly transparent.

Clips: flicker is the mean absolute difference between alpha and that of the frame before, warped along the optical
flow. It counts within 4 pixels of the outline, where the warped image fits. Columns are the distances from a key frame.
"""

import argparse
from collections import defaultdict
from collections.abc import Iterable
from contextlib import closing
from itertools import islice, pairwise
from pathlib import Path

import cv2
import numpy as np

from gsanet import Segmenter
from gsanet.flow.dis import DISFlow
from gsanet.flow.warping import photometric_similarity, warp
from gsanet.segment import FrameResult
from gsanet.utils.masks import distance_to
from gsanet.video.images.io import read_rgb

BAND = 4
KEYFRAMES = 8
"""Frames from one key frame of the default preset to the next."""


def photo_error(image_file: Path, alpha_file: Path) -> float:
    """Error of alpha in a photograph, given its true mask."""
    image, truth = read_rgb(image_file), read_rgb(alpha_file)[..., 0] / np.float32(255)
    return edge_error(FrameResult(0, 0, "", image, (truth > 0.5).astype(np.float32), image, {}), truth)


def edge_error(result: FrameResult, truth: np.ndarray) -> float:
    """Mean error of alpha near all that is partly transparent in the *truth* (H,W)."""
    return float(np.abs(result.matte / 65535 - truth)[distance_to((truth > 0.02) & (truth < 0.98)) <= BAND].mean())


def flicker(results: Iterable[FrameResult]) -> dict[int, float]:
    """Mean flicker of consecutive *results*, by their distance from a key frame."""
    changes = defaultdict(list)
    for (before, last), (result, alpha) in pairwise((own, own.matte / np.float32(65535)) for own in results):
        flow = DISFlow("sharp")(result.image, before.image)
        outline = cv2.morphologyEx((alpha > 0.5).view(np.uint8), cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)) > 0
        weights = (distance_to(outline) <= BAND) * photometric_similarity(result.image, before.image, flow)
        if weights.any():
            distance = min(result.index % KEYFRAMES, -result.index % KEYFRAMES)
            changes[distance].append(np.average(np.abs(alpha - warp(last, flow)), weights=weights))
    return {distance: float(np.mean(values)) for distance, values in sorted(changes.items())}


def main() -> None:
    """Prints a row for each photograph and each clip, and their means."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--photos", type=Path, help="folder with the folders images and alpha")
    parser.add_argument("--clips", type=Path, help="folder with MP4 files")
    parser.add_argument("--frames", type=int, default=33, help="of each clip")
    arguments = parser.parse_args()
    if arguments.photos:
        files = zip(*(sorted((arguments.photos / name).iterdir()) for name in ("images", "alpha")), strict=True)
        errors = {image.stem: photo_error(image, alpha) for image, alpha in files}
        print("| photograph | error of alpha |\n|---|---|")
        for name, error in (*errors.items(), ("mean", np.mean([*errors.values()]))):
            print(f"| {name} | {error:.4f} |")
    if arguments.clips:
        segmenter, rows, distances = Segmenter.from_pretrained(), [], range(KEYFRAMES // 2 + 1)
        print("| clip |", *(f"{distance} |" for distance in distances), "\n|---|" + "---|" * len(distances))
        for clip in sorted(arguments.clips.glob("*.mp4")):
            with closing(segmenter.stream(clip)) as results:
                values = flicker(islice(results, arguments.frames))
            rows.append([values.get(distance, np.nan) for distance in distances])
            print(f"| {clip.stem} |", *(f"{value:.4f} |" for value in rows[-1]), flush=True)
        print("| mean |", *(f"{value:.4f} |" for value in np.nanmean(rows, axis=0)))


if __name__ == "__main__":
    main()
