"""Clips of SA-V (Ravi et al., 2024) that show a whole person or pet. The videos and their masks are CC BY 4.0."""

from pathlib import Path

import numpy as np

from train_networks.labels.clip_records import clip_file, read_frames
from train_networks.labels.photographs import UNKNOWN, Instance, Photograph

VIDEO_NAMES = Path(__file__).with_name("free_videos.txt")

REPOSITORY = "cvlab-kaist/VideoMaMa"
"""Its branch ``gh-pages`` has copies of them. The alpha mattes beside them forbid commercial use, and are not read."""

FRAMES = 12
"""Of a clip. SA-V has six masks a second."""


def read_video_names() -> list[str]:
    """The lines of :data:`VIDEO_NAMES`."""
    return VIDEO_NAMES.read_text(encoding="utf-8").split()


def read_video_frame(data: Path, name: str, number: int) -> Photograph:
    """A frame of the clip with this *name*, in the folder *data*. Its subject is the only thing."""
    files = (clip_file(data, REPOSITORY, f"mav_sav/{name}_{part}.mp4") for part in ("rgb", "mask"))
    rgb, mask = (read_frames(file, 0, FRAMES)[number] for file in files)
    return Photograph(rgb, (mask[..., 0] > 127).view(np.uint8), {1: Instance(UNKNOWN, prominent=1, is_exact=True)})
