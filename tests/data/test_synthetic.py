"""Synthetic motion from single images."""

import cv2
import numpy as np
import pytest
import torch

from gsanet.data.augment import Augmentation
from gsanet.data.datasets import DistractorSet, MixedDataset, SaliencyDataset, SyntheticDataset, VideoDataset
from gsanet.data.layout import image_pairs, sequences
from gsanet.data.sample import FlowVariation, SampleSpec
from gsanet.data.synthetic import Distractor, Scene, SyntheticMotion, add_still_object
from gsanet.flow.dis import DISFlow


def _image():
    rng = np.random.default_rng(0)
    image = cv2.GaussianBlur(rng.integers(0, 255, (120, 160, 3), dtype=np.uint8), (0, 0), 2)
    mask = np.zeros((120, 160), bool)
    mask[40:90, 50:110] = True
    return image, mask


def test_object_and_background_move_differently():
    image, mask = _image()
    motion = SyntheticMotion(camera=0.01, camera_turn=0, object=0.02, object_turn=0, still=0)
    inner, outer = cv2.erode(mask.astype(np.uint8), np.ones((15, 15))) > 0, ~mask
    outer[30:100, 40:120] = False
    differences = []
    for seed in range(6):
        flow = DISFlow()(image, motion.next_frame(np.random.default_rng(seed), Scene(image, mask)))
        differences.append(np.linalg.norm(np.median(flow[inner], 0) - np.median(flow[outer], 0)))
    # The relative shift has a standard deviation of 0.02 x 200 pixels in each direction.
    assert 1.5 < np.median(differences) < 10


def test_still_object_moves_with_the_camera():
    image, mask = _image()
    motion = SyntheticMotion(camera=0.01, camera_turn=0, still=1.0)
    frame = motion.next_frame(np.random.default_rng(1), Scene(image, mask))
    without_object = motion.next_frame(np.random.default_rng(1), Scene(image, np.zeros_like(mask)))
    assert np.array_equal(frame, without_object) and not np.array_equal(frame, image)


def test_steady_camera_moves_only_the_object():
    image, mask = _image()
    motion = SyntheticMotion(object=0.02, still=0, steady=1.0)
    frame = motion.next_frame(np.random.default_rng(1), Scene(image, mask))
    changed = (frame != image).any(-1)
    assert changed.any()
    near_object = cv2.dilate(mask.astype(np.uint8), np.ones((61, 61))) > 0
    assert not changed[~near_object].any()


def test_slow_motion_is_up_to_twenty_times_slower():
    image, mask = _image()
    dis = DISFlow()

    def speed(seed, slow):
        motion = SyntheticMotion(camera=0.03, camera_turn=0, still=1.0, slow=slow)
        flow = dis(image, motion.next_frame(np.random.default_rng(seed), Scene(image, mask)))
        return float(np.median(np.linalg.norm(flow, axis=-1)))

    normal, slow = (np.array([speed(seed, probability) for seed in range(20)]) for probability in (0.0, 1.0))
    # Shifts have a standard deviation of 6 pixels in each direction. Slow motion multiplies them by 0.05 to 1.
    assert 4 < np.median(normal) < 12
    assert 0.05 * 4 < np.median(slow) < 0.6 * np.median(normal)


@pytest.mark.parametrize("size", [(64, 128), (96, 64)])
def test_group_has_one_image_with_different_motions(tmp_path, size):
    image, mask = _image()
    for kind, array in (("RGB", image), ("GT", mask.astype(np.uint8) * 255)):
        (tmp_path / kind).mkdir()
        cv2.imwrite(str(tmp_path / kind / "one.png"), array)
    images = SaliencyDataset(image_pairs(tmp_path), tmp_path / "cache")
    data = SyntheticDataset(images, augmentation=Augmentation(), variation=FlowVariation(global_motion=0.3), stride=2)
    spec = SampleSpec((5,), (0, 0, 0), size)
    sample = MixedDataset(data)[spec]
    assert sample.rgb.shape == sample.flow.shape == (3, 3, *size)
    assert (sample.mask.float().mean((1, 2, 3)) > 20).all(), "the object stays in the crop"
    assert not torch.equal(sample.flow[0], sample.flow[1])
    assert all(torch.equal(a, b) for a, b in zip(sample, data[spec], strict=True))


def _red_image():
    """A red image with the same mask."""
    image, mask = _image()
    image[:] = (255, 0, 0)
    return image, mask


def test_distractor_behind_the_object_keeps_object_and_mask():
    image, mask = _image()
    red, shape = _red_image()
    visible = 0
    for seed in range(8):
        scene = Scene(image, mask).paste(np.random.default_rng(seed), red, shape, front=False)
        changed = (scene.image != image).any(-1)
        assert not changed[mask].any()
        assert np.array_equal(scene.mask, mask)
        red_pixels = (scene.image == (255, 0, 0)).all(-1)
        visible += red_pixels.sum() > 100
        # Other changed pixels belong to its soft border.
        assert (changed & ~(cv2.dilate(red_pixels.astype(np.uint8), np.ones((9, 9))) > 0)).sum() < 100
        assert (scene.distractors[0].mask ^ red_pixels).sum() < 0.2 * red_pixels.sum() + 100
    assert visible >= 5
    assert Scene(image, mask).paste(np.random.default_rng(0), red, np.zeros_like(shape), False).distractors == ()


def test_distractor_in_front_hides_at_most_half_the_object():
    image, mask = _image()
    red, shape = _red_image()
    fractions = []
    for seed in range(30):
        scene = Scene(image, mask).paste(np.random.default_rng(seed), red, shape, front=True)
        hidden_pixels = mask & ~scene.mask
        assert not (scene.mask & scene.distractors[0].mask).any()
        inner = cv2.erode(scene.distractors[0].mask.astype(np.uint8), np.ones((7, 7))) > 0
        assert (np.abs(scene.image[inner].astype(int) - (255, 0, 0)) < 60).all()
        fractions.append(hidden_pixels.sum() / mask.sum())
    assert max(fractions) <= 0.5
    assert sum(fraction > 0.05 for fraction in fractions) >= 5


def test_a_held_object_overlaps_the_object_and_is_smaller():
    image, mask = _image()
    scenes = [Scene(image, mask).paste(np.random.default_rng(i), *_red_image(), True, held=True) for i in range(20)]
    held = [scene.distractors[0].mask for scene in scenes]
    assert all(part.sum() < 0.6 * mask.sum() for part in held)
    assert sum((part & mask).any() for part in held) >= 17


def test_distractor_masks_do_not_overlap():
    image, mask = _image()
    red, shape = _red_image()
    scene = Scene(image, np.zeros_like(mask))
    for seed in range(20):
        scene = scene.paste(np.random.default_rng(seed), red, shape, front=bool(seed % 2))
    assert sum(distractor.mask.astype(int) for distractor in scene.distractors).max() == 1


def _shift(before, after, mask):
    """Median motion inside a mask, without its border."""
    inner = cv2.erode(mask.astype(np.uint8), np.ones((9, 9))) > 0
    return float(np.linalg.norm(np.median(DISFlow()(before, after)[inner], 0)))


def test_near_distractor_moves_more_than_the_background():
    image, mask = _image()
    distractor = np.zeros_like(mask)
    distractor[45:85, 100:140] = True
    scene = Scene(image, np.zeros_like(mask), (Distractor(distractor, False),))
    background = ~(cv2.dilate(distractor.astype(np.uint8), np.ones((25, 25))) > 0)
    ratios = []
    for seed in range(8):
        motion = SyntheticMotion(camera=0.015, camera_turn=0, near=2.0)
        after = motion.next_frame(np.random.default_rng(seed), scene)
        ratios.append(_shift(image, after, distractor) / _shift(image, after, background))
    assert min(ratios) > 0.8 and max(ratios) < 3.3
    assert np.median(ratios) > 1.3


def test_slanted_background_moves_more_at_the_bottom():
    image, mask = _image()
    scene = Scene(image, np.zeros_like(mask))
    bottom = np.zeros_like(mask)
    bottom[85:] = True
    bottom_shifts, top_shifts = [], []
    for seed in range(8):
        after = SyntheticMotion(camera=0.015, camera_turn=0, slant=1.0).next_frame(np.random.default_rng(seed), scene)
        bottom_shifts.append(_shift(image, after, bottom))
        top_shifts.append(_shift(image, after, bottom[::-1]))
    assert sum(bottom_shifts) > 1.5 * sum(top_shifts)


def test_still_distractor_moves_with_the_background():
    h, w = 120, 160
    _, mask = _image()
    y, x = np.mgrid[:h, :w]
    flow = np.stack([2 + 0.02 * x, 1 - 0.01 * y], -1).astype(np.float32)
    background = flow.copy()
    flow[mask] = (-9, -9)
    distractor = np.zeros_like(mask)
    distractor[40:80, 100:150] = True
    scene = Scene(np.zeros((h, w, 3), np.uint8), mask & ~distractor, (Distractor(distractor, True),))
    moved = add_still_object(np.random.default_rng(0), flow, scene, near=0.0)
    assert moved.dtype == np.float32
    # The center of the distractor moves with the background. Far from it, the flow is unchanged.
    assert np.allclose(moved[60, 125], background[60, 125], atol=0.15)
    assert np.array_equal(moved[60, 60], flow[60, 60]) and np.array_equal(moved[5, 5], flow[5, 5])
    ratio = add_still_object(np.random.default_rng(0), flow, scene, near=3.0)[60, 125] / moved[60, 125]
    assert np.ptp(ratio) < 0.01 and 1 < ratio[0] < 4


def test_flow_without_background_is_unchanged():
    mask = np.ones((64, 96), bool)
    mask[:20, :20] = False
    scene = Scene(np.zeros((64, 96, 3), np.uint8), mask, (Distractor(~mask, False),))
    flow = np.ones((64, 96, 2), np.float32)
    assert add_still_object(np.random.default_rng(0), flow, scene, 1.0) is flow


def _dataset(folder):
    """Dataset of a noise image and a red image, each with a square mask."""
    for name, (image, mask) in (("a", _image()), ("b", _red_image())):
        for kind, array in (("RGB", image[..., ::-1]), ("GT", mask.astype(np.uint8) * 255)):
            (folder / kind).mkdir(exist_ok=True)
            cv2.imwrite(str(folder / kind / f"{name}.png"), array)
    return SaliencyDataset(image_pairs(folder), folder / "cache")


def _red_pixels(rgb):
    return (rgb[:, 0] > 200) & (rgb[:, 1] < 30)


@pytest.mark.parametrize("front", [0.0, 0.5])
def test_group_masks_exclude_distractors(tmp_path, front):
    images = _dataset(tmp_path)
    plain = SyntheticDataset(images, motion=SyntheticMotion())
    data = SyntheticDataset(images, motion=SyntheticMotion(distractor=0.8, front=front))
    red_counts = []
    for seed in range(12):
        sample, plain_sample = (dataset[SampleSpec((seed,), (0, 0), (120, 160))] for dataset in (data, plain))
        red = _red_pixels(sample.rgb)
        red_counts.append(int(red.sum()))
        assert not (red & (sample.mask[:, 0] > 127)).any()
        assert not _red_pixels(plain_sample.rgb).any()
    # Either image may be sampled. The red image is no distractor for itself.
    assert 2 <= sum(count > 500 for count in red_counts) <= 12


def test_videos_have_distractors_in_image_and_flow(tmp_path):
    images = _dataset(tmp_path)
    image, mask = _image()
    video = tmp_path / "video"
    for i in range(4):
        for kind, array in (("RGB", np.roll(image, 2 * i, 1)), ("GT", np.roll(mask, 4 * i, 1).astype(np.uint8) * 255)):
            (video / kind).mkdir(parents=True, exist_ok=True)
            cv2.imwrite(str(video / kind / f"one_{i:05d}.png"), array)
    motion = SyntheticMotion(front=0.3, near=0.5)
    gaps = FlowVariation(gaps=(1,))

    def frames(probability):
        distractors = DistractorSet(images, probability, motion)
        return VideoDataset(sequences(video, need_gt=True), tmp_path / "cache", variation=gaps, distractors=distractors)

    data, without_distractors = frames(1.0), frames(0.0)
    plain = VideoDataset(sequences(video, need_gt=True), tmp_path / "cache", variation=gaps)
    count = 0
    for seed in range(6):
        spec = SampleSpec((seed,), (0, 1), (120, 160))
        sample, plain_sample = data[spec], plain[spec]
        red = _red_pixels(sample.rgb)
        assert not (red & (sample.mask[:, 0] > 127)).any()
        assert all(torch.equal(a, b) for a, b in zip(without_distractors[spec], plain_sample, strict=True))
        count += bool(red.sum() > 300) and not torch.equal(sample.flow, plain_sample.flow)
    assert count >= 2
