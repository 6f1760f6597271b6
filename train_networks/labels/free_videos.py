"""Clips of SA-V (Ravi et al., 2024) that show a whole person or pet. The videos and their masks are CC BY 4.0."""

from pathlib import Path

import numpy as np

from train_networks.labels.clip_records import read_frames
from train_networks.labels.free_files import Credit
from train_networks.labels.photographs import UNKNOWN, Instance, Photograph
from train_networks.labels.sources import clip_file, split_name

REPOSITORY = "cvlab-kaist/VideoMaMa"
"""It has copies of them. The alpha mattes beside them forbid commercial use, and are not read."""


def mask_video(credit: Credit) -> str | None:
    """OWNER/REPOSITORY/PATH of the masks of a video. None if the masks of this file are model-labelled."""
    return credit.name.replace("_rgb.", "_mask.") if credit.repository == REPOSITORY else None


def read_masked_frame(data: Path, credit: Credit, masks: str, number: int) -> Photograph:
    """A frame of a video with its :func:`mask_video`, in the folder *data*. Its subject is the only thing."""
    files = (clip_file(data, *split_name(name)) for name in (credit.name, masks))
    rgb, mask = (read_frames(file, credit.indices)[number] for file in files)
    return Photograph(rgb, (mask[..., 0] > 127).view(np.uint8), {1: Instance(UNKNOWN, prominent=1, is_exact=True)})
