"""Distinguishes photographs from frames of a clip by image sizes, file numbers, capture times and content."""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from itertools import pairwise
from pathlib import Path
from statistics import median
from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import ExifTags, Image

from gsanet.utils.errors import GsanetError
from gsanet.video.images.display import orientation_of_image
from gsanet.video.images.io import FILM_SUFFIXES, open_image
from gsanet.video.inputs.name_patterns import CAMERA, FRAME

_MIN_SIMILARITY = 0.5
"""Minimum correlation of neighboring frames. On DAVIS-2016, every fifth frame of a clip reaches 0.55. Photographs
of DUTS, also cut out on white, stay below 0.45."""

_PLAIN = 16
"""Maximum difference from the background, of 255."""


def why_photographs(files: Sequence[Path]) -> str | None:
    """Reason why images are photographs and not frames of a clip; None if they may be frames.

    Burst shots and time-lapses count as clips. The files must be in the order of their numbers.
    """
    if files[0].suffix.lower() in FILM_SUFFIXES:
        return None
    if len({file.stem for file in files}) < len(files):
        return "in several formats"
    headers = [(file, _read_header(file)) for file in files[:64]]
    sizes = [size for _, (size, _) in headers if size]
    if 4 * max(map(sizes.count, sizes), default=0) < 3 * len(sizes):  # a frame may have been edited
        return "of different sizes"
    times = sorted((time, int(re.findall(r"\d+", f"0{file.stem}")[-1][-4:])) for file, (_, time) in headers if time)
    if len(times) > 1:
        # A deleted image leaves a longer interval. After 9999, the numbers of a camera restart.
        intervals = [(b - a).total_seconds() / max(1, n - m) for (a, m), (b, n) in pairwise(times)]
        is_burst = max(intervals) < 2  # most cameras store whole seconds
        return None if is_burst or _is_regular(intervals) else "taken seconds or more apart"
    if _has_gaps(files):
        return "with gaps in a camera's numbers"
    name = FRAME.search(files[0].stem)
    is_clip = (name and len(name[1]) > 3) or are_similar(files)  # "1.jpg" may be a photograph
    return None if is_clip else "that show different scenes"


def may_be_photograph(file: Path) -> bool:
    """Whether an image has a capture time, a name from a camera or only a number, or cannot be read."""
    size, time = _read_header(file)
    return size is None or time is not None or any(name.search(file.stem) for name in (CAMERA, FRAME))


def are_similar(files: Sequence[Path]) -> bool:
    """Whether neighboring images are alike: by the median correlation of up to four pairs, without the plain background
    of products and scans."""
    correlations = []
    for i in range(0, len(files) - 1, len(files) // 3 or 1):
        try:
            images = np.stack([_thumbnail(file) for file in files[i : i + 2]])
        except GsanetError:  # unreadable, or gray with 16 bits, which photographs do not have
            return True
        border = np.concatenate([images[:, [0, -1]], images[:, :, [0, -1]].swapaxes(1, 2)], axis=1)
        background = np.median(border.reshape(-1, 3), axis=0)
        shown = (np.abs(images - background).max(axis=-1) > _PLAIN).any(axis=0)
        if shown.sum() > 3:
            first, second = (image[shown] - image[shown].mean(axis=0) for image in images)
            correlations.append((first * second).sum() / np.sqrt((first**2).sum() * (second**2).sum() + 1))
    return float(median(correlations or [1.0])) > _MIN_SIMILARITY


def _thumbnail(file: Path) -> NDArray[np.float32]:
    with open_image(file) as image:
        image.draft("RGB", (64, 64))  # decodes a JPEG file at low resolution
        return np.asarray(image.convert("RGB").resize((8, 8), Image.Resampling.BOX), np.float32)


def _has_gaps(files: Sequence[Path]) -> bool:
    """Whether a camera named the files, and their numbers rise by unequal steps."""
    names = [CAMERA.search(file.stem) for file in files]
    numbers = [int(name[1]) for name in names if name]
    steps = {(b - a) % 9999 for a, b in pairwise(numbers)}
    return len(numbers) == len(files) and (len(steps) > 1 or (len(files) == 2 and steps != {1}))


def _is_regular(intervals: Sequence[float]) -> bool:
    """Whether intervals are equal to within a second or 10 %, as in a time-lapse, with few pauses. Fewer than ten
    images can have equal intervals by chance."""
    middle = median(intervals)
    regular = sum(abs(interval - middle) <= max(1, middle / 10) for interval in intervals)
    return regular >= max(9, 0.92 * len(intervals))


def _read_header(file: Path) -> tuple[tuple[int, int] | None, datetime | None]:
    """Displayed (height, width) and capture time of an image file. Both are None if it cannot be read."""
    try:
        with open_image(file) as image:
            size = image.height, image.width
            time: datetime | None = None
            with suppress(SyntaxError, OSError):  # damaged EXIF
                size = orientation_of_image(image).size(*size)
                time = _capture_time(image.getexif().get_ifd(ExifTags.IFD.Exif))
            return size, time
    except GsanetError:
        return None, None


def _capture_time(tags: Mapping[int, Any]) -> datetime | None:
    fraction = str(tags.get(ExifTags.Base.SubsecTimeOriginal, "")).strip("\0 ")
    try:
        time = datetime.strptime(str(tags.get(ExifTags.Base.DateTimeOriginal)).strip("\0 "), "%Y:%m:%d %H:%M:%S")
    except ValueError:
        return None
    return time + timedelta(seconds=float(f"0.{fraction}") if fraction.isdecimal() else 0)
