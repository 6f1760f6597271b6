"""Clips from arrays, images and iterables in memory."""

import os
from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from fractions import Fraction
from itertools import chain
from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import Image as pil

from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ImageArray
from gsanet.video.clip import DEFAULT_FPS, Clip, Frame, StreamedClip
from gsanet.video.color.alpha import composite_on_white
from gsanet.video.color.bit_depth import Levels, clip_levels, to_uint8, value_range
from gsanet.video.color.orientation import UPRIGHT, Orientation
from gsanet.video.images.display import rgb_or_rgba
from gsanet.video.images.pil_images import is_animation, pixels_of


class ListClip(Clip):
    """Clip of a list of frames. Each frame can be any type that :func:`to_rgb_array` accepts.

    Raises:
        GsanetError: the list is empty, or its first item is not an image.
    """

    def __init__(
        self, frames: Sequence[object] | NDArray[Any], name: str = "list", fps: Fraction = DEFAULT_FPS
    ) -> None:
        if len(frames) == 0:
            raise GsanetError("there are no frames: the list is empty")
        first = to_rgb_array(frames[0], 0)
        super().__init__(name, None, first.shape[1], first.shape[0], fps)
        self._frames = frames

    @property
    def length(self) -> int:
        return len(self._frames)

    def frames_at(self, indices: Iterable[int]) -> Iterator[Frame]:
        """Like :meth:`Clip.frames_at`. Converts only these frames."""
        for index in sorted(set(indices)):
            if 0 <= index < len(self._frames):
                image = _with_alpha(self._frames[index], index)
                self.check_size(image, index)
                # Frames are copied, so that drawing on them does not change the caller's array.
                yield self.make_frame(index, float(index / self.fps), f"{index:05d}", np.array(image, order="C"))


class ArrayClip(ListClip):
    """Clip of an array of frames, uint8 RGB (T,H,W,3). Frames are copied one at a time.

    Raises:
        GsanetError: the array has another shape or type, or no frames.
    """

    def __init__(self, frames: NDArray[Any], name: str = "array", fps: Fraction = DEFAULT_FPS) -> None:
        if frames.ndim != 4 or frames.shape[-1] != 3 or frames.dtype != np.uint8:
            raise GsanetError(f"frames must be uint8 RGB of shape (T,H,W,3), got {frames.dtype} {frames.shape}")
        super().__init__(frames, name, fps)


class LiveClip(StreamedClip):
    """Clip of any iterable of frames, such as a camera. It can be iterated once, and its length is unknown.

    Args:
        frames: items of any type that :func:`to_rgb_array` accepts. The first one is read immediately. Frames are
            copied, because the source may reuse its array.

    Raises:
        GsanetError: there is no first frame, or it is not an image.
    """

    def __init__(self, frames: Iterable[object], name: str = "live", fps: Fraction = DEFAULT_FPS) -> None:
        remaining = iter(frames)
        first = next(remaining, None)
        if first is None:
            raise GsanetError("there are no frames: the iterable ended at once")
        image = to_rgb_array(first, 0).copy()
        super().__init__(name, None, image.shape[1], image.shape[0], fps)
        self._remaining: Iterator[object] | None = chain((image,), remaining)

    def __iter__(self) -> Iterator[Frame]:
        frames, self._remaining = self._remaining, None
        if frames is None:
            raise GsanetError("these frames have already been read: an iterator can be read only once")
        for index, value in enumerate(frames):
            image = to_rgb_array(value, index)
            self.check_size(image, index)
            yield Frame(index, float(index / self.fps), f"{index:05d}", image.copy())


class QueueClip(StreamedClip):
    """Queue of frames that a program pushes one by one. Each frame can be read once."""

    def __init__(self, height: int, width: int, fps: Fraction = DEFAULT_FPS) -> None:
        super().__init__("live", None, width, height, fps)
        self._queue: deque[Frame] = deque()
        self._count = 0
        self._last = -1.0

    def push(self, image: object, time: float | None = None) -> None:
        """Appends a frame to the queue.

        Args:
            image: uint8 RGB (H,W,3). It is copied, because cameras reuse their array.
            time: seconds since the first frame. It must be later than for the previous frame. None: one frame period
                later.

        Raises:
            GsanetError: it is not such an image, has another size, or is not later than the previous frame.
        """
        image = to_rgb_array(image, self._count)
        self.check_size(image, self._count)
        if time is None:
            time = 0.0 if self._last < 0 else self._last + float(1 / self.fps)
        if time <= self._last:
            raise GsanetError(
                f"frame {self._count} has time {time:g} s, the previous one {self._last:g} s: times must increase"
            )
        self._queue.append(Frame(self._count, time, f"{self._count:05d}", image.copy()))
        self._count, self._last = self._count + 1, time

    def __iter__(self) -> Iterator[Frame]:
        while self._queue:
            yield self._queue.popleft()


def image_clip(image: pil.Image, fps: Fraction = DEFAULT_FPS, orientation: Orientation = UPRIGHT) -> ListClip:
    """Clip of the current frame of a PIL *image*, after an *orientation*."""
    clip = ListClip([pil.fromarray(orientation.apply(pixels_of(image)))], "image", fps)
    if is_animation(image):
        clip.add_warning("only its first frame is used, because it was changed or its file is closed: pass the file")
    return clip


def to_image(array: NDArray[Any]) -> pil.Image:
    """An RGB or RGBA *array* as a PIL image. Its values are scaled as by :func:`to_frames`.

    Raises:
        GsanetError: it has another shape or type.
    """
    if array.ndim == 3 and array.shape[2] in (3, 4) and array.size:
        (pixels,) = _with_8_bits(array[None])
        if pixels.dtype == np.uint8:
            return pil.fromarray(pixels)
    expected = "uint8, uint16 or float of shape (H,W,3) or (H,W,4)"
    raise GsanetError(f"an image must be {expected}, got {array.dtype} {array.shape}")


def to_frames(source: Any) -> Any:
    """An array or a tensor as uint8 RGB frames (T,H,W,3). Anything else is returned as it is.

    One image (H,W,3) becomes a clip of one frame. In float arrays 1 is white. Values of
    uint16 arrays are scaled like those of image files (:func:`gsanet.video.color.bit_depth.clip_levels`).

    Raises:
        GsanetError: a float array has values above 1, or below 0.
    """
    if not isinstance(source, np.ndarray) and not is_tensor(source):
        return source
    frames: NDArray[Any] = to_numpy(source)
    if frames.ndim == 3 and frames.shape[-1] == 3:
        frames = frames[None]
    return _with_8_bits(frames) if frames.ndim == 4 and frames.shape[-1] == 3 and frames.size else frames


def _with_8_bits(frames: NDArray[Any]) -> NDArray[Any]:
    """Scales float or uint16 *frames* (T,H,W,K) to uint8. Other types stay."""
    if frames.dtype.kind == "f":
        if frames.min() < 0 or frames.max() > 1:
            raise GsanetError(f"float frames must be from 0 to 1, got {frames.min():g} to {frames.max():g}")
        return np.stack([to_uint8(frame, Levels(0.0, 1.0)) for frame in frames])
    if frames.dtype == np.uint16:
        levels = clip_levels([value_range(frame) for frame in frames], "uint16")
        return np.stack([to_uint8(frame, levels) for frame in frames])
    return frames


def is_tensor(value: object) -> bool:
    """Whether a value is a torch tensor, without importing torch."""
    return hasattr(value, "detach") and hasattr(value, "cpu")


def is_capture(value: object) -> bool:
    """Whether a value is a ``cv2.VideoCapture``, or has its interface."""
    return hasattr(value, "read") and hasattr(value, "isOpened")


def to_numpy(value: Any) -> NDArray[Any]:
    """Converts an array or torch tensor to NumPy. Tensors get their channels last: (...,3,H,W) -> (...,H,W,3)."""
    if not is_tensor(value):
        return np.asarray(value)
    value = value.detach().cpu()
    array: NDArray[Any] = (value.float() if value.is_floating_point() else value).numpy()  # NumPy has no bfloat16
    if array.ndim >= 3 and array.shape[-1] != 3 and array.shape[-3] == 3:
        array = np.moveaxis(array, -3, -1)
    return array


def to_rgb_array(value: object, index: int) -> ImageArray:
    """Converts a frame to uint8 RGB (H,W,3). It can be an array, a PIL image, or a torch tensor (H,W,3) or (3,H,W). In
    float arrays, 1 is white.

    PIL images are composited on white. Their EXIF orientation is not applied, so masks have the size of the image.

    Raises:
        GsanetError: the value has another type or shape.
    """
    return composite_on_white(_with_alpha(value, index))


def _with_alpha(value: object, index: int) -> ImageArray:
    """As :func:`to_rgb_array`, but RGBA (H,W,4) for a PIL image that may have transparent pixels."""
    if isinstance(value, pil.Image):
        if value.mode.startswith(("I", "F")):
            # PIL would clip the values at 255, so nearly all would be white. The white level needs the whole clip.
            raise GsanetError(
                f"frame {index} is a PIL image of more than eight bits (mode {value.mode}): open its file as a clip, "
                "or scale it to uint8"
            )
        return rgb_or_rgba(value)
    if isinstance(value, str | os.PathLike):
        raise GsanetError(
            f"frame {index} is a path ({os.fspath(value)}), not an image: to open image files, pass their folder or a "
            "pattern such as frames/*.png"
        )
    if not isinstance(value, np.ndarray) and not is_tensor(value):
        raise GsanetError(f"frame {index} must be a uint8 RGB array of shape (H,W,3), got {type(value).__name__}")
    image = to_numpy(value)
    if image.dtype.kind == "f" and image.size and image.min() >= 0 and image.max() <= 1:
        image = to_uint8(image, Levels(0.0, 1.0))
    if image.ndim != 3 or image.shape[-1] != 3 or image.dtype != np.uint8:
        raise GsanetError(f"frame {index} must be a uint8 RGB array of shape (H,W,3), got {image.dtype} {image.shape}")
    return image
