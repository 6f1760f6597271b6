"""Draws a sample of converted frames with their masks into one image, so that users see wrong labels at once."""

import math
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from gsanet.prepare.write import WriteJob, write_if_changed
from gsanet.segment.matting.overlay import overlay
from gsanet.video.images.io import encode_image, read_mask, read_rgb
from gsanet.video.resize import resize, resize_mask

_COLUMNS, _MAX_TILES = 4, 20
_MAX_OTHERS = 4
"""Tiles for frames with an empty mask, and as many for frames without a mask, if there are such frames."""
_SIDE, _GAP, _CAPTION = 320, 8, 22
"""Pixels: the long side of a tile, the space between tiles, and the height of a caption."""
_BACKGROUND, _TEXT, _WARNING = (32, 32, 32), (235, 235, 235), (255, 200, 60)


def write_preview(
    path: Path, with_object: Sequence[WriteJob], empty: Sequence[WriteJob], without_mask: Sequence[WriteJob]
) -> None:
    """Writes a JPEG file with evenly spaced frames of each kind. At least one frame is needed.

    Raises:
        GsanetError: a converted file cannot be read, or *path* cannot be written.
    """
    others = [(job, "empty mask") for job in _spread(empty, _MAX_OTHERS)]
    others += [(job, "no mask") for job in _spread(without_mask, _MAX_OTHERS)]
    shown = [(job, "") for job in _spread(with_object, _MAX_TILES - len(others))] + others
    tiles = [_tile(job) for job, _ in shown]
    step_x, step_y = _SIDE + _GAP, max(tile.height for tile in tiles) + _CAPTION + _GAP
    size = (_GAP + step_x * min(len(tiles), _COLUMNS), _GAP + step_y * math.ceil(len(tiles) / _COLUMNS))
    sheet = Image.new("RGB", size, _BACKGROUND)
    draw, font = ImageDraw.Draw(sheet), ImageFont.load_default(14)
    for index, (tile, (job, remark)) in enumerate(zip(tiles, shown, strict=True)):
        left, top = _GAP + index % _COLUMNS * step_x, _GAP + index // _COLUMNS * step_y
        caption = " ".join((f"{remark}: {job.item.label}" if remark else job.item.label).split())
        while draw.textlength(caption, font) > _SIDE:
            caption = f"{caption[:-4]}..."
        draw.text((left, top + 2), caption, _WARNING if remark else _TEXT, font)
        sheet.paste(tile, (left, top + _CAPTION))
    write_if_changed(path, encode_image(sheet, "JPEG", quality=90))


def _spread(jobs: Sequence[WriteJob], count: int) -> list[WriteJob]:
    """Up to *count* evenly spaced jobs, with the first and the last one."""
    return [jobs[round(index)] for index in np.linspace(0, len(jobs) - 1, min(count, len(jobs)))]


def _tile(job: WriteJob) -> Image.Image:
    image = read_rgb(job.rgb)
    height, width = (max(1, round(side * _SIDE / max(image.shape[:2]))) for side in image.shape[:2])
    image = resize(image, (height, width))
    return Image.fromarray(overlay(image, resize_mask(read_mask(job.gt), (height, width))) if job.item.masks else image)
