"""Writes the frames and masks that the page plays: one file of images for each job."""

import struct
import zlib
from collections.abc import Iterable
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import BinaryIO, NamedTuple

import av
import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.results.correct.store import FrameMaps
from gsanet.results.render.edits import Box
from gsanet.segment.backdrop.decision import ShotBackdrop
from gsanet.segment.backdrop.surface import fill_in
from gsanet.segment.label_images import nearest_label
from gsanet.segment.matting.alpha import KeyedRegion, matte
from gsanet.segment.matting.colors import cut_out
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.utils.files import atomic_write
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Frame
from gsanet.video.color.layer import Layer
from gsanet.video.color.yuv import as_rgb
from gsanet.video.resize import limit_size, resize
from gsanet.video.writers.audio import WRONG_SOUND, AudioSource, attach_sound
from gsanet.video.writers.formats import AudioFormat

PREVIEW = "preview.bin"
"""Name of the file: for each frame a JPEG image and the PNG of its mask, one after the other."""

SOUND = "sound.mp4"
"""Name of the file with the sound of the clip."""

_SIZES = ((1, 2560), (600, 1280), (3000, 960), (inf, 640))
"""Maximum number of frames of a clip, and the long side of their images in pixels. Smaller images save space."""

MASK_SIZE = 960
"""Maximum long side of the mask that the page shows."""

_STEREO_AAC = AudioFormat(frozenset(), "aac", rate=48_000, bits_per_channel=64_000)

_MATTE_CHUNK, _COLOR_CHUNK = b"maTE", b"coLR"
"""Types of the private PNG chunks with the matte and the colors of the cut-out. Decoders skip them."""

_DETAIL_CHUNK = b"fuLL"
"""Type of the private PNG chunk with a larger mask than the page shows. Downloads and corrections use it."""

_FILL_SIZE = 160
"""Long side at which the colors of a cut-out are extended into its transparent pixels."""

_SIGNATURE_BYTES = 8

_END_BYTES = 12
"""Size of the last chunk of a PNG file."""

_JPEG = (cv2.IMWRITE_JPEG_QUALITY, 85)
_PNG = (cv2.IMWRITE_PNG_COMPRESSION, 2)


PreviewPosition = tuple[float, int, int, int, list[int]]
"""A frame as the REST service lists it: its time, its offset, the bytes of its image and its mask, and its IDs."""


class PreviewFrame(NamedTuple):
    """Position and times of one frame in the file."""

    time: float
    """Seconds since the first frame of the clip."""
    offset: int
    """Position of its JPEG image, in bytes."""
    image_bytes: int
    mask_bytes: int
    boxes: tuple[tuple[int, Box], ...]
    """ID and bounding box of each object in its mask."""
    is_unsure: bool = False
    shot: int = 0
    areas: tuple[int, ...] = ()
    """Pixels of each object; 0 if unknown."""
    shot_backdrop: ShotBackdrop | None = None
    """As in its result."""
    is_changed: bool = False
    """Whether clicks or strokes have changed its mask visibly."""

    @property
    def position(self) -> PreviewPosition:
        """The frame as the REST service lists it."""
        return self.time, self.offset, self.image_bytes, self.mask_bytes, [id for id, _ in self.boxes]


def write_frame(file: BinaryIO, result: FrameResult, frames: int | None) -> PreviewFrame:
    """Append a frame to the preview of a clip with this number of *frames*, and return its position."""
    size = next(size for count, size in _SIZES if (frames or inf) <= count)
    image, mask = _encode_jpeg(limit_size(result.image, size)), encode_mask(result, size)
    file.write(image + mask)
    file.flush()  # the page may read it immediately
    objects = [tracked for tracked in result.objects if tracked.picked]
    boxes, areas = tuple((item.id, item.box) for item in objects), tuple(item.area for item in objects)
    offset = file.tell() - len(image) - len(mask)
    return PreviewFrame(
        round(result.time, 4),
        offset,
        len(image),
        len(mask),
        boxes,
        result.is_unsure,
        result.shot,
        areas,
        result.shot_backdrop,
    )


def copy_to_preview(source: Path, frames: Iterable[PreviewFrame]) -> list[PreviewFrame]:
    """Write some *frames* of the file *source* as the preview beside it, and return their positions there."""
    copied = []
    with atomic_write(source.with_name(PREVIEW)) as temporary, source.open("rb") as old, temporary.open("wb") as new:
        for frame in frames:
            copied.append(frame._replace(offset=new.tell()))
            old.seek(frame.offset)
            new.write(old.read(frame.image_bytes + frame.mask_bytes))
    return copied


def write_sound(clip: str | Path, start: float, end: float) -> bool:
    """Write the sound between two times of a clip for browsers and social media. Returns whether it has any."""
    file = Path(clip).with_name(SOUND)
    with suppress(*WRONG_SOUND), av.open(str(file), "w") as output:
        tracks = attach_sound(AudioSource(Path(clip), start, lambda warning: None, stereo=True), output, _STEREO_AAC)
        for track in tracks:
            track.finish(end - start)
        if tracks:
            return True
    file.unlink(missing_ok=True)
    return False


def encode_mask(result: FrameResult, image_size: int = MASK_SIZE) -> bytes:
    """Probability, object IDs and opacity as one PNG file, as the page reads it.

    Red is the probability. Green and blue are the low and the high byte of the ID of the nearest object, so that the
    threshold can be lowered later. The opacity of the cut-out is a gray PNG file in a chunk of this one.

    A key changes colors deep inside the object, which the page cannot estimate. Before a plain backdrop, a second
    chunk therefore has the colors of the cut-out, as a JPEG file with a long side of at most *image_size*.

    If the map of the *result* is larger than the page needs, a further chunk has probability and IDs at its size.

    All images are opaque, because Safari multiplies colors by alpha, which destroys the values.
    """
    region = result.estimate_alpha()
    alpha = cv2.convertScaleAbs(limit_size(matte(result.pixels, region).astype(np.float32), MASK_SIZE), alpha=1 / 257)
    png = _with_chunk(_encode_objects(result, alpha.shape[:2]), _MATTE_CHUNK, _encode_png(alpha))
    if result.low_res_probability.size > alpha.size:
        png = _with_chunk(png, _DETAIL_CHUNK, _encode_objects(result, result.low_res_probability.shape[:2]))
    if isinstance(region, KeyedRegion):
        colors = _extended_colors(cut_out(result.image, region))
        png = _with_chunk(png, _COLOR_CHUNK, _encode_jpeg(limit_size(colors, image_size)))
    return png


def _encode_objects(result: FrameResult, size: tuple[int, int]) -> bytes:
    """PNG file with the probability and the IDs of the nearest objects, at a *size* (h,w)."""
    red = np.clip(resize(result.low_res_probability, size) * 255 + 0.5, 0, 255).astype(np.uint8)
    red[red < 8] = 0  # invisible at any threshold, and smaller in the file
    red[red > 247] = 255
    ids = np.zeros(size, np.uint16)
    if result.ids is not None and result.ids.any():
        small = cv2.resize(result.ids, size[::-1], interpolation=cv2.INTER_NEAREST_EXACT)
        ids = nearest_label(small) if small.any() else np.full(size, result.ids.max(), np.uint16)
    return _encode_png(np.dstack(((ids >> 8).astype(np.uint8), (ids & 255).astype(np.uint8), red)))


def _extended_colors(cutout: Layer) -> ImageArray:
    """RGB of a *cutout* whose transparent pixels have the nearest visible colors. Scaling and JPEG mix neighbors."""
    colors, visible = as_rgb(cutout.colors), (cutout.alpha > 0) * np.uint8(255)
    weighted = limit_size(cv2.copyTo(colors, visible), _FILL_SIZE).astype(np.float32)
    fill = fill_in(weighted, limit_size(visible, _FILL_SIZE).astype(np.float32) / np.float32(255))
    return cv2.copyTo(colors, visible, resize(cv2.convertScaleAbs(fill), visible.shape[:2]))


def _encode_jpeg(rgb: ImageArray) -> bytes:
    return bytes(cv2.imencode(".jpg", cv2.cvtColor(rgb, cv2.COLOR_RGB2BGR), _JPEG)[1])


def _encode_png(gray_or_bgr: ImageArray) -> bytes:
    return bytes(cv2.imencode(".png", gray_or_bgr, _PNG)[1])


def _with_chunk(png: bytes, kind: bytes, data: bytes) -> bytes:
    chunk = struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))
    return png[:-_END_BYTES] + chunk + png[-_END_BYTES:]


def _find_chunk(png: bytes, kind: bytes) -> bytes | None:
    position = _SIGNATURE_BYTES
    while position < len(png):
        length, found = struct.unpack_from(">I4s", png, position)
        if found == kind:
            return png[position + 8 : position + 8 + length]
        position += length + 12  # with its length, type and checksum
    return None


def read_image(folder: Path, frame: PreviewFrame) -> ImageArray:
    """The image of a frame (h,w,3) at the size of the preview, in BGR."""
    data = np.fromfile(folder / PREVIEW, np.uint8, frame.image_bytes, offset=frame.offset)
    return np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR))


def read_mask(folder: Path, frame: PreviewFrame, name: str = PREVIEW) -> bytes:
    """The PNG file with the mask of a frame, from the preview file with this *name*."""
    with (folder / name).open("rb") as file:
        file.seek(frame.offset + frame.image_bytes)
        return file.read(frame.mask_bytes)


def read_result(frame: Frame, view: PreviewFrame, name: str = PREVIEW) -> FrameResult:
    """The stored result of a *frame*, from the preview file with this *name* in the current folder."""
    result = result_from_masks(frame, *decode_mask(read_mask(Path(), view, name)))
    return result.copy_with(shot=view.shot, shot_backdrop=view.shot_backdrop)


def decode_mask(png: bytes) -> FrameMaps:
    """Probability and ID of the nearest object, each (h,w), at the largest size in the file."""
    image = cv2.imdecode(np.frombuffer(_find_chunk(png, _DETAIL_CHUNK) or png, np.uint8), cv2.IMREAD_COLOR)
    assert image is not None
    probability = image[..., 2].astype(np.float32) / np.float32(255)
    return FrameMaps(probability, image[..., 0].astype(np.uint16) << 8 | image[..., 1])


def decode_ids(png: bytes, size: tuple[int, int]) -> NDArray[np.uint16]:
    """Object IDs of a mask with the *size* (H,W)."""
    return decode_mask(png).ids(size)
