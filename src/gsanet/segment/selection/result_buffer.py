"""Buffers results on disk until the objects to keep are known. Images are not stored; they are decoded again."""

import math
import pickle
import tempfile
import zlib
from collections.abc import Iterator
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.segment.motion.large_frames import clip_changed_error
from gsanet.segment.result import FrameResult, no_image
from gsanet.utils.errors import GsanetError
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip

_MAX_MEMORY = 1 << 20
"""Bytes that are buffered in memory before a file is created."""


class _PackedMap(NamedTuple):
    """A map in a form that compresses well and quickly, without loss. Large maps have mostly zeros and ones."""

    shape: tuple[int, ...]
    ones: NDArray[np.uint8]
    """One bit for each pixel."""
    soft: NDArray[np.uint8]
    """One bit for each pixel: whether it has another value."""
    planes: NDArray[np.uint8]
    """The first bytes of these values, then the second ones, and so on, (4,n). They compress to a third."""

    @classmethod
    def of(cls, probability: ProbMap) -> _PackedMap:
        ones = probability == 1
        soft = (probability != 0) & ~ones
        planes = probability[soft][:, None].view(np.uint8).T.copy()
        return cls(probability.shape, np.packbits(ones), np.packbits(soft), planes)

    def unpack(self) -> ProbMap:
        ones, soft = (np.unpackbits(bits, count=math.prod(self.shape)) for bits in (self.ones, self.soft))
        values = ones.astype(np.float32)
        values[soft.view(np.bool_)] = self.planes.T.copy().view(np.float32)[:, 0]
        return values.reshape(self.shape)


class ResultBuffer:
    """First-in, first-out buffer for results, with constant memory. Close it after use.

    Args:
        clip: source of the images. Its frames must be readable by index.
    """

    def __init__(self, clip: Clip) -> None:
        self._clip = clip
        self._file = tempfile.SpooledTemporaryFile(_MAX_MEMORY, prefix="gsanet-")  # noqa: SIM115 - close() closes it
        self._entries: dict[int, tuple[int, int]] = {}
        """Frame index -> offset in the file, and number of bytes."""

    def close(self) -> None:
        """Deletes the file."""
        self._file.close()

    def put(self, result: FrameResult) -> None:
        """Adds a result.

        Raises:
            GsanetError: the disk is full.
        """
        stripped = result.copy_with(image=no_image, probability=np.zeros((0, 0), np.float32))
        data = pickle.dumps((stripped, _PackedMap.of(result.low_res_probability)), protocol=5)
        compressed = zlib.compress(data, level=1)  # higher levels save little
        try:
            self._file.seek(0, 2)
            self._entries[result.index] = (self._file.tell(), len(compressed))
            self._file.write(compressed)
            self._file.flush()
        except OSError as error:
            raise GsanetError(
                f"cannot buffer results in {tempfile.gettempdir()} ({error.strerror or error}): "
                "set TMPDIR to a folder on a larger disk"
            ) from None

    def pop_all(self) -> Iterator[FrameResult]:
        """Removes and yields all results in order, with their images.

        Raises:
            GsanetError: the clip has changed in the meantime.
        """
        if not self._entries:
            return
        for frame in self._clip.frames_at(list(self._entries)):
            offset, length = self._entries.pop(frame.index)
            self._file.seek(offset)
            # Safe to unpickle: this process wrote it, and no other one can open the file.
            stripped, packed = pickle.loads(zlib.decompress(self._file.read(length)))
            yield stripped.copy_with(image=frame.pixels, probability=packed.unpack())
        if self._entries:
            raise clip_changed_error(self._clip, min(self._entries))
        self._file.seek(0)
        self._file.truncate()
