"""A clip of two rectangles, and a segmenter that knows their masks."""

import signal
from fractions import Fraction

import numpy as np
import pytest

from gsanet import Segmenter, open_clip
from gsanet.segment.result import result_from_masks
from gsanet.video import VideoWriter
from gsanet.video.readers.memory import to_frames


def object_ids(index):
    """Object 1 moves to the right. Object 2 appears in the third frame."""
    ids = np.zeros((64, 96), np.uint16)
    ids[16:44, 12 + 4 * index : 36 + 4 * index] = 1
    ids[20:50, 64:84] = 2 * (index >= 2)
    return ids


@pytest.fixture
def known_masks(monkeypatch):
    def stream(self, source, **options):
        for frame in open_clip(to_frames(source)):
            ids = object_ids(frame.index)
            yield result_from_masks(frame, (ids > 0).astype(np.float32), ids)

    monkeypatch.setattr(Segmenter, "stream", stream)


@pytest.fixture
def clip(tmp_path):
    with VideoWriter(tmp_path / "clip.mp4", Fraction(12), crf=0) as writer:
        for index in range(4):
            writer.write(np.array([(40, 40, 40), (220, 90, 60), (230, 220, 90)], np.uint8)[object_ids(index)])
    return tmp_path / "clip.mp4"


@pytest.fixture
def ctrl_c():
    """Lets SIGINT raise a KeyboardInterrupt. A background job of a shell ignores that signal."""
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, previous)
