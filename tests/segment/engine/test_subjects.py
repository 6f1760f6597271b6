"""The choice of subjects among whole things. The network is a fake one, which knows the things of each image."""

import json
from types import SimpleNamespace

import numpy as np
import pytest
from movers import texture
from states import SHAPE, empty_shot, moving, plan_for, square, through_shots

from gsanet.migrations.tracker import SUBJECT_WEIGHTS
from gsanet.segment.engine.subjects import SubjectChoice
from gsanet.segment.motion.frames import FrameInfo, Keyframe
from gsanet.segment.networks.detector import Detection, Kind, detect
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.recognition import Appearance
from gsanet.utils.errors import GsanetError
from real_networks import LITE, tracker_files

WEIGHTS = json.loads(LITE.tracker.choice.read_text())
NOTHING = np.zeros(SHAPE, np.float32)
MAN, WOMAN = (Detection(square(left), Kind.PERSON, 0.9, 3) for left in (8, 26))
CUSHION = np.roll(square(17), 10, 0)
ROOM = texture(0, SHAPE, 60, 120)


@pytest.fixture(autouse=True)
def _recognition_by_color(monkeypatch):
    monkeypatch.setattr(Appearance, "of", lambda image, mask, _: Appearance(*[image[mask].mean(0)] * 2))


def draw(things):
    """The room with a red thing on the left, or a green one on the right."""
    image = ROOM.copy()
    for thing in things:
        image[thing.probability > 0] = (250, 0, 0) if thing.probability[:, :20].any() else (0, 250, 0)
    return image


def choose(*arguments, **options):
    """The final map of each key frame."""
    return [frame.foreground for frame in decide(*arguments, **options)]


def decide(things, found, lookahead=1.0, kind=None, cuts=(0,), samples=True, images=None, weights=WEIGHTS):
    """The key frames with their detections. They are a quarter of a second apart."""
    images = images or [*map(draw, things)]
    frames = [
        Keyframe(FrameInfo(t, t / 4, "", SHAPE, image), None, None if t in cuts else moving(0), saliency=probability)
        for t, (image, probability) in enumerate(zip(images, found, strict=True))
    ]
    known = {id(image): own for image, own in zip(images, things, strict=True)}
    network = SimpleNamespace(detect=lambda frame: known[id(frame.image)], subject_weights=weights)

    def sample(after, seconds):
        return [frames[t] for time in seconds if (t := after.index + round(4 * time)) < len(frames) * samples]

    plan = plan_for(lookahead=lookahead, kind=kind)
    return [*through_shots(frames, lambda: empty_shot(choice=SubjectChoice(network, plan, sample)))]


def shows(found, probability):
    return bool(found[probability > 0].mean() > 0.5)


def test_a_head_gets_its_body():
    head = MAN.probability * (np.arange(SHAPE[0]) < 8)[:, None]
    np.testing.assert_array_equal(choose([[MAN]], [head]), [MAN.probability])


def test_a_head_chooses_with_the_weights_beside_it(tmp_path):
    def weights():
        return DinoTracker(None, None, tracker_files(tmp_path / "own.onnx")).subject_weights

    (tmp_path / "own.onnx").touch()
    assert weights() == SUBJECT_WEIGHTS
    (tmp_path / "own.things.json").write_text(json.dumps(WEIGHTS | {"bias": -99}))
    head = MAN.probability * (np.arange(SHAPE[0]) < 8)[:, None]
    np.testing.assert_array_equal(choose([[MAN]], [head], weights=weights()), [head])
    (tmp_path / "own.things.json").write_text('{"found": 1}')
    with pytest.raises(GsanetError, match="lacks the weight bias"):
        weights()


@pytest.mark.parametrize(("lookahead", "cuts", "is_in"), [(1, (0,), True), (0, (0,), False), (1, (0, 1), False)])
def test_a_subject_is_in_the_mask_before_it_moves(lookahead, cuts, is_in):
    found = [NOTHING, *[MAN.probability] * 3]
    assert choose([[MAN._replace(prominence=-10)]] * 4, found, lookahead, cuts=cuts, samples=False)[0].any() == is_in


@pytest.mark.parametrize(("samples", "acts", "is_in"), [(True, True, True), (True, False, False), (False, True, False)])
def test_somebody_who_acts_later_in_the_shot_is_a_subject_from_its_start(samples, acts, is_in):
    things = [[MAN, WOMAN._replace(prominence=-4)]] * 30
    found = [MAN.probability + WOMAN.probability * (acts and t > 9) for t in range(30)]
    assert shows(choose(things, found, samples=samples)[0], WOMAN.probability) == is_in


@pytest.mark.parametrize(("frames", "joins"), [(2, False), (8, False), (16, True)])
def test_a_passer_by_stays_out_although_gsanet_finds_her(frames, joins):
    things = [*[[MAN]] * 6, *[[MAN, WOMAN]] * frames, *[[MAN]] * 12]
    chosen = choose(things, [sum(thing.probability for thing in own) for own in things])
    assert all(shows(found, MAN.probability) for found in chosen)
    assert {shows(found, WOMAN.probability) for found in chosen[6 : 6 + frames]} == {joins}


@pytest.mark.parametrize(("prominence", "joins"), [(20, True), (-3, False)])
def test_a_newcomer_who_is_not_found_joins_if_she_is_prominent(prominence, joins):
    things = [[MAN], *[[MAN, WOMAN._replace(prominence=prominence)]] * 14]
    assert shows(choose(things, [MAN.probability] * len(things))[1], WOMAN.probability) == joins


def test_a_room_is_empty_until_its_subject_enters():
    chosen = choose([[]] * 10 + [[MAN]] * 20, [CUSHION] * 10 + [MAN.probability] * 20)
    assert not np.any(chosen[:10]) and all(shows(found, MAN.probability) for found in chosen[10:])


@pytest.mark.parametrize(
    ("place", "stays"),
    [
        (np.s_[6:12, 32:], True),
        (np.s_[6:12, :8], True),
        (np.s_[:8, 26:32], True),
        (np.s_[:, 32:], False),
        (np.s_[6:12, 30:38], False),
    ],
    ids=["hand from the right", "hand from the left", "hand from the top", "close-up at the side", "whole body"],
)
def test_a_resting_product_stays_if_only_a_hand_enters(place, stays):
    product, newcomer = Detection(CUSHION, Kind.OTHER, 0.9, 3), Detection(NOTHING.copy(), Kind.PERSON, 0.9, 3)
    newcomer.probability[place] = 1
    things, found = [[product]] * 10 + [[product, newcomer]] * 20, [CUSHION] * 10 + [newcomer.probability] * 20
    chosen = choose(things, found, images=[draw(own[1:]) for own in things])
    assert [shows(own, CUSHION) for own in chosen[:10]] == [stays] * 10


def test_a_room_is_empty_although_the_first_sample_shows_only_a_hand():
    hand = MAN._replace(probability=square(0))
    things = [[]] * 6 + [[hand]] * 4 + [[MAN]] * 20
    assert not np.any(choose(things, [CUSHION] * 6 + [own[0].probability for own in things[6:]])[:6])


def test_a_still_object_stays_if_the_shot_has_no_subject():
    np.testing.assert_array_equal(choose([[]] * 30, [CUSHION] * 30), [CUSHION] * 30)


def test_an_object_that_moves_stays_before_a_subject_enters():
    things = [[]] * 10 + [[MAN]] * 20
    images = [*map(draw, things)]
    for t, image in enumerate(images[:10]):
        image[CUSHION > 0] = 60 * t % 256
    assert shows(choose(things, [CUSHION] * 10 + [MAN.probability] * 20, images=images)[0], CUSHION)


def test_background_beside_a_subject_is_left_out_if_it_is_found_only_once():
    things = [[MAN._replace(prominence=-1)], *[[MAN]] * 3]
    first = choose(things, [MAN.probability + CUSHION, *[MAN.probability] * 3])[0]
    assert shows(first, MAN.probability) and not shows(first, CUSHION)


def test_few_frames_wait_in_slow_motion():
    read = []
    frames = (Keyframe(FrameInfo(t, t / 240, "", SHAPE), None, moving(0) if t else None) for t in range(240))
    shot = empty_shot(choice=SubjectChoice(None, plan_for()))
    next(chosen for frame in frames for chosen in shot.step(read.append(frame) or frame, is_last=False))
    assert len(read) < 50


@pytest.mark.parametrize("sightings", [1, 2])
def test_a_doubtful_thing_of_a_kind_needs_two_sightings(sightings):
    things = [[MAN, WOMAN._replace(score=0.6)]] * sightings + [[MAN]] * 3
    first, *_ = choose(things, [MAN.probability] * len(things), kind=Kind.PERSON)
    assert shows(first, MAN.probability) and shows(first, WOMAN.probability) == (sightings == 2)


def test_a_kind_takes_all_of_it_and_nothing_else():
    things = [MAN._replace(kind=Kind.ANIMAL), WOMAN._replace(prominence=-9)]
    np.testing.assert_array_equal(choose([things], [MAN.probability], kind=Kind.PERSON), [WOMAN.probability])


def test_proposals_of_the_same_thing_give_one():
    masks, scores = np.stack([square(8), square(9), square(26), square(17)]), np.array([0.8, 0.9, 0.7, 0.1])
    outputs = [array[None] for array in (masks, np.eye(3)[[0, 0, 1, 2]], scores, scores)]
    things = detect(SimpleNamespace(run=lambda *_: outputs), NOTHING)
    assert [(thing.kind, thing.score) for thing in things] == [(Kind.PERSON, 0.9), (Kind.ANIMAL, 0.7)]


@pytest.mark.parametrize(("samples", "is_in"), [(True, False), (False, True)])
def test_a_part_of_a_subject_is_left_out_if_a_later_frame_shows_it_as_background(samples, is_in):
    with_cushion = MAN._replace(probability=np.maximum(MAN.probability, CUSHION))
    things = [[with_cushion]] * 6 + [[MAN]] * 24
    first = choose(things, [MAN.probability] * 30, samples=samples, images=[draw([MAN]) for _ in things])[0]
    assert shows(first, MAN.probability) and shows(first, CUSHION) == is_in


def detected_kinds(frames):
    return [["living" if thing.is_living else "other" for thing in frame.detections] for frame in frames]


def test_a_lid_gets_its_box():
    box = MAN._replace(kind=Kind.OTHER)
    frames = decide([[box]] * 3, [box.probability * (np.arange(SHAPE[0]) < 8)[:, None]] * 3)
    assert detected_kinds(frames) == [["other"]] * 3
    np.testing.assert_array_equal(frames[0].foreground, box.probability)


@pytest.mark.parametrize(("moves", "is_in"), [([0, 1, 1], True), ([0, 0, 0], False)])
def test_a_thing_beside_a_subject_gets_one_decision_from_all_frames(moves, is_in):
    cup = Detection(square(14), Kind.OTHER, 0.8, -5)
    found = [MAN.probability + own * cup.probability for own in moves]
    images = [draw([MAN, cup]) + np.uint8(60 * t) * (cup.probability[..., None] > 0) for t in range(3)]
    frames = decide([[MAN, cup]] * 3, found, images=images, weights={"found": 2, "bias": -1})
    assert detected_kinds(frames) == [["living"]] * 3
    assert [shows(frame.subjects, cup.probability) for frame in frames] == [is_in] * 3


@pytest.mark.parametrize(("left", "is_held"), [(26, False), (14, True)])
def test_a_thing_of_a_single_key_frame_is_no_detection_but_may_be_a_belonging(left, is_held):
    cup = Detection(square(left), Kind.OTHER, 0.8, 5)
    frames = decide([[MAN], [MAN, cup], [MAN]], [MAN.probability + cup.probability] * 3)
    assert detected_kinds(frames) == [["living"]] * 3
    assert [shows(frame.subjects, cup.probability) for frame in frames] == [False, is_held, False]


def test_a_reliable_person_of_a_single_key_frame_is_a_detection():
    frames = decide([[MAN, WOMAN], [MAN], [MAN]], [MAN.probability + WOMAN.probability] * 3)
    assert detected_kinds(frames)[0] == ["living", "living"]


def test_the_proposals_of_one_thing_vote_for_its_map():
    masks, scores = np.stack([square(8), square(9), square(9)]), np.array([0.9, 0.8, 0.8])
    outputs = [array[None] for array in (masks, np.eye(3)[[0, 0, 0]], scores, scores)]
    (thing,) = detect(SimpleNamespace(run=lambda *_: outputs), NOTHING)
    np.testing.assert_array_equal(thing.probability > 0.5, square(9) > 0)


def test_a_held_thing_is_found_inside_its_holder():
    masks, scores = np.stack([square(8) + square(14) + square(20), square(14)]), np.array([0.9, 0.6])
    outputs = [array[None] for array in (masks, np.eye(3)[[0, 2]], scores, scores)]
    _, cup = detect(SimpleNamespace(run=lambda *_: outputs), NOTHING)
    np.testing.assert_array_equal(cup.probability, square(14))


def test_a_chosen_object_stays_whole_although_it_rests():
    bowl = Detection(CUSHION, Kind.OTHER, 0.9, 0)
    assert all(shows(own, CUSHION) for own in choose([[MAN, bowl]] * 12, [MAN.probability] * 12, weights={"bias": 1}))


PAIR = square(8) + square(20)


@pytest.mark.parametrize(
    ("maps", "kind", "count"),
    [
        ([PAIR] * 4, Kind.ANIMAL, 2),
        ([PAIR] * 4, Kind.OTHER, 1),
        ([PAIR, *[PAIR + square(14)] * 3], Kind.PERSON, 1),
        ([square(0) + square(20)] * 4, Kind.PERSON, 1),
    ],
    ids=["two cats", "not alive", "behind a post", "two hands"],
)
def test_living_pieces_that_stay_apart_are_two_subjects(maps, kind, count):
    first, *_ = decide([[Detection(own, kind, 0.9, 0)] for own in maps], maps, weights={"bias": 1})
    assert len(first.detections) == count
    np.testing.assert_array_equal(sum(own.probability for own in first.detections), maps[0])


def test_the_furniture_of_an_empty_room_does_not_join_a_person_who_enters():
    cushion = Detection(CUSHION, Kind.OTHER, 0.9, 3)
    things, found = [[cushion]] * 16 + [[MAN, cushion]] * 8, [CUSHION] * 16 + [MAN.probability] * 8
    images = [draw(own[:-1]) for own in things]
    maps = choose(things, found, images=images)
    assert shows(maps[16], MAN.probability) and not any(shows(own, CUSHION) for own in maps)


@pytest.mark.parametrize(
    ("may_be_other", "is_found", "is_person"), [(True, False, False), (False, False, True), (True, True, True)]
)
def test_a_large_doubtful_person_that_is_not_found_is_scenery(may_be_other, is_found, is_person):
    tent = Detection(np.maximum(square(26), square(32)), Kind.PERSON, 0.9, 3, may_be_other)
    for found in choose([[MAN, tent]] * 3, [MAN.probability + is_found * tent.probability] * 3, kind=Kind.PERSON):
        assert shows(found, MAN.probability) and shows(found, tent.probability) == is_person


@pytest.mark.parametrize(("later", "is_chosen"), [(0.5, False), (3, True)])
def test_a_rejected_thing_needs_clear_votes_to_appear(later, is_chosen):
    things = [[MAN, Detection(WOMAN.probability, Kind.OTHER, 0.9, vote)] for vote in [-0.1] * 6 + [later] * 6]
    found = choose(things, [MAN.probability] * 12, weights={"prominence": 1})
    assert shows(found[-1], WOMAN.probability) == is_chosen
