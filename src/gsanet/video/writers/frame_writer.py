"""Base class of writers that turn frames into one file."""

from abc import abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from fractions import Fraction
from pathlib import Path

import av

from gsanet.utils.errors import RetryableError
from gsanet.utils.files import atomic_write
from gsanet.utils.types import ImageArray
from gsanet.video.color.yuv import Pixels, YuvImage, resized_rgb
from gsanet.video.readers.decoder import error_text


class FrameWriter(AbstractContextManager["FrameWriter"]):
    """Writes frames into a file, which appears when :meth:`close` has finished it. An exception in a ``with`` block
    deletes the unfinished file.

    Args:
        path: output file; its folder must exist.
        fps: average frame rate.
        stretch: factor by which frames are made wider.
    """

    def __init__(self, path: Path, fps: Fraction, stretch: Fraction = Fraction(1)) -> None:
        self.path = path
        self.fps = fps
        self._stretch = stretch
        self._open_files = ExitStack()
        self._count = 0
        self._time = 0.0

    def write(self, image: Pixels, time: float | None = None) -> None:
        """Appends a frame.

        Args:
            image: RGB (H,W,3), or RGBA (H,W,4) for formats with alpha. All frames have the same size.
            time: seconds since the first frame. None: one frame period after the previous frame.

        Raises:
            GsanetError: the file cannot be written, or the frame has another size than the first.
        """
        if self._stretch != 1:
            image = resized_rgb(image, (image.shape[0], max(1, round(image.shape[1] * self._stretch))))
        self._time = float(self._count / self.fps) if time is None else time
        with self._delete_on_error():
            if isinstance(image, YuvImage):
                self._write_planes(image, self._time)
            else:
                self._write(image, self._time)
        self._count += 1

    def close(self, last_duration: float | None = None) -> None:
        """Finishes the file and renames it to its final name. Without a frame, no file is written.

        Args:
            last_duration: duration of the last frame in seconds; one frame period if None.
        """
        if self._count:
            self._count = 0
            with self._delete_on_error():
                self._finish(self._time + (last_duration or float(1 / self.fps)))
                self._open_files.close()

    def abort(self) -> None:
        """Deletes the unfinished file."""
        self._count = 0
        self._open_files.__exit__(Exception, Exception("aborted"), None)

    @abstractmethod
    def _write(self, image: ImageArray, time: float) -> None:
        """Encodes a frame."""

    def _write_planes(self, planes: YuvImage, time: float) -> None:
        """Encodes a frame in YUV."""
        self._write(planes(), time)

    def _finish(self, end: float) -> None:
        """Writes the rest of the file. The last frame is shown until the time *end*. An image is complete already."""

    def _create_file(self) -> Path:
        """Temporary file that replaces :attr:`path` at the end. FFmpeg reads a relative path with a colon as a URL."""
        return self._open_files.enter_context(atomic_write(self.path.absolute(), durable=True))

    @contextmanager
    def _delete_on_error(self) -> Iterator[None]:
        try:
            yield
        except (av.FFmpegError, OSError) as error:
            self.abort()
            raise RetryableError(f"cannot write {self.path}: {error_text(error)}") from None

    def __exit__(self, kind: object, *details: object) -> None:
        if kind is None:
            self.close()
        else:
            self.abort()
