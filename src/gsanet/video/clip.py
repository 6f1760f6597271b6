"""Base classes of all clips: ordered frames, with random access by index."""

import logging
from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from pathlib import Path

import numpy as np

from gsanet.utils.errors import GsanetError
from gsanet.utils.lazy import Lazy
from gsanet.utils.limits import MAX_IMAGE_PIXELS
from gsanet.utils.types import ImageArray
from gsanet.video.color.alpha import composite_on_white
from gsanet.video.color.bit_depth import Levels
from gsanet.video.color.yuv import Pixels, resized_rgb
from gsanet.video.inputs.frame_names import plain_name
from gsanet.video.resize import resize

DEFAULT_FPS = Fraction(24)
"""Frame rate of image folders and arrays, which have none of their own."""

log = logging.getLogger("gsanet")

_NOTE_LEVEL = ContextVar("note_level", default=logging.INFO)


@contextmanager
def quiet_notes() -> Iterator[None]:
    """Clips that are opened in this block log their notes only for debugging."""
    with _NOTE_LEVEL.set(logging.DEBUG):
        yield


def standard_rate(fps: Fraction) -> Fraction:
    """Exact NTSC rate for a rounded one: 23.98 and 2997/125 -> 24000/1001. Other rates do not change."""
    exact = Fraction(round(fps * 1001 / 1000) * 1000, 1001)
    is_rounded = fps.denominator > 1 and exact > 0 and abs(fps / exact - 1) < 3e-4  # 24 and 24000/1001 differ by 1e-3
    return exact if is_rounded else fps


def check_fps(fps: Fraction | float) -> Fraction:
    """Converts a frame rate given by a program to a fraction.

    Raises:
        GsanetError: it is not a positive number. OpenCV reports 0 or -1 for cameras with an unknown rate.
    """
    if not 0 < fps < float("inf"):
        raise GsanetError(f"fps must be more than 0, got {fps}: leave it out if it is unknown")
    return standard_rate(Fraction(fps))


@dataclass(frozen=True)
class Frame:
    """One frame of a clip."""

    index: int
    """From 0, in display order."""
    time: float
    """Seconds since the first frame."""
    name: str
    """``00042``, or the file name without its extension if each frame is a file."""
    image: Lazy[ImageArray] = Lazy()
    """RGB, (H,W,3). Transparent pixels are shown on white."""
    alpha: ImageArray | None = None
    """(H,W); None if all pixels are opaque."""

    @property
    def pixels(self) -> Pixels:
        """The planes of the decoder, if the frame has them and nobody has asked for its image. Otherwise the image."""
        return vars(self)["_image"]

    @property
    def size(self) -> tuple[int, int]:
        """(H,W)"""
        return self.pixels.shape[0], self.pixels.shape[1]

    def with_index(self, index: int) -> Frame:
        """The same frame in a part of its clip."""
        return Frame(index, self.time, self.name, self.pixels, self.alpha)


class Clip(ABC):
    """A clip. It can be iterated any number of times, always from its first frame.

    Attributes:
        name: name of the result folder.
        path: file or folder of the clip; None if it is in memory.
        width, height: display size of every frame in pixels.
        fps: average frame rate. Each frame has its own time.
        pixel_aspect: sample aspect ratio, the width of a pixel divided by its height. Anamorphic video is stored as 4:3
            and displayed as 16:9, for example.
        warnings: one line for each problem that did not stop the reader.
        files: frame name -> file name with extension, if each frame is a file.
        notes: one line for each regular conversion of all frames, such as rotation or tone mapping.
        live: whether frames can be read only once and have no random access.
        timecode: SMPTE timecode of the first frame, such as ``10:20:30:00``; None if the source has none. It counts
            frames at the rate of the source, ``whole.fps``.
        end_time: end of a time range in seconds; None for the end of the source.
        plays: how often an animation is shown; 0 for forever, and for other clips.
        keep_location: whether written files keep the place of the recording.
        levels: black and white level for images with more than 8 bits, set by the user before the first frame is read.
            None: the values of the clip decide.
    """

    live = False
    _note_level = logging.INFO

    separate_frames = False
    """Whether each frame can be read without decoding the others."""

    def __init__(self, name: str, path: Path | None, width: int, height: int, fps: Fraction) -> None:
        if width < 1 or height < 1:
            raise GsanetError(f"{path or name} has frames of {width}x{height} pixels: there is nothing to segment")
        if width * height > MAX_IMAGE_PIXELS:
            limit = f"the limit is {MAX_IMAGE_PIXELS // 10**6} megapixels"
            raise GsanetError(f"{path or name} has {width}x{height} pixels; {limit}: scale it down")
        self.name = name
        self.path = path
        self.width = width
        self.height = height
        self.fps = fps
        self.pixel_aspect = Fraction(1)
        self.files: Mapping[str, str] = {}
        self.warnings: list[str] = []
        self.notes: list[str] = []
        self.timecode: str | None = None
        self.end_time: float | None = None
        self.plays = 0
        self.keep_location = False
        self.levels: Levels | None = None
        self._fitted: set[tuple[int, int]] = set()
        self._note_level = _NOTE_LEVEL.get()

    def __iter__(self) -> Iterator[Frame]:
        """Yields all frames in order.

        Raises:
            GsanetError: a frame cannot be read, or a frame from a program has another size than the first.
        """
        return self.frames_at(range(self.length or 0))

    @property
    @abstractmethod
    def length(self) -> int | None:
        """Number of frames; None if it is known only at the end."""

    @property
    def last_duration(self) -> float:
        """Duration of the last frame in seconds. It is one frame period unless the source says otherwise."""
        return float(1 / self.fps)

    @abstractmethod
    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        """Yields the frames with these indices, each once, in ascending order. Missing frames are skipped."""

    @property
    def times(self) -> Sequence[float] | None:
        """Time of each frame in seconds; None if the frames must be read to know it."""
        return None

    @property
    def whole(self) -> Clip:
        """The clip without its time range."""
        return self

    @cached_property
    def _indices_by_name(self) -> dict[str, int]:
        plain = [plain_name(name) for name in self.files]
        keys = [name.lstrip("0") for name in plain], plain, self.files
        return {name: index for names in keys for index, name in enumerate(names)}

    def index_of(self, name: str) -> int | None:
        """Index of the frame with this name, None if there is none. Leading zeros do not matter, nor does what
        :func:`~gsanet.video.inputs.frame_names.plain_name` leaves out."""
        plain = plain_name(name)
        keys = (key for key in (name, plain, plain.lstrip("0")) if key in self._indices_by_name)
        index = next(map(self._indices_by_name.__getitem__, keys), None)
        if not self.files and name.isdecimal():
            index = int(name)
        return None if index is None else self.index_in_part(index)

    def index_in_part(self, index: int) -> int | None:
        """Index in this clip of a frame of the :attr:`whole` one; None outside the time range."""
        return index if self.length is None or index < self.length else None

    def check_size(self, image: ImageArray, index: int) -> None:
        """Raises a GsanetError if a frame from a program has another size than the first frame."""
        height, width = image.shape[:2]
        if (width, height) != (self.width, self.height):
            raise GsanetError(
                f"{self.path or self.name}: frame {index} is {width}x{height}, the frames before it "
                f"{self.width}x{self.height}; split the clip there or scale all frames to one size"
            )

    def make_frame(self, index: int, time: float, name: str, image: Pixels) -> Frame:
        """The frame of a decoded *image*, which may be RGBA (H,W,4), with the size of the first frame."""
        alpha = None
        if isinstance(image, np.ndarray) and image.shape[2] == 4:
            if image[..., 3].min() < 255:
                alpha = resize(np.ascontiguousarray(image[..., 3]), (self.height, self.width))
            image = composite_on_white(image)
        return Frame(index, time, name, self.resize_to_first(image, index), alpha)

    def resize_to_first(self, image: Pixels, index: int) -> Pixels:
        """Scales a frame to the size of the first frame. Adds one warning for each different size."""
        height, width = image.shape[:2]
        if (width, height) == (self.width, self.height):
            return image
        if (width, height) not in self._fitted:
            self._fitted.add((width, height))
            self.add_warning(
                f"frame {index} is {width}x{height}, but the first is {self.width}x{self.height}: frames of other "
                "sizes are scaled to the first"
            )
        return resized_rgb(image, (self.height, self.width))

    def check_end(self) -> None:  # noqa: B027 - most clips have no promised length
        """Adds the warning of a file that is cut off. Otherwise, only a pass over all frames adds it."""

    def add_note(self, fact: str) -> None:
        """Stores and logs a note on a conversion of all frames, once."""
        if fact not in self.notes:
            self.notes.append(fact)
            log.log(self._note_level, "%s: %s", self.path or self.name, fact)

    def add_warning(self, problem: str) -> None:
        """Stores and logs a warning, once."""
        line = f"{self.path or self.name}: {problem}"
        if line not in self.warnings:
            self.warnings.append(line)
            log.warning(line)


def is_damage(problem: str) -> bool:
    """Whether a warning, without the name of its clip, says that frames of the source are lost."""
    return problem.startswith(("cut off: ", "damaged: "))


class StreamedClip(Clip):
    """A clip that can be read only once. Its length is known at the end, and it has no random access."""

    live = True

    @property
    def length(self) -> None:
        return None

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        """Yields nothing, because a stream has no random access."""
        return iter(())
