"""The training data of the model free."""

import numpy as np
import pytest

from bundled_weights.labels.photographs import Instance, Photograph
from bundled_weights.labels.prominence import with_prominence
from bundled_weights.training_data import FreeData
from gsanet import GsanetError
from gsanet.segment.networks.detector import Kind


def prominence_of(*squares):
    ids = np.zeros((100, 200), np.uint8)
    for id, (top, left, side, _) in enumerate(squares, 1):
        ids[top : top + side, left : left + side] = id
    things = {id: square[-1] for id, square in enumerate(squares, 1)}
    return [own.prominent for own in with_prominence(Photograph(None, ids, things)).things.values()]


def test_subjects_are_large_and_central():
    person, other = Instance(Kind.PERSON), Instance(Kind.OTHER)
    talker, dog, table = (0, 80, 40, person), (0, 44, 36, Instance(Kind.ANIMAL)), (40, 70, 60, other)
    far, aside, cup = (0, 130, 10, person), (0, 0, 40, person), (20, 120, 5, other._replace(owner=1))
    assert prominence_of(talker, dog, cup, table, far, aside) == [1, 1, 1, 0, 0, 0]
    assert prominence_of(far, table) == [0, 1]


def test_only_photographs_without_people_are_rooms(free_data):
    (rooms,) = free_data.library.rooms
    assert [read().things for read in rooms] == [{}]


def test_an_image_without_a_license_is_refused(data):
    with pytest.raises(GsanetError, match="no license for the image 1 "):
        _ = FreeData(data, data / "labels.jsonl").library
