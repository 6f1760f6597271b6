"""What a private live session shows. The detector and GSA-Net are scripted, and key frames are a second apart."""

from typing import NamedTuple

import cv2
import numpy as np
import pytest

from fake_networks import FakeTracker
from gsanet import GsanetError, Options, Segmenter, open_clip
from gsanet.segment.engine.private_follower import PrivateFollower
from gsanet.segment.motion.frames import FrameInfo, Keyframe
from gsanet.segment.networks.detector import Detection, Kind

SIZE = (144, 256)


def texture(seed):
    return cv2.resize(np.random.default_rng(seed).integers(0, 256, (24, 42, 3), np.uint8), SIZE[::-1])


class Thing(NamedTuple):
    """A square. GSA-Net finds it, and the detector gives it this kind and score."""

    x: int
    side: int
    kind: Kind = Kind.PERSON
    score: float = 0.9
    look: int = 1

    @property
    def map(self):
        return cv2.rectangle(np.zeros(SIZE, np.float32), (self.x, 30, self.side, self.side), 1, -1)


SPEAKER, MONITOR = Thing(10, 90), Thing(150, 60, Kind.OTHER, look=2)


def shown(keyframes, object=None, light=lambda _: 1, only=None, detections=()):
    """For each key frame, those of its things that are in the mask. A user's GSA-Net finds *only* some things.

    Each thing is detected alone, unless the index of the key frame has other *detections*.
    """
    tracker, results = FakeTracker(), []
    apart = [[Detection(own.map, own.kind, own.score, 0) for own in things] for things in keyframes]
    tracker.detect = lambda _: dict(detections).get(len(results), apart[len(results)])

    def find(frame):
        return np.max([own.map * (only is None or own in only) for own in keyframes[frame.info.index]], axis=0)

    follower = PrivateFollower(tracker, 112, find, Options(refine="lite", object=object).choice, only is not None)
    for index, things in enumerate(keyframes):
        image = texture(0)
        for own in things:
            image = np.where(own.map[..., None], np.roll(texture(own.look), own.x, 1), image)
        image = cv2.convertScaleAbs(image, alpha=light(index))
        frame = Keyframe(FrameInfo(index, index, "", SIZE, image), image)
        maps = follower.step(frame) if index else follower.start_shot(frame)
        results.append([own for own in things if maps and maps[1][own.map > 0].mean() > 0.5])
    return results


def test_the_room_stays_out_before_and_beside_the_speaker():
    assert shown([[MONITOR]] * 3 + [[MONITOR, SPEAKER]] * 2) == [[]] * 3 + [[SPEAKER]] * 2


def test_the_map_of_a_trained_model_chooses_among_people_and_keeps_the_room_out():
    other = Thing(150, 80, look=2)
    assert shown([[SPEAKER, other]] * 2) == [[SPEAKER, other]] * 2
    assert shown([[SPEAKER, other]] * 2, only=[other]) == [[other]] * 2
    assert not any(shown([[MONITOR]] * 3, only=[MONITOR]))


def test_a_screen_that_lights_up_and_changing_light_are_no_motion():
    assert not any(shown([[MONITOR]] * 2 + [[MONITOR._replace(look=3)]] * 3))
    assert not any(shown([[MONITOR]] * 4, light=lambda index: 0.25 * (index + 1)))


@pytest.mark.parametrize("thing", [Thing(50, 30), Thing(50, 90, score=0.6)], ids=["picture", "coat"])
def test_a_small_or_unsure_person_must_move_once(thing):
    moved = thing._replace(x=150)
    assert shown([[thing]] * 2 + [[moved]] * 6) == [[]] * 2 + [[moved]] * 6


def test_a_coat_that_counts_as_a_person_stays_out_also_after_the_speaker_has_left():
    coat = Thing(150, 56)
    assert shown([[SPEAKER, coat]] * 3 + [[coat]] * 6) == [[SPEAKER]] * 3 + [[]] * 6


def test_a_resting_guest_of_about_the_size_of_the_speaker_shows_at_once():
    assert shown([[SPEAKER, Thing(150, 70)]]) == [[SPEAKER, Thing(150, 70)]]


def test_a_product_shows_while_it_moves():
    moving = [[MONITOR._replace(x=20 * step)] for step in range(4)]
    assert [*map(len, shown(moving + moving[-1:] * 5))] == [0, 0, 1, 1, 1, 1, 1, 0, 0]
    assert not any(shown(moving, "people"))


@pytest.mark.parametrize(
    ("object", "sides"),
    [(None, {90, 60, 30}), ("people", {90, 60}), ("animals", {30}), ("largest", {90}), ("all", {90, 60, 30, 35})],
)
def test_the_choice_among_a_speaker_a_guest_a_cat_and_a_passer_by(object, sides):
    group = [SPEAKER, Thing(108, 60), Thing(176, 30, Kind.ANIMAL), Thing(215, 35)]
    assert {own.side for own in shown([[SPEAKER], group], object)[-1]} == sides


def test_the_largest_subject_stays_beside_a_slightly_larger_one():
    assert shown([[SPEAKER]] + [[SPEAKER, Thing(140, 95)]] * 5, "largest") == [[SPEAKER]] * 6


def test_the_largest_subject_stays_alone_when_the_detector_joins_it_with_a_guest():
    guest = Thing(100, 70, look=2)
    joined = [Detection(np.maximum(SPEAKER.map, guest.map), Kind.PERSON, 0.9, 0)]
    assert shown([[SPEAKER, guest]] * 3, "largest", detections={2: joined}) == [[SPEAKER]] * 3


def test_a_speaker_whom_the_detector_misses_stays_and_keeps_a_passer_by_out():
    missed = SPEAKER._replace(score=0.3)
    assert shown([[SPEAKER], [missed, Thing(200, 35)]])[-1] == [missed]


@pytest.mark.fake_networks
@pytest.mark.parametrize(
    ("arguments", "message"),
    [({"wait": True}, "never waits"), ({"object": 2}, "no IDs"), ({"refine": None}, "tracker")],
)
def test_options_that_cannot_hold_are_refused(arguments, message):
    with pytest.raises(GsanetError, match=message):
        Segmenter.from_pretrained().live(private=True, **arguments)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "away", "seated"),
    [
        ("122_live_shows_room/empty.mp4", (0, 16), 20),
        ("123_live_person_leaves/leaves.mp4", (17, 29), 32),
        ("124_live_passer_by/passer.mp4", (0, 1), 1),
    ],
)
def test_the_bundled_networks_show_only_the_speaker(shared, instant_keyframes, file, away, seated):
    instant_keyframes.late = 4  # a second
    with Segmenter.from_pretrained(quality="fast").live(fps=5, private=True) as live:
        areas = [live.step(frame.image).mask.mean() for frame in open_clip(shared / "cases" / file)]
    assert not any(areas[5 * away[0] : 5 * away[1]])
    np.testing.assert_allclose(areas[5 * seated :], 0.26, atol=0.02)
