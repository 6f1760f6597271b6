"""The shots of a preview."""

import pytest

from gsanet.preview.frames import PreviewFrame
from gsanet.preview.shots import best_frame, shot_ranges


def frame(shot=0, ids=()):
    return PreviewFrame(0, 0, 0, 0, tuple((id, (0, 0, 1, 1)) for id in ids), shot=shot)


@pytest.mark.parametrize(
    ("numbers", "shots"),
    [
        ([], []),
        ([0, 0, 1, 2], [range(2), range(2, 3), range(3, 4)]),
        ([0, 0, 1, 0, 0, 1], [range(5), range(5, 6)]),
        ([0, 1, 1, 0, 1, 1], [range(1), range(1, 6)]),
    ],
    ids=["no frames", "cuts", "flash", "flash in frames that were added backwards"],
)
def test_a_flash_is_no_cut(numbers, shots):
    assert shot_ranges([frame(number) for number in numbers]) == shots


def test_objects_are_followed_from_a_frame_that_shows_them_apart_from_others():
    frames = [frame(ids=ids) for ids in ([1], [2, 3], [1, 2], [1], [1, 2], [1, 2, 3])]
    assert [best_frame(frames, range(5), {1}, near) for near in (0, 4)] == [2, 4]
