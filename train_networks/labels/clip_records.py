"""Model-labelled masks of real clips: one line of JSON for each clip."""

import json
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

import numpy as np

from gsanet import open_clip
from gsanet.utils.types import ImageArray
from gsanet.video.resize import limit_size
from train_networks.labels.photographs import UNKNOWN, Instance, Photograph
from train_networks.labels.records import COMMITTED, decode_mask, read_lines
from train_networks.labels.sources import clip_file

COMMITTED_CLIPS = COMMITTED.with_name("clips.jsonl.xz")

_SIDE = 640
"""Long side of the frames and their masks, at most."""


class ClipRecord(NamedTuple):
    """The subject of a clip in some of its frames."""

    repository: str
    """On GitHub."""
    path: str
    start: int
    """Index of the first labelled frame."""
    masks: list[str]
    """In COCO's RLE."""
    step: int = 1
    """From the index of one labelled frame to the next."""

    @property
    def name(self) -> str:
        """OWNER/REPOSITORY/PATH."""
        return f"{self.repository}/{self.path}"

    def to_json(self) -> str:
        """One line, without its end."""
        return json.dumps(self._asdict())

    def frame(self, data: Path, number: int) -> Photograph:
        """The labelled frame with this *number*. Its subject is the only thing."""
        indices = range(self.start, self.start + self.step * len(self.masks), self.step)
        rgb = read_frames(clip_file(data, self.repository, self.path), indices)[number]
        ids = decode_mask(self.masks[number], (rgb.shape[0], rgb.shape[1])).view(np.uint8)
        return Photograph(rgb, ids, {1: Instance(UNKNOWN, prominent=1)})


def read_clips(file: Path = COMMITTED_CLIPS) -> list[ClipRecord]:
    """All labelled clips."""
    return [ClipRecord(**json.loads(line)) for line in read_lines(file)]


@lru_cache(maxsize=256)  # decoding takes longer than the rest of a sample, and a clip needs 6 MB
def read_frames(file: Path, indices: range) -> list[ImageArray]:
    """Some frames of a clip, with the size of their labels."""
    return [limit_size(frame.image, _SIDE) for frame in open_clip(file).frames_at(indices)]
