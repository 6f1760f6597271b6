"""Reads animated images as clips: GIF, PNG, WebP, AVIF."""

from collections.abc import Generator, Iterable, Iterator
from contextlib import closing, suppress
from fractions import Fraction
from functools import cached_property
from itertools import islice
from pathlib import Path
from typing import cast

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip, Frame
from gsanet.video.images.display import as_displayed, in_srgb_like, orientation_of_image, rgb_or_rgba
from gsanet.video.images.io import open_image
from gsanet.video.readers.decoder import VideoDecoder


class Animation(Clip):
    """An animated image file. Each frame has its own duration, and transparent pixels are composited on white.

    A truncated file yields the frames that can be decoded.

    Raises:
        GsanetError: the file is unreadable, or no frame can be decoded.
    """

    def __init__(self, file: Path) -> None:
        self._file = file
        with open_image(file) as image:
            plays = _plays(image)
            # The first image of an animated PNG may be a fallback for viewers without animation support.
            self._skipped = int(getattr(image, "default_image", False) is True)
            self._count = int(getattr(image, "n_frames", 1)) - self._skipped
            self._orientation = orientation_of_image(image)
            size = self._orientation.size(image.height, image.width)
        super().__init__(file.stem, file, size[1], size[0], Fraction(10))
        self.plays = plays
        times = [frame.time for frame in islice(self, 8)]
        if not times:
            raise GsanetError(f"{file}: no frame could be decoded; is the file complete?")
        if len(times) > 1:
            self.fps = Fraction((len(times) - 1) / times[-1]).limit_denominator(1001)

    @property
    def length(self) -> int:
        """Number of frames by the file header."""
        return self._count

    @cached_property
    def last_duration(self) -> float:
        """Duration of the last frame in seconds. The file is decoded for it."""
        with suppress(GsanetError), open_image(self._file) as image:
            image.seek(self._count + self._skipped - 1)
            image.load()
            return _seconds(image)
        return float(1 / self.fps)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        """Like :meth:`Clip.frames_at`. Decodes from the start, because a frame may store only its changes."""
        selected = {index for index in indices if 0 <= index < self._count}
        time = 0.0
        with open_image(self._file) as image, closing(_decode(self._file)) as decoded:
            for index in range(max(selected, default=-1) + 1):
                try:
                    image.seek(index + self._skipped)
                    if image.format in ("GIF", "PNG"):
                        pixels = in_srgb_like(image, next(decoded))
                    else:
                        pixels = rgb_or_rgba(image)
                except OSError, SyntaxError, ValueError, EOFError, IndexError, RuntimeError, StopIteration:
                    if index:
                        self.add_warning(f"cut off: {index} of {self._count} frames could be read, and these are used")
                    return
                if index in selected:
                    yield self.make_frame(index, time, f"{index:05d}", as_displayed(pixels, self._orientation, self))
                time += _seconds(image)


def _decode(file: Path) -> Generator[NDArray[np.uint8]]:
    """Decodes the frames of a GIF or PNG with FFmpeg to RGBA (H,W,4). PIL fills transparent areas with a color, and
    blends semitransparent frames incorrectly."""
    with VideoDecoder(file) as decoder:
        for frame in decoder.frames():
            yield cast(NDArray[np.uint8], frame.to_ndarray(format="rgba"))


def _plays(image: Image.Image) -> int:
    """As :attr:`Clip.plays`. A GIF stores the number of repetitions after the first play."""
    if image.format != "GIF":
        return int(image.info.get("loop", 0))
    repetitions: int | None = image.info.get("loop")
    return 1 if repetitions is None else repetitions and repetitions + 1


def _seconds(image: Image.Image) -> float:
    """Duration of the frame that was decoded last, in seconds.

    Browsers show frames of up to 0.01 s for 0.1 s, except in AVIF files.
    """
    duration = float(image.info.get("duration") or 0) / 1000
    return duration if duration > (0 if image.format == "AVIF" else 0.0105) else 0.1
