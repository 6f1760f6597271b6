"""The evidence for subjects in a key frame."""

from types import SimpleNamespace

import numpy as np
import pytest
from movers import texture

from gsanet.segment.engine.evidence import Evidence
from gsanet.segment.engine.subject_features import subject_features
from gsanet.segment.motion.frames import FrameInfo, Keyframe
from gsanet.segment.motion.inputs import FrameInputs
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.options import FlowKey

SIZE = (160, 240)


def evidence(camera, left):
    """A bright square at the column *left* of a room. The *camera* shifts both."""
    image, found = texture(0, SIZE, 0, 160), np.zeros(SIZE, np.float32)
    image[50:110, left : left + 60], found[50:110, left : left + 60] = texture(1, (60, 60), 100, 255), 1
    info = FrameInfo(0, 0, "", SIZE, np.roll(image, camera, 1))
    return Evidence(Keyframe(info, None, saliency=np.roll(found, camera, 1)), SimpleNamespace(detect=lambda _: []))


def test_only_the_motion_against_the_room_counts():
    changed = evidence(0, 120).difference(evidence(5, 126))
    assert changed[60:100, 130:170].mean() > 0.4
    assert changed[20:140, 20:80].mean() < 0.1


def motion_votes(flows, in_pixels=True):
    """The votes for a left and a right square, by their motion alone."""
    maps = np.zeros((2, *SIZE), np.float32)
    maps[0, 50:110, 30:90] = maps[1, 50:110, 150:210] = 1
    network = SimpleNamespace(
        detect=lambda _: [Detection(own, Kind.PERSON, 0.9, 0) for own in maps],
        subject_weights={"motion": 1},
    )
    info = FrameInfo(0, 0, "", SIZE, texture(0, SIZE, 0, 160))
    return Evidence(Keyframe(info, None, inputs=FrameInputs({}, flows, in_pixels), saliency=maps.max(0)), network).votes


def test_a_thing_that_the_camera_follows_moves_and_the_room_does_not():
    flow = np.full((*SIZE, 2), (-4, 0), np.float32)
    flow[50:110, 150:210] = 0
    np.testing.assert_allclose(motion_votes({FlowKey("forward"): flow}), [0, 0.8], atol=0.01)


@pytest.mark.parametrize("unknown", [np.nan, np.inf, 1e10])
def test_an_unknown_vector_of_a_flow_file_is_no_motion(unknown):
    flow = np.zeros((*SIZE, 2), np.float32)
    flow[50:110, 150:210], flow[60, 60] = (4, 0), unknown
    np.testing.assert_allclose(motion_votes({FlowKey("forward"): flow}), [0, 0.8], atol=0.01)


def test_motion_is_unknown_without_a_flow_in_pixels():
    flow = np.zeros((*SIZE, 2), np.float32)
    flow[50:110, 150:210] = 1
    assert motion_votes({}).tolist() == [0.5, 0.5]
    assert motion_votes({FlowKey("forward"): flow}, in_pixels=False).tolist() == [0.5, 0.5]
    assert motion_votes({FlowKey("forward"): 0 * flow}).tolist() == [0, 0], "the things of a photograph rest"


def test_features_say_what_touches_a_found_person_and_what_lies_between_the_arms():
    person, between, beside, far = maps = np.zeros((4, *SIZE), np.float32)
    person[10:60, 20:80] = between[40:80, 40:60] = beside[40:80, 80:100] = far[40:80, 150:170] = 1
    person[40:, 30:70] = 0
    detections = [Detection(own, Kind.OTHER, 0.9, 0) for own in maps]
    features = subject_features(detections, person, texture(0, SIZE, 0, 160), None)
    assert features["touches_found"].tolist() == [0, 1, 1, 0]
    assert features["in_hull_of_found"].tolist() == [0, 0.5, 0, 0]


@pytest.mark.parametrize(("score", "vote"), [(0.35, 0), (0.9, -1)])
def test_a_scrap_that_gsanet_finds_does_not_lower_a_vote(score, vote):
    person, other = np.zeros((2, *SIZE), np.float32)
    person[50:110, 30:90] = other[50:110, 150:210] = 1
    network = SimpleNamespace(
        detect=lambda _: [Detection(person, Kind.PERSON, 0.9, 0), Detection(other, Kind.OTHER, score, 0)],
        subject_weights={"other_found": -1},
    )
    info = FrameInfo(0, 0, "", SIZE, texture(0, SIZE, 0, 160))
    assert Evidence(Keyframe(info, None, saliency=other), network).votes[0] == pytest.approx(vote, abs=0.01)


def vote_beside_a_sharp_square(found):
    """The vote for a blurred person, by the sharpness alone. *found* makes the map of GSA-Net."""
    person, square = np.zeros((2, *SIZE), np.float32)
    person[50:110, 30:90] = square[50:110, 150:210] = 1
    image = np.full((*SIZE, 3), 128, np.uint8)
    image[50:110:2, 150:210] = 255
    network = SimpleNamespace(
        detect=lambda _: [Detection(person, Kind.PERSON, 0.9, 0), Detection(square, Kind.OTHER, 0.9, 0)],
        subject_weights={"sharpness_beside_main": 1},
    )
    frame = Keyframe(FrameInfo(0, 0, "", SIZE, image), None, saliency=found(person, square))
    return Evidence(frame, network).votes[0]


def test_a_thing_with_little_of_the_found_map_hardly_lowers_a_vote():
    beside_main = vote_beside_a_sharp_square(lambda person, square: square)
    assert beside_main < -3
    assert beside_main / 4 < vote_beside_a_sharp_square(lambda person, square: 1 - person) < 0


def test_a_vote_does_not_jump_when_another_thing_has_most_of_the_found_map():
    less = vote_beside_a_sharp_square(lambda person, square: 0.9 * person + 0.89 * square)
    more = vote_beside_a_sharp_square(lambda person, square: 0.9 * person + 0.91 * square)
    assert more < less < 0 and more == pytest.approx(less, rel=0.02)
