"""Error of alpha near the outline of objects with rendered edges, of which alpha is known.

    pip install pymatting  # optional
    python -m benchmarks.matte DATA/DUTS_val -o runs/edges

Each object moves over two backgrounds, in clips of 1280x720 pixels. gsanet segments them. Its alpha stands beside the
mask and beside closed-form matting (Levin et al. 2008), which starts from the mask. The band has all pixels within 12
pixels of the true outline, and all that are partly transparent. Clips are left out if gsanet finds another object.
"""

import argparse
from collections.abc import Callable, Iterable, Iterator
from importlib.util import find_spec
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from bundled_weights.matting.rendered_edges import enlarge_object, write_clip
from gsanet import Segmenter
from gsanet.data.layout import image_pairs
from gsanet.evaluation import region_similarity
from gsanet.segment import FrameResult
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import read_rgb

BAND = 12
"""Half the width of the band, in pixels."""

FRAMES = 6
"""Length of a clip. Its last two frames are measured."""

EDGES = ("hair", "hard", "blur", "fur", "thin", "thin")
"""Edges of the objects, in turn."""

FOUND = 0.8
"""Smallest intersection over union of the true mask and that of gsanet."""


def write_clips(data: Path, folder: Path, numbers: Iterable[int]) -> Iterator[tuple[str, Path, list[ImageArray]]]:
    """Writes two clips of each object. Yields the name of its edge, the clip, and alpha of its frames."""
    files = image_pairs(data, check_sizes=False)
    order = np.random.default_rng(0).permutation(len(files))
    for number in numbers:
        rng = np.random.default_rng(number)
        subject, *backgrounds = (files[i] for i in order[3 * number : 3 * number + 3])
        edge = EDGES[number % len(EDGES)]
        layer = enlarge_object(rng, subject, edge, BAND)
        for side, background in enumerate(backgrounds):
            clip = folder / f"{number:03d}-{side}.mp4"
            yield edge, clip, write_clip(rng, layer, read_rgb(background.rgb), clip, FRAMES)


def closed_form(result: FrameResult) -> NDArray[np.float32]:
    """Alpha by closed-form matting. The band around the mask is unknown."""
    from pymatting import estimate_alpha_cf

    inside, outside = distance_to(~result.mask), distance_to(result.mask)
    near = outside < 4 * BAND
    place = tuple(slice(*np.flatnonzero(near.any(axis))[[0, -1]]) for axis in (1, 0))
    trimap = np.where(inside > BAND, 1.0, np.where(outside > BAND, 0.0, 0.5))
    alpha = result.mask.astype(np.float32)
    alpha[place] = estimate_alpha_cf(result.image[place] / 255, trimap[place])
    return alpha


METHODS: dict[str, Callable[[FrameResult], NDArray[np.float32]]] = {
    "gsanet": lambda result: result.matte / np.float32(65535),
    "closed form": closed_form,
    "mask": lambda result: result.mask.astype(np.float32),
}


def measure(results: list[FrameResult], truths: list[ImageArray]) -> dict[str, tuple[float, float]]:
    """Mean error of alpha, and dtSSD (Erofeev et al. 2015), of two frames, by method."""
    alphas = [truth.astype(np.float32) / 255 for truth in truths]
    first, second = ((distance_to(a > 0.5) < BAND) & (distance_to(a <= 0.5) < BAND) | (a > 0) & (a < 1) for a in alphas)
    errors = {}
    for name, method in METHODS.items():
        differences = [method(result) - alpha for result, alpha in zip(results, alphas, strict=True)]
        change = (differences[1] - differences[0])[first | second]
        errors[name] = (float(np.abs(differences[0][first]).mean()), float(np.sqrt(np.square(change).mean())))
    return errors


def main() -> None:
    """Prints one line per clip, and the means."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path, help="folder with images and masks that no training used")
    parser.add_argument("--out", "-o", type=Path, required=True, help="folder for the clips")
    parser.add_argument("--objects", type=int, default=18)
    parser.add_argument("--first", type=int, default=100, help="number of the first object")
    arguments = parser.parse_args()
    arguments.out.mkdir(parents=True, exist_ok=True)
    segmenter = Segmenter.from_pretrained()
    if not find_spec("pymatting"):
        del METHODS["closed form"]
    rows: dict[str, list[list[tuple[float, float]]]] = {edge: [] for edge in EDGES}
    numbers = range(arguments.first, arguments.first + arguments.objects)
    for edge, clip, truths in write_clips(arguments.data, arguments.out, numbers):
        results = list(segmenter.stream(clip))
        overlap = min(region_similarity(r.mask, truth > 127) for r, truth in zip(results, truths, strict=True))
        if overlap < FOUND:
            print(clip.stem, f"left out, overlap {overlap:.2f}", flush=True)
            continue
        scores = measure(results[-2:], truths[-2:])
        rows[edge].append(list(scores.values()))
        print(clip.stem, edge, *(f"{name} {error:.3f}" for name, (error, _) in scores.items()), sep="  ", flush=True)
    for edge, values in rows.items():
        print(f"\n| {edge}, {len(values)} clips | error of alpha | dtSSD |\n|---|---|---|")
        for name, (error, change) in zip(METHODS, np.mean(values, axis=0), strict=True):
            print(f"| {name} | {error:.3f} | {change:.3f} |")


if __name__ == "__main__":
    main()
