"""Draws some of the frames that a correction has changed, before and after, with the coordinates for the next click."""

from contextlib import suppress
from itertools import batched, count
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from gsanet.segment.result import FrameResult
from gsanet.utils.files import atomic_write
from gsanet.utils.paths import unused_path
from gsanet.video.resize import limit_size, resize_mask

_FRAMES, _COLUMNS = 8, 2
"""Frames on a sheet, and in each of its rows."""

_SIDE = 448
"""Long side of each image."""

_LEFT, _TOP = 44, 40
"""Room for the coordinates and the caption."""

_DIMMED = (255, 0, 255), 0.55
"""Color and opacity of the veil over the background. A missing part shows through it."""

_COMMENT = b"gsanet: the frames of a correction"
"""Tells an earlier sheet from a file of the user."""


class ChangeSheet:
    """Keeps small images of a few changed frames, evenly spaced."""

    def __init__(self) -> None:
        self._pairs: list[Image.Image] = []
        self._count, self._step = 0, 1

    def add(self, before: FrameResult, after: FrameResult) -> None:
        """Takes the two results of the next changed frame."""
        if self._count % self._step == 0:
            self._pairs.append(_join([[_draw(before, "before"), _draw(after, "after")]]))
            if len(self._pairs) > 2 * _FRAMES:
                self._pairs, self._step = self._pairs[::2], 2 * self._step
        self._count += 1

    def save(self, file: Path) -> Path:
        """Writes the sheet as JPEG, and returns its path. Beside another file of this name, it gets a new one."""
        if not _is_sheet(file):
            file = unused_path(file)
        chosen = np.linspace(0, len(self._pairs) - 1, min(_FRAMES, len(self._pairs))).round().astype(int)
        sheet = _join([*map(list, batched((self._pairs[number] for number in chosen), _COLUMNS, strict=False))])
        with atomic_write(file) as temporary:
            sheet.save(temporary, "JPEG", quality=90, subsampling=0, comment=_COMMENT)
        return file


def _is_sheet(file: Path) -> bool:
    with suppress(OSError), Image.open(file) as image:
        return image.info.get("comment") == _COMMENT
    return False


def _draw(result: FrameResult, caption: str) -> Image.Image:
    """A frame whose background is dimmed, with its name, its time and coordinates."""
    rgb, (color, opacity) = limit_size(result.copy_with().image, _SIDE), _DIMMED  # reading an image drops its planes
    is_kept = resize_mask(result.mask, rgb.shape[:2])[..., None]
    rgb = np.where(is_kept, rgb, (1 - opacity) * rgb + opacity * np.array(color)).astype(np.uint8)
    tile = Image.new("RGB", (_LEFT + rgb.shape[1] + _LEFT // 2, _TOP + rgb.shape[0] + _TOP // 4), "white")
    tile.paste(Image.fromarray(rgb), (_LEFT, _TOP))
    draw, font = ImageDraw.Draw(tile), ImageFont.load_default(13)
    draw.text((_LEFT, 3), f"{caption}: {result.name} @{round(result.time, 3):g}", "black", font)
    height, width = result.mask.shape
    scale, step = rgb.shape[1] / width, _tick_distance(max(height, width))
    for x in range(0, width, step):
        draw.line([(_LEFT + scale * x, _TOP - 5), (_LEFT + scale * x, _TOP + 3)], "black")
        draw.text((_LEFT + scale * x, _TOP - 6), str(x), "black", font, "ms")
    for y in range(0, height, step):
        draw.line([(_LEFT - 5, _TOP + scale * y), (_LEFT + 3, _TOP + scale * y)], "black")
        draw.text((_LEFT - 7, _TOP + scale * y), str(y), "black", font, "rm")
    return tile


def _tick_distance(length: int) -> int:
    """The smallest of 1, 2, 5, 10 and so on that gives ten ticks or fewer."""
    return next(step for power in count() for digit in (1, 2, 5) if 10 * (step := digit * 10**power) >= length)


def _join(rows: list[list[Image.Image]]) -> Image.Image:
    """Images of one size as a grid."""
    width, height = rows[0][0].size
    grid = Image.new("RGB", (width * len(rows[0]), height * len(rows)), "white")
    for top, row in enumerate(rows):
        for left, image in enumerate(row):
            grid.paste(image, (width * left, height * top))
    return grid
