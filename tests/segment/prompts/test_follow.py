"""Following objects from given frames. The network is a fake one that returns the expected mask."""

from pathlib import Path

import numpy as np
import pytest
from follow_network import SIZE, TROUSERS, ClickNetwork, CompletingTracker, Network, moving_square, overlap, square_at

import gsanet
from gsanet import Options, open_clip
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.prompts import follow
from gsanet.segment.prompts.other_objects import complete_masks, find_distractors
from gsanet.segment.prompts.user_prompts import OTHER, with_removed
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import eroded
from gsanet.video.images.io import read_mask
from real_networks import open_tracker

ASSETS = Path(gsanet.__file__).parent / "assets"
OPTIONS = Options(keyframe_interval=2, keyframe_overlap=0, refine_size=364)


def follow_objects(clip, masks, network, clean=False, stored=lambda index: None, **arguments):
    networks = Networks(OPTIONS.change({"clean": clean}))
    vars(networks)["tracker"] = network
    return follow.follow_objects(clip, masks, networks, stored=stored, **arguments)


@pytest.fixture(scope="module")
def frames():
    return moving_square()


def test_an_object_is_followed_in_both_directions(frames):
    given = square_at(4).astype(np.uint16) * 7
    results = list(follow_objects(open_clip(frames), {4: given}, Network()))
    assert [result.index for result in results] == list(range(9))
    assert all(overlap(result.mask, square_at(i)) > 0.7 for i, result in enumerate(results))
    assert (results[4].ids == given).all()
    assert [tracked.id for tracked in results[0].objects] == [7]
    assert (results[0].image == frames[0]).all()


def test_several_objects_keep_their_ids_and_never_overlap(frames):
    given = square_at(0).astype(np.uint16)
    given[30:46][given[30:46] > 0] = 2
    results = list(follow_objects(open_clip(frames), {0: given}, Network()))
    ids = results[4].ids
    assert overlap(ids == 2, square_at(4) & (np.arange(SIZE[0]) < 46)[:, None]) > 0.7
    assert overlap(ids == 1, square_at(4) & (np.arange(SIZE[0]) >= 46)[:, None]) > 0.7


@pytest.mark.process
def test_the_packaged_network_follows_an_object():
    clip, truth = open_clip(ASSETS / "bunny.mp4", start=1.2, end=1.4), open_clip(ASSETS / "bunny-masks.mp4", end=0.2)
    masks = [frame.image[..., 0] > 127 for frame in truth]
    results = list(follow_objects(clip, {0: masks[0].astype(np.uint16)}, open_tracker()))
    assert len(results) == len(masks) > 3
    assert all(overlap(result.mask, mask) > 0.85 for result, mask in zip(results, masks, strict=True))


@pytest.mark.parametrize("first", [0, 8])
@pytest.mark.parametrize("trousers_id", [0, 2])
def test_a_given_part_does_not_grow_to_the_whole(frames, first, trousers_id):
    jackets = np.stack([square_at(index) for index in range(9)])
    trousers, clip = np.roll(jackets, 32, axis=1), frames // 4 + 96
    clip[jackets], clip[trousers] = (230, 20, 20), TROUSERS
    given = np.uint16(jackets[first] + trousers_id * trousers[first])
    for result in follow_objects(open_clip(clip), {first: given}, CompletingTracker()):
        jacket = result.ids == 1
        assert jacket[jackets[result.index]].mean() > 0.8 and jacket[trousers[result.index]].mean() < 0.1


@pytest.mark.process
def test_the_packaged_network_follows_a_jacket(shared):
    clip = open_clip(shared / "cases/159_part_grows/snow.mp4", every=2)
    given = read_mask(shared / "cases/159_part_grows/00000.png")
    for result in follow.follow_objects(clip, {0: np.uint16(given)}, Networks(Options()), stored=lambda _: None):
        red, green, _ = result.image[result.mask].T
        assert result.mask.sum() > 0.7 * given.sum() and np.mean(red > 1.5 * green) > 0.85


@pytest.mark.parametrize("clean", [True, False])
def test_specks_are_removed_from_followed_masks_but_not_from_given_ones(frames, clean):
    class Speckled(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(given.astype(np.float32))

    given = np.zeros(SIZE, np.uint16)
    given[20:76, 20:100] = given[40:44, 104:108] = 1
    results = list(follow_objects(open_clip(frames), {0: given}, Speckled(), clean=clean))
    assert results[0].mask[42, 106]
    assert results[4].mask[42, 60] and results[4].mask[42, 106] != clean


def test_only_wide_removed_parts_are_followed():
    ids = square_at(0).astype(np.uint16)
    outline, part = np.roll(square_at(0), 2, 1), np.roll(square_at(0), 8, 1)
    assert (with_removed(ids, outline) == ids).all()
    assert (with_removed(ids, part) == np.where(part & (ids == 0), OTHER, ids)).all()
    assert (with_removed(OTHER * ids, part) == OTHER * ids).all(), "the white of a 16-bit mask is the object"


@pytest.mark.parametrize("width", [320, 640])
def test_the_mask_beside_a_removed_part_stays(width):
    before = np.zeros((180, width), bool)
    before[20:160, 40:200] = True
    ids = before.astype(np.uint16)
    ids[:80] = 0
    assert (with_removed(ids, before) == np.where(before & (ids == 0), OTHER, ids)).all()


def test_later_masks_hold_exactly(frames):
    other = np.zeros(SIZE, np.uint16)
    other[5:20, 5:30] = 1
    given = {0: square_at(0).astype(np.uint16), 6: other}
    results = list(follow_objects(open_clip(frames), given, Network()))
    assert (results[6].mask == (other > 0)).all()
    assert overlap(results[7].mask, other > 0) > 0.8


def test_masks_of_all_frames_need_no_network(frames):
    given = {index: square_at(index).astype(np.uint16) for index in range(9)}
    results = list(follow_objects(open_clip(frames), given, None))
    assert all((result.mask == square_at(result.index)).all() for result in results) and len(results) == 9


def test_a_frame_outside_the_clip_is_named(frames):
    with pytest.raises(GsanetError, match="no frame 30"):
        list(follow_objects(open_clip(frames), {30: square_at(0)}, Network()))


def test_earlier_masks_do_not_bring_back_an_erased_part(frames):
    def known(index):
        mask = square_at(index).astype(np.float32)
        mask[62:80, 60:70] = 1  # it touches the square
        return mask

    results = follow_objects(open_clip(frames), {0: square_at(0).astype(np.uint16)}, Network(), stored=known)
    for result in results:
        assert overlap(result.mask, square_at(result.index)) > 0.87 and result.mask[62:80, 60:70].mean() < 0.3


@pytest.mark.parametrize("first", [0, 8])
def test_a_click_removes_one_of_several_objects_from_its_frame_on(frames, first):
    given = square_at(first) * np.uint16(3)
    given[70:90, 120:150] = 5
    clicks = {3: [Click(135, 80, on_object=False)]}
    results = list(follow_objects(open_clip(frames), {first: given}, ClickNetwork(), clicks=clicks))
    ids = [[item.id for item in result.objects] for result in results]
    assert ids[first] == [3, 5] and ids[3] == ids[8 - first] == [3]


def test_a_click_brings_back_a_lost_object_with_its_id(frames):
    class Losing(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(np.float32(square_at(5))) if clicks else np.zeros_like(mask)

    given, clicks = {0: square_at(0) * np.uint16(7)}, {5: [Click(66, 46)]}
    results = list(follow_objects(open_clip(frames), given, Losing(), clicks=clicks))
    assert not results[2].mask.any() and overlap(results[5].ids == 7, square_at(5)) > 0.9


@pytest.mark.parametrize("by_click", [True, False])
def test_the_first_mask_does_not_bring_back_what_was_removed_later(frames, by_click):
    class Remembering(ClickNetwork):
        """Finds the corner if a frame of the memory has it."""

        def remember(self, crop, mask):
            return (mask * crop.take(corner)).max() > 0.5

        def segment(self, crop, mask, clicks=(), memory=()):
            return np.maximum(super().segment(crop, mask, clicks), any(memory) * crop.take(corner))

    corner = np.zeros(SIZE, np.float32)
    corner[74:90, 130:150] = 1
    given, clicks = {0: np.uint16(square_at(0) + corner)}, {3: [Click(140, 82, on_object=False)]}
    if not by_click:
        given[3], clicks = np.uint16(square_at(3)), {}
    results = follow_objects(open_clip(frames), given, Remembering(), clicks=clicks)
    assert [result.mask[82, 140] for result in results] == [True] * 3 + [False] * 6


def test_a_hidden_object_is_found_again_by_an_earlier_mask(frames):
    class Remembering(Network):
        def remember(self, crop, mask):
            return mask.any()

        def segment(self, crop, mask, clicks=(), memory=()):
            return any(memory) * crop.take(np.float32(square_at(0)))

    given = {0: np.uint16(square_at(0)), 3: np.zeros(SIZE, np.uint16)}
    results = list(follow_objects(open_clip(frames), given, Remembering()))
    assert not results[3].mask.any() and results[6].mask.any()


@pytest.mark.parametrize("is_found", [True, False])
def test_an_object_that_leaves_does_not_jump_to_another_one_that_was_found(frames, is_found):
    class Confusing(Network):
        """Finds only the second object, also with the memory of the first one, but then less certainly."""

        def remember(self, crop, mask):
            return (mask * crop.take(second)).max() > 0.5

        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(second) * np.float32(0.9 if memory and not any(memory) else 0.99)

    second = np.zeros(SIZE, np.float32)
    second[30:62, 120:150] = 1
    *_, last = follow_objects(
        open_clip(frames), {0: np.uint16(square_at(0))}, Confusing(), stored=lambda _: second * is_found
    )
    assert last.mask.any() != is_found


def test_what_touches_a_mask_is_no_distractor(frames):
    whole, rough = np.float32(square_at(0)), square_at(0)
    rough[50:] = False
    assert not find_distractors(FrameFeatures(Network(), frames[0]), whole, rough).any()
    assert overlap(find_distractors(FrameFeatures(Network(), frames[0]), whole, square_at(30)), square_at(0)) > 0.9


def test_earlier_masks_do_not_erase_an_added_part(frames):
    def known(index):
        return np.float32(square_at(index))

    given = np.uint16(square_at(0))
    given[70:86, 120:136] = 1
    results = follow_objects(open_clip(frames), {0: given}, Network(), stored=known)
    assert all(result.mask[78, 128] for result in results)


class Finding(Network):
    """Finds each object where its memory shows it."""

    def remember(self, crop, mask):
        return mask

    def segment(self, crop, mask, clicks=(), memory=()):
        return memory[0]


def test_masks_of_different_objects_get_those_of_each_other(frames):
    places = {0: (46, 56), 4: (20, 130), 8: (80, 20)}
    masks = {index: np.zeros(SIZE, np.uint16) for index in places}
    for index, (row, column) in places.items():
        masks[index][row - 10 : row + 10, column - 10 : column + 10] = 1
    for mask in complete_masks(open_clip(frames), masks, Finding()).values():
        assert [mask[place] for place in places.values()] == [1, 2, 3]


def test_an_object_that_enters_later_does_not_join_the_first_mask(frames):
    class Entering(Finding):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(np.float32(first))

    first, later = np.uint16(square_at(0)), np.uint16(square_at(35))
    masks = complete_masks(open_clip(frames), {0: first, 4: later}, Entering())
    assert (masks[0] == first).all() and (masks[4] == first + 2 * later).all()


@pytest.mark.parametrize("other_id", [0, 2, OTHER])
def test_a_new_object_in_a_later_mask_gets_an_unused_id(frames, other_id):
    first, later = np.uint16(square_at(0)), np.zeros(SIZE, np.uint16)
    first[70:90, 10:30], later[10:30, 120:150] = other_id, 1
    mask = complete_masks(open_clip(frames), {0: first, 4: later}, Finding())[4]
    assert (mask[46, 56], mask[80, 20], mask[20, 130]) == (1, other_id, 3 if other_id == 2 else 2)


def test_objects_that_touch_are_not_torn_apart(frames):
    class Shrinking(Network):
        """Loses the border of each mask."""

        def segment(self, crop, mask, clicks=(), memory=()):
            return eroded(mask > 0.5, len(mask) // 16).astype(np.float32)

    given = square_at(0).astype(np.uint16)
    given[30:46] *= 2
    *_, result = follow_objects(open_clip(frames[:3]), {0: given}, Shrinking())
    assert result.mask[38:54, 60].all() and (result.ids[40, 60], result.ids[52, 60]) == (2, 1)
