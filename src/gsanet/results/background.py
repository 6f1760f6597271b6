"""Backgrounds of a composite: a color, an image, a video, the blurred or gray clip, or transparency."""

import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from fractions import Fraction
from functools import cache, partial
from pathlib import Path

import numpy as np

from gsanet.results.edits import BLUR as BLUR
from gsanet.results.edits import DEFAULT_BLUR
from gsanet.results.frame_background import FrameBackground
from gsanet.segment.result import FrameResult
from gsanet.utils.colors import parse_color
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Clip, Frame
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import source_fingerprint
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import resize

GRAYSCALE, TRANSPARENT = "grayscale", "transparent"

DEFAULT_BACKGROUND = BLUR

Background = Callable[[FrameResult, ImageArray], ImageArray]
"""Returns the background image of a frame, RGB (H,W,3). Its arguments are the frame and the alpha of the object, (H,W)
in 0..255. Frames must be passed in the order of their times."""


class _RepeatedClip:
    """Repeats a clip of any length. An image is a clip of one frame."""

    def __init__(self, clip: Clip, pixel_aspect: Fraction) -> None:
        self._clip = clip
        self._relative_aspect = float(clip.pixel_aspect / pixel_aspect)
        self._frames = self._loop_frames()
        self._current = self._next = next(self._frames)
        self._start_time: float | None = None
        self._image: ImageArray | None = None

    def __call__(self, result: FrameResult, alpha: ImageArray) -> ImageArray:
        self._start_time = result.time if self._start_time is None else self._start_time
        while self._next[0] <= result.time - self._start_time + 1e-6:
            self._current, self._next = self._next, next(self._frames)
            self._image = None
        if self._image is None:
            self._image = _fill_frame(self._current[1].image, alpha.shape[:2], self._relative_aspect)
        return self._image

    def _loop_frames(self) -> Iterator[tuple[float, Frame]]:
        if self._clip.length == 1:
            (frame,) = self._clip
            yield 0.0, frame
            yield float("inf"), frame
        offset = 0.0
        while True:
            for frame in self._clip:
                yield offset + frame.time, frame
            offset += frame.time + self._clip.last_duration


def open_background(text: str, pixel_aspect: Fraction = Fraction(1), blur: int | None = None) -> Background | None:
    """Opens a background; returns None for ``transparent``.

    Args:
        text: ``blur``, ``grayscale``, ``transparent``, a color (:func:`parse_color`), or an image, a video or another
            source of :func:`gsanet.open_clip`. Images fill the frame and are cropped to its shape. Short videos repeat.
        pixel_aspect: of the segmented clip (:attr:`gsanet.video.clip.Clip.pixel_aspect`).
        blur: strength of ``blur`` (:attr:`gsanet.results.edits.Edits.blur`).

    Raises:
        GsanetError: *text* is none of these, or cannot be read.
    """
    if text == TRANSPARENT:
        return None
    if text == BLUR:
        return FrameBackground(blur or DEFAULT_BLUR)
    if text == GRAYSCALE:
        return FrameBackground(gray=True)
    if not Path(text).exists():
        with suppress(ValueError):  # not a color, perhaps a URL
            filled = cache(partial(np.full, fill_value=parse_color(text), dtype=np.uint8))
            return lambda result, alpha: filled((*alpha.shape, 3))
    try:
        clip = open_clip(text)
    except GsanetError as error:
        choices = "a color (green, #00ff00), an image, a video, blur, grayscale or transparent"
        raise GsanetError(f"a background is {choices}; of {text!r}: {error}") from None
    if clip.live:
        raise GsanetError(f"a background cannot be a live source such as {text}: save it to a file first")
    return _RepeatedClip(clip, pixel_aspect)


def check_background(background: str | os.PathLike[str] | None) -> str:
    """The text of a background, the default one if None. Raises the errors of :func:`open_background`."""
    text = DEFAULT_BACKGROUND if background is None else str(background)
    open_background(text)
    return text


def background_hash(text: str) -> dict[str, str]:
    """Name and hash of a background, for the summary. The hash is empty if the background is not a file."""
    is_file = text not in (BLUR, GRAYSCALE, TRANSPARENT) and Path(text).exists()
    return {
        "background": text,
        "background_hash": str(source_fingerprint(parse_clip(text)).get("hash", "")) if is_file else "",
    }


def _fill_frame(image: ImageArray, size: tuple[int, int], relative_aspect: float) -> ImageArray:
    """Scales an image to fill *size* (h,w), and crops it around the center.

    Args:
        relative_aspect: pixel aspect ratio of the image, relative to that of the result.
    """
    height, width = size
    rows, columns = image.shape[0], image.shape[1] * relative_aspect
    scale = max(height / rows, width / columns)
    large = resize(image, (max(height, round(rows * scale)), max(width, round(columns * scale))))
    top, left = (large.shape[0] - height) // 2, (large.shape[1] - width) // 2
    return np.ascontiguousarray(large[top : top + height, left : left + width])
