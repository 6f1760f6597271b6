"""Images of large frames are read twice instead of being kept."""

import gc
from types import SimpleNamespace
from typing import get_args

import numpy as np
import pytest

from counted_frames import Counting, EmptyRuntime
from gsanet import Options
from gsanet.segment.motion.frames import FrameInfo, FrameState
from gsanet.segment.motion.large_frames import reread_images
from gsanet.segment.resume_point import ResumePoint
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import BackgroundWriter
from gsanet.video import ArrayClip
from gsanet.video.open_clip import open_clip
from gsanet.video.queues import BUDGET, Queue, queue_depth

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def large(monkeypatch):
    """Treats all frames as large."""
    monkeypatch.setattr("gsanet.segment.engine.pipeline.LARGE", 0)
    monkeypatch.setattr("gsanet.video.queues.BUDGET", 0)


def test_results_equal_those_of_small_frames(tiny_runtime, tiny_clip, monkeypatch):
    segmenter = Segmenter(tiny_runtime)
    small = list(segmenter.stream(tiny_clip))
    monkeypatch.setattr("gsanet.segment.engine.pipeline.LARGE", 0)
    monkeypatch.setattr("gsanet.video.queues.BUDGET", 0)
    for first, second in zip(small, segmenter.stream(tiny_clip), strict=True):
        assert (first.index, first.time, first.name) == (second.index, second.time, second.name)
        np.testing.assert_array_equal(first.image, second.image)
        np.testing.assert_array_equal(first.mask, second.mask)


@pytest.mark.parametrize("stop", [None, 2])
def test_skipped_frames_wait_without_their_images_and_get_the_same_results(tiny_clip, monkeypatch, stop):
    monkeypatch.setattr("gsanet.video.color.frame_to_rgb._MIN_PLANES", 0)
    segmenter, released, restore = Segmenter.from_pretrained(), [], FrameState.restore_image
    resume = stop and ResumePoint([*segmenter.stream(tiny_clip)][stop], {}, 0)
    kept = [*segmenter.stream(tiny_clip, resume=resume)]

    def note(frame):
        released.append(frame.info.image is None)
        restore(frame)

    monkeypatch.setattr(FrameState, "restore_image", note)
    monkeypatch.setattr("gsanet.segment.motion.keyframes._LARGE_FRAME", 0)
    for first, second in zip(kept, segmenter.stream(tiny_clip, resume=resume), strict=True):
        np.testing.assert_array_equal(first.image, second.image)
        np.testing.assert_array_equal(first.probability, second.probability)
    assert released and all(released)


def test_duplicates_keep_their_own_images(tiny_runtime, tiny_frames, large):
    doubled = np.repeat(tiny_frames[:3], 2, axis=0)
    doubled[1::2, 0, 0] ^= 1  # as little as the noise of a codec
    results = list(Segmenter(tiny_runtime).stream(doubled))
    assert [result.index for result in results] == list(range(6))
    for result, image in zip(results, doubled, strict=True):
        np.testing.assert_array_equal(result.image, image)


@pytest.mark.parametrize(("images", "max_alive"), [(True, 5), (False, 3)])
def test_large_images_are_not_kept(large, images, max_alive):
    clip = Counting(60, 80, 128)
    # Frames of at most the flow size are not resized, so flow would keep the frames themselves.
    # So would the search for a backdrop, which reduces only frames above 1920 pixels.
    segmenter = Segmenter(EmptyRuntime(), Options(), flow="none", size=64, flow_size=64, backdrop="none")
    count = 0
    for result in segmenter.stream(clip, images=images):
        count += 1
        del result
    gc.collect()
    assert count == 60
    assert clip.alive == 0
    # Each of the two readers holds two frames, and the last result holds one.
    assert clip.max_alive <= max_alive


def test_results_without_images(tiny_runtime, tiny_frames):
    tiny_frames = tiny_frames[:4]
    with_images, without = (
        list(Segmenter(tiny_runtime, Options()).stream(tiny_frames, images=images)) for images in (True, False)
    )
    np.testing.assert_array_equal([item.mask for item in without], [item.mask for item in with_images])
    with pytest.raises(GsanetError, match="images=True"):
        _ = without[0].image


def test_clip_that_changes_while_it_is_read(tiny_frames):
    class Shrinking(ArrayClip):
        def __iter__(self):
            yield from list(super().__iter__())[:3]

    clip = Shrinking(tiny_frames)
    last = list(ArrayClip(tiny_frames))[4]
    with reread_images(clip) as read_image, pytest.raises(GsanetError, match="changed while it was read: frame 4"):
        read_image(FrameInfo.of(last, image_side=0))


def test_closed_stream_closes_the_second_reader(tiny_runtime, tiny_clip, large):
    clip = open_clip(tiny_clip)
    open_readers = []
    original_iter = type(clip).__iter__

    class CountingReaders(type(clip)):
        def __iter__(self):
            open_readers.append(True)
            try:
                yield from original_iter(self)
            finally:
                open_readers.pop()

    clip.__class__ = CountingReaders
    results = Segmenter(tiny_runtime, Options()).stream(clip)
    next(results)
    assert len(open_readers) == 2
    results.close()
    assert not open_readers


@pytest.mark.parametrize(("height", "expected"), [(720, [11, 4, 1, 1]), (2160, [1, 2, 1, 1]), (4320, [0, 0, 0, 0])])
def test_all_queues_fit_into_one_budget(height, expected):
    clip = SimpleNamespace(width=height * 16 // 9, height=height)
    depths = [queue_depth(queue, clip) for queue in get_args(Queue)]
    assert depths == expected and sum(depths) * 3 * clip.width * height <= BUDGET


def test_background_writer_without_a_queue():
    done = []
    with BackgroundWriter(done.append, 0) as writer:
        writer.put(1)
        assert done == [1]

    def fail(item):
        raise ValueError(item)

    with pytest.raises(ValueError, match="3"), BackgroundWriter(fail, 0) as writer:
        writer.put(3)


def test_frames_between_key_frames_are_segmented_from_reduced_images(tiny_runtime, tiny_frames, large, monkeypatch):
    sizes = []

    def step(self, frame):
        sizes.append(frame.image.shape[:2])
        return {1: np.zeros((32, 48), np.float32)}

    monkeypatch.setattr("gsanet.segment.engine.pipeline.NETWORK_SIDE", 48)
    monkeypatch.setattr("gsanet.segment.engine.every_frame.Interpolator._step", step)
    results = list(Segmenter(tiny_runtime, refine="lite", refine_size=64, keyframe_interval=4).stream(tiny_frames[:5]))
    assert sizes == [(32, 48)] * 3
    np.testing.assert_array_equal([result.image for result in results], tiny_frames[:5])
