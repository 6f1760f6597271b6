"""The samples of each stage, and their folder."""

from collections import Counter
from types import SimpleNamespace

import numpy as np
import pytest
import torch

from gsanet.model.refiner_task import Task
from gsanet.segment.networks.detector import Kind
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import dilated
from train_networks.detector import loss as detector_loss
from train_networks.detector import stage as detector
from train_networks.detector.network import Detector
from train_networks.labels.photographs import UNLABELLED, Instance
from train_networks.matting.loss import loss_of
from train_networks.matting.map_errors import with_false_gap
from train_networks.matting.samples import FramePair, random_crop
from train_networks.propagation.samples import FRAMES, SIDE, ClipSample, random_window
from train_networks.recipe import Recipe
from train_networks.samples import Samples
from train_networks.tracker import samples as decoder
from train_networks.tracker.prompts import (
    Proposals,
    Target,
    choose_target,
    choose_task,
    expected_map,
    first_prompt,
    piece_of_room,
    show_object,
)
from train_networks.tracker.segments import Segments, find_segments
from train_networks.tracker.stage import MISLED, OWNERS, Source, TrackerStage
from train_networks.views import StoredViews, View

THINGS = {1: Instance(Kind.PERSON, 0, 1, True), 2: Instance(Kind.OTHER, 1, 1, True), 3: Instance(Kind.ANIMAL, 0, 0)}


@pytest.fixture
def view():
    """A person who holds a thing, beside an animal and an unlabelled corner."""
    ids = np.zeros((84, 112), np.uint8)
    ids[14:84, 42:70], ids[28:42, 70:84], ids[56:84, :28], ids[:14, :14] = 1, 2, 3, UNLABELLED
    features = np.random.default_rng(0).normal(size=(6, 8, 768)).astype(np.float32)
    return View(np.dstack([60 * ids] * 3), ids, features, np.zeros((42, 56), np.float32))


@pytest.fixture
def clip(view):
    """The detector has missed the held thing."""
    proposals = np.stack([255 * (view.ids[::7, ::7] == id) for id in (1, 3)]).astype(np.uint8)
    return StoredViews.pack([view, view], THINGS, 1), Proposals(proposals, proposals)


def test_stored_views_keep_their_content(view, clip, tmp_path):
    samples = Samples(tmp_path, StoredViews, 1)
    samples.write(lambda _: clip[0], [])
    assert samples[0].things == THINGS
    np.testing.assert_allclose(samples[0].view(1).features, view.features, atol=0.03)
    np.testing.assert_allclose(samples[0].view(1).rgb, view.rgb, atol=12)


def test_a_folder_continues_and_rejects_other_weights(tmp_path):
    made, weights = [], tmp_path / "detector.onnx"

    def write(count):
        make = lambda number: made.append(number) or Proposals(np.zeros(1), np.zeros(1))  # noqa: E731
        Samples(tmp_path / "samples", Proposals, count).write(make, [weights])

    weights.write_text("first")
    write(2)
    write(3)
    assert made == [0, 1, 2]
    weights.write_text("second")
    with pytest.raises(GsanetError, match="from other labels or weights"):
        write(3)


def test_the_head_learns_a_held_thing_on_its_own(view):
    batch = detector.make_sample(view, THINGS)
    assert batch.masks[0, :4].sum((1, 2)).tolist() == pytest.approx([40, 16, 4, 0])
    assert batch.kinds[0, :3].tolist() == [Kind.PERSON, Kind.ANIMAL, Kind.OTHER]
    assert batch.importance[0, :3].tolist() == [1, 1, detector.HELD_IMPORTANCE]
    assert float(batch.valid.sum()) == pytest.approx(12 * 16 - 4)


def test_a_seed_on_the_background_learns_to_propose_nothing(view, monkeypatch):
    batch, network = detector.make_sample(view, THINGS), Detector()
    background, patch = torch.tensor([[batch.masks.shape[1] - 1]]), torch.tensor([[7]])
    monkeypatch.setattr(detector_loss, "draw_seeds", lambda *_: (background, patch))
    person, score = (8 * batch.masks[:, :1] - 4).requires_grad_(), torch.zeros(1, 1, requires_grad=True)
    propose = network.propose
    monkeypatch.setattr(network, "propose", lambda *inputs: propose(*inputs)._replace(masks=person, scores=score))
    detector_loss.loss_of(network, batch).backward()
    assert score.grad > 0 and (person.grad[person > 0] > 0).all()


def test_a_window_shows_the_hand_that_the_flow_loses_and_not_the_body_that_it_follows():
    truth = np.zeros((1, FRAMES + 1, SIDE, SIDE, 1), np.uint8)
    for time in range(FRAMES + 1):
        truth[0, time, 10:90, 10 + 8 * time : 60 + 8 * time] = 255
    truth[0, 2, 190:200, 190:200] = 255
    flow = np.full((1, FRAMES, SIDE // 2, SIDE // 2, 2), (-8, 0), np.float16)
    planes, cells = np.zeros((1, FRAMES, SIDE, SIDE, 15), np.uint8), np.zeros((1, 2, 2, 1, 2), np.float32)
    stored = ClipSample(planes, flow, planes, planes, planes, truth[:, :1], truth, cells, cells)
    for seed in range(10):
        window = random_window(np.random.default_rng(seed), stored, (128, 128))
        assert int(window.truth.count_nonzero()) == 100


def test_each_task_of_the_decoder_has_its_object(view, clip):
    seen = Counter()
    for seed in range(150):
        rng = np.random.default_rng(seed)
        batch = decoder.make_sample(rng, choose_task(rng), clip, clip)
        clicks, mask = batch.clicks[0, 0], batch.image[0, 0, 3]
        truth = batch.truth[0, 0, 0].repeat_interleave(2, 0).repeat_interleave(2, 1) > 0.5
        task = Task(int(batch.task[0, 0]))
        seen[(task, *np.unique(view.ids[truth]).tolist())] += 1
        assert torch.equal(batch.truth[0, 0], batch.truth[0, 1])
        assert task == Task.CLICKS or not clicks.any()
        if (clicks > 0).any():
            assert truth[clicks > 0].float().mean() > 0.5 and (mask[clicks > 0] == 255).all()
    assert seen[Task.OBJECT, 1] and seen[Task.OBJECT, 1, 2] and seen[Task.OBJECT, 2] and seen[Task.CLICKS, 3]
    assert seen[Task.SUBJECT, 1, 2] and seen[Task.CLICKS, 1, 2]
    assert not seen[Task.SUBJECT, 1] and not seen[Task.CLICKS, 1]


def test_taking_a_neighbor_costs_as_much_as_dropping_a_belonging(view, clip):
    batches = (decoder.make_sample(np.random.default_rng(seed), Task.SUBJECT, clip, clip) for seed in range(20))
    ids = torch.from_numpy(view.ids[::2, ::2])
    of_person = next(batch for batch in batches if batch.truth[0, 0, 0, ids == 1].all())
    room, person, belonging, neighbor = (of_person.weights[0, 0, 0, ids == id].unique().item() for id in range(4))
    assert room == person == 1 and belonging == neighbor == decoder.BELONGING_WEIGHT


def test_the_decoder_draws_more_subjects_with_belongings(view, clip, monkeypatch):
    monkeypatch.setattr("train_networks.views.SIZES", (view.ids.shape,))
    held_out, animal, person = clip[0], StoredViews.pack([view, view], THINGS, 3), clip[0]
    recipe = Recipe(changes=["tracker.validate_frames=1"]).training("tracker")
    stage = TrackerStage(recipe, [held_out, animal, person], [clip[1]] * 3, [], 0.22)
    specs = [stage.draw(np.random.default_rng(step), step, 0, (0, 0)) for step in range(400)]
    owners = [spec for spec in specs if spec.items[0] == Source.SUBJECT]
    assert len(owners) / len(specs) == pytest.approx(OWNERS, abs=0.05)
    assert {spec.items[1] for spec in owners} == {2}
    assert all(stage[spec].task.tolist() == [[Task.SUBJECT] * 2] for spec in owners[:10])


def test_the_decoder_draws_more_subjects_to_which_gsanet_adds_background(view, clip, monkeypatch):
    monkeypatch.setattr("train_networks.views.SIZES", (view.ids.shape,))
    right, wrong = (view._replace(found=np.isin(view.ids[::2, ::2], ids).astype(np.float32)) for ids in ([3], [0, 3]))
    clips = [StoredViews.pack([own, own], THINGS, 3) for own in (wrong, right, wrong)]
    stage = TrackerStage(
        Recipe(changes=["tracker.validate_frames=1"]).training("tracker"), clips, [clip[1]] * 3, [], 0.22
    )
    specs = [stage.draw(np.random.default_rng(step), step, 0, (0, 0)) for step in range(400)]
    misled = [spec.items[1] for spec in specs if spec.items[0] == Source.SUBJECT]
    assert set(misled) == {2} and len(misled) / len(specs) == pytest.approx(MISLED, abs=0.05)


def test_a_segment_is_the_largest_mask_that_lies_in_the_background(view, clip, monkeypatch):
    wall, stain, with_person, everything = masks = np.zeros((4, *view.ids.shape), bool)
    wall[:, 82:], stain[:10, 100:], with_person[:, 42:84], everything[:] = True, True, True, True
    sam = SimpleNamespace(set_image=lambda _: None, masks_at=lambda _: [*masks])
    monkeypatch.setattr("train_networks.tracker.segments.load_sam", lambda: sam)
    (found,) = find_segments(np.random.default_rng(0), clip[0]).masks
    np.testing.assert_array_equal(found, wall & (view.ids == 0))
    sam.masks_at = lambda _: []
    assert find_segments(np.random.default_rng(0), clip[0]).masks.shape == (0, *view.ids.shape)


def test_a_click_or_a_box_shows_a_segment(view, clip):
    wall, clicked = np.zeros(view.ids.shape, bool), set()
    wall[:60, 84:] = True
    for seed in range(10):
        batch = decoder.make_segment_sample(np.random.default_rng(seed), clip, Segments(wall[None]))
        clicks, mask = batch.clicks[0, 0].numpy(), batch.image[0, 0, 3].numpy()
        clicked.add(clicks.any())
        assert batch.task.tolist() == [[Task.CLICKS, Task.OBJECT]]
        np.testing.assert_array_equal(batch.truth[0, :, 0], [wall[::2, ::2]] * 2)
        assert wall[clicks > 0 if clicks.any() else mask > 0].mean() > 0.5
    assert clicked == {True, False}


def test_the_object_is_hidden_in_another_clip_with_and_without_a_soft_mask(clip):
    searched = 0
    for seed in range(40):
        rng = np.random.default_rng(seed)
        batch = decoder.make_sample(rng, choose_task(rng), clip, (clip[0], clip[1]))
        assert batch.truth[0, 0].any() and not batch.truth[0, 1].any()
        assert (batch.weights[0, 1] == 1).all(), "the IDs of the other clip mean other things"
        assert not batch.detected[0, 1].any(), "a detected subject is never hidden"
        searched += bool((batch.image[0, 1, 3] == 128).all())
    assert 14 < searched < 30


def test_soft_masks_have_the_errors_of_the_head(view, clip, monkeypatch):
    monkeypatch.setattr("train_networks.tracker.prompts.REAL_ERRORS", 1)
    mask = expected_map(np.random.default_rng(0), view, clip[1].first, Target(Task.SUBJECT, [1, 2], [1], True))
    assert mask[view.ids == 1].mean() > 0.8 and mask[view.ids > 1].mean() < 0.1


def test_a_subject_of_unknown_prominence_gets_its_part_of_the_map_of_gsanet(view, clip, monkeypatch):
    monkeypatch.setattr("train_networks.tracker.prompts.REAL_SUBJECTS", 1)
    found = np.isin(view.ids[::2, ::2], [1, 2, 3]).astype(np.float32)
    found[30:, 35:45] = 1
    as_in_coco = {id: thing._replace(prominent=np.nan) for id, thing in THINGS.items()}
    target = choose_target(np.random.default_rng(0), Task.SUBJECT, as_in_coco, view, 1)
    mask = expected_map(np.random.default_rng(0), view._replace(found=found), clip[1].first, target)
    assert target.ids == [1, 2] and mask[view.ids == 2].mean() > 0.8
    assert mask[70, 80] == 1, "the piece of the room"
    assert not mask[view.ids == 3].any(), "the animal would be another subject"


def test_the_soft_mask_does_not_show_the_true_outline_of_another_subject(view, clip, monkeypatch):
    monkeypatch.setattr("train_networks.tracker.prompts.REAL_SUBJECTS", 1)
    view.ids[68:70, 28:60] = 3  # a thin leg before the person
    view = view._replace(found=np.isin(view.ids[::2, ::2], [1, 2, 3]).astype(np.float32))
    target = Target(Task.SUBJECT, [1, 2], [1], True, [3])
    mask = expected_map(np.random.default_rng(0), view, clip[1].first[:0], target)
    assert mask[68, 55] == 1 and mask[68, 10] == 0


def test_some_new_objects_have_a_click_beside_them(view):
    target = Target(Task.CLICKS, [1, 2], [1, 2], True)
    beside = np.stack([show_object(np.random.default_rng(seed), view, target).clicks < 0 for seed in range(100)])
    assert 3 < beside.any((1, 2)).sum() < 25 and not beside[:, np.isin(view.ids, target.ids)].any()


def test_only_a_subject_has_the_map_of_the_head_and_its_soft_mask_includes_it(view, clip):
    ids, with_map = torch.from_numpy(view.ids[::2, ::2]), 0
    for seed in range(60):
        rng = np.random.default_rng(seed)
        batch = decoder.make_sample(rng, choose_task(rng), clip, clip)
        mask, detected = torch.nn.functional.avg_pool2d(batch.image[0, 0, 3:] / 255, 2)[0], batch.detected[0, 0, 0]
        assert batch.task[0, 0] == Task.SUBJECT or not batch.detected.any()
        assert (mask > detected - 0.01).all() and detected[ids == 2].mean() < 0.5, (
            "the detector has missed the held thing"
        )
        with_map += bool(detected[ids == 1].mean() > 0.8)
    assert with_map > 3


@pytest.mark.parametrize("share", [0, 1])
def test_the_map_of_the_head_may_lack_a_part_of_the_subject(view, clip, monkeypatch, share):
    monkeypatch.setattr("train_networks.tracker.prompts.UNDETECTED", 0)
    monkeypatch.setattr("train_networks.tracker.prompts.MISSED_PART", share)
    target = Target(Task.SUBJECT, [1], [1], is_prominent=False)
    maps = [first_prompt(np.random.default_rng(seed), view, clip[1].first, target).detected for seed in range(20)]
    missed = np.mean([own[view.ids == 1] < 0.5 for own in maps])
    assert 0.1 < missed < 0.5 if share else missed < 0.03


def test_a_piece_of_the_room_lies_at_the_subject_and_covers_no_thing(view):
    subject = np.isin(view.ids, [1, 2])
    pieces = np.array([piece_of_room(np.random.default_rng(seed), view, subject) for seed in range(40)])
    assert not pieces[:, view.ids > 0].any()
    assert (pieces & dilated(subject, 19)).any((1, 2)).all()
    assert pieces[:, 43:70, 71].all(1).any(), "the long gap below the held thing"
    without_room = view._replace(ids=np.maximum(view.ids, 1))
    assert not piece_of_room(np.random.default_rng(0), without_room, subject).any()


def test_an_error_that_moves_with_the_object_is_no_flicker():
    alphas = np.zeros((2, 96, 96), np.uint8)
    alphas[0, 30:60, 30:60] = alphas[1, 30:60, 33:63] = 255
    pair = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, np.array(True))
    batch = random_crop(np.random.default_rng(0), pair, (96, 96))

    def flicker(*gains):
        result = batch.alphas[0] * torch.tensor(gains)[:, None, None]
        return loss_of(lambda *_: (result, None), batch)[1]["flicker"]

    assert flicker(0.5, 0.5) < 0.1 * flicker(1, 0.5)


def test_a_hard_edge_gets_maps_with_narrow_and_with_wide_outlines(monkeypatch):
    monkeypatch.setattr("train_networks.matting.map_errors.FALSE_GAPS", 0)
    alphas = np.zeros((2, 96, 96), np.uint8)
    alphas[..., 47:] = 255
    pair, widths = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, np.array(False)), []
    for seed in range(30):
        batch = random_crop(np.random.default_rng(seed), pair, (96, 96))
        row, truth = batch.probabilities[0, 0, 48], batch.alphas[0, 0, 48]
        assert truth.unique().tolist() == [0, 1] and ((row > 0.5) != truth).sum() <= 1
        widths.append(int(((row > 0.05) & (row < 0.95)).sum()))
    assert min(widths) <= 2 and max(widths) >= 8


def test_a_false_gap_is_in_the_map_alone_and_counts_like_an_outline():
    alphas = np.full((2, 96, 96), 255, np.uint8)
    pair = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, np.array(True))
    batches = [random_crop(np.random.default_rng(seed), pair, (96, 96)) for seed in range(30)]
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
    pair = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, np.array(True))
    batch = random_crop(np.random.default_rng(0), pair, (96, 96))
    red, truth = batch.images[0, ..., 0], batch.alphas[0]
    np.testing.assert_allclose(red / red.max(), truth, atol=0.01)
    assert ((truth[0, 48] > 0) & (truth[0, 48] < 1)).sum() > 4


def test_an_enlarged_crop_keeps_its_image_and_alpha_aligned(monkeypatch):
    monkeypatch.setattr("train_networks.matting.samples.DEFOCUSED", 0)
    alphas = np.zeros((2, 96, 96), np.uint8)
    alphas[..., 40:56] = 255
    pair, widths = FramePair(np.stack([alphas] * 3, -1), alphas, alphas, np.array(True)), set()
    for seed in range(30):
        batch = random_crop(np.random.default_rng(seed), pair, (96, 96))
        red, truth = batch.images[0, ..., 0], batch.alphas[0]
        np.testing.assert_allclose(red / red.max(), truth, atol=0.01)
        widths.add(round(float(truth[0, 48].sum())))
    assert 16 in widths and 24 < max(widths) <= 32


def test_a_trial_scales_the_recipe():
    full, trial = Recipe(), Recipe(changes=["matting.steps=7"], scale=0.1)
    assert trial.clips("views") == full.clips("views") // 10
    assert trial.training("tracker").train.steps == full.training("tracker").train.steps // 10
    assert trial.training("matting").train.steps == 7
    with pytest.raises(GsanetError, match="one of the tables"):
        Recipe(changes=["steps=7"])
