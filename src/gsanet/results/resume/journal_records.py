"""Records of a journal. Each has one result without its image: two sizes, a checksum, JSON, and compressed arrays."""

import json
import math
import os
import struct
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, BinaryIO, NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray
from pydantic import TypeAdapter

from gsanet.migrations.journal import migrate_record
from gsanet.segment.backdrop.decision import ShotBackdrop
from gsanet.segment.backdrop.screen import find_screen
from gsanet.segment.backdrop.surface import Backdrop
from gsanet.segment.result import FrameResult, TrackedObject, no_image
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Frame
from gsanet.video.color.yuv import resized_rgb
from gsanet.video.resize import resize

_PREFIX = struct.Struct("<III")
"""Bytes of the JSON, bytes of the arrays, and the CRC-32 of both."""

_FIELDS = ("index", "time", "name", "shot", "threshold", "predicted_iou", "backdrop_choice", "from_user")
_BACKDROP_FIELDS = ("tolerance", "is_drawn", "is_key", "is_forced")
_SHOT = TypeAdapter[ShotBackdrop | None](ShotBackdrop | None)

Arrays = dict[str, NDArray[Any]]


class Record(NamedTuple):
    """One stored result."""

    start: int
    end: int
    """Positions in the file."""
    values: dict[str, Any]
    data: bytes

    @property
    def objects(self) -> tuple[TrackedObject, ...]:
        """The objects of the result."""
        return tuple(TrackedObject(id, area, tuple(box), picked) for id, area, box, picked in self.values["objects"])

    def result(self, frame: Frame | None = None) -> FrameResult:
        """The result. Without its *frame*, it has no image and no backdrop."""
        values, arrays = self.values, _unpack(self.values["arrays"], self.data)
        probability = arrays["levels"].astype(np.float32) / np.float32(255)
        probability.flat[arrays["steps"].cumsum()] = arrays["exact"]
        result = FrameResult(
            image=no_image, probability=probability, flow=_no_flow, slots={}, ids=arrays.get("ids"),
            size=values["size"] and tuple(values["size"]), objects=self.objects,
            **{name: values[name] for name in _FIELDS},
        )  # fmt: skip
        if frame is None:
            return result
        backdrop = _backdrop(values["backdrop"], arrays, frame, result) if "backdrop" in values else None
        shot = _SHOT.validate_python(values["shot_backdrop"])
        return result.copy_with(image=frame.pixels, source_alpha=frame.alpha, backdrop=backdrop, shot_backdrop=shot)


def encode_record(result: FrameResult, warnings: Sequence[str] = ()) -> bytes:
    """The record of a *result*, with the *warnings* of its clip since the record before it."""
    values = {name: getattr(result, name) for name in (*_FIELDS, "size", "objects", "shot_backdrop")}
    arrays = _quantize(result)
    if result.ids is not None:
        arrays["ids"] = result.ids
    if (backdrop := result.backdrop) is not None:
        values["backdrop"] = {name: getattr(backdrop, name) for name in (*_BACKDROP_FIELDS, "color")}
        values["backdrop"] |= {"size": backdrop.plate.shape[:2], "has_alpha": backdrop.alpha is not None}
        if backdrop.is_drawn:  # the plate of a filmed screen compresses badly, and follows from its color
            arrays["plate"] = np.stack(cv2.split(backdrop.plate))
    layout, data = _pack(arrays)
    return encode_values(values | {"arrays": layout, "warnings": warnings}, data)


def encode_values(values: dict[str, Any], data: bytes = b"") -> bytes:
    """A record with any *values* and *data*."""
    text = json.dumps(values, default=lambda number: number.item()).encode()
    return _PREFIX.pack(len(text), len(data), zlib.crc32(text + data)) + text + data


def read_records(file: BinaryIO, start: int) -> Iterator[Record]:
    """Yields the records from the position *start* to the first incomplete or damaged one."""
    size = os.fstat(file.fileno()).st_size
    while file.seek(start) + _PREFIX.size <= size:
        text_bytes, data_bytes, checksum = _PREFIX.unpack(file.read(_PREFIX.size))
        end = file.tell() + text_bytes + data_bytes
        # A power failure can leave zeros, whose checksum is valid.
        if not text_bytes or end > size or zlib.crc32(body := file.read(text_bytes + data_bytes)) != checksum:
            return
        yield Record(start, end, migrate_record(json.loads(body[:text_bytes])), body[text_bytes:])
        start = end


def _quantize(result: FrameResult) -> Arrays:
    """The probability with 8 bits. The values that decide the mask stay exact, with the steps between their pixels."""
    probability = result.low_res_probability
    levels = cv2.convertScaleAbs(probability, alpha=255)
    is_exact = levels == round(255 * result.threshold)
    if result.size not in (None, probability.shape):  # the outline of the mask is interpolated
        mask = object_mask(probability, result.threshold).view(np.uint8)
        is_exact |= cv2.morphologyEx(mask, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).view(np.bool_)
    where = np.flatnonzero(is_exact)
    return {"levels": levels, "steps": np.diff(where, prepend=0).astype(np.int32), "exact": probability.take(where)}


def _pack(arrays: Arrays) -> tuple[dict[str, Any], bytes]:
    """Layout and bytes of arrays. Runs of equal 8-byte words are joined first, because zlib is slow on large images."""
    layout, parts = {}, []
    for name, array in arrays.items():
        flat = array.ravel().view(np.uint8)
        words = (np.pad(flat, (0, -flat.size % 8)) if flat.size % 8 else flat).view(np.uint64)
        is_start = np.ones(words.size, bool)
        np.not_equal(words[1:], words[:-1], out=is_start[1:])
        starts = np.flatnonzero(is_start)
        layout[name] = array.dtype.str, array.shape, len(starts)
        parts += [words[starts].tobytes(), np.diff(starts, append=words.size).astype("<i4").tobytes()]
    compressor = zlib.compressobj(level=1, strategy=zlib.Z_RLE)
    return layout, compressor.compress(b"".join(parts)) + compressor.flush()


def _unpack(layout: dict[str, Any], data: bytes) -> Arrays:
    arrays, offset, data = {}, 0, zlib.decompress(data)
    for name, (dtype, shape, runs) in layout.items():
        words = np.frombuffer(data, np.uint64, runs, offset)
        lengths = np.frombuffer(data, "<i4", runs, offset + words.nbytes)
        arrays[name] = words.repeat(lengths).view(dtype)[: math.prod(shape)].reshape(shape)
        offset += words.nbytes + lengths.nbytes
    return arrays


def _backdrop(values: dict[str, Any], arrays: Arrays, frame: Frame, result: FrameResult) -> Backdrop | None:
    color, size = tuple(values["color"]), tuple(values["size"])
    fields = {name: values[name] for name in _BACKDROP_FIELDS}
    if "plate" in arrays:
        alpha = frame.alpha if values["has_alpha"] else None
        return Backdrop(color, np.dstack([*arrays["plate"]]), alpha=alpha, **fields)
    mask = object_mask(resize(result.low_res_probability, size), result.threshold)
    screen = find_screen(resized_rgb(frame.pixels, size), mask, color)
    return screen and replace(screen, **fields)


def _no_flow() -> ImageArray:
    raise GsanetError("the results of a stopped run have no flow image: segment the clip again")
