"""Labels a few consecutive frames of real clips, for the propagation network.

    python -m train_networks.labels.clips DATA CLIPS.tsv

The table has the columns `repository` and `path`. The clone of each repository is in DATA/real_clips.
The masks are model-labelled by the engine, with its large networks on every frame. They join the committed ones.
"""

import argparse
import csv
from collections.abc import Sequence
from itertools import islice
from pathlib import Path

import numpy as np
from numpy.lib.stride_tricks import sliding_window_view

from gsanet import Segmenter, open_clip
from gsanet.flow.warping import photometric_similarity, warp
from gsanet.segment.propagation.inputs import crop_flow
from gsanet.utils.masks import object_mask, wide_parts
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask
from gsanet.video.resize import limit_size
from train_networks.labels.clip_records import COMMITTED_CLIPS, ClipRecord, read_clips, read_frames
from train_networks.labels.records import encode_mask, write_records
from train_networks.labels.sources import clip_file

FRAMES = 9
"""Of a labelled part: a training sample, and a later key frame."""

_SEARCHED_FRAMES = 50
"""The labelled part lies in this many frames at the start of a clip."""

_MIN_CHANGE, _CUT = 0.15, 3
"""Mean change of color from frame to frame, of 255, in a clip that moves. At a cut, it is this many times the usual."""

_AREAS = (0.01, 0.8)
"""Range of a subject's share of the frame."""

_PART_WIDTH, _MAX_FLICKER = 0.015, 0.01
"""Minimum width of a flickering part relative to the frame, and the largest share of a mask in such parts."""


def liveliest_start(file: Path) -> int | None:
    """Index at which the part with the most steady motion begins. None if no part moves without a cut."""
    small = np.stack([limit_size(frame.image, 64) for frame in islice(open_clip(file), _SEARCHED_FRAMES)]).astype(int)
    if len(small) < FRAMES:
        return None
    changes = sliding_window_view(np.abs(np.diff(small, axis=0)).mean((1, 2, 3)), FRAMES - 1)
    usual = np.median(changes, axis=1)
    motion = usual * (changes.max(1) < _CUT * usual)
    return int(motion.argmax()) if motion.max() >= _MIN_CHANGE else None


def is_steady(images: Sequence[ImageArray], masks: Sequence[Mask]) -> bool:
    """Whether all *masks* have a subject, and none has or lacks a wide part unlike both of its neighbors.

    Only pixels that the flow explains count. Otherwise, each fast limb would be a flicker.
    """
    if not all(_AREAS[0] < mask.mean() < _AREAS[1] for mask in masks):
        return False
    for index in range(1, len(masks) - 1):
        flicker = np.ones_like(masks[index])
        for other in (index - 1, index + 1):
            flow = crop_flow(images[index], images[other])
            flicker &= object_mask(photometric_similarity(images[index], images[other], flow))
            flicker &= object_mask(warp(masks[other].astype(np.float32), flow)) != masks[index]
        if wide_parts(flicker, _PART_WIDTH).sum() > _MAX_FLICKER * masks[index].sum():
            return False
    return True


def label_clip(teacher: Segmenter, data: Path, repository: str, path: str) -> ClipRecord | None:
    """The labels of a clip. None if it rests, or if the masks of the *teacher* are not steady."""
    file = clip_file(data, repository, path)
    if (start := liveliest_start(file)) is None:
        return None
    images = read_frames(file, range(start, start + FRAMES))
    masks = [*teacher.segment(images, keyframes=False)]
    return ClipRecord(repository, path, start, [*map(encode_mask, masks)]) if is_steady(images, masks) else None


def main() -> None:
    """Labels the clips of the table that have no labels yet."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("table", type=Path)
    parser.add_argument("-o", "--out", type=Path, default=COMMITTED_CLIPS)
    arguments = parser.parse_args()
    records = {record[:2]: record for record in read_clips(arguments.out)} if arguments.out.exists() else {}
    teacher = Segmenter.from_pretrained("lite", runtime="onnx", device="cpu")
    for row in csv.DictReader(arguments.table.read_text(encoding="utf-8").splitlines(), delimiter="\t"):
        if (name := (row["repository"], row["path"])) in records:
            continue
        if record := label_clip(teacher, arguments.data, *name):
            records[name] = record
            write_records(arguments.out, records.values())
        print(f"{row['path']}: {'labelled' if record else 'left out'}", flush=True)


if __name__ == "__main__":
    main()
