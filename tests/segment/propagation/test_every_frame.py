"""The bundled propagation network in the engine's loop. Key frames have given masks."""

import shutil
from itertools import count

import cv2
import numpy as np
import pytest
from states import plan_for

from gsanet import Options, Segmenter, open_clip
from gsanet.evaluation import region_similarity
from gsanet.segment.engine.follower import Follower
from gsanet.segment.engine.shot import follow
from gsanet.segment.motion.flow_source import ZeroFlow, compute_flow
from gsanet.segment.motion.keyframes import continue_flow, mark_keyframes
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.networks.load import Networks, load_propagation
from gsanet.segment.propagation.live_propagator import LivePropagator
from gsanet.segment.settings import SETTINGS
from real_networks import LITE

pytestmark = pytest.mark.process

HEIGHT, WIDTH, FRAMES = 144, 256, 9


def texture(seed, color):
    noise = np.random.default_rng(seed).normal(0, 18, (HEIGHT // 6, WIDTH // 6, 1))
    return cv2.resize((color + noise).clip(0, 255).astype(np.uint8), (WIDTH, HEIGHT))


def waving():
    """Frames, masks (T,2,H,W) of a figure and a ball, and the places of a hand. It is down in both key frames."""
    frames, masks, hands = [], np.zeros((FRAMES, 2, HEIGHT, WIDTH), np.uint8), []
    for index, (figure, ball) in enumerate(masks):
        angle = 0.9 - 1.7 * np.sin(np.pi * index / 8)
        hand = (round(95 + 55 * np.cos(angle)), round(60 + 55 * np.sin(angle)))
        cv2.ellipse(figure, (75 + index, 80), (26, 50), 0, 0, 360, 1, -1)
        cv2.line(figure, (95, 60), hand, 1, 11)
        cv2.circle(ball, (210, 40 + 6 * index), 22, 1, -1)
        image = np.where(figure[..., None], np.roll(texture(1, (200, 130, 100)), index, 1), texture(0, (90, 130, 90)))
        frames.append(np.where(ball[..., None], np.roll(texture(2, (60, 70, 190)), 6 * index, 0), image))
        hands.append(hand[::-1])
    return np.stack(frames), masks, hands


class Oracle(Follower):
    """Knows the *masks* (T,K,H,W)."""

    def __init__(self, masks):
        self.masks, self.asked = masks, []

    def step(self, frame):
        self.asked.append(frame.info.index)
        return dict(enumerate(self.masks[frame.info.index].astype(np.float32)))

    def segment_between(self, frame, expected):
        return self.step(frame)


def link_frames(clip, options):
    return compute_flow(
        clip, (), ZeroFlow(options.flow_size), FlowLinker(lookahead=False), image_side=None, link_side=320
    )


def bundled():
    return load_propagation(LITE.propagation, "cpu")


def segment(frames, oracle, online=False, overlap=0):
    options = Options(keyframe_interval=8, keyframe_overlap=overlap, online=online)
    states = mark_keyframes(link_frames(open_clip(frames), options), 8, online=online)
    return np.array(
        [
            [frame.maps[id] > 0.5 for id in sorted(frame.maps)]
            for frame in follow(states, oracle, plan_for(options), bundled())
        ]
    )


@pytest.mark.parametrize(("online", "keyframes"), [(False, [0, 8]), (True, [0, 1, 8])])
def test_a_waving_hand_stays_and_leaves_no_trail(online, keyframes):
    frames, truth, hands = waving()
    masks = segment(frames, oracle := Oracle(truth[:, :1]), online)[:, 0]
    assert oracle.asked == keyframes
    assert all(mask[hand] for mask, hand in zip(masks, hands, strict=True))
    assert not any(mask[hands[0]] for mask in masks[1:-1])
    assert min(map(region_similarity, masks, truth[:, 0] > 0, strict=True)) > 0.93


def test_a_false_hole_of_the_first_key_frame_closes_at_once():
    frames, truth, _ = waving()
    given = truth[:, :1].copy()
    cv2.circle(given[0, 0], (66, 95), 7, 0, -1)
    masks = segment(frames, Oracle(given))[:, 0]
    assert all(mask[92:99, 63 + index : 70 + index].all() for index, mask in enumerate(masks) if index)


def test_a_neighbor_beside_the_crops_of_the_key_frames_stays_out(shared):
    given = shared / "cases/161_backwards_takes_neighbor/00008.png"
    masks = Segmenter.from_pretrained().segment(shared / "cases/150_finetune_without_effect/dog.mp4", masks=[given])
    assert masks.sum((1, 2)).min() > 5000 and masks[5:8, :, 215:].sum() < 300, "the dog is on the right"


def test_the_network_skips_only_frames_that_the_flow_explains(monkeypatch):
    frames, truth, _ = waving()
    network, calls = bundled(), []
    monkeypatch.setattr(network, "logits", lambda *inputs, run=network.logits: calls.append(1) or run(*inputs))
    segment(frames, Oracle(truth[:, :1]))
    assert len(calls) == FRAMES - 1

    def drift(image):
        moves = (np.float32([[1, 0, 0.25 * index], [0, 1, 0]]) for index in range(FRAMES))
        smooth = cv2.GaussianBlur(image, (0, 0), 1)
        return np.stack([cv2.warpAffine(smooth, own, (WIDTH, HEIGHT), borderMode=cv2.BORDER_REFLECT) for own in moves])

    calls.clear()
    figures = drift(truth[0, 0].astype(np.float32))[:, None] > 0.5
    masks = segment(drift(frames[0]), Oracle(figures))
    assert len(calls) == 3  # frames 1 and 5, and the key frame
    assert min(map(region_similarity, masks[:, 0], figures[:, 0], strict=True)) > 0.97


def test_each_object_keeps_its_own_map():
    frames, truth, _ = waving()
    masks = segment(frames, Oracle(truth))
    assert min(map(region_similarity, np.concatenate(masks), np.concatenate(truth) > 0, strict=True)) > 0.9


@pytest.mark.parametrize("objects", [[], [1], [0, 1]], ids=["hidden", "replaced", "joined"])
def test_the_key_frame_says_what_the_subject_is(objects):
    frames, truth, _ = waving()
    subjects = truth[:, :1].copy()
    subjects[-1] = truth[-1, objects].any(0)
    assert region_similarity(segment(frames, Oracle(subjects))[-1, 0], subjects[-1, 0] > 0) > 0.9


def test_an_object_gets_its_map_in_the_frames_before_its_first_key_frame():
    class Replacing(Oracle):
        def step(self, frame):
            id = int(frame.info.index > 0)
            return {id: super().step(frame)[id]}

    frames, truth, _ = waving()
    options = Options(keyframe_interval=8, keyframe_overlap=0)
    states = mark_keyframes(link_frames(open_clip(frames), options), 8)
    first, *_, before, last = (frame.maps for frame in follow(states, Replacing(truth), plan_for(options), bundled()))
    assert ([*first], [*last]) == ([0], [1])
    assert region_similarity(before[1] > 0.5, truth[-2, 1] > 0) > 0.9


def test_with_full_overlap_the_tracker_sees_every_frame():
    frames, truth, _ = waving()
    segment(frames, oracle := Oracle(truth[:, :1]), overlap=1)
    assert sorted(oracle.asked) == [*range(FRAMES)]


@pytest.mark.parametrize("size", [(2, 2), (3, 200), (140, 5)])
@pytest.mark.parametrize("value", [0, 1])
def test_frames_of_any_size_that_are_empty_or_full(size, value):
    frames = np.stack([texture(0, (100 + 5 * index,) * 3)[: size[0], : size[1]] for index in range(3)])
    masks = np.full((3, 1, *size), value)
    np.testing.assert_array_equal(segment(frames, Oracle(masks)), masks)


@pytest.mark.parametrize("matting", [None, "none"])
def test_it_serves_the_tracker_of_a_user(tmp_path, matting):
    own = shutil.copy(LITE.tracker.decoder, tmp_path / "own.onnx")
    assert Networks(Options(refine=own, matting=matting)).propagation is bundled()


def with_late_keyframe(frames, first, late):
    """The masks of frames 3 and 4. The key frame 1 arrives between them, with the map *late*."""
    states, propagator = [*link_frames(open_clip(frames), Options())], LivePropagator(bundled(), 1e-3, 0.5)
    propagator.side = SETTINGS.camera_sides[1]
    propagator.step(states[0])
    propagator.renew(propagator.start_keyframe()(states[0].as_keyframe(), first.astype(np.float32)), None)
    propagator.step(states[1])
    keyframe = propagator.start_keyframe()(states[1].as_keyframe(), late.astype(np.float32))
    *_, before = map(propagator.step, states[2:4])
    propagator.renew(keyframe, continue_flow(states[2].link.backward, states[3].link))
    return [cv2.resize(own, (WIDTH, HEIGHT)) > 0.5 for own in (before, propagator.step(states[4]))]


def test_a_late_key_frame_removes_a_former_subject_and_keeps_a_moving_hand():
    frames, truth, hands = waving()
    before, mask = with_late_keyframe(frames, truth[0].any(0), truth[1, 0])
    assert region_similarity(before, truth[3].any(0)) > 0.9
    assert region_similarity(mask, truth[4, 0] > 0) > 0.9 and mask[hands[4]]


def test_a_late_key_frame_that_confirms_the_mask_is_not_warped(monkeypatch):
    frames, truth, hands = waving()
    monkeypatch.delattr("gsanet.flow.warping.AccumulatedFlow.warp")
    _, mask = with_late_keyframe(frames, truth[0, 0], truth[1, 0])
    assert region_similarity(mask, truth[4, 0] > 0) > 0.9 and mask[hands[4]]


def test_a_late_key_frame_without_an_object_empties_the_mask():
    frames, truth, _ = waving()
    before, mask = with_late_keyframe(frames, truth[0, 0], 0 * truth[1, 0])
    assert before.any() and not mask.any()


def test_a_faster_machine_gets_finer_maps(monkeypatch):
    frames, truth, _ = waving()

    def last_map(seconds):
        monkeypatch.setattr("gsanet.segment.propagation.live_propagator.perf_counter", count(0, seconds).__next__)
        propagator = LivePropagator(bundled(), 30, 0.5)
        for state, masks in zip(link_frames(open_clip(frames[:3]), Options()), truth, strict=False):
            probability = propagator.step(state)
            propagator.renew(propagator.start_keyframe()(state.as_keyframe(), masks.any(0).astype(np.float32)), None)
        return probability

    assert last_map(0.002).size > 3 * last_map(0.1).size


def test_an_object_that_enters_far_from_its_place_in_the_key_frame_is_found_at_once():
    truth = np.zeros((FRAMES, 1, HEIGHT, WIDTH), np.uint8)
    for index in range(1, FRAMES):
        cv2.circle(truth[index, 0], (30 * index - 10, 70), 18, 1, -1)
    frames = np.where(truth[:, 0, ..., None], texture(2, (60, 70, 190)), texture(0, (90, 130, 90)))
    masks = segment(frames, Oracle(truth), overlap=0.5)[:, 0]
    assert masks.any((1, 2)).tolist() == [False] + [True] * 8


def test_only_key_frames_wait_with_the_confidence_of_their_flow():
    frames, masks, _ = waving()
    options = Options(keyframe_interval=4)
    states = mark_keyframes(link_frames(open_clip(frames), options), 4)
    _, *later = follow(states, Oracle(masks), plan_for(options), bundled())
    assert [frame.info.index for frame in later if frame.link.backward_confidence is not None] == [4, 8]
