"""Frames in planar 8-bit YUV, as decoders give and encoders take them. Only what is needed becomes RGB.

The fast code of swscale rounds down, which makes frames one to two levels darker. Its accurate code is slower than
OpenCV.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cache
from typing import Any

import cv2
import numpy as np
from av.video.frame import VideoFrame
from av.video.reformatter import ColorRange
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray, Place
from gsanet.video.resize import resize

_FORMATS = {8: ("yuv420p", "yuvj420p"), 10: ("yuv420p10le",)}

_STRIP = 128
"""Rows that are converted at once. Small temporary arrays stay in the cache."""

_LUMA = {1: (0.2126, 0.0722), 4: (0.30, 0.11), 5: (0.299, 0.114), 7: (0.212, 0.087), 9: (0.2627, 0.0593)}
"""Color space of swscale -> weights of red and blue in luma (ITU-T H.273)."""


def is_plain_yuv(frame: VideoFrame, bits: int = 8) -> bool:
    """Whether a frame is 4:2:0 with these *bits* and even sides, stored from top to bottom."""
    is_even = frame.width % 2 == frame.height % 2 == 0
    return frame.format.name in _FORMATS[bits] and is_even and frame.planes[0].line_size > 0


def ten_bits_to_rgb(frame: VideoFrame, color_space: int) -> NDArray[np.uint16]:
    """RGB (H,W,3) with 16 bits of a frame that :func:`is_plain_yuv` with 10, as phones store HDR."""
    y, *chroma = plane_arrays(frame, "<u2")
    is_full = frame.color_range == ColorRange.JPEG
    matrix = _matrix(color_space, is_full) * (1 / 4, 1 / 4, 1 / 4, 1) * (65535 / 255.75 if is_full else 257)
    return cv2.transform(cv2.merge([y, *(cv2.resize(plane, y.shape[::-1]) for plane in chroma)]), matrix)


@dataclass(frozen=True, eq=False)
class YuvImage:
    """An image in 4:2:0. It takes half the memory of RGB. A call returns RGB (H,W,3)."""

    y: ImageArray
    """(H,W), with even sides."""
    u: ImageArray
    """(H/2,W/2)"""
    v: ImageArray
    color_space: int
    """Of swscale."""
    full_range: bool = False
    alpha: ImageArray | None = None
    """(H,W)"""

    @classmethod
    def of(cls, frame: VideoFrame, color_space: int) -> YuvImage:
        """The planes of a frame, without a copy. The decoder may still need them, so they must not be changed."""
        y, u, v = plane_arrays(frame)
        return cls(y, u, v, color_space, frame.color_range == ColorRange.JPEG or frame.format.name.startswith("yuvj"))

    @property
    def shape(self) -> tuple[int, int, int]:
        """That of its RGB image."""
        return self.y.shape[0], self.y.shape[1], 3

    @property
    def yuv(self) -> tuple[ImageArray, ImageArray, ImageArray]:
        """The three planes of its colors."""
        return self.y, self.u, self.v

    def __call__(self) -> ImageArray:
        rgb = np.empty(self.shape, np.uint8)
        for top in range(0, len(rgb), _STRIP):
            rows, chroma_rows = slice(top, top + _STRIP), slice(top // 2, (top + _STRIP) // 2)
            strip = cv2.merge([self.y[rows], _doubled(self.u[chroma_rows]), _doubled(self.v[chroma_rows])])
            cv2.transform(strip, _matrix(self.color_space, self.full_range), rgb[rows])
        return rgb

    def colors_to_rgb(self, yuv: ImageArray) -> ImageArray:
        """Converts colors (h,w,3) from the color space of this image."""
        return cv2.transform(yuv, _matrix(self.color_space, self.full_range))

    def colors_to_yuv(self, rgb: NDArray[Any]) -> ImageArray:
        """Converts colors (h,w,3) from 0 to 255 to the color space of this image."""
        return cv2.convertScaleAbs(cv2.transform(rgb, _inverse_matrix(self.color_space, self.full_range)))

    def resized(self, size: tuple[int, int]) -> YuvImage:
        """This image with *size* (h,w), rounded up to even sides."""
        rows, columns = ((side + 1) // 2 for side in size)
        u, v = (resize(plane, (rows, columns)) for plane in (self.u, self.v))
        return replace(self, y=resize(self.y, (2 * rows, 2 * columns)), u=u, v=v)

    def to_frame(self, pixels: str) -> VideoFrame:
        """A copy in the pixel format ``yuv420p`` or ``yuva420p``."""
        frame = VideoFrame(self.shape[1], self.shape[0], pixels)
        planes = (*self.yuv, 255 if self.alpha is None else self.alpha)
        for target, plane in zip(plane_arrays(frame), planes, strict=False):
            target[:] = plane
        return frame


type Pixels = ImageArray | YuvImage
"""An image: RGB (H,W,3), or planes."""


def as_rgb(image: Pixels) -> ImageArray:
    """RGB (H,W,3) of an image."""
    return image() if isinstance(image, YuvImage) else image


def planes_of(image: Pixels) -> Sequence[ImageArray]:
    """Y, U and V, or RGB as one plane (H,W,3). Code that works plane by plane serves both."""
    return image.yuv if isinstance(image, YuvImage) else [image]


def with_planes(image: Pixels, planes: Iterable[ImageArray]) -> Pixels:
    """An image of the same kind with other *planes*."""
    first, *chroma = planes
    return replace(image, y=first, u=chroma[0], v=chroma[1]) if isinstance(image, YuvImage) else first


def filled_like(image: Pixels, color: Sequence[int]) -> Pixels:
    """An image of the same kind and size with one RGB *color*."""
    if not isinstance(image, YuvImage):
        return np.full_like(image[:1], color).repeat(len(image), 0)  # faster than broadcasting three values
    values = image.colors_to_yuv(np.array([[color]], np.uint8))[0, 0]
    return with_planes(image, map(np.full_like, image.yuv, values, strict=True))


def resized_rgb(image: Pixels, size: tuple[int, int]) -> ImageArray:
    """RGB of an image with *size* (h,w). Planes are reduced before they are converted."""
    if not isinstance(image, YuvImage) or size[0] >= image.shape[0]:
        return resize(as_rgb(image), size)
    return image.colors_to_rgb(cv2.merge([reduce_quickly(plane, size) for plane in image.yuv]))


def mean_level(image: Pixels) -> float:
    """Mean of R, G and B from 0 to 255, estimated from a grid of pixels."""
    grid = cv2.merge([cv2.resize(plane, (64, 36), interpolation=cv2.INTER_NEAREST) for plane in planes_of(image)])
    return float((image.colors_to_rgb(grid) if isinstance(image, YuvImage) else grid).mean())


def reduce_quickly[Array: (NDArray[np.uint8], NDArray[np.float32])](image: Array, size: tuple[int, int]) -> Array:
    """Resizes to *size* (h,w). Bilinear interpolation is faster than area averaging, and as good down to half."""
    while len(image) > 2 * size[0] and image.shape[1] > 2 * size[1]:
        image = resize(image, (len(image) // 2, image.shape[1] // 2))
    return cv2.resize(image, size[::-1])


def padded_crop(image: Pixels, place: Place) -> Pixels:
    """A *place* of an image, with even limits for planes. Below and right of the image, its border is repeated."""
    if not isinstance(image, YuvImage):
        return _padded_crop(image, place)
    u, v = (_padded_crop(plane, chroma_place(place)) for plane in (image.u, image.v))
    return replace(image, y=_padded_crop(image.y, place), u=u, v=v)


def chroma_place(place: Place) -> Place:
    """The place in the planes U and V for one in the plane Y."""
    rows, columns = place
    return np.s_[rows.start // 2 : rows.stop // 2, columns.start // 2 : columns.stop // 2]


def colors_at(image: Pixels, indices: NDArray[np.intp]) -> ImageArray:
    """RGB (n,3) of the pixels with these flat *indices*."""
    if not isinstance(image, YuvImage):
        return image.reshape(-1, 3).take(indices, 0)
    if not len(indices):
        return np.zeros((0, 3), np.uint8)
    chroma = chroma_indices(indices, image.shape[1])
    return image.colors_to_rgb(np.dstack([image.y.take(indices), image.u.take(chroma), image.v.take(chroma)]))[0]


def chroma_indices(indices: NDArray[np.intp], width: int) -> NDArray[np.intp]:
    """Flat indices in the planes U and V for those in a plane Y of this *width*."""
    return (indices >> 1) - (indices // width + 1 >> 1) * (width // 2)


def _padded_crop(array: ImageArray, place: Place) -> ImageArray:
    below, right = (max(0, own.stop - side) for own, side in zip(place, array.shape, strict=False))
    return cv2.copyMakeBorder(array[place], 0, below, 0, right, cv2.BORDER_REPLICATE)


def plane_arrays(frame: VideoFrame, dtype: str = "u1") -> list[NDArray[Any]]:
    """The planes (h,w) of a *frame*, without a copy."""
    step = np.dtype(dtype).itemsize
    return [
        np.ndarray((plane.height, plane.width), dtype, memoryview(plane), strides=(plane.line_size, step))
        for plane in frame.planes
    ]


@cache
def _matrix(color_space: int, full_range: bool) -> NDArray[np.float64]:
    """Affine map (3,4) from stored Y, U and V to RGB."""
    red, blue = _LUMA[color_space]
    luma = np.array([red, 1 - red - blue, blue])
    to_yuv = np.array([luma, ((0, 0, 1) - luma) / (2 - 2 * blue), ((1, 0, 0) - luma) / (2 - 2 * red)])
    spans, black = ((255, 255, 255), 0) if full_range else ((219, 224, 224), 16)
    to_rgb = np.linalg.inv(to_yuv) * 255 / spans
    return np.column_stack([to_rgb, -to_rgb @ (black, 128, 128)])


@cache
def _inverse_matrix(color_space: int, full_range: bool) -> NDArray[np.floating]:
    return np.linalg.inv(np.vstack([_matrix(color_space, full_range), (0, 0, 0, 1)]))[:3]


def _doubled(chroma: ImageArray) -> ImageArray:
    """A plane (h,w) in which each sample fills its four pixels, (2h,2w)."""
    return np.asarray(cv2.merge([chroma, chroma])).reshape(len(chroma), -1).repeat(2, axis=0)
