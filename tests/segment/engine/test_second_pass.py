"""Each key frame is segmented again. The fake tracker takes what most frames of its memory show."""

import numpy as np
import pytest
from states import SHAPE, empty_shot, moving, plan_for, square, through_shots

from gsanet import GsanetError
from gsanet.segment.engine.first_pass import FirstPass
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.second_pass import SecondPass
from gsanet.segment.engine.shot import Shot
from gsanet.segment.motion.frames import FrameInfo, FrameState, Keyframe
from gsanet.segment.networks.tracker import FULL_FRAME, EncodedCrop, ScoredMap, Tracker

WHOLE, SCRAP = square(8), square(26)
HALF = WHOLE * square(11)


class Majority(Tracker):
    def __init__(self, visibility=1):
        self.visibility, self.memories, self.encoded = visibility, {}, 0

    def encode(self, image, box, side=0, expected=None):
        self.encoded += 1
        return EncodedCrop(FULL_FRAME, SHAPE, image, int(image[0, 0, 0]))

    def can_reuse(self, *_):
        return True

    def remember(self, crop, mask):
        return crop.features, mask

    def predict(self, crop, mask, clicks=(), memory=()):
        indices, masks = zip(*memory, strict=True)
        self.memories[crop.features] = sorted(indices)
        return ScoredMap(np.median(masks, axis=0), 0.9, self.visibility)


class Given(Follower):
    def __init__(self, maps):
        self.maps = maps

    def step(self, frame):
        return self.maps.get(frame.info.index, {1: WHOLE})


def clip(count, cuts=(0,), interval=8):
    for index in range(count):
        info = FrameInfo(index, index / 25, "", SHAPE, np.full((*SHAPE, 3), index, np.uint8))
        link = None if index in cuts else moving(0)
        yield (Keyframe if link is None or index % interval == 0 else FrameState)(info, None, link)


def new_shot(first_maps, network):
    first, second = FirstPass(Given(first_maps), network), SecondPass(network, Follower.input_side)
    return Shot(second, plan_for(max_doubt=1), first_pass=first)


def run(frames, first_maps=None, network=None):
    return (frame.maps for frame in through_shots(frames, lambda: new_shot(first_maps or {}, network or Majority())))


@pytest.mark.parametrize("index", [0, 16, 32])
@pytest.mark.parametrize("wrong", [HALF, WHOLE + SCRAP], ids=["hole", "scrap"])
def test_the_error_of_one_key_frame_goes(index, wrong):
    np.testing.assert_array_equal([maps[1] for maps in run(clip(35), {index: {1: wrong}})], [WHOLE] * 35)


def test_the_memory_has_the_nearest_key_frames_of_the_shot_and_each_is_encoded_once():
    network = Majority()
    assert len([*run(clip(97, cuts=(0, 81)), network=network)]) == 97
    assert network.memories[0] == [8, 16, 24, 32]
    assert network.memories[40] == [16, 24, 32, 48, 56]
    assert network.memories[80] == [40, 48, 56, 64, 72] and network.memories[81] == [88, 96]
    assert network.encoded == len(network.memories)


def test_a_restored_part_gets_the_nearest_id_and_one_that_changes_its_owner_stays():
    first, *_ = run(clip(17), {0: {1: HALF, 2: SCRAP}} | {index: {1: WHOLE + SCRAP} for index in (8, 16)})
    np.testing.assert_allclose([first[1], first[2]], [WHOLE, SCRAP], atol=1e-3)


@pytest.mark.parametrize("visibility", [0, 1])
def test_the_memory_searches_an_object_that_the_first_frame_lacks(visibility):
    np.testing.assert_array_equal(next(run(clip(17), {0: {}}, Majority(visibility)))[1], visibility * WHOLE)


def test_an_object_that_differs_from_its_memory_keeps_its_first_map():
    np.testing.assert_array_equal(next(run(clip(17), {0: {1: SCRAP}}, Majority(visibility=0)))[1], SCRAP)


@pytest.mark.parametrize("interval", [1, 8, 32])
def test_the_window_is_bounded(interval):
    read = []
    frames = (read.append(frame) or frame for frame in clip(129, interval=interval))
    shot = new_shot({}, Majority())
    results = (done for frame in frames for part in shot.step(frame, is_last=frame.info.index == 128) for done in part)
    assert max(len(read) - done for done, _ in enumerate(results)) == 33


def test_large_frames_have_a_shorter_window_after_the_first_one(monkeypatch):
    monkeypatch.setattr("gsanet.segment.motion.keyframes._LARGE_FRAME", 0)
    [*run(clip(81), network=(network := Majority()))]
    assert max(network.memories[0]) == 32 and max(network.memories[40]) == 48


def test_the_frames_before_an_error_get_their_maps():
    def damaged():
        yield from clip(12)
        raise GsanetError("damaged")

    results = []
    with pytest.raises(GsanetError, match="damaged"):
        results.extend(run(damaged()))
    assert len(results) == 12


@pytest.mark.parametrize(("long_start", "waiting"), [(True, 33), (False, 17)])
def test_fewer_large_frames_may_wait_at_the_start_of_a_shot(long_start, waiting, monkeypatch):
    monkeypatch.setattr("gsanet.segment.motion.keyframes._LARGE_FRAME", 0)
    frames = clip(40)
    shot = empty_shot(first_pass=FirstPass(Given({}), Majority(), long_start))
    next(released for frame in frames for released in shot.step(frame, is_last=False))
    assert next(frames).info.index == waiting
