"""Labels further things in training images with SAM 2.1, for ``refine.segments``.

    pip install ".[sam2]"
    python -m train_networks.label_segments DATA/DUTS_train -o DATA/DUTS_segments --count 2000

Each image gets a label image with up to eight segments, from 1: objects, their parts, and surfaces such as a table.
They are model-labelled. Existing files stay, so a second call continues the first one.
"""

from __future__ import annotations

import argparse
from pathlib import Path

import cv2
import numpy as np
import torch
from numpy.typing import NDArray
from transformers import Sam2Config, Sam2Model

from gsanet.data.layout import image_pairs
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.runtime.allocator import keep_freed_memory
from gsanet.runtime.precision import choose_precision
from gsanet.segment.networks.image_network import normalized_input
from gsanet.utils.masks import distance_to, iou_at_least, random_pixel
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb, write_ids
from gsanet.video.resize import resize

MODEL, SIDE = "facebook/sam2.1-hiera-tiny", 512

POINTS = 6
"""Clicks on the prominent object, and as many around it."""

MIN_SCORE, MIN_STABILITY = 0.7, 0.85
"""Of a segment: the IoU that SAM expects, and the IoU of its masks at the logits -1 and 1."""

MIN_AREA, MAX_AREA = 0.004, 0.5
"""Of a segment, relative to the image."""

MAX_SEGMENTS = 8


def main() -> None:
    """Write the label images."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("-o", "--out", type=Path, required=True)
    parser.add_argument("--count", type=int, default=2000, help="images, chosen at random")
    arguments = parser.parse_args()
    keep_freed_memory()
    write_segments(arguments.data, arguments.out, arguments.count)


def write_segments(data: Path, out: Path, count: int) -> None:
    """Write a label image into the folder *out* for *count* random images of *data*."""
    config = Sam2Config.from_pretrained(MODEL)
    config.prompt_encoder_config.image_size = SIDE
    config.vision_config.backbone_feature_sizes = [[SIDE // stride] * 2 for stride in (4, 8, 16)]
    dtype = getattr(torch, choose_precision("auto", torch.device("cpu")))
    model = Sam2Model.from_pretrained(MODEL, config=config, dtype=dtype).eval()
    pairs = image_pairs(data, check_sizes=False)
    out.mkdir(parents=True, exist_ok=True)
    for number in np.random.default_rng(0).permutation(len(pairs))[:count]:
        pair = pairs[number]
        file, mask = out / f"{pair.name}.png", read_mask_annotation(pair.gt)
        if not file.exists() and mask.any() and not mask.all():
            points = spread_points(np.random.default_rng(number), mask)
            write_ids(file, to_labels(segment_points(model, read_rgb(pair.rgb), points), mask))


def spread_points(rng: np.random.Generator, mask: Mask) -> list[tuple[int, int]]:
    """Rows and columns of points in the *mask* (H,W) and near it. They are far from each other and from its outline."""
    outside = distance_to(mask)
    near = ~mask & (outside < 0.3 * max(mask.shape))
    rows, columns = np.indices(mask.shape)
    points = []
    for region, depth in ((mask, distance_to(~mask)), (near, outside)):
        room = np.minimum(8 * depth, max(mask.shape) / 4) * region
        for _ in range(POINTS):
            points.append(random_pixel(rng, room >= 0.6 * room.max()))
            room = np.minimum(room, np.hypot(rows - points[-1][0], columns - points[-1][1]))
    return points


@torch.inference_mode()
def segment_points(model: Sam2Model, image: ImageArray, points: list[tuple[int, int]]) -> list[list[Mask]]:
    """The certain ones of SAM's three masks (H,W) for each point."""
    size = (image.shape[0], image.shape[1])
    output = model(
        pixel_values=torch.from_numpy(normalized_input(image, (SIDE, SIDE))).to(model.dtype),
        input_points=(SIDE * torch.tensor(points) / torch.tensor(size)).flip(-1)[None, :, None].to(model.dtype),
        input_labels=torch.ones(1, len(points), 1, dtype=torch.long),
    )
    logits = output.pred_masks[0].float()
    stability = (logits > 1).sum((2, 3)) / (logits > -1).sum((2, 3))
    is_certain = (output.iou_scores[0] >= MIN_SCORE) & (stability >= MIN_STABILITY)
    return [
        [resize(values.numpy(), size) > 0 for values in masks[certain]]
        for masks, certain in zip(logits, is_certain, strict=True)
    ]


def to_labels(candidates: list[list[Mask]], prominent: Mask) -> NDArray[np.uint16]:
    """Label image (H,W) of the largest mask of each point that lies inside the *prominent* object, or outside it."""
    segments: list[Mask] = []
    for masks in candidates:
        for mask in sorted(masks, key=np.count_nonzero, reverse=True):
            side = prominent if 2 * np.count_nonzero(mask & prominent) > np.count_nonzero(mask) else ~prominent
            segment = cv2.medianBlur(mask.view(np.uint8), 5).astype(bool) & side
            if iou_at_least(segment, mask, 0.85) and MIN_AREA <= segment.mean() <= MAX_AREA:
                if not any(iou_at_least(segment, other, 0.7) for other in (prominent, *segments)):
                    segments.append(segment)
                break
    labels = np.zeros(prominent.shape, np.uint16)
    for segment in sorted(segments, key=np.count_nonzero, reverse=True):
        if np.count_nonzero(labels[segment]) < 0.15 * np.count_nonzero(segment) and labels.max() < MAX_SEGMENTS:
            labels[segment] = labels.max() + 1
    return labels


if __name__ == "__main__":
    main()
