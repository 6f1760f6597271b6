"""Labels whole things in DUTS and DAVIS with DETR and SAM 2.1. The labels are model-labelled.

DETR finds and names the things. SAM draws their outlines, in images with a person or an animal. A single thing that
fits the mask of the data set gets this mask instead. The box of an unsure person or animal stays unlabelled.
"""

from collections.abc import Iterable
from pathlib import Path

import numpy as np
import torch
from transformers import Sam2Config, Sam2Model

from bundled_weights.things.labels import UNLABELLED, Labels
from gsanet.data.layout import FrameFiles
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.runtime.precision import choose_precision
from gsanet.segment.networks.detr import SAME_BOX, SURE, Detection, Detector, box_area, box_iou, inside_box, mask_box
from gsanet.segment.networks.image_network import normalized_input
from gsanet.segment.networks.things import Kind
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb
from gsanet.video.resize import resize
from gsanet.weights.packaged import DETR_REPOSITORY, SAM2_REPOSITORY

SAM_SIDE = 512

MIN_AREA = 0.004
"""Of a labelled box, relative to the image."""

MAX_THINGS = 10

SIMILAR_BOX = 0.65
"""Minimum IoU of a box with that of a mask of SAM."""


class Labeller:
    """DETR and SAM 2.1."""

    def __init__(self) -> None:
        self._dtype = getattr(torch, choose_precision("auto", torch.device("cpu")))
        options = {"dtype": self._dtype, "attn_implementation": "eager"}  # fused attention is slow in bfloat16
        self._detector = Detector(DETR_REPOSITORY, **options)
        config = Sam2Config.from_pretrained(SAM2_REPOSITORY)
        config.prompt_encoder_config.image_size = SAM_SIDE
        config.vision_config.backbone_feature_sizes = [[SAM_SIDE // stride] * 2 for stride in (4, 8, 16)]
        self._sam = Sam2Model.from_pretrained(SAM2_REPOSITORY, config=config, **options).eval()

    def __call__(self, image: ImageArray, prominent: Mask) -> Labels:
        """Labels of an *image* (H,W,3), with the mask (H,W) of its data set."""
        detections = self._detector(image)
        sure = [
            found for found in detections if found.score >= SURE and box_area(found.box) >= MIN_AREA * prominent.size
        ]
        sure = sorted(sure, key=lambda found: (found.kind == Kind.OTHER, -box_area(found.box)))[:MAX_THINGS]
        has_living = any(found.kind != Kind.OTHER for found in sure)
        masks: list[Mask | None] = [None] * len(sure)
        if len(sure) == 1 and box_iou(sure[0].box, mask_box(prominent)) >= SAME_BOX:
            masks = [prominent]
        elif has_living:
            masks = self._outline(image, sure, prominent)
        things = [(mask, found.kind) for found, mask in zip(sure, masks, strict=True) if mask is not None]
        outlined = [found for found, mask in zip(sure, masks, strict=True) if mask is not None]
        ids = np.zeros(prominent.shape, np.uint8)
        for found in detections:
            if found.kind != Kind.OTHER and not any(found is other for other in outlined):
                left, top, right, bottom = found.box.round().astype(int)
                ids[top:bottom, left:right] = UNLABELLED
        things.sort(key=lambda thing: -np.count_nonzero(thing[0]))  # small things lie on top
        for number, (mask, _) in enumerate(things, 1):
            ids[mask] = number
        return Labels(ids, np.array([kind for _, kind in things], np.uint8), prominent)

    @torch.inference_mode()
    def _outline(self, image: ImageArray, detections: list[Detection], prominent: Mask) -> list[Mask | None]:
        """SAM's mask (H,W) for each detection. None if no mask fits its box.

        For a box that fills the image, SAM may return the background. So a prominent thing gets a point, too.
        """
        height, width = prominent.shape
        scale = SAM_SIDE / torch.tensor([width, height])
        points = [_inner_point(found, detections, prominent) for found in detections]
        output = self._sam(
            pixel_values=self._input(image, (SAM_SIDE, SAM_SIDE)),
            input_boxes=torch.from_numpy(np.stack([found.box for found in detections]))[None] * scale.repeat(2),
            input_points=(torch.tensor([point or (0, 0) for point in points]) * scale)[None, :, None],
            input_labels=torch.tensor([1 if point else -1 for point in points])[None, :, None],
        )
        outlines: list[Mask | None] = []
        for found, logits, scores in zip(detections, output.pred_masks[0], output.iou_scores[0], strict=True):
            masks = [resize(values.float().numpy(), (height, width)) > 0 for values in logits]
            fits = np.array([box_iou(found.box, mask_box(mask)) for mask in masks])
            areas = np.array([np.count_nonzero(mask) for mask in masks])
            wholeness = 0.5 * areas / max(1, areas.max())
            best = int(np.argmax(fits + scores.float().numpy() + wholeness))
            outlines.append(masks[best] if fits[best] >= SIMILAR_BOX else None)
        return outlines

    def _input(self, image: ImageArray, size: tuple[int, int]) -> torch.Tensor:
        return torch.from_numpy(normalized_input(image, size)).to(self._dtype, memory_format=torch.channels_last)


def _inner_point(found: Detection, detections: list[Detection], prominent: Mask) -> tuple[int, int] | None:
    """Column and row of a prominent pixel that lies deep in the box of this thing, and in no other box."""
    own = np.zeros_like(prominent)
    inside_box(found.box, own)[:] = inside_box(found.box, prominent)
    for other in detections:
        if other is not found:
            inside_box(other.box, own)[:] = False
    if np.count_nonzero(own) < 0.25 * box_area(found.box):
        return None
    row, column = np.unravel_index(distance_to(np.pad(~own, 1, constant_values=True))[1:-1, 1:-1].argmax(), own.shape)
    return int(column), int(row)


def write_labels(images: Iterable[FrameFiles], folder: Path) -> None:
    """Writes one file of labels for each image that has none."""
    labeller = Labeller()
    for files in images:
        file = folder / f"{files.rgb.stem}.npz"
        if not file.exists() and files.gt is not None:
            labeller(read_rgb(files.rgb), read_mask_annotation(files.gt)).save(file)
