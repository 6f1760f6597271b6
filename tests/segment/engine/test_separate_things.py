"""IDs of things before a backdrop that the networks do not follow."""

import numpy as np

from gsanet.segment.engine.objects import ObjectManager
from gsanet.segment.engine.separate_things import SeparateThings
from gsanet.segment.label_images import label_pixels


def box(left, right):
    mask = np.zeros((100, 200), bool)
    mask[40:60, left:right] = True
    return mask


def ids_of(frames, used=(1,)):
    """The IDs along the middle row. Each frame is the masks of the followed objects by ID, and the other pixels."""
    separate = SeparateThings(ObjectManager(used))
    for followed, others in frames:
        mask = np.any([others, *followed.values()], axis=0)
        maps = separate.add_to({id: own.astype(np.float32) for id, own in followed.items()}, mask)
        yield label_pixels(mask, maps)[50]


def test_letters_are_one_thing_and_a_missed_part_joins_its_object():
    (ids,) = ids_of([({1: box(10, 30)}, box(30, 50) | box(100, 106) | box(109, 115) | box(180, 184))])
    assert ids[[20, 40, 103, 112, 182]].tolist() == [1, 1, 2, 2, 3]


def test_a_thing_keeps_its_id_while_an_object_passes():
    frames = [({1: box(left, left + 30)}, box(100, 140)) for left in (20, 50, 70, 75, 50)]
    assert [(ids[120], ids.max()) for ids in ids_of(frames)] == [(2, 2)] * 5


def test_a_thing_keeps_its_id_when_the_networks_take_it_up():
    frames = [({}, box(100, 140)), ({7: box(102, 142)}, box(0, 0)), ({7: box(104, 144)}, box(0, 0))]
    assert [ids[120] for ids in ids_of(frames, used=())] == [1, 1, 1]


def test_an_object_keeps_its_id_when_the_networks_lose_it_and_find_it_anew():
    thing, nothing = box(100, 140), box(0, 0)
    frames = [
        ({1: thing}, nothing),
        ({1: nothing, 2: thing}, nothing),
        ({2: nothing}, thing),
        ({}, thing),
        ({3: thing}, nothing),
    ]
    assert [ids[120] for ids in ids_of(frames, used=(3,))] == [1] * 5


def test_a_sliver_beside_an_object_is_no_object():
    (ids,) = ids_of([({1: box(10, 30)}, box(32, 33))])
    assert ids[32] == ids.max() == 1


def test_a_later_object_of_the_networks_does_not_take_the_id_of_a_separate_thing():
    first, thing, later = np.zeros((3, 60, 200), np.float32)
    first[20:40, 10:30] = thing[20:40, 90:110] = later[20:40, 170:190] = 1
    separate = SeparateThings(ObjectManager())
    assert [*separate.add_to(separate.renumber({1: first}), first + thing > 0)] == [1, 2]
    assert [*separate.renumber({1: first, 2: later})] == [*separate.renumber({1: first, 2: later})] == [1, 3]
