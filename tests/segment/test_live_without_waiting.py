"""Live frames while the networks run in another thread."""

import threading
from contextlib import closing
from fractions import Fraction

import cv2
import numpy as np
import pytest
from states import plan_for

from gsanet import GsanetError, Options, Segmenter
from gsanet.evaluation import region_similarity
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.live import BUFFERED, Waiting, follow_camera
from gsanet.segment.motion.frames import FrameState
from gsanet.segment.motion.keyframes import mark_keyframes
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import with_neighbors
from gsanet.video.readers.memory import QueueClip

FPS = 20


def moving_square(index, seed=0):
    """An image that moves by a pixel in each frame, and the mask of a square in it."""
    noise = np.random.default_rng(seed).integers(0, 255, (12, 20, 3), np.uint8)
    mask = np.zeros((96, 160), bool)
    mask[30:70, 40:80] = True
    return np.roll(cv2.resize(noise, (160, 96)), index, 1), np.roll(mask, index, 1)


class SlowNetwork(Follower):
    """Segments its first frame at once, and the others when it is released."""

    def __init__(self):
        self.released, self.times = threading.Event(), []

    def step(self, frame):
        assert not frame.info.index or self.released.wait(60)
        self.times.append(frame.info.time)
        return {1: moving_square(frame.info.index)[1].astype(np.float32)}

    def segment_between(self, frame, expected):
        raise AssertionError("the thread of the camera runs no large network")


def follow(clip, network, find=iter, interval=1, waiting=Waiting.SHOTS):
    """The frames of a live clip with their maps, which are warped between key frames."""
    linker = FlowLinker(lookahead=False)
    frames = (FrameState(own.info, own.current, linker(own)) for own in with_neighbors(clip, False, 160))
    return follow_camera(
        mark_keyframes(frames, interval, online=True), find, network, plan_for(Options()), None, FPS, waiting
    )


@pytest.fixture
def session():
    clip, network = QueueClip(96, 160, Fraction(FPS)), SlowNetwork()

    def step(image):
        clip.push(image)
        return next(results)

    with closing(follow(clip, network)) as results:
        yield step, network
        network.released.set()


def test_masks_follow_the_flow_while_the_network_is_busy(session):
    step, network = session
    for index in range(2 * FPS):
        image, mask = moving_square(index)
        frame = step(image)
        assert (frame.info.index, frame.info.time) == (index, pytest.approx(index / FPS))
        np.testing.assert_array_equal(frame.image, image)
        assert region_similarity(frame.maps[1] > 0.5, mask) > 0.9
    assert network.times == [0]


def test_a_cut_waits_for_the_network(session):
    step, network = session
    network.released.set()
    for index in range(3 * FPS):
        step(moving_square(index)[0])
    assert step(moving_square(0, seed=1)[0]).link is None
    assert network.times[-1] == pytest.approx(3)


@pytest.mark.parametrize("source", ["file", "camera"])
def test_only_frames_that_come_too_fast_wait_for_the_network(monkeypatch, source):
    clip, network, clock = QueueClip(96, 160, Fraction(FPS)), SlowNetwork(), [0.0]
    monkeypatch.setattr("gsanet.segment.engine.live.perf_counter", lambda: clock[0])
    with closing(follow(clip, network, waiting=Waiting.FILES)) as results:
        for index in range(BUFFERED + 5):
            waits = source == "file" and index >= BUFFERED
            if waits:
                network.released.set()
            elif index >= BUFFERED:  # the camera's buffer is empty
                clock[0] += 1 / FPS
            clip.push(moving_square(index)[0])
            next(results)
            assert network.times[-1] == pytest.approx(index / FPS if waits else 0)
        network.released.set()


def test_without_waiting_a_shot_is_empty_until_its_own_key_frame_is_ready(instant_keyframes):
    clip, network = QueueClip(96, 160, Fraction(FPS)), SlowNetwork()
    network.released.set()
    for index in range(6):
        clip.push(moving_square(index, seed=index // 3)[0])
    has_mask = [frame.maps[1].any() for frame in follow(clip, network, waiting=Waiting.NONE)]
    assert has_mask == [False, True, True] * 2


def test_a_key_frame_from_before_a_cut_is_dropped(instant_keyframes):
    clip, network = QueueClip(96, 160, Fraction(FPS)), SlowNetwork()
    network.released.set()
    instant_keyframes.late = 1
    for index in range(5):
        clip.push(moving_square(index, seed=min(1, index))[0])
    assert [frame.maps[1].any() for frame in follow(clip, network, waiting=Waiting.NONE)] == [False] * 4 + [True]


def test_the_large_networks_rest_until_a_key_frame_is_due(instant_keyframes):
    clip, network = QueueClip(96, 160, Fraction(FPS)), SlowNetwork()
    network.released.set()
    with closing(follow(clip, network, interval=4)) as results:
        for index in range(10):
            clip.push(moving_square(index)[0])
            next(results)
    assert network.times == pytest.approx([index / FPS for index in (0, 1, 4, 8)])


@pytest.mark.fake_networks
def test_results_have_their_own_frame_and_shot(tiny_runtime):
    images = [moving_square(index, seed=index // 2)[0] for index in range(4)]
    with Segmenter(tiny_runtime).live(wait=False) as live:
        results = [*map(live.step, images)]
    assert [result.shot for result in results] == [0, 0, 1, 1]
    np.testing.assert_array_equal([result.image for result in results], images)


@pytest.mark.fake_networks
def test_each_frame_has_its_own_flow(tiny_runtime):
    with Segmenter(tiny_runtime).live(wait=False) as live:
        still, right, left = (live.step(moving_square(index)[0]).flow.astype(int) for index in (0, 3, 0))
    assert np.abs(right - still).mean() > 30 and np.abs(right - left).mean() > 30


def test_an_error_of_the_network_reaches_the_step():
    def broken(frames):
        yield from ()
        raise GsanetError("no network")

    clip = QueueClip(96, 160)
    clip.push(moving_square(0)[0])
    with pytest.raises(GsanetError, match="no network"):
        next(follow(clip, SlowNetwork(), broken))


@pytest.mark.parametrize(
    ("quality", "options", "has_thread"),
    [("fast", {}, True), ("fast", {"wait": True}, False), ("fast", {"slots": True}, False), ("best", {}, False)],
)
@pytest.mark.fake_networks
def test_only_fast_does_not_wait_by_default(tiny_runtime, tiny_frames, quality, options, has_thread):
    def is_running():
        return any(thread.name.startswith("gsanet-live") for thread in threading.enumerate())

    with Segmenter(tiny_runtime, quality=quality).live(**options) as live:
        assert [live.step(image).index for image in tiny_frames[:3]] == [0, 1, 2]
        assert is_running() == has_thread
    assert not is_running()
