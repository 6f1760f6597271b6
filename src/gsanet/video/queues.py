"""The one memory budget of all queues between the decoder and the encoder."""

from typing import Literal

from gsanet.video.clip import Clip

BUDGET = 160_000_000
"""Bytes of the frames that wait between threads."""

Queue = Literal["decoded", "found", "results", "rendered"]

_SHARES: dict[Queue, tuple[float, int]] = {
    "decoded": (0.2, 16),
    "found": (0.35, 4),
    "results": (0.2, 1),
    "rendered": (0.25, 1),
}
"""Share of the budget, and the number of frames above which a queue gains no speed."""


def queue_depth(queue: Queue, clip: Clip, bytes_per_pixel: int = 3) -> int:
    """Number of frames of *clip* that may wait in a queue."""
    share, useful = _SHARES[queue]
    return min(useful, int(share * BUDGET) // (clip.width * clip.height * bytes_per_pixel))
