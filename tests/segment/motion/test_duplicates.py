"""Clips with duplicate frames, such as screen recordings."""

from itertools import chain

import numpy as np
import pytest

from gsanet.segment.motion.neighbors import MAX_DUPLICATES, is_same_image, with_neighbors
from gsanet.video.readers.memory import ArrayClip
from tiny import moving_square

pytestmark = pytest.mark.fake_networks


def add_codec_noise(frames):
    """The same frames with the noise of a codec."""
    noise = np.random.default_rng(0).integers(-2, 3, frames.shape)
    return np.clip(frames.astype(int) + noise, 0, 255).astype(np.uint8)


@pytest.mark.parametrize(("times", "options"), [(2, {}), (3, {"flow_directions": "both"}), (2, {"smooth": False})])
def test_duplicate_frames_change_no_mask(gsanet_alone, tiny_frames, times, options):
    tiny_frames, options = tiny_frames[:6], {"keyframe_overlap": 1, **options}  # key frames depend on the index
    expected = list(gsanet_alone.stream(tiny_frames, **options))
    repeated = list(gsanet_alone.stream(tiny_frames.repeat(times, axis=0), **options))
    assert [result.index for result in repeated] == list(range(len(tiny_frames) * times))
    assert [result.name for result in repeated] == [f"{index:05d}" for index in range(len(tiny_frames) * times)]
    for result in repeated:
        np.testing.assert_array_equal(result.probability, expected[result.index // times].probability)


def test_duplicates_keep_their_own_images_and_times(segmenter, tiny_frames):
    tiny_frames = tiny_frames[:4]
    frames = np.stack(list(chain.from_iterable(zip(tiny_frames, add_codec_noise(tiny_frames), strict=True))))
    results = list(segmenter.stream(frames))
    assert np.all(np.diff([result.time for result in results]) > 0)
    for result, image in zip(results, frames, strict=True):
        np.testing.assert_array_equal(result.image, image)
    for result, duplicate in zip(results[::2], results[1::2], strict=True):
        np.testing.assert_array_equal(result.mask, duplicate.mask)


def test_long_run_of_duplicates_is_split():
    still = np.repeat(moving_square(1, 64, 96), 4 * (MAX_DUPLICATES + 1), axis=0)
    windows = list(with_neighbors(ArrayClip(still), True, 448))
    assert [len(window.duplicates) for window in windows] == [MAX_DUPLICATES] * 4
    assert sum(1 + len(window.duplicates) for window in windows) == len(still)


def test_small_motion_is_no_duplicate():
    """0.1 % of the image moves by one pixel."""
    image = add_codec_noise(np.full((252, 448, 3), 120, np.uint8))
    first, second = image.copy(), image.copy()
    first[100:110, 200:212], second[100:110, 201:213] = 30, 30
    assert is_same_image(image, add_codec_noise(image))
    assert not is_same_image(first, second)


def test_live_duplicates_have_results_at_once(segmenter, tiny_frames):
    doubled = tiny_frames[:3].repeat(2, axis=0)
    with segmenter.live() as live:
        assert [live.step(frame).index for frame in doubled] == list(range(len(doubled)))


def test_online_duplicates_keep_the_flow(segmenter, tiny_frames):
    """Without this, every second frame would have zero flow."""
    expected = list(segmenter.stream(tiny_frames, online=True))
    repeated = list(segmenter.stream(tiny_frames.repeat(2, axis=0), online=True))
    assert len({result.flow.tobytes() for result in expected}) > 5
    for result in repeated[2:]:
        np.testing.assert_array_equal(result.flow, expected[result.index // 2].flow)
    coded = ArrayClip(add_codec_noise(moving_square(6, 64, 96).repeat(2, axis=0)))
    assert [window.is_duplicate for window in with_neighbors(coded, False, 448)][2:] == [False, True] * 5
    assert [result.shot for result in repeated] == [0] * len(repeated)


@pytest.mark.parametrize("options", [{"flow": "none"}, {"flow": "none", "online": True}, {"online": True}])
def test_duplicates_without_lookahead(segmenter, tiny_frames, options):
    tiny_frames = tiny_frames[:3]
    doubled = list(segmenter.stream(tiny_frames.repeat(2, axis=0), **options))
    assert [result.index for result in doubled] == list(range(2 * len(tiny_frames)))
    assert {result.shot for result in doubled} == {0}


def test_online_long_run_of_duplicates_is_split():
    moving = moving_square(2, 64, 96)
    clip = ArrayClip(np.concatenate([moving, moving[-1:].repeat(MAX_DUPLICATES + 3, axis=0)]))
    windows = list(with_neighbors(clip, False, 448))
    assert [window.is_duplicate for window in windows] == [False, False, *[True] * MAX_DUPLICATES, False, True, True]
    for window in windows[1 : 2 + MAX_DUPLICATES]:
        np.testing.assert_array_equal(window.previous, windows[0].current)
    for window in windows[2 + MAX_DUPLICATES :]:
        np.testing.assert_array_equal(window.previous, windows[1].current)
