"""Temporal smoothing."""

import cv2
import numpy as np
import pytest
from states import finished_frame

from gsanet.flow.warping import invert_flow, photometric_similarity, warp
from gsanet.segment.engine.smoothing import LOOKAHEAD, smooth_over_time
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FlowLink, FrameInfo
from gsanet.segment.motion.links import FlowLinker
from gsanet.segment.motion.neighbors import FrameNeighbors
from gsanet.segment.options import Options
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.video.clip import Frame
from gsanet.video.open_clip import open_clip
from gsanet.video.resize import limit_size
from tiny import TINY

STEP = 3


def _moving_square(count, noise=0):
    """A textured square that moves STEP pixels a frame over a textured background: frames (96,160,3) and masks."""
    rng = np.random.default_rng(noise)
    background, square = (_texture(rng, size) for size in ((96, 160, 3), (40, 40, 3)))
    frames, masks = [], []
    for t in range(count):
        frame, mask = background.copy(), np.zeros((96, 160), bool)
        left = 20 + STEP * t
        frame[30:70, left : left + 40], mask[30:70, left : left + 40] = square, True
        frames.append(frame)
        masks.append(mask)
    return frames, masks


def _texture(rng, size):
    blurred = cv2.GaussianBlur(rng.random(size, np.float32), (0, 0), 3)
    return cv2.normalize(blurred, None, 0, 255, cv2.NORM_MINMAX).astype(np.uint8)


def _links(frames):
    linker = FlowLinker(lookahead=True)
    clip_frames = [Frame(i, i / 10, f"{i:05d}", image) for i, image in enumerate(frames)]
    # Not with `with_neighbors`, which merges equal frames.
    small = [limit_size(frame.image, 448) for frame in clip_frames]
    sides = zip([None, *small], [*small[1:], None], strict=False)
    return [linker(FrameNeighbors(*item, *side)) for *item, side in zip(clip_frames, small, sides, strict=True)]


def _result(index, frame, probability):
    return FrameResult(index, index / 10, f"{index:05d}", frame, probability.astype(np.float32), frame, {})


def _smooth(frames, maps, links, lookahead=LOOKAHEAD):
    reduced = limit_size(frames[0], 448)
    states = (finished_frame(i, links[i], np.float32(maps[i]), reduced) for i in range(len(frames)))
    smoothed = smooth_over_time(states, lookahead)
    return [_result(state.info.index, frames[state.info.index], state.probability) for state in smoothed]


@pytest.mark.parametrize("lookahead", [LOOKAHEAD, 1, 0])
def test_failed_frame_is_repaired_by_its_neighbors(lookahead):
    frames, masks = _moving_square(8)
    maps = [np.where(m, 0.9, 0.1) for m in masks]
    maps[4] = np.full_like(maps[4], 0.1)  # missed
    smoothed = _smooth(frames, maps, _links(frames), lookahead)
    assert [r.index for r in smoothed] == list(range(8))
    for result, mask in zip(smoothed, masks, strict=True):
        inter, union = (result.mask & mask).sum(), (result.mask | mask).sum()
        # The repaired mask may lack a border where the flow has low confidence.
        assert inter / union > (0.7 if result.index == 4 else 0.85), result.index


def test_failed_first_frames_are_repaired_by_later_ones():
    frames, masks = _moving_square(8)
    maps = [np.where(m, 0.9, 0.1) for m in masks]
    maps[0] = maps[1] = np.full_like(maps[0], 0.1)  # missed, without earlier frames

    def missed(lookahead):
        first = _smooth(frames, maps, _links(frames), lookahead)[0]
        return float(0.9 - first.probability[masks[0]].mean())

    # With full confidence (0.1 + FUTURE (0.15 0.1 + 0.85 0.9)) / (1 + FUTURE): 0.50 below the others.
    assert missed(LOOKAHEAD) < 0.6 < 0.75 < missed(1) < missed(0) + 1e-3


@pytest.mark.parametrize("count", [1, 2, LOOKAHEAD, 2 * LOOKAHEAD - 1, 2 * LOOKAHEAD, 5 * LOOKAHEAD + 1])
def test_frames_come_in_order_with_little_delay(count):
    zero_flow = np.zeros((32, 48, 2), np.float32)
    confidence = np.ones((32, 48), np.float32)
    read = -1

    def results():
        nonlocal read
        for read in range(count):
            link = FlowLink(zero_flow, confidence, zero_flow, confidence) if read else None
            yield finished_frame(read, link, confidence * 0.2, np.zeros((32, 48, 3), np.uint8))

    for expected, state in enumerate(smooth_over_time(results())):
        assert state.info.index == expected
        assert read - expected <= (2 * LOOKAHEAD - 1 if expected else LOOKAHEAD)
        assert state.probability == pytest.approx(0.2)
    assert expected == count - 1


@pytest.mark.parametrize("frame", [0, LOOKAHEAD - 1, LOOKAHEAD, 2 * LOOKAHEAD - 1])
def test_every_frame_uses_all_frames_of_the_lookahead(frame):
    image = np.full((32, 48, 3), 90, np.uint8)
    zero_flow, ones = np.zeros((32, 48, 2), np.float32), np.ones((32, 48), np.float32)
    links = [None, *[FlowLink(zero_flow, ones, zero_flow, ones)] * (4 * LOOKAHEAD - 1)]
    images, maps = [image] * len(links), [ones * 0] * len(links)
    plain = _smooth(images, maps, links)[frame].probability
    maps[frame + LOOKAHEAD] = ones
    assert (_smooth(images, maps, links)[frame].probability > plain).all()


@pytest.mark.parametrize("size", [(481, 853), (719, 449), (3, 2000)])
def test_frames_of_any_size_are_averaged(size):
    image = _texture(np.random.default_rng(0), (*size, 3))
    maps = [np.full(size, value, np.float32) for value in (0.0, 1.0, 0.0)]
    middle = _smooth([image] * 3, maps, _links([image] * 3))[1].probability
    assert middle.shape == size
    assert middle.max() < 0.5


def test_constant_probability_stays():
    frames, masks = _moving_square(5)
    maps = [np.full(m.shape, 0.3) for m in masks]
    for result in _smooth(frames, maps, _links(frames)):
        assert np.allclose(result.probability, 0.3, atol=1e-6)


def test_average_ends_at_a_cut():
    first, masks = _moving_square(4)
    second, _ = _moving_square(4, noise=7)
    frames = [*first, *(frame[:, ::-1] for frame in second)]
    maps = [np.where(m, 0.95, 0.05) for m in masks] + [np.full(masks[0].shape, 0.05)] * 4
    links = _links(frames)
    assert [link is None for link in links] == [True, False, False, False, True, False, False, False]
    after = _smooth(frames, maps, links)[4:]
    assert max(r.probability.max() for r in after) < 0.06


def test_average_restarts_without_a_link():
    frames, masks = _moving_square(4)
    maps = [np.where(m, 0.9, 0.1) for m in masks]
    links = _links(frames)
    links[2] = None
    smoothed = _smooth(frames, maps, links)
    expected = _smooth(frames[2:], maps[2:], [None, links[3]])
    assert np.array_equal(smoothed[2].probability, expected[0].probability)
    assert np.array_equal(smoothed[3].probability, expected[1].probability)


def test_warp_follows_the_flow():
    values = np.zeros((20, 30), np.float32)
    values[8, 12] = 1
    flow = np.zeros((20, 30, 2), np.float32)
    flow[..., 0], flow[..., 1] = 2, 3
    assert warp(values, flow)[5, 10] == 1


def test_similarity_follows_the_flow():
    frames, masks = _moving_square(2)
    flow = np.zeros((96, 160, 2), np.float32)
    flow[masks[0]] = (STEP, 0)
    inside = cv2.erode(masks[0].astype(np.uint8), np.ones((9, 9))) > 0
    assert photometric_similarity(frames[0], frames[1], flow)[inside].min() > 0.99
    assert photometric_similarity(frames[0], np.zeros_like(frames[0]), flow * 0).mean() < 0.01


def test_inverted_flow_leads_back():
    """The flow is a wave of 3 pixels with a slope of at most 0.3. The error is below 0.1 pixels."""
    x, y = np.meshgrid(np.arange(120, dtype=np.float32), np.arange(90, dtype=np.float32))
    flow = np.stack((3 * np.sin(x / 10) + 2, 2 * np.cos(y / 12)), axis=-1)
    back = invert_flow(flow)
    error = warp(flow, back) + back
    assert np.abs(error[10:-10, 10:-10]).max() < 0.1
    assert not invert_flow(flow * 0).any()


def test_available_flow_is_reused(monkeypatch):
    frames, _ = _moving_square(3)
    linker = FlowLinker(lookahead=True)
    calls = []
    compute = linker._dis
    monkeypatch.setattr(linker, "_dis", lambda a, b: calls.append(1) or compute(a, b))
    forward = np.full((48, 80, 2), 0.5, np.float32)  # at half the size
    # Both frames have the same image, so every flow is consistent with it.
    first = FrameNeighbors(FrameInfo(0, 0, "0", (96, 160)), frames[0], None, frames[0])
    second = FrameNeighbors(FrameInfo(1, 0, "1", (96, 160)), frames[0], frames[0], None)
    assert linker(first, forward) is None
    link = linker(second, None, np.full((96, 160, 2), -1, np.float32))
    assert link is not None and calls == []
    assert np.allclose(link.forward_flow, 1) and np.allclose(link.backward_flow, -1)
    assert linker(second) is not None and len(calls) == 1  # the other direction is inverted, not computed


@pytest.mark.parametrize("options", [{}, {"flow_directions": "both"}, {"online": True}, {"flow": "none"}])
def test_links_lead_to_the_previous_frame(options):
    frames, masks = _moving_square(5)
    clip = open_clip(np.stack(frames))
    chosen = Options().change(options)
    views = chosen.views(clip.height, clip.width, TINY)
    linker = FlowLinker(lookahead=not chosen.online)
    prepared = list(compute_flow(clip, views, open_flow_source(chosen, clip), linker=linker))
    assert prepared[0].link is None
    for item, mask in zip(prepared[1:], masks[1:], strict=True):
        assert item.link is not None
        inside = cv2.erode(mask.astype(np.uint8), np.ones((13, 13))) > 0
        assert np.median(item.link.backward_flow[inside][:, 0]) == pytest.approx(-STEP, abs=0.3)
        if chosen.online:
            assert item.link.forward_flow is None
            continue
        before = cv2.erode(masks[item.info.index - 1].astype(np.uint8), np.ones((13, 13))) > 0
        assert np.median(item.link.forward_flow[before][:, 0]) == pytest.approx(STEP, abs=0.3)


def test_option_smooth(tiny_runtime, tiny_clip):
    segmenter = Segmenter(tiny_runtime, Options())
    smooth, plain = (list(segmenter.stream(tiny_clip, smooth=s)) for s in (True, False))
    assert [r.index for r in smooth] == [r.index for r in plain] == list(range(12))
    flicker = [np.abs(np.diff([r.probability for r in rs], axis=0)).mean() for rs in (smooth, plain)]
    assert flicker[0] < flicker[1]
