"""Applies stored masks to the same footage in another size, such as the master of a small copy."""

import math
import os
from collections.abc import Iterable, Iterator
from contextlib import closing
from dataclasses import dataclass, field, replace
from fractions import Fraction
from itertools import tee
from pathlib import Path

import cv2
import numpy as np

from gsanet.results.render.two_passes import Results
from gsanet.results.store.folder_state import read_state
from gsanet.results.store.stored_masks import find_masks
from gsanet.results.store.stored_results import OtherClipError, StoredResults, find_clip, open_part
from gsanet.results.store.summary import Summary, clip_fields, read_summary
from gsanet.runtime.devices import choose_devices
from gsanet.segment.label_images import nearest_label
from gsanet.segment.networks.choose import find_named_matting
from gsanet.segment.result import result_from_masks
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip, Frame
from gsanet.video.color.yuv import resized_rgb
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import source_fingerprint
from gsanet.video.inputs.frame_names import in_frame_order

_SAMPLES, _THUMBNAIL = 5, (48, 48)
"""Number and size of the compared frames."""

_MIN_CORRELATION = 0.9
"""Of the gray values of the same footage. Another color grade keeps it high."""

_ASPECT_TOLERANCE = 0.01
"""Encoders round the sides to even numbers."""


@dataclass(frozen=True)
class ResizedResults(StoredResults):
    """Results whose :attr:`clip` has another size than their masks. Their :attr:`summary` describes that clip."""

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


class _LostClip(Clip):
    """Stands for the clip of the results in a *folder* that is gone. It has only the names of its frames."""

    def __init__(self, folder: Path, summary: Summary) -> None:
        super().__init__(summary.clip, None, summary.width, summary.height, Fraction(summary.fps))
        self.files = {name: name for name in in_frame_order(find_masks(folder))}

    @property
    def length(self) -> int:
        return len(self.files)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        return iter(())


def open_at_any_size(
    folder: Path, clip: str | os.PathLike[str] | None, matting: str | os.PathLike[str] | None, device: str
) -> StoredResults:
    """As :meth:`StoredResults.open`. The *clip* may also be another file of the same footage.

    Raises:
        GsanetError: it shows other footage.
    """
    try:
        return StoredResults.open(folder, clip, matting, device)
    except OtherClipError:
        state, summary = read_state(folder), read_summary(folder)
        assert clip is not None and summary is not None
        source = replace(parse_clip(clip), keep_location=(summary.clip_options or {}).get("keep_location", False))
        other, first = open_part(source, summary), _first_clip(folder, summary)
        if isinstance(first, _LostClip) and (other.width, other.height) == (first.width, first.height):
            raise  # most likely another clip
    if difference := _difference(first, other):
        raise GsanetError(f"{clip} is not the clip of {folder}: {difference}")
    named, devices = find_named_matting(matting, summary.free_weights), choose_devices(device)
    original = StoredResults(folder, state, summary, source, first, named, devices)
    return ResizedResults(folder, state, _summary_of(original, other), source, other, named, devices, original=original)


def _first_clip(folder: Path, summary: Summary) -> Clip:
    try:
        return open_part(find_clip(summary, folder, None), summary)
    except GsanetError:
        return _LostClip(folder, summary)


def _summary_of(original: StoredResults, other: Clip) -> Summary:
    """The summary of the *other* clip. Its statistics are still those of the *original*."""

    def renamed(names: list[str]) -> list[str]:
        indices = sorted(index for index in map(original.clip.index_of, names) if index is not None)
        return [frame.name for frame in other.frames_at(indices)]

    return original.summary.replace(
        **clip_fields(original.source, other),
        source_facts=source_fingerprint(original.source),
        corrected=renamed(original.summary.corrected),
        clicked=renamed(original.summary.clicked),
        mends={},
        mask_hashes=None,
    )


def _difference(first: Clip, other: Clip) -> str | None:
    """Why the *other* clip is not the footage of the *first* one. It gets a warning if they cannot be compared."""
    if other.length != first.length:
        return f"it has {other.length} frames instead of {first.length}"
    ratios = [float(own.pixel_aspect) * own.width / own.height for own in (first, other)]
    if not math.isclose(*ratios, rel_tol=_ASPECT_TOLERANCE):
        return f"{other.width}x{other.height} is another aspect ratio than {first.width}x{first.height}"
    if isinstance(first, _LostClip):
        other.add_warning(f"the segmented clip {first.name} is gone, so check that this is the same footage")
        return None
    indices = np.unique(np.linspace(0, (first.length or 1) - 1, _SAMPLES).round().astype(int)).tolist()
    score = cv2.matchTemplate(_thumbnails(first, indices), _thumbnails(other, indices), cv2.TM_CCOEFF_NORMED).item()
    return None if score >= _MIN_CORRELATION else "its frames show something else"


def _thumbnails(clip: Clip, indices: list[int]) -> ImageArray:
    """Some small gray frames, below each other."""
    images = [resized_rgb(frame.pixels, _THUMBNAIL) for frame in clip.frames_at(indices)]
    return np.asarray(cv2.cvtColor(np.vstack(images), cv2.COLOR_RGB2GRAY), np.uint8)
