"""Counts the loose pieces that flash beside a subject, before and after the engine removes flicker.

    python -m benchmarks.quality.flashes CLIP... --out runs/flashes

The count needs no labels, and does not use the engine's flow. ``--out`` gets sheets of all removed pieces, all filled
holes and all remaining flashes. Only a look at them tells a scrap from a foot.
"""

import argparse
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from unittest.mock import patch

import cv2
import numpy as np
from PIL import Image, ImageDraw

from gsanet import FrameResult, Segmenter, open_clip
from gsanet.segment.engine.flicker import remove_flicker
from gsanet.segment.motion.frames import FinishedFrame
from gsanet.utils.masks import dilated, large_components
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize_mask

TILE, COLUMNS = 110, 16

SMALL = 0.1
"""Maximum area of a loose piece, relative to the largest one."""

LASTING = 10
"""Frames from which a piece is no flash."""

STEP = 0.01
"""Distance that a piece may move from frame to frame, relative to the long side."""


def find_flashes(masks: Sequence[Mask]) -> Iterator[tuple[int, Mask]]:
    """Each flashing piece in each of the *masks* (H,W), with the number of its frame. A fast ball counts, too."""
    for number, mask in enumerate(masks):
        pieces = large_components(mask, 0)
        for piece in pieces[1:]:
            if piece.sum() < SMALL * pieces[0].sum():
                sides = masks[:number][::-1], masks[number + 1 :]
                if 1 + sum(_duration(piece, side[:LASTING]) for side in sides) < LASTING:
                    yield number, piece


def _duration(piece: Mask, masks: Sequence[Mask]) -> int:
    """Number of the next *masks* that have half of the area of a *piece* near its last place."""
    area = np.count_nonzero(piece)
    for number, mask in enumerate(masks):
        piece = resize_mask(mask, piece.shape) & dilated(piece, round(STEP * max(piece.shape)))
        if np.count_nonzero(piece) < area / 2:
            return number
    return len(masks)


def segment(segmenter: Segmenter, file: Path, seconds: float) -> tuple[list[Mask], list[Mask], list[FrameResult]]:
    """The masks of a clip before and after that stage, and its results, from one run. Repeated frames are left out."""
    before: dict[int, Mask] = {}
    after: dict[int, Mask] = {}

    def record(frames: Iterable[FinishedFrame], masks: dict[int, Mask]) -> Iterator[FinishedFrame]:
        for frame in frames:
            masks[frame.info.index] = frame.probability > segmenter.options.threshold
            yield frame

    def recorded_vote(frames: Iterable[FinishedFrame], radius: int, threshold: float) -> Iterator[FinishedFrame]:
        return record(remove_flicker(record(frames, before), radius, threshold), after)

    with patch("gsanet.segment.engine.tracking_pipeline.remove_flicker", recorded_vote):
        results = [own for own in segmenter.stream(open_clip(file, end=seconds)) if own.index in before]
    return [before[own.index] for own in results], [after[own.index] for own in results], results


def draw_tile(file: Path, result: FrameResult, piece: Mask) -> Image.Image:
    """The surroundings of a *piece* (h,w), with its outline. The background is pale."""
    image = cv2.resize(np.where(result.mask[..., None], result.image, 100 + result.image // 2), piece.shape[::-1])
    image[dilated(piece, 2) & ~piece] = (255, 0, 0)
    left, top, width, height = cv2.boundingRect(piece.view(np.uint8))
    x, y, reach = left + width // 2, top + height // 2, max(width, height, max(piece.shape) // 8)
    tile = Image.fromarray(image).crop((x - reach, y - reach, x + reach, y + reach)).resize((TILE - 2, TILE - 2))
    ImageDraw.Draw(tile).text((2, 0), f"{file.stem[:8]} {result.index}", "yellow", stroke_width=1, stroke_fill="black")
    return tile


def save_sheet(tiles: Sequence[Image.Image], file: Path) -> None:
    """Writes the *tiles* as one image."""
    sheet = Image.new("RGB", (COLUMNS * TILE, -(-len(tiles) // COLUMNS) * TILE))
    for number, tile in enumerate(tiles):
        sheet.paste(tile, (number % COLUMNS * TILE, number // COLUMNS * TILE))
    sheet.save(file)


def main() -> None:
    """Prints a row for each clip, and their sums."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--out", type=Path, required=True)
    arguments = parser.parse_args()
    arguments.out.mkdir(parents=True, exist_ok=True)
    segmenter, sheets, counts = Segmenter.from_pretrained(runtime="onnx", backdrop="none"), defaultdict(list), []
    print("| clip | flashing pieces before | after |\n|---|---|---|")
    for file in arguments.clips:
        before, after, results = segment(segmenter, file, arguments.seconds)
        for old, new, result in zip(before, after, results, strict=True):
            for name, change in (("removed", old & ~new), ("filled", new & ~old)):
                sheets[name] += [draw_tile(file, result, piece) for piece in large_components(change, 0)]
        remaining = [draw_tile(file, results[number], piece) for number, piece in find_flashes(after)]
        sheets["remaining"] += remaining
        counts.append((sum(1 for _ in find_flashes(before)), len(remaining)))
        print("| {} | {} | {} |".format(file.stem, *counts[-1]), flush=True)
    print("| **pieces** | {} | {} |".format(*np.sum(counts, axis=0)))
    print("| **clips with one** | {} | {} |".format(*np.count_nonzero(counts, axis=0)))
    for name, tiles in sheets.items():
        if tiles:
            save_sheet(tiles, arguments.out / f"{name}.png")


if __name__ == "__main__":
    main()
