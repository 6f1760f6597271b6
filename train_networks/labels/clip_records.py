"""Model-labelled masks of real clips: one line of JSON for each clip. docs/licenses.md credits the clips."""

import json
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

import numpy as np

from gsanet import open_clip
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.resize import limit_size
from train_networks.labels.photographs import UNKNOWN, Instance, Photograph
from train_networks.labels.records import COMMITTED, decode_mask, read_lines

COMMITTED_CLIPS = COMMITTED.with_name("clips.jsonl.xz")

_SIDE = 640
"""Long side of the frames and their masks, at most."""


class ClipRecord(NamedTuple):
    """The subject of a clip in consecutive frames."""

    repository: str
    """On GitHub."""
    path: str
    start: int
    """Index of the first labelled frame."""
    masks: list[str]
    """In COCO's RLE."""

    def to_json(self) -> str:
        """One line, without its end."""
        return json.dumps(self._asdict())

    def frame(self, data: Path, number: int) -> Photograph:
        """The labelled frame with this *number*. Its subject is the only thing."""
        rgb = read_frames(clip_file(data, self.repository, self.path), self.start, len(self.masks))[number]
        ids = decode_mask(self.masks[number], (rgb.shape[0], rgb.shape[1])).view(np.uint8)
        return Photograph(rgb, ids, {1: Instance(UNKNOWN, prominent=1)})


def read_clips(file: Path = COMMITTED_CLIPS) -> list[ClipRecord]:
    """All labelled clips."""
    return [ClipRecord(**json.loads(line)) for line in read_lines(file)]


def clip_file(data: Path, repository: str, path: str) -> Path:
    """The file of a clip in the clone of its *repository*. Raises a GsanetError if *data* lacks it."""
    if not (file := data / "real_clips" / repository.partition("/")[2] / path).is_file():
        raise GsanetError(f"there is no {file}: clone {repository} from GitHub into {data / 'real_clips'}")
    return file


@lru_cache(maxsize=256)  # decoding takes longer than the rest of a sample, and a clip needs 6 MB
def read_frames(file: Path, start: int, count: int) -> list[ImageArray]:
    """Consecutive frames of a clip, with the size of their labels."""
    return [limit_size(frame.image, _SIDE) for frame in open_clip(file).frames_at(range(start, start + count))]
