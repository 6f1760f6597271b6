"""Training datasets and their cache."""

import pickle

import cv2
import numpy as np
import pytest
import torch

from gsanet.data.augment import Augmentation
from gsanet.data.cache import open_cache
from gsanet.data.datasets import SaliencyDataset, VideoDataset
from gsanet.data.layout import image_pairs, sequences
from gsanet.data.sample import FlowVariation, SampleSpec, collate
from gsanet.utils.errors import GsanetError
from gsanet.utils.locks import hold_lock


@pytest.fixture
def video(tmp_path):
    """Four frames of a square that moves right by 3 pixels per frame."""
    rng = np.random.default_rng(0)
    background = cv2.GaussianBlur(rng.integers(0, 255, (96, 128, 3), dtype=np.uint8), (0, 0), 2)
    square = cv2.GaussianBlur(rng.integers(0, 255, (40, 40, 3), dtype=np.uint8), (0, 0), 1)
    for t in range(4):
        image, mask = background.copy(), np.zeros((96, 128), np.uint8)
        image[30:70, 20 + 3 * t : 60 + 3 * t] = square
        mask[30:70, 20 + 3 * t : 60 + 3 * t] = 255
        for kind, array in (("RGB", image), ("GT", mask)):
            (tmp_path / "data" / kind).mkdir(parents=True, exist_ok=True)
            cv2.imwrite(str(tmp_path / "data" / kind / f"walk_{t:05d}.png"), array)
    return tmp_path


def test_sample_spec_determines_the_sample(video):
    data = SaliencyDataset(image_pairs(video / "data"), video / "cache", augmentation=Augmentation(), stride=2)
    spec = SampleSpec((1, 2, 3), (1,), (64, 96))
    sample, same_sample = data[spec], pickle.loads(pickle.dumps(data))[spec]
    assert all(torch.equal(a, b) for a, b in zip(sample, same_sample, strict=True))
    assert not torch.equal(sample.rgb, data[SampleSpec((1, 2, 4), (1,), (64, 96))].rgb)
    assert sample.rgb.shape == (1, 3, 64, 96) and sample.mask.shape == (1, 1, 32, 48) and sample.flow.shape[1] == 0


def test_sample_without_augmentation_is_the_frame(video):
    data = SaliencyDataset(image_pairs(video / "data"), video / "cache")
    sample = data[SampleSpec((0,), (0,), (96, 128))]
    expected = cv2.imread(str(video / "data" / "RGB" / "walk_00000.png"))[..., ::-1]
    assert np.array_equal(sample.rgb[0].permute(1, 2, 0).numpy(), expected)
    assert set(sample.mask.unique().tolist()) == {0, 255}


def test_flow_over_gaps_follows_the_object(video):
    videos = sequences(video / "data", need_gt=True)
    from gsanet.flow.color_wheel import picture_to_flow

    # The last frame has no next frame. Its flow to the previous frame is negated, so it still points right.
    for gap, number, sign in ((1, 0, 1), (-1, 2, -1), (2, 1, 1), (1, 3, 1), (2, 3, 1)):
        data = VideoDataset(videos, video / "cache", variation=FlowVariation(gaps=(gap,)))
        sample = data[SampleSpec((0,), (number,), (96, 128))]
        flow = picture_to_flow(sample.flow[0].permute(1, 2, 0).numpy())
        inside = cv2.erode((sample.mask[0, 0].numpy() > 0).astype(np.uint8), np.ones((21, 21))) > 0
        u, v = np.median(flow[inside], axis=0)
        assert sign * u > 0.5 and abs(v) < 0.2, (gap, number)


def test_no_flow_between_frames_of_different_sizes(video):
    """A folder may hold portrait and landscape photographs. Flow between them would stop the run."""
    for kind in ("RGB", "GT"):
        file = str(video / "data" / kind / "walk_00002.png")
        cv2.imwrite(file, cv2.rotate(cv2.imread(file), cv2.ROTATE_90_CLOCKWISE))
    data = VideoDataset(sequences(video / "data"), None, variation=FlowVariation(gaps=(1,)))
    has_motion = [bool((data[SampleSpec((0,), (number,), (96, 128))].flow < 250).any()) for number in range(4)]
    assert has_motion == [True, True, False, False]


def test_flow_uses_one_of_the_presets(video):
    videos = sequences(video / "data", need_gt=True)

    def flow(seed, *presets):
        data = VideoDataset(videos, video / "cache", variation=FlowVariation(gaps=(1,), dis=presets))
        return data[SampleSpec((seed,), (0,), (96, 128))].flow.numpy().tobytes()

    expected = {flow(0, preset) for preset in ("medium", "fast")}
    assert len(expected) == 2
    assert {flow(seed, "medium", "fast") for seed in range(12)} == expected


def test_noise_changes_only_the_flow(video):
    videos = sequences(video / "data", need_gt=True)

    def sample(noise, seed=0):
        data = VideoDataset(videos, video / "cache", variation=FlowVariation(gaps=(1,), noise=noise))
        return data[SampleSpec((seed,), (0,), (96, 128))]

    clean, noisy = sample(0.0), sample(8.0)
    assert torch.equal(clean.rgb, noisy.rgb) and torch.equal(clean.mask, noisy.mask)
    assert not torch.equal(clean.flow, noisy.flow)
    assert torch.equal(noisy.flow, sample(8.0).flow) and not torch.equal(noisy.flow, sample(8.0, seed=1).flow)


def test_collate_concatenates_groups(video):
    data = VideoDataset(
        sequences(video / "data", need_gt=True), video / "cache",
        augmentation=Augmentation(), variation=FlowVariation(gaps=(1,), global_motion=0.5, blank=0.2), stride=2,
    )  # fmt: skip
    assert data.frames_of == [range(4)]
    batch = collate([data[SampleSpec((0, i), (0, 2), (64, 64))] for i in range(2)])
    assert batch.rgb.shape == batch.flow.shape == (4, 3, 64, 64) and batch.mask.shape == (4, 1, 32, 32)


def test_blank_flow_is_white(video):
    data = VideoDataset(
        sequences(video / "data", need_gt=True), video / "cache",
        augmentation=Augmentation(), variation=FlowVariation(gaps=(1,), blank=1.0),
    )  # fmt: skip
    assert (data[SampleSpec((0,), (0,), (64, 64))].flow == 255).all()


def test_missing_flow_image_is_an_error(video):
    with pytest.raises(GsanetError, match=r"walk_00000.* --method raft-large"):
        VideoDataset(sequences(video / "data", need_gt=True), video / "cache")


def test_mask_of_wrong_size_is_an_error(video):
    cv2.imwrite(str(video / "data" / "GT" / "walk_00001.png"), np.zeros((10, 10), np.uint8))
    pairs = image_pairs(video / "data", check_sizes=False)
    with pytest.raises(GsanetError, match=r"walk_00001\.png is 10x10 and its image .* is 128x96: resize"):
        SaliencyDataset(pairs, video / "cache")


def test_cache_is_built_once_and_after_a_failed_build(tmp_path):
    calls = []

    def load(item):
        calls.append(item)
        if item == 9:
            raise GsanetError("no such picture")
        return np.full((2, item + 1), item, np.uint8), np.full((1,), 255, np.uint8)

    with pytest.raises(GsanetError, match="no such picture"):
        open_cache(tmp_path, [0, 9], load, ["a"], [1])
    assert not list(tmp_path.rglob("*.part"))
    cache = open_cache(tmp_path, range(5), load, ["b"], [1])
    reopened = open_cache(tmp_path, range(5), load, ["b"], [1])
    assert calls.count(3) == 1
    for opened in (cache, reopened):
        first, second = opened[3]
        assert (first == 3).all() and first.shape == (2, 4) and second.tolist() == [255]


def test_build_deletes_only_unlocked_partial_files(tmp_path):
    abandoned, locked = (tmp_path / "other" / f".data.{name}.bin.1-2.part" for name in ("dead", "alive"))
    abandoned.parent.mkdir()
    for part in (abandoned, locked):
        part.write_bytes(b"half")
    with hold_lock(locked.with_suffix(".lock.part")):
        open_cache(tmp_path, range(1), lambda _: (np.zeros(1, np.uint8),), ["a"], [1])
    assert list(abandoned.parent.iterdir()) == [locked]


def test_outdated_cache_is_replaced(tmp_path):
    """A copy of the data with new timestamps replaces the old cache file."""

    def build(value, timestamp, key="a"):
        return open_cache(tmp_path, [value], lambda v: (np.full((2,), v, np.uint8),), [key], [timestamp])

    def values(cache):
        return cache[0][0].tolist()

    old = build(1, timestamp=1)
    assert values(old) == [1, 1]
    assert values(build(2, timestamp=1)) == [1, 1], "unchanged timestamp: the cache is used"
    new = build(3, timestamp=2)
    assert values(new) == [3, 3] and values(old) == [1, 1], "an open cache stays readable"
    assert len(list(tmp_path.rglob("*.bin"))) == 1
    assert values(build(4, timestamp=1, key="b")) == [4, 4] and len(list(tmp_path.rglob("*.bin"))) == 2
