"""The list of the objects of a clip."""

import numpy as np

from gsanet.segment.engine.objects import ClipObject, ObjectManager, Role
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.settings import SETTINGS


def enter(objects, look, time):
    """Adds a person, whose *look* is a number."""
    row, item = np.eye(SETTINGS.recognized + 2)[look], objects.add(ClipObject(Role.LIVING, last_seen=time))
    objects.identify(item, Appearance(row, row), time)
    return item


def test_new_ids_follow_those_of_a_user_and_of_stored_masks():
    objects = ObjectManager(np.array([0, 4], np.uint16))
    assert objects.new_id() == 5
    objects.add(ClipObject(Role.GIVEN, 7))
    assert enter(objects, 0, 0).id == 8


def test_an_object_that_returns_uses_up_no_id():
    objects = ObjectManager()
    objects.retire(enter(objects, 0, 0))
    assert [enter(objects, look, 5).id for look in (0, 1, 0)] == [1, 2, 3]


def test_the_oldest_absent_objects_are_forgotten():
    objects, count = ObjectManager(), SETTINGS.recognized + 1
    for number in range(count):
        objects.retire(enter(objects, number, number))
    assert [enter(objects, look, count).id for look in (0, 1)] == [count + 1, 2]
