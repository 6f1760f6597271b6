"""Applies stored masks to the same footage in another size, such as the master of a small copy."""

import math
import os
from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass, field, replace
from itertools import tee
from pathlib import Path

import cv2
import numpy as np

from gsanet.results.render.two_passes import Results
from gsanet.results.store.stored_results import OtherClipError, StoredResults, open_part
from gsanet.segment.label_images import nearest_label
from gsanet.segment.result import result_from_masks
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip, Frame
from gsanet.video.color.yuv import resized_rgb
from gsanet.video.inputs.clip_spec import parse_clip

_SAMPLES, _THUMBNAIL = 5, (48, 48)
"""Number and size of the compared frames."""

_MIN_CORRELATION = 0.9
"""Of the gray values of the same footage. Another color grade keeps it high."""

_ASPECT_TOLERANCE = 0.01
"""Encoders round the sides to even numbers."""


@dataclass(frozen=True)
class ResizedResults(StoredResults):
    """Results whose :attr:`clip` has another size than their masks. They serve single files."""

    original: StoredResults = field(kw_only=True)

    def read(self, frames: Iterable[Frame]) -> Results:
        """As :meth:`StoredResults.read`. The clip of the *original* is not decoded."""
        frames, same_frames = tee(frames)
        blank = np.zeros((self.original.clip.height, self.original.clip.width, 3), np.uint8)
        names = {index: name for index, (name, _) in self.original.mask_files.items()}
        stand_ins = (Frame(own.index, own.time, names.get(own.index, own.name), blank) for own in same_frames)
        with closing(self.original.read(stand_ins)) as results:
            for stored, frame in zip(results, frames, strict=True):
                nearest = None if stored.ids is None else nearest_label(stored.ids)
                result = result_from_masks(frame, stored.low_res_probability, nearest, stored.threshold)
                yield result.copy_with(shot=stored.shot, from_user=stored.from_user, **self.cutout_fields)


def open_at_any_size(
    folder: Path, clip: str | os.PathLike[str] | None, matting: str | os.PathLike[str] | None, device: str
) -> StoredResults:
    """As :meth:`StoredResults.open`. The *clip* may also be another file of the same footage.

    Raises:
        GsanetError: it shows other footage, or the first clip is missing, so that they cannot be compared.
    """
    try:
        return StoredResults.open(folder, clip, matting, device)
    except OtherClipError as error:
        assert clip is not None
        try:
            original = StoredResults.open(folder, None, matting, device)
        except GsanetError:
            raise error from None
        source = replace(parse_clip(clip), keep_location=original.source.keep_location)
        other = open_part(source, original.summary)
        if difference := _difference(original.clip, other):
            raise GsanetError(f"{clip} is not the clip of {folder}: {difference}") from None
    return ResizedResults(
        folder,
        original.state,
        original.summary,
        source,
        other,
        original.named_matting,
        original.devices,
        original=original,
    )


def _difference(first: Clip, other: Clip) -> str | None:
    """Why the *other* clip is not the footage of the *first* one."""
    if other.length != first.length:
        return f"it has {other.length} frames instead of {first.length}"
    ratios = [float(own.pixel_aspect) * own.width / own.height for own in (first, other)]
    if not math.isclose(*ratios, rel_tol=_ASPECT_TOLERANCE):
        return f"{other.width}x{other.height} is another aspect ratio than {first.width}x{first.height}"
    indices = np.unique(np.linspace(0, (first.length or 1) - 1, _SAMPLES).round().astype(int)).tolist()
    score = cv2.matchTemplate(_thumbnails(first, indices), _thumbnails(other, indices), cv2.TM_CCOEFF_NORMED).item()
    return None if score >= _MIN_CORRELATION else "its frames show something else"


def _thumbnails(clip: Clip, indices: list[int]) -> ImageArray:
    """Some small gray frames, below each other."""
    images = [resized_rgb(frame.pixels, _THUMBNAIL) for frame in clip.frames_at(indices)]
    return np.asarray(cv2.cvtColor(np.vstack(images), cv2.COLOR_RGB2GRAY), np.uint8)
