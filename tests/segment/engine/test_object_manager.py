"""The list of the objects of a clip."""

import numpy as np

from gsanet.segment.engine.objects import ObjectManager, ObjectState
from gsanet.segment.networks.recognition import Appearance
from gsanet.segment.networks.things import Kind
from gsanet.segment.settings import SETTINGS

RED, GREEN = (Appearance(row, row) for row in np.eye(2))


def test_a_candidate_gets_the_id_after_those_of_a_user():
    objects = ObjectManager()
    objects.add(ObjectState.GIVEN, id=7)
    person = objects.add(ObjectState.CANDIDATE, Kind.PERSON)
    objects.add_detections(8, [])  # a later key frame has lost it
    assert not objects.in_state(ObjectState.CANDIDATE)
    assert objects.admit(0, person) is person and objects.in_state(ObjectState.PRESENT) == [person]
    assert (person.id, objects.admit(0, person).id) == (8, 9)


def test_an_object_that_returns_uses_up_no_id():
    objects = ObjectManager()
    first = objects.recognize(objects.admit(0), RED, 0)
    first.memory.add(0, "frame")
    objects.retire()
    assert first.state is ObjectState.AWAY and not first.memory
    assert objects.recognize(objects.admit(5), RED, 5) is first
    assert [objects.recognize(objects.admit(5), view, 5).id for view in (GREEN, RED)] == [2, 3]


def test_the_oldest_absent_objects_are_forgotten():
    objects = ObjectManager()
    for time in range(SETTINGS.recognized + 3):
        objects.admit(time)
    objects.retire()
    assert min(item.id for item in objects.in_state(ObjectState.AWAY)) == 4
