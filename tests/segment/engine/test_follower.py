"""Holding on to an object while the first network changes its mind. The second network is a fake one."""

import numpy as np
import pytest
from follow_network import SIZE, Network, overlap

from gsanet.segment.engine.follower import KnownFrame, ObjectFollower, _most_crowded
from gsanet.segment.networks.crops import paste_crop
from gsanet.utils.masks import large_components

IMAGE = np.zeros((*SIZE, 3), np.uint8)


class RememberingNetwork(Network):
    """Returns the expected mask. If it has a memory and is not sure, it returns the object in the memory."""

    def segment(self, crop, mask, clicks=(), memory=(), steady=False):
        if memory and mask.max() < 0.8:
            return crop.take(self.kept)
        found = super().segment(crop, mask)
        self.kept = np.zeros(SIZE, np.float32)
        paste_crop(self.kept, found, crop.box)
        return found


def square(left):
    found = np.zeros((1, *SIZE), np.float32)
    found[0, 30:62, left : left + 32] = 1
    return found


def follow(follower, *found):
    """The mask after each frame. Nothing moves."""
    last, masks = np.zeros((1, *SIZE), np.float32), []
    for probability in found:
        last = follower.step(IMAGE, last, probability[0])
        masks.append(last[0] > 0.5)
    return masks


def test_the_object_stays_while_the_first_network_finds_another_one():
    here, there = square(20), square(100)
    masks = follow(ObjectFollower(RememberingNetwork()), here, there, there, here, there)
    assert all(overlap(mask, here[0] > 0) > 0.9 for mask in masks)


def test_an_object_that_is_found_again_and_again_replaces_the_first_one():
    here, there = square(20), square(100)
    masks = follow(ObjectFollower(RememberingNetwork()), here, there, there, there, there)
    assert [overlap(mask, there[0] > 0) > 0.9 for mask in masks] == [False, False, False, True, True]


def test_a_much_smaller_thing_needs_longer_to_replace_the_object():
    here, small = square(20), square(100)
    small[:, 32:] = 0
    masks = follow(ObjectFollower(RememberingNetwork()), here, *[small] * 11)
    assert overlap(masks[8], here[0] > 0) > 0.9 and not (masks[11] & (here[0] > 0)).any()


def test_lost_parts_come_back_from_the_first_network():
    whole, part = square(20), square(20)
    part[:, 46:] = 0
    masks = follow(ObjectFollower(Network()), part, whole)
    assert overlap(masks[1], whole[0] > 0) > 0.9


class Stubborn(Network):
    """Keeps the first mask while it has a memory. Without one, it takes the expected mask with some *certainty*."""

    def __init__(self, first, certainty=1.0):
        super().__init__()
        self.first, self.certainty, self.memories = first, np.float32(certainty), []

    def segment(self, crop, mask, clicks=(), memory=(), steady=False):
        self.memories.append(len(memory))
        first = crop.take(self.first[0])
        return first if memory else np.maximum(first, self.certainty * super().segment(crop, mask))


@pytest.mark.parametrize(
    ("place", "certainty", "joins"),
    [
        (np.s_[:, 40:52, 30:42], 1, True),
        (np.s_[:, 40:52, 30:42], 0.6, False),
        (np.s_[:, 40:52, 52:64], 1, False),
        (np.s_[:, 10:90, 30:42], 1, False),
    ],
    ids=["held", "a gap", "beside", "passing"],
)
def test_what_both_networks_find_in_front_of_the_object_joins_it(place, certainty, joins):
    first, whole = square(20), square(20)
    first[place], whole[place] = 0, 1
    network = Stubborn(first, certainty)
    _, mask = follow(ObjectFollower(network), first, whole)
    assert overlap(mask, (whole if joins else first)[0] > 0) > 0.95


class OneAtATime(Network):
    """Returns the expected mask. Where it is not sure, it needs a memory that shows as many *objects*."""

    def __init__(self, objects):
        super().__init__()
        self.objects = objects

    def remember(self, crop, mask):
        return len(large_components(mask > 0.5, 0.1))

    def segment(self, crop, mask, clicks=(), memory=(), steady=False):
        is_alone = crop.box.right - crop.box.left < 0.5
        return super().segment(crop, mask) * (not is_alone or self.objects in memory)


@pytest.mark.parametrize(("frames_of_both", "stays"), [(4, True), (2, False)], ids=["from the start", "recent"])
def test_a_second_object_stays_if_older_frames_show_it(frames_of_both, stays):
    one, both = square(20), square(20) + square(100)
    follower = ObjectFollower(OneAtATime(objects=2))
    masks = follow(follower, *[one] * (4 - frames_of_both), *[both] * frames_of_both, *[one] * 6)
    assert all(overlap(mask, (both if stays else one)[0] > 0) > 0.9 for mask in masks[4:])


@pytest.mark.parametrize(
    ("second", "sightings", "joins"),
    [
        (square(100), 2, True),
        (square(100), 1, False),
        (0.7 * square(100), 4, False),
        (square(100) * square(128), 4, False),
        (square(52), 4, False),
    ],
    ids=["new", "found once", "uncertain", "small", "touching"],
)
def test_a_new_object_joins_when_the_first_network_is_sure_of_it(second, sightings, joins):
    first = square(20)
    *_, mask = follow(ObjectFollower(Stubborn(first)), first, *[first + second] * sightings)
    assert overlap(mask, (first + joins * second)[0] > 0) > 0.9


def test_distractors_do_not_widen_the_crop():
    class Recording(Network):
        def segment(self, crop, mask, clicks=(), memory=(), steady=False):
            self.box = crop.box
            return super().segment(crop, mask)

    here, there, network = square(20), square(100), Recording()
    follower = ObjectFollower(network, [KnownFrame(IMAGE, here, there[0])])
    maps = follower.step(IMAGE, np.concatenate([here, there]))
    maps = follower.step(IMAGE, maps)  # the distractor is lost now
    assert network.box.right < 0.5 and overlap(maps[0] > 0.5, here[0] > 0) > 0.9


def test_a_speck_beside_the_object_holds_nothing():
    first, whole = square(20), square(20)
    first[:, 46, 70], whole[:, 38:54, 52:68] = 1, 1
    _, mask = follow(ObjectFollower(Stubborn(first)), first, whole)
    assert overlap(mask, square(20)[0] > 0) > 0.95


def test_the_memory_forgets_frames_without_the_held_object():
    first, whole = square(20), square(20)
    first[:, 40:52, 30:42] = 0
    network = Stubborn(first)
    follow(ObjectFollower(network), first, first, whole, first)
    assert network.memories == [0, 1, 2, 0, 1]


def test_a_later_frame_that_has_lost_the_object_leaves_the_first_one_alone():
    here, there = square(20), square(100)
    follower = ObjectFollower(Stubborn(here))
    first = follower.step(IMAGE, np.zeros_like(here), here[0])
    follower.network.first = there
    later = follower.step(IMAGE, first, there[0])
    assert overlap(follower.revise(0, first[0], later[0]) > 0.5, here[0] > 0) > 0.9


def test_frames_of_a_shot_without_an_object_stay_empty():
    class Finding(Network):
        """Finds an object by itself where nothing is known."""

        def segment(self, crop, mask, clicks=(), memory=(), steady=False):
            return (mask > 0.4).astype(np.float32)

    follower, nothing = ObjectFollower(Finding()), np.zeros((1, 48, 80), np.float32)
    last = follower.step(IMAGE, nothing, nothing[0])
    assert not last.any() and not follower.segment_between(None, IMAGE, last).any()


def test_frames_before_the_object_is_clear_are_segmented_later():
    follower, nothing, here = ObjectFollower(RememberingNetwork()), np.zeros((1, 48, 80), np.float32), square(20)
    first = follower.step(IMAGE, nothing, nothing[0])
    later = follower.step(IMAGE, first, here[0])
    assert not first.any() and overlap(follower.revise(0, first[0], later[0]) > 0.5, here[0] > 0) > 0.8


@pytest.mark.parametrize("key_frames", [1, 2])
def test_a_part_of_the_first_frame_that_is_not_found_again_goes(key_frames):
    class Likely(Network):
        """Takes what probably belongs to the object."""

        def segment(self, crop, mask, clicks=(), memory=(), steady=False):
            return (mask > 0.57).astype(np.float32)

    here, there, follower = square(20), square(100), ObjectFollower(Likely())
    first = follower.step(IMAGE, np.zeros_like(here), (here + there)[0])
    last = follower.step(IMAGE, here, here[0]) if key_frames > 1 else here
    assert overlap(first[0] > 0.5, (here + there)[0] > 0) > 0.9
    assert overlap(follower.revise(0, first[0], last[0]) > 0.5, here[0] > 0) > 0.9


def test_a_new_part_must_be_certain():
    class Finding(Network):
        """Finds a second object, too."""

        def segment(self, crop, mask, clicks=(), memory=(), steady=False):
            return np.maximum(crop.take(here[0]), crop.take(there[0]) * np.float32(self.certainty))

    here, there, network = square(20), square(100), Finding()
    for certainty, is_kept in ((0.6, False), (0.9, True)):
        network.certainty = certainty
        follower = ObjectFollower(network)
        mask = follower.step(IMAGE, here, (here + there)[0])[0] > 0.5
        assert overlap(mask, (here + is_kept * there)[0] > 0) > 0.9


@pytest.mark.parametrize(("certainty", "is_back"), [(0.7, False), (0.9, True)])
def test_a_given_object_that_was_lost_must_be_certain_to_come_back(certainty, is_back):
    class Finding(Network):
        def segment(self, crop, mask, clicks=(), memory=(), steady=False):
            return crop.take(here[0]) * np.float32(self.certainty)

    here, network = square(20), Finding()
    follower = ObjectFollower(network, [KnownFrame(IMAGE, here)])
    network.certainty = certainty
    assert follower.step(IMAGE, here).any()
    assert follower.step(IMAGE, np.zeros_like(here)).any() == is_back


def test_the_memory_is_spread_over_the_shot():
    times = []
    for time in range(40):
        times.append(time)
        if len(times) > 5:
            times.remove(_most_crowded(times))
    assert times[0] == 0 and times[-1] == 39
    assert max(np.diff(times)) <= 20


def test_a_frame_between_key_frames_is_not_remembered():
    class Counting(Network):
        remembered = 0

        def remember(self, crop, mask):
            self.remembered += 1
            return super().remember(crop, mask)

    network, here = Counting(), square(20)
    follower = ObjectFollower(network)
    first = follower.step(IMAGE, np.zeros_like(here), here[0])
    (between,) = follower.segment_between(None, IMAGE, first)
    assert overlap(between > 0.5, here[0] > 0) > 0.9
    assert network.remembered == 1


def test_an_object_that_becomes_uncertain_is_hidden():
    class Doubtful(RememberingNetwork):
        """Is less certain in some frames."""

        def segment(self, crop, mask, clicks=(), memory=(), steady=False):
            return super().segment(crop, mask, clicks, memory) * np.float32(self.certainty)

    network, here = Doubtful(), square(20)
    follower, last, seen = ObjectFollower(network), np.zeros_like(here), []
    for network.certainty in (0.7, 1, 0.7, 1):
        last = follower.step(IMAGE, last, here[0])
        seen.append(bool((last > 0.5).any()))
    assert seen == [True, True, False, True]  # the first frame shows nothing better


@pytest.mark.parametrize(("visible", "hidden"), [(1, 2), (4, 11)])
def test_an_object_that_was_visible_for_longer_may_be_hidden_for_longer(visible, hidden):
    class Hiding(Network):
        """Finds a hidden object only without a memory."""

        def segment(self, crop, mask, clicks=(), memory=(), steady=False):
            return super().segment(crop, mask) * np.float32(not (memory and self.is_hidden))

    network = Hiding()
    follower, last, seen = ObjectFollower(network), np.zeros((1, *SIZE), np.float32), []
    for number in range(visible + hidden + 1):
        network.is_hidden = number >= visible
        last = follower.step(IMAGE, last, square(20)[0])
        seen.append(bool(last.any()))
    assert seen == [True] * visible + [False] * hidden + [True]
