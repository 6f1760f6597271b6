"""Backgrounds of a composite: a color, an image, a video, the clip (also blurred or gray), or transparency."""

import os
from collections.abc import Callable
from contextlib import suppress
from fractions import Fraction
from functools import cache, partial
from pathlib import Path

import numpy as np

from gsanet.results.render.behind import open_behind
from gsanet.results.render.edits import BLUR as BLUR
from gsanet.results.render.edits import DEFAULT_BLUR, NO_EDITS, ORIGINAL, THE_CLIP, Edits
from gsanet.results.render.frame_background import FrameBackground
from gsanet.results.render.looped_clip import LoopedClip, Note, ignore_note, source_hash
from gsanet.segment.result import FrameResult
from gsanet.utils.colors import parse_color
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.resize import resize

GRAYSCALE, TRANSPARENT = "grayscale", "transparent"

DEFAULT_BACKGROUND = BLUR

Background = Callable[[FrameResult, ImageArray], ImageArray]
"""Returns the background image of a frame, RGB (H,W,3). Its arguments are the frame and the alpha of the object, (H,W)
in 0..255. Frames must be passed in the order of their times."""


class _ClipBackground:
    """A clip that is scaled to fill the frame, and cropped around its center."""

    def __init__(self, clip: LoopedClip) -> None:
        self._clip = clip
        self._image: ImageArray | None = None

    def __call__(self, result: FrameResult, alpha: ImageArray) -> ImageArray:
        if self._clip.advance(result.time) or self._image is None:
            self._image = self._fill(*alpha.shape)
        return self._image

    def _fill(self, height: int, width: int) -> ImageArray:
        rows, columns = self._clip.size
        scale = max(height / rows, width / columns)
        large = resize(self._clip.frame.image, (max(height, round(rows * scale)), max(width, round(columns * scale))))
        top, left = (large.shape[0] - height) // 2, (large.shape[1] - width) // 2
        return np.ascontiguousarray(large[top : top + height, left : left + width])


def open_background(
    text: str,
    pixel_aspect: Fraction = Fraction(1),
    blur: int | None = None,
    note: Note = ignore_note,
    start: float | None = None,
) -> Background | None:
    """Opens a background; returns None for ``transparent``.

    Args:
        text: ``original``, ``blur``, ``grayscale``, ``transparent``, a color (:func:`parse_color`), or an image, a
            video or another source of :func:`gsanet.open_clip`. Images fill the frame and are cropped to its shape.
            Short videos repeat.
        pixel_aspect: of the segmented clip (:attr:`gsanet.video.clip.Clip.pixel_aspect`).
        blur: strength of ``blur`` (:attr:`gsanet.results.render.edits.Edits.blur`).
        note: gets a line if a file loses its sound or its transparency.
        start: as for :class:`LoopedClip`.

    Raises:
        GsanetError: *text* is none of these, or cannot be read.
    """
    if text == TRANSPARENT:
        return None
    if _is_the_clip(text):
        return FrameBackground()
    if text == BLUR:
        return FrameBackground(blur or DEFAULT_BLUR)
    if text == GRAYSCALE:
        return FrameBackground(gray=True)
    if not Path(text).exists():
        with suppress(ValueError):  # not a color, perhaps a URL
            filled = cache(partial(np.full, fill_value=parse_color(text), dtype=np.uint8))
            return lambda result, alpha: filled((*alpha.shape, 3))
    try:
        clip = LoopedClip(text, pixel_aspect, note, start)
    except GsanetError as error:
        choices = "a color (green, #00ff00), an image, a video, original, blur, grayscale or transparent"
        raise GsanetError(f"a background is {choices}; of {text!r}: {error}") from None
    if clip.frame.alpha is not None:
        note(f"the background {text} is white where it is transparent: with --behind, the clip shows there")
    return _ClipBackground(clip)


def check_background(background: str | os.PathLike[str] | None, edits: Edits = NO_EDITS) -> str:
    """The text of a background. If None, the one that the *edits* choose, or the default one.

    Raises:
        GsanetError: the background or the file ``behind`` of the edits cannot be opened.
    """
    chosen = edits.choose_background(None if background is None else str(background))
    text = DEFAULT_BACKGROUND if chosen is None else chosen
    open_background(text)
    open_behind(edits)
    return text


def background_hash(text: str) -> dict[str, str]:
    """Name and hash of a background, for the summary. The hash is empty if the background is not a file."""
    text = THE_CLIP if _is_the_clip(text) else text
    is_keyword = text in (THE_CLIP, BLUR, GRAYSCALE, TRANSPARENT)
    return {"background": text, "background_hash": "" if is_keyword else source_hash(text)}


def _is_the_clip(text: str) -> bool:
    return text == THE_CLIP or (text == ORIGINAL and not Path(text).exists())
