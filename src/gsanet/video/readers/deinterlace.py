"""Finds interlaced frames and deinterlaces them, with FFmpeg's idet and yadif."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from fractions import Fraction
from itertools import chain, islice, tee

import av
import numpy as np
from av.filter import Graph
from av.video.frame import VideoFrame

from gsanet.video.clip import Clip
from gsanet.video.readers.decoder import VideoDecoder

DEINTERLACED = "it is interlaced: its frames are deinterlaced (yadif)"

MAX_HEIGHT = 1088
"""Lines of the largest interlaced formats."""

_IDET = "idet=intl_thres=1.1"
"""Filter for files without a mark. With its default threshold of 1.04, scaled progressive video may look interlaced."""

_COMB_STEP = 6
"""Lowest difference of luma between the teeth of a comb. Smaller ones are noise."""


def has_interlaced_frames(decoder: VideoDecoder, seconds: float) -> bool:
    """Measures whether a file is interlaced that is not marked as such. At least three frames, and a third of the
    measured ones, must be interlaced.

    Args:
        decoder: decoder of the file, at its start.
        seconds: duration of the file; 0 if unknown.
    """
    time_base = decoder.stream.time_base or Fraction(1)
    start = decoder.stream.start_time or 0
    interlaced = progressive = 0
    for i in range(6 if seconds else 1):
        if i and not decoder.seek(start + int(i * seconds / 6 / time_base)):
            break
        with suppress(av.FFmpegError):  # damaged there
            # In 3:2 pulldown, some of six consecutive frames are always interlaced.
            frames = list(islice(decoder.container.decode(decoder.stream), 6))
            # Without enough motion, idet keeps the mark of a frame.
            interlaced += sum(map(_is_combed, _filter(frames, "setfield=prog", _IDET)))
            progressive += sum(not frame.interlaced_frame for frame in _filter(frames, "setfield=tff", _IDET))
        if progressive >= 6 and not interlaced:
            break
    return interlaced >= max(3, (interlaced + progressive) / 3)


def _is_combed(frame: VideoFrame) -> bool:
    """Whether idet has marked a *frame*, and a column of its pixels alternates between dark and bright.

    idet compares only sums of differences. In a flat image, one moving horizontal edge can decide them.
    """
    if not frame.interlaced_frame:
        return False
    frame.colorspace = 1  # swscale refuses some matrices, such as YCgCo, although it only copies the luma
    steps = np.diff(frame.to_ndarray(format="gray").astype(np.int16), axis=0)
    rises, falls = steps > _COMB_STEP, steps < -_COMB_STEP
    teeth = rises[:-1] & falls[1:]
    return bool((teeth[:-4] & teeth[2:-2] & teeth[4:]).any())


def deinterlace(frames: Iterable[tuple[int, VideoFrame]], clip: Clip) -> Iterator[tuple[int, VideoFrame]]:
    """Deinterlaces interlaced frames, and keeps their index and time. Progressive frames do not change.

    The result depends only on the frame and its two neighbors, so it is the same after seeking.

    Args:
        frames: (index, frame) in ascending order. Frames with consecutive indices are neighbors.
        clip: gets a note if a frame is deinterlaced.
    """
    previous_frames, current_frames, next_frames = tee(frames, 3)
    next(next_frames, None)
    windows = zip(chain((None,), previous_frames), current_frames, chain(next_frames, (None,)), strict=False)
    for previous, (index, frame), following in windows:
        before = [previous[1]] if previous and previous[0] == index - 1 and _same_format(previous[1], frame) else []
        after = [following[1]] if following and following[0] == index + 1 and _same_format(following[1], frame) else []
        marked = _filter([*before, frame, *after], "setfield=tff", "idet")
        if marked[len(before)].interlaced_frame:
            clip.add_note(DEINTERLACED)
            result = _filter(marked, "yadif=deint=interlaced")[len(before)]
            result.pts, result.time_base = frame.pts, frame.time_base
            frame = result
        yield index, frame


def _same_format(frame: VideoFrame, other: VideoFrame) -> bool:
    return (frame.width, frame.height, frame.format.name) == (other.width, other.height, other.format.name)


def _filter(frames: Sequence[VideoFrame], *filters: str) -> list[VideoFrame]:
    """Applies FFmpeg's *filters*, such as ``setfield=tff``, to frames of one size and format."""
    if not frames:
        return []
    graph, first = Graph(), frames[0]
    buffer = graph.add_buffer(width=first.width, height=first.height, format=first.format, time_base=first.time_base)
    graph.link_nodes(buffer, *(graph.add(*name.split("=", 1)) for name in (*filters, "buffersink")))
    graph.configure()
    filtered = []
    for frame in (*frames, None):
        graph.vpush(frame)
        with suppress(av.BlockingIOError, av.EOFError):
            while True:
                filtered.append(graph.vpull())
    return filtered
