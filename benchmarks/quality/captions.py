"""Presenters under captions and name bars. The drawing shares no code with the generator of the training clips."""

from collections.abc import Callable
from itertools import islice
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw, ImageFont

from benchmarks.quality.scores import Score, stream
from gsanet import Segmenter, open_clip

FRAMES = 33
LINES = ("So here is the thing", "that nobody tells you", "about your first week")
"""They follow each other, and each is shown for a third of the clip."""
SLIDE_START, SLIDE_FRAMES = 8, 6
"""The first frame of a name bar, and the number of frames in which it slides in."""


def line_at(index: int) -> str:
    """The caption of a frame."""
    return LINES[index * len(LINES) // FRAMES]


def draw_outlined(pen: ImageDraw.ImageDraw, width: int, height: int, index: int) -> None:
    """Large yellow capitals with a black outline, across the chest."""
    text, font = line_at(index).upper(), ImageFont.load_default(height // 12)
    pen.text((width / 2, 0.62 * height), text, "yellow", font, anchor="mm", stroke_width=3, stroke_fill="black")


def draw_boxed(pen: ImageDraw.ImageDraw, width: int, height: int, index: int) -> None:
    """White subtitles in a black box, which lets a little of the image through."""
    center, font = (width / 2, 0.8 * height), ImageFont.load_default(height // 16)
    left, top, right, bottom = pen.textbbox(center, line_at(index), font, anchor="mm")
    pen.rectangle((left - 8, top - 6, right + 8, bottom + 6), (0, 0, 0, 220))
    pen.text(center, line_at(index), "white", font, anchor="mm")


def draw_name_bar(pen: ImageDraw.ImageDraw, width: int, height: int, index: int) -> None:
    """A blue bar that slides in from the left. It parts the head and the chest from the rest of the body."""
    progress = min(max((index + 1 - SLIDE_START) / SLIDE_FRAMES, 0), 1)
    left, top = (progress - 0.95) * width, 0.74 * height
    pen.rectangle((left, top, left + 0.9 * width, top + 0.14 * height), (20, 60, 160))
    pen.text((left + 16, top + 4), "Alex Morgan, Head of Customer Care", "white", ImageFont.load_default(height // 15))
    pen.text((left + 16, top + 0.09 * height), "Live from the studio", "orange", ImageFont.load_default(height // 26))


STYLES: dict[str, Callable[[ImageDraw.ImageDraw, int, int, int], None]] = {
    "outlined": draw_outlined,
    "boxed": draw_boxed,
    "bar": draw_name_bar,
}


def add_caption(frame: np.ndarray, style: str, index: int) -> tuple[np.ndarray, np.ndarray]:
    """A copy of a *frame* (H,W,3) with a caption, and the mask (H,W) of that caption."""
    image = Image.fromarray(frame)
    caption = Image.new("RGBA", image.size)
    STYLES[style](ImageDraw.Draw(caption), *image.size, index)
    image.paste(caption, mask=caption)
    return np.asarray(image), np.asarray(caption)[..., 3] > 127


def score_caption(clip: Path, alphas: Path, style: str, segmenter: Segmenter) -> Score:
    """Share of the presenter's pixels under the caption that the mask keeps. Other pixels do not count."""
    originals = islice(open_clip(clip), FRAMES)
    frames, captions = zip(*(add_caption(frame.image, style, frame.index) for frame in originals), strict=True)
    covered = np.stack(captions) & (np.load(alphas)["alpha"][:FRAMES] > 127)
    kept = covered & np.stack([result.mask for result in stream(segmenter, [*frames])])
    shares = [own.sum() / truth.sum() for own, truth in zip(kept, covered, strict=True) if truth.any()]
    return Score(100 * float(kept.sum() / covered.sum()), 100 * float(min(shares)))
