"""The frames after the end of a trimmed clip help to choose its subjects."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gsanet import Segmenter, open_clip, sample_clip
from gsanet.video.images.io import write_rgb
from gsanet.video.trim import without_end
from tiny import moving_square

FRAMES = moving_square(12, 16, 24)


@pytest.mark.process
def test_the_first_second_of_the_sample_has_no_stones():
    masks = Segmenter.from_pretrained(device="cpu").segment(open_clip(sample_clip(), end=1))
    stones = masks[:, 200:260, 35:100]
    assert len(masks) == 25 and masks[-1].any() and not stones.any()


@pytest.mark.fake_networks
@pytest.mark.parametrize("count", [1, 2, 11, 39])
def test_the_masks_are_those_of_the_whole_clip(count):
    frames, segmenter = (
        np.concatenate([moving_square(10, 64, 96), moving_square(10, 64, 96)[::-1]] * 2),
        Segmenter.from_pretrained(),
    )
    whole, trimmed = (
        np.stack([result.probability for result in segmenter.stream(open_clip(frames, fps=10, end=end))])
        for end in (None, count / 10)
    )
    assert np.array_equal(trimmed, whole[:count])


@given(start=st.integers(0, 11), count=st.integers(1, 12), every=st.integers(1, 4), wanted=st.sets(st.integers(-1, 13)))
def test_a_continued_clip_has_the_frames_of_one_without_an_end(start, count, every, wanted):
    def describe(frames):
        return [(frame.index, frame.name, frame.time) for frame in frames]

    part = open_clip(FRAMES, fps=1, start=start, end=start + count, every=every)
    expected = open_clip(FRAMES, fps=1, start=start, every=every)
    for clip in (without_end(part), without_end(open_clip(part, end=start + 1))):
        assert clip.length == expected.length and describe(clip) == describe(expected)
        assert describe(clip.frames_at(wanted)) == describe(expected.frames_at(wanted))


@pytest.mark.fake_networks
def test_damage_after_the_end_is_not_reported(tmp_path):
    for index, frame in enumerate(moving_square(8, 64, 96)):
        write_rgb(tmp_path / f"{index:05d}.png", frame[:32] if index == 5 else frame)
    (tmp_path / "00006.png").write_bytes((tmp_path / "00006.png").read_bytes()[:60])
    clip = open_clip(tmp_path, fps=1, end=4)
    on_opening = [*clip.warnings]
    assert len(Segmenter.from_pretrained().segment(clip)) == 4
    assert clip.warnings == on_opening
