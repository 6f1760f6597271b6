"""Contact sheets for the judges of a blind comparison."""

from collections.abc import Iterable
from math import log

import cv2
import numpy as np
from PIL import Image, ImageDraw, ImageFont

from gsanet.video.resize import resize

WIDTH, ASPECT = 2000, 4 / 3
"""Width of a sheet in pixels, and its preferred ratio to the height."""
TITLE_HEIGHT, GAP = 40, 4
BACKGROUND = (255, 0, 255)
"""Hardly any subject has this color, so each hole shows."""
MARGIN = 12
"""Pixels of a frame around the cut-outs."""
SOURCE_FRAMES = 6

type Region = tuple[slice, slice]
"""Rows and columns of a frame."""


def shared_region(cutouts: Iterable[np.ndarray]) -> Region:
    """The box around all that is visible in any of the *cutouts* (T,H,W,4), or the whole frame if they are empty."""
    visible = np.max([own[..., 3].max(axis=0) for own in cutouts], axis=0) > 255 // 8
    left, top, width, height = cv2.boundingRect(visible.view(np.uint8))
    if not width:
        return np.s_[:, :]
    return np.s_[max(top - MARGIN, 0) : top + height + MARGIN, max(left - MARGIN, 0) : left + width + MARGIN]


def cutout_sheet(cutouts: np.ndarray, region: Region, title: str) -> np.ndarray:
    """A *region* of all *cutouts* (T,H,W,4) on the :data:`BACKGROUND`."""
    tiles = {}
    for index, cutout in enumerate(cutouts):
        image = Image.fromarray(cutout[region])
        tile = Image.new("RGB", image.size, BACKGROUND)
        tile.paste(image, mask=image)
        tiles[index] = np.asarray(tile)
    return draw_grid(tiles, title)


def source_sheet(frames: np.ndarray, title: str) -> np.ndarray:
    """A few of the *frames* (T,H,W,3). They are not cropped, so they also show what all models have lost."""
    indices = np.linspace(0, len(frames) - 1, SOURCE_FRAMES).round().astype(int).tolist()
    return draw_grid({index: frames[index] for index in indices}, title)


def draw_grid(tiles: dict[int, np.ndarray], title: str) -> np.ndarray:
    """An RGB sheet with *tiles* (H,W,3) of one size. Each shows its key, the index of its frame."""
    count, (height, width, _) = len(tiles), next(iter(tiles.values())).shape
    grids = ((count // columns, columns) for columns in range(1, count + 1) if count % columns == 0)
    rows, columns = min(grids, key=lambda grid: abs(log(grid[1] * width / (grid[0] * height) / ASPECT)))
    cell_width = WIDTH // columns
    cell_height = round(height * (cell_width - GAP) / width) + GAP
    sheet = Image.new("RGB", (WIDTH, TITLE_HEIGHT + rows * cell_height))
    pen, font = ImageDraw.Draw(sheet), ImageFont.load_default(18)
    pen.text((GAP, GAP), title, "white", ImageFont.load_default(28))
    for number, (index, tile) in enumerate(tiles.items()):
        left, top = number % columns * cell_width, TITLE_HEIGHT + number // columns * cell_height
        sheet.paste(Image.fromarray(resize(tile, (cell_height - GAP, cell_width - GAP))), (left, top))
        pen.text((left + 2, top), str(index), "white", font, stroke_width=2, stroke_fill="black")
    return np.asarray(sheet)
