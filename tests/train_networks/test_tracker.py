"""The views, prompts and losses of the tracker and the detector."""

from collections import Counter
from contextlib import nullcontext
from types import SimpleNamespace

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from gsanet import open_clip, sample_clip
from gsanet.model.mask_refiner import _PatchEmbedding
from gsanet.model.refiner_task import Task
from gsanet.segment.networks.detector import Kind
from gsanet.segment.networks.merged_patches import single_patches
from gsanet.video.color import brightness
from gsanet.video.resize import resize
from real_networks import open_tracker
from train_networks.clips.library import Library, reader_of
from train_networks.colors import brighten_shadows
from train_networks.detector import loss as detector_loss
from train_networks.detector import views as whole_views
from train_networks.detector.network import FEATURES, Detector
from train_networks.labels.photographs import UNLABELLED, Instance, Photograph
from train_networks.labels.records import encode_mask
from train_networks.maps import area, dilated, iou, peak
from train_networks.ring import Clips
from train_networks.tracker import canvas, pairs, samples
from train_networks.tracker.clicks import box_around, clicks_on_errors, clicks_on_object, draw_clicks
from train_networks.tracker.encoder import int8_encoder, torch_encoder
from train_networks.tracker.errors import Appearance, piece_of_room, with_errors
from train_networks.tracker.loss import NOISE
from train_networks.tracker.network import KeyframeNetworks
from train_networks.tracker.prompts import draw_prompts
from train_networks.tracker.targets import Targets

THINGS = {1: Instance(Kind.PERSON, 0, 1), 2: Instance(Kind.OTHER, 1, 1), 3: Instance(Kind.ANIMAL, 0, 0)}
RED, GREEN, BLUE = 255 * np.eye(3, dtype=np.uint8)


@pytest.fixture(autouse=True)
def small_views(monkeypatch):
    torch.manual_seed(0)
    monkeypatch.setattr(samples, "PHOTOGRAPHS", 1)
    for module, name in ((pairs, "LARGE"), (pairs, "SMALL"), (whole_views, "SIZES")):
        monkeypatch.setattr(module, name, ((84, 112), (112, 84)))


@pytest.fixture
def photograph():
    """A red person who holds a green thing, beside a blue animal, a wall and an unlabelled corner."""
    ids, wall = np.zeros((2, 336, 448), np.uint8)
    ids[56:, 168:280], ids[112:168, 280:336], ids[224:, :112], ids[:56, :56], wall[:200, 360:] = 1, 2, 3, UNLABELLED, 1
    rgb = np.zeros((*ids.shape, 3), np.uint8)
    rgb[ids == 1], rgb[ids == 2], rgb[ids == 3] = RED, GREEN, BLUE
    return Photograph(rgb, ids, THINGS, [encode_mask(wall)])


def clips_of(photograph, count):
    """So many uses of four clips."""
    library = Library([(1, [reader_of(photograph)])], [], [])
    clips = Clips.stack([samples.render_pair(library, np.random.default_rng(seed)) for seed in range(4)], "cpu")
    return clips.select(np.arange(count) % 4)


def views_of(photograph, count, *, augment):
    rng = np.random.default_rng(0)
    (plan,) = pairs.plan_pairs(rng, clips_of(photograph, count), 1, augment=augment)
    return pairs.crop_pairs(rng, plan, augment=augment)


def with_bits(bits):
    return tuple(id for id in range(32) if bits >> id & 1)


def test_each_task_has_its_object(photograph):
    rng, targets = np.random.default_rng(0), Targets([photograph.ids] * 2, THINGS)
    drawn = [targets.draw(rng, 1, []) for _ in range(150)]
    seen = Counter((target.task, *with_bits(target.sets.members)) for target in drawn)
    assert seen[Task.OBJECT, 1] and seen[Task.OBJECT, 1, 2] and seen[Task.OBJECT, 2] and seen[Task.CLICKS, 3]
    assert seen[Task.SUBJECT, 1, 2] and seen[Task.CLICKS, 1, 2]
    assert not seen[Task.SUBJECT, 1] and not seen[Task.CLICKS, 1]
    subject = targets.of(rng, Task.SUBJECT, [1], [1, 2])
    assert with_bits(subject.sets.heavy) == (2, 3) and with_bits(subject.sets.main) == (1,) and subject.is_prominent
    np.testing.assert_allclose(subject.boxes, [[168, 56, 336, 336]] * 2, atol=3)


def test_a_user_clicks_on_the_segments_of_a_photograph(photograph):
    clips, wall = clips_of(photograph, 4), canvas.SEGMENTS[0]
    tasks = [target.task for labels in clips.labels for target in labels.targets if target.sets.members == 1 << wall]
    assert set(tasks) == {Task.CLICKS} and 3 <= len(tasks) <= 10
    assert (clips.take("ids")[:, :, :200, 360:448] == wall).all()


def test_too_many_things_lose_their_labels_but_the_focus_stays():
    ids = np.repeat(np.arange(1, 41, dtype=np.uint8), 30)[None].repeat(30, 0)
    ids[3:, -30:] = 0
    things = {id: Instance(Kind.OTHER, owner=40 * (id == 1)) for id in range(1, 41)}
    (renumbered,), things, focus = canvas.renumber([ids], things, 40)
    assert things.keys() == {*canvas.THINGS} and renumbered[0, -1] == focus == things[renumbered[0, 0]].owner
    assert np.count_nonzero(renumbered[0] == canvas.NO_LABEL) == 15 * 30


@pytest.mark.parametrize("is_upright", [False, True])
def test_the_colors_and_the_labels_of_turned_and_mirrored_crops_agree(photograph, monkeypatch, is_upright):
    monkeypatch.setattr(pairs, "recolor", lambda rgb, alike: rgb)
    if is_upright:
        photograph = Photograph(photograph.rgb.transpose(1, 0, 2).copy(), photograph.ids.T.copy(), THINGS)
    views = views_of(photograph, 12, augment=True)
    is_thing = ((views.ids > 0) & (views.ids < canvas.THINGS.stop)).float()
    assert (is_thing - F.avg_pool2d(views.rgb, 2).amax(1, keepdim=True)).abs().mean() < 0.03
    assert (area(views.masks.members) > 100).all() and (iou(views.masks.chosen, views.masks.members) > 0.7).all()


def test_an_upright_frame_keeps_its_orientation(photograph):
    upright = Photograph(np.rot90(photograph.rgb).copy(), np.rot90(photograph.ids).copy(), THINGS)
    rng = np.random.default_rng(0)
    (plan,) = whole_views.plan_whole_views(rng, clips_of(upright, 1), 1)
    rgb = whole_views.crop_whole_views(rng, plan, augment=False).rgb[0].permute(1, 2, 0)
    assert np.abs(rgb.numpy() - resize(upright.rgb, (112, 84)) / 255).mean() < 0.01


def test_the_detector_learns_a_held_thing_on_its_own(photograph):
    rng = np.random.default_rng(0)
    (plan,) = whole_views.plan_whole_views(rng, clips_of(photograph, 1), 1)
    views = whole_views.crop_whole_views(rng, plan, augment=False)
    order = views.masks[0].sum((1, 2)).argsort(descending=True)[:4]
    assert views.masks[0, order].sum((1, 2)).tolist() == pytest.approx([40, 16, 4, 0])
    assert views.kinds[0, order[:3]].tolist() == [Kind.PERSON, Kind.ANIMAL, Kind.OTHER]
    assert views.prominent[0, order[:3]].tolist() == [1, 0, 1]
    assert views.importance[0, order[:3]].tolist() == [1, 1, whole_views.HELD_IMPORTANCE]
    assert float(views.valid.sum()) == pytest.approx(12 * 16 - 4)
    owners, seeds = detector_loss.draw_seeds(views.masks, 1 - views.masks.sum(1, keepdim=True), views.importance)
    shares = F.avg_pool2d(views.masks, 2).flatten(2)[0]
    is_background = owners[0] == len(shares) - 1
    assert is_background.any() and (shares.sum(0)[seeds[0]] == ~is_background).all()


@pytest.fixture
def prompted(photograph):
    """Views and their prompts. The decoder returns its soft mask, and the detector has random weights."""
    views = views_of(photograph, 60, augment=True)

    def segment(inputs, *_):
        return 9 * F.avg_pool2d(inputs[:, 3:], 2), inputs, inputs

    networks = KeyframeNetworks(None, SimpleNamespace(segment=segment), Detector(), nullcontext)
    features = torch.randn(len(views.rgb), *(side // 14 for side in views.rgb.shape[2:]), FEATURES)
    return views, draw_prompts(networks, views, features)[0]


def test_only_users_click_only_visible_subjects_are_detected_and_later_masks_are_weak(prompted):
    views, prompts = prompted
    has_clicks, is_detected = (peak(own.abs()).flatten() > 0 for own in (prompts.clicks, prompts.detected))
    assert has_clicks.sum() > 10 and (prompts.task[has_clicks] == Task.CLICKS).all()
    assert (prompts.task[views.is_later.flatten()] != Task.CLICKS).all()
    assert is_detected.any() and (prompts.task[is_detected] == Task.SUBJECT).all()
    assert views.is_hidden.any() and not (is_detected & views.is_hidden.flatten()).any()
    truth, clicks = views.masks.members, prompts.clicks[..., ::2, ::2]
    assert truth[clicks > 0].mean() > 0.85 and truth[clicks < 0].mean() < 0.15
    first, later = peak((prompts.mask - 0.5).abs()).chunk(2)
    assert later.median() < 0.2 < 0.4 < first.median() and (later == 0).sum() > 4


@pytest.fixture
def figures():
    """60 masks of a body with a thin arm, and their appearance."""
    mask = torch.zeros(60, 1, 84, 112)
    mask[..., 20:70, 30:70] = mask[..., 30:34, 70:100] = 1
    return mask, Appearance(F.interpolate(mask, scale_factor=2).expand(-1, 3, -1, -1), torch.randn(60, 12, 16, 8))


def test_soft_masks_lose_parts_and_limbs_and_include_surroundings(figures):
    mask, appearance = figures
    soft = with_errors(mask, appearance)
    lost, added = (area(wrong) / area(mask) > 0.1 for wrong in (mask * (soft < 0.5), (1 - mask) * (soft > 0.5)))
    assert soft.min() >= 0 and soft.max() <= 1 and lost.sum() > 15 and added.sum() > 10
    assert (peak(soft[..., 30:34, 78:98]) < 0.5).sum() > 10


def test_a_piece_of_the_room_lies_at_the_subject_and_covers_no_thing(figures):
    mask, appearance = figures
    room = 1 - mask
    room[..., :25] = 0
    pieces = piece_of_room(mask, room, appearance)
    assert not (pieces * (1 - room)).any() and peak(pieces * dilated(mask, 12)).mean() > 0.9


def test_clicks_mark_the_errors_and_a_box_holds_the_object(figures):
    truth, _ = figures
    wrong, empty, everywhere = truth.roll(20, 2), torch.zeros(60, 1, 168, 224), torch.tensor(True)
    clicks = draw_clicks(empty, clicks_on_errors(wrong, truth), everywhere)[..., ::2, ::2]
    assert (peak(clicks.abs()) == 1).all() and (clicks * (truth - wrong)).sum() > 0.95 * clicks.abs().sum()
    assert not draw_clicks(empty, clicks_on_errors(truth, truth), everywhere).any()
    clicks = draw_clicks(empty, clicks_on_object(truth, truth), everywhere)[..., ::2, ::2]
    assert (peak(clicks) == 1).all() and 3 < peak(-clicks).sum() < 25 and not truth[clicks < 0].any()
    box = box_around(truth) > 0
    assert (area(box * truth) / area(truth)).mean() > 0.95 and area(box).float().mean() < 1.4 * 50 * 70


@pytest.mark.parametrize("gain", [0.1, 0.5, 1])
def test_shadows_are_brightened_as_in_the_engine(tiny_frames, gain):
    image = (gain * tiny_frames[0]).astype(np.uint8)
    own = brighten_shadows(torch.from_numpy(image).permute(2, 0, 1)[None] / 255)
    np.testing.assert_allclose(255 * own[0].permute(1, 2, 0), brightness.brighten_shadows(image), atol=3)


@pytest.mark.process
def test_features_in_bfloat16_differ_from_those_of_the_engine_by_less_than_the_noise():
    (frame,) = open_clip(sample_clip()).frames_at([0])
    rgb = resize(frame.image, (84, 140))
    networks = KeyframeNetworks(torch_encoder(torch.device("cpu")), None, None, lambda: torch.autocast("cpu"))
    own = networks.encode(torch.from_numpy(rgb).permute(2, 0, 1)[None] / 255)[0].numpy()
    assert 0 < (own - np.asarray(open_tracker("free").features(rgb, single_patches((84, 140))))).std() < NOISE


@pytest.mark.process
def test_features_on_a_cpu_are_those_of_the_engine():
    images = np.stack([resize(frame.image, (84, 140)) for frame in open_clip(sample_clip()).frames_at([0, 20])])
    own = int8_encoder()(torch.from_numpy(images).permute(0, 3, 1, 2) / 255)
    expected = [open_tracker("free").features(image, single_patches((84, 140))) for image in images]
    np.testing.assert_array_equal(own, expected)


def test_patches_have_the_same_embedding_in_training():
    layer, maps = _PatchEmbedding(5, bias=True), torch.rand(2, 1, 28, 42)
    torch.testing.assert_close(layer.train()(maps), layer.eval()(maps))
