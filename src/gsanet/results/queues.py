"""Memory limit of the queues in front of the writers."""

from gsanet.video.clip import Clip

QUEUE_BYTES = 48_000_000
"""Most bytes that wait in one queue, beside the frame that is being written."""

RESULT_BYTES = 5
"""Bytes per pixel of a result: its image and its object IDs. Its maps are usually smaller than the frame."""

_MAX_DEPTH = 4
"""More frames than these gain no speed."""


def queue_depth(clip: Clip, bytes_per_pixel: int) -> int:
    """Number of frames of *clip* that fit into a queue. With 0, the writer needs no thread."""
    return min(_MAX_DEPTH, QUEUE_BYTES // (clip.width * clip.height * bytes_per_pixel))
