"""The samples and the loss of the matting network."""

import cv2
import numpy as np
import torch

from train_networks.matting.loss import Batch, scores_of
from train_networks.matting.map_errors import with_false_gap
from train_networks.matting.natural_edges import cut_out
from train_networks.matting.samples import FramePair, random_crop
from train_networks.ring import Clips, Rendered


def crop_of(seed, pair):
    crop = random_crop(np.random.default_rng(seed), pair, (96, 96))
    return Batch.of(
        Clips.stack([Rendered.of(None, **{name: own[None] for name, own in crop._asdict().items()})], "cpu"), [0]
    )


def test_closed_form_matting_finds_a_soft_edge_and_the_color_of_its_object():
    mask = np.zeros((60, 80), bool)
    mask[15:45, 20:60] = True
    alpha = cv2.GaussianBlur(mask.astype(np.float32), (0, 0), 1.2)
    image = (alpha[..., None] * (220, 30, 30) + (1 - alpha[..., None]) * (20, 200, 90)).astype(np.uint8)
    color, found = cut_out(image, np.roll(mask, 1, 1))
    np.testing.assert_allclose(found / 255, alpha, atol=0.08)
    assert np.abs(color[alpha > 0.3] - np.array([220, 30, 30])).mean() < 12


def test_an_error_that_moves_with_the_object_is_no_flicker():
    alphas = np.zeros((2, 96, 96), np.uint8)
    alphas[0, 30:60, 30:60] = alphas[1, 30:60, 33:63] = 255
    pair = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, True)
    batch = crop_of(0, pair)

    def flicker(*gains):
        result = batch.alphas[0] * torch.tensor(gains)[:, None, None]
        return scores_of(lambda *_: (result, None), batch)["flicker"]

    assert flicker(0.5, 0.5) < 0.1 * flicker(1, 0.5)


def test_a_hard_edge_gets_maps_with_narrow_and_with_wide_outlines(monkeypatch):
    monkeypatch.setattr("train_networks.matting.map_errors.FALSE_GAPS", 0)
    alphas = np.zeros((2, 96, 96), np.uint8)
    alphas[..., 47:] = 255
    pair, widths = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, False), []
    for seed in range(30):
        batch = crop_of(seed, pair)
        row, truth = batch.probabilities[0, 0, 48], batch.alphas[0, 0, 48]
        assert truth.unique().tolist() == [0, 1] and ((row > 0.5) != truth).sum() <= 1
        widths.append(int(((row > 0.05) & (row < 0.95)).sum()))
    assert min(widths) <= 2 and max(widths) >= 8


def test_a_false_gap_is_in_the_map_alone_and_counts_like_an_outline():
    alphas = np.full((2, 96, 96), 255, np.uint8)
    pair = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, True)
    batches = [crop_of(seed, pair) for seed in range(30)]
    assert all((batch.alphas == 1).all() for batch in batches)
    with_gap = [batch for batch in batches if (batch.probabilities < 0.5).any()]
    assert 5 <= len(with_gap) <= 20
    assert all(batch.weights[batch.probabilities < 0.5].median() > 1 for batch in with_gap)


def test_a_false_gap_keeps_to_one_color():
    image = np.zeros((40, 40, 3), np.uint8)
    image[:, 20:] = 255
    whole = np.ones((40, 40), np.float32)
    gaps = np.stack([with_false_gap(np.random.default_rng(seed), image, whole) < 1 for seed in range(20)])
    on_black, on_white = gaps[..., :19].any((1, 2)), gaps[..., 21:].any((1, 2))
    assert on_black.any() and on_white.any() and not (on_black & on_white).any()
    assert not with_false_gap(np.random.default_rng(0), image, 0 * whole).any()


def test_a_crop_out_of_focus_has_the_same_blur_in_image_and_alpha(monkeypatch):
    monkeypatch.setattr("train_networks.matting.samples.DEFOCUSED", 1)
    alphas = np.zeros((2, 96, 96), np.uint8)
    alphas[..., 48:] = 255
    pair = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, True)
    batch = crop_of(0, pair)
    red, truth = batch.images[0, ..., 0], batch.alphas[0]
    np.testing.assert_allclose(red / red.max(), truth, atol=0.01)
    assert ((truth[0, 48] > 0) & (truth[0, 48] < 1)).sum() > 4


def test_an_enlarged_crop_keeps_its_image_and_alpha_aligned(monkeypatch):
    monkeypatch.setattr("train_networks.matting.samples.DEFOCUSED", 0)
    alphas = np.zeros((2, 96, 96), np.uint8)
    alphas[..., 40:56] = 255
    pair, widths = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, True), set()
    for seed in range(30):
        batch = crop_of(seed, pair)
        red, truth = batch.images[0, ..., 0], batch.alphas[0]
        np.testing.assert_allclose(red / red.max(), truth, atol=0.01)
        widths.add(round(float(truth[0, 48].sum())))
    assert 16 in widths and 24 < max(widths) <= 32
