"""Pairs each frame with its neighbors, merges duplicate frames, and brightens dark ones."""

from collections.abc import Container, Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import NamedTuple

import cv2

from gsanet.segment.motion.frames import FrameInfo
from gsanet.utils.types import ImageArray
from gsanet.video.clip import Frame
from gsanet.video.color.brightness import brightness_table
from gsanet.video.color.yuv import Pixels, reduce_quickly, resized_rgb
from gsanet.video.resize import limited_size

MAX_DUPLICATES = 5
"""Duplicates of one frame. They wait in memory, and an image that is shown for longer does stand still."""

_BLOCK = 8
"""Side of the compared blocks, in pixels at the size at which flow is computed."""

_NOISE = 2
"""Mean difference of a block, of 255, up to which two blocks are equal."""


class FrameNeighbors(NamedTuple):
    """A frame and its neighbors, at the size at which flow is computed."""

    info: FrameInfo
    current: ImageArray
    previous: ImageArray | None
    next: ImageArray | None
    duplicates: tuple[FrameInfo, ...] = ()
    """Following frames with the same image. They are not neighbors."""
    images: Mapping[tuple[int, int], ImageArray] = MappingProxyType({})
    """The frame at the requested sizes (h,w)."""
    is_duplicate: bool = False
    """The frame before has the same image; :attr:`previous` is the last one that differs."""


def with_neighbors(
    frames: Iterable[Frame],
    lookahead: bool,
    size: int,
    sizes: Iterable[tuple[int, int]] = (),
    image_side: int | None = None,
    distinct: Container[int] = (),
) -> Iterator[FrameNeighbors]:
    """Pairs each frame with its neighbors. With *lookahead* it yields one frame late.

    Frames whose indices do not follow each other are not neighbors.

    Screen recordings and films at a higher frame rate repeat images. Between two equal images nothing moves, so the
    flow would say that the object stands still. With *lookahead* a repeated image is therefore merged into the frame
    before it. Without *lookahead* no frame may wait, so a duplicate stays a frame with the previous neighbor of the
    first one.

    Args:
        size: long side of the images for the flow, at most.
        sizes: of :attr:`FrameNeighbors.images`.
        image_side: as for :meth:`FrameInfo.of`.
        distinct: indices of frames that need their own result. They are never duplicates.
    """
    pending: FrameNeighbors | None = None
    duplicates = 0
    image_sizes = tuple(dict.fromkeys(sizes))
    for frame in frames:
        small = resized_rgb(frame.pixels, limited_size(frame.size, size))
        if small is frame.pixels:
            small = small.copy()  # the user may draw on the image before the next frame is compared with it
        previous, is_duplicate = None, False
        if pending is not None:
            follows = frame.index == pending.info.index + len(pending.duplicates) + 1
            # Without lookahead, a duplicate of the first frame has no flow that it could take over.
            mergeable = follows and duplicates < MAX_DUPLICATES and (lookahead or pending.previous is not None)
            is_duplicate = mergeable and frame.index not in distinct and is_same_image(small, pending.current)
            duplicates = duplicates + 1 if is_duplicate else 0
            if is_duplicate and lookahead:
                info = FrameInfo.of(frame, image_side)
                pending = pending._replace(duplicates=(*pending.duplicates, info))
                continue
            if lookahead:
                yield pending._replace(next=small if follows else None)
            if is_duplicate:
                previous = pending.previous
            elif follows:
                previous = pending.current
        resized = {own: network_image(frame.pixels, small, own) for own in image_sizes}
        info = FrameInfo.of(frame, image_side)
        pending = FrameNeighbors(info, small, previous, None, images=resized, is_duplicate=is_duplicate)
        del frame  # frees its image before the next one is decoded
        if not lookahead:
            yield pending
    if pending is not None and lookahead:
        yield pending


def network_image(pixels: Pixels, reduced: ImageArray, size: tuple[int, int]) -> ImageArray:
    """A frame with *size* (h,w). A large one takes long to resize, so its *reduced* copy serves."""
    is_large = pixels.shape[0] > 2 * len(reduced)
    return resized_rgb(reduced if is_large and size[0] <= len(reduced) else pixels, size)


def limit_neighbors(frame: FrameNeighbors, side: int) -> FrameNeighbors:
    """A frame and the one before it, with a long side of *side* at most."""
    size = limited_size((frame.current.shape[0], frame.current.shape[1]), side)
    previous = None if frame.previous is None else reduce_quickly(frame.previous, size)
    return frame._replace(current=reduce_quickly(frame.current, size), previous=previous, next=None)


def is_same_image(a: ImageArray, b: ImageArray) -> bool:
    """Whether two images (h,w,3) differ only by compression noise.

    Blocks are compared one by one. A mean over the whole image would miss a small object that moves.
    """
    size = (max(1, a.shape[1] // _BLOCK), max(1, a.shape[0] // _BLOCK))
    blocks = cv2.resize(cv2.absdiff(a, b), size, interpolation=cv2.INTER_AREA)
    return int(blocks.max()) <= _NOISE


def brighten_neighbors(frame: FrameNeighbors) -> FrameNeighbors:
    """Brightens a frame and its neighbors if the frame is dark."""
    table = brightness_table(frame.current)
    if table is None:
        return frame

    def apply_table(image: ImageArray | None) -> ImageArray | None:
        return None if image is None else cv2.LUT(image, table)

    return frame._replace(
        current=cv2.LUT(frame.current, table),
        previous=apply_table(frame.previous),
        next=apply_table(frame.next),
        images={size: cv2.LUT(image, table) for size, image in frame.images.items()},
    )
