"""Masks at clicks. The network is a fake one."""

import cv2
import numpy as np
import pytest
from follow_network import SIZE, ClickNetwork, Network, moving_square

from gsanet import Segmenter, open_clip
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import Click, FrameFeatures
from gsanet.segment.prompts.clicks import apply_clicks, correct_mask


@pytest.fixture(scope="module")
def frames():
    return moving_square()


def test_clicks_add_and_remove_parts_of_a_mask(frames):
    mask = np.zeros(SIZE, bool)
    mask[30:60, 50:90] = True
    added = correct_mask(FrameFeatures(ClickNetwork(), frames[0]), mask, [Click(95, 45)])
    assert added[45, 95] and added[40, 60] and not mask[45, 95]
    removed = correct_mask(
        FrameFeatures(ClickNetwork(), frames[0]), mask, [Click(95, 45), Click(60, 40, on_object=False)]
    )
    assert removed[45, 95] and not removed[40, 60]


def test_a_click_finds_an_object_without_a_mask(frames):
    mask = apply_clicks(FrameFeatures(ClickNetwork(), frames[0]), np.zeros(SIZE, np.uint16), [Click(20, 70)])
    assert mask[70, 20] and not mask[10, 150]


class BrightNetwork(ClickNetwork):
    """Finds everything bright where nothing is known."""

    def segment(self, crop, mask, clicks=(), memory=()):
        known = np.where(mask == 0.5, crop.rgb[..., 0] > 127, mask)
        return super().segment(crop, known.astype(np.float32), clicks)


def test_no_object_is_found_without_a_click():
    """A correction may only remove objects by their IDs."""
    image = np.full((*SIZE, 3), 255, np.uint8)
    assert not apply_clicks(FrameFeatures(BrightNetwork(), image), np.zeros(SIZE, np.uint16), []).any()


def test_a_click_on_a_separate_object_adds_all_of_it():
    image = np.zeros((*SIZE, 3), np.uint8)
    first, second, third = np.s_[30:60, 20:50], np.s_[35:55, 100:120], np.s_[70:90, 140:155]
    for place in (first, second, third):
        image[place] = 255
    mask = np.zeros(SIZE, bool)
    mask[first] = True
    corrected = correct_mask(FrameFeatures(BrightNetwork(), image), mask, [Click(110, 45)])
    assert corrected[first].all() and corrected[second].mean() > 0.9 and not corrected[third].any()


@pytest.mark.parametrize("kept", [[], [Click(125, 45)]])
def test_a_removed_part_takes_with_it_what_it_cuts_off(kept):
    class Removing(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(rest.astype(np.float32))

    mask = np.zeros(SIZE, bool)
    mask[20:76, 20:120] = mask[40:50, 120:130] = True
    rest = mask.copy()
    rest[:, 80:120] = False
    corrected = correct_mask(
        FrameFeatures(Removing(), np.zeros((*SIZE, 3), np.uint8)), mask, [*kept, Click(100, 45, on_object=False)]
    )
    assert corrected[20:76, 20:79].all() and not corrected[:, 81:119].any()
    assert corrected[45, 125] == bool(kept)


class WideNetwork(ClickNetwork):
    """Adds a border of two pixels to the mask that it gets."""

    def segment(self, crop, mask, clicks=(), memory=()):
        return cv2.dilate(mask, np.ones((5, 5), np.uint8))


def test_an_excluded_object_leaves_no_border():
    mask = np.zeros(SIZE, bool)
    mask[30:60, 20:50] = mask[35:55, 100:130] = True
    corrected = correct_mask(
        FrameFeatures(WideNetwork(), np.zeros((*SIZE, 3), np.uint8)), mask, [Click(110, 45, on_object=False)]
    )
    assert corrected[30:60, 20:50].all() and not corrected[:, 90:].any()


@pytest.mark.parametrize("ids", [(1, 1), (1, 2)], ids=["one object", "two objects"])
@pytest.mark.parametrize(("row", "child_stays"), [(75, True), (40, False)], ids=["shadow", "child"])
def test_a_click_removes_the_smallest_thing_beside_another_subject(ids, row, child_stays):
    parent, child, shadow, ball = (
        np.s_[10:80, 10:60],
        np.s_[30:70, 100:120],
        np.s_[70:80, 90:130],
        np.s_[35:45, 120:130],
    )

    class Seeing(ClickNetwork):
        def detect(self, frame):
            maps = np.zeros((2, *SIZE), np.float32)
            maps[0][child] = maps[1][ball] = 1
            return [Detection(maps[0], Kind.PERSON, 0.9, 0), Detection(maps[1], Kind.OTHER, 0.9, 0)]

    before = np.zeros(SIZE, np.uint16)
    before[parent] = ids[0]
    before[child] = before[shadow] = before[ball] = ids[1]
    frame = FrameFeatures(Seeing(), np.zeros((*SIZE, 3), np.uint8))
    after = apply_clicks(frame, before, [Click(110, row, on_object=False)])
    assert after[parent].all() and not after[row, 110]
    assert (after[30:60, 100:120].all() and after[ball].all()) if child_stays else not after[:, 90:].any()


def test_a_click_changes_only_the_region_that_it_is_in():
    class Filling(Network):
        def segment(self, crop, mask, clicks=(), memory=()):
            return crop.take(whole.astype(np.float32))

    whole = np.zeros(SIZE, bool)
    whole[20:76, 20:140] = True
    mask = whole.copy()
    mask[40:56, 30:46] = mask[40:56, 100:116] = False
    corrected = correct_mask(FrameFeatures(Filling(), np.zeros((*SIZE, 3), np.uint8)), mask, [Click(38, 48)])
    assert corrected[40:56, 30:46].all()
    assert np.array_equal(corrected[:, 50:], mask[:, 50:])


def test_a_click_on_the_object_holds_if_another_one_removes_its_place():
    class Removing(ClickNetwork):
        def segment(self, crop, mask, clicks=(), memory=()):
            return super().segment(crop, mask, clicks) if clicks[-1].on_object else crop.take(left)

    mask, left = np.zeros(SIZE, bool), np.zeros(SIZE, np.float32)
    mask[20:76, 20:120] = left[20:76, 20:80] = 1
    clicks = [Click(100, 45), Click(118, 45, on_object=False)]
    corrected = correct_mask(FrameFeatures(Removing(), np.zeros((*SIZE, 3), np.uint8)), mask, clicks)
    assert corrected[45, 100] and not corrected[70, 100]


def test_a_point_takes_the_whole_person_beside_a_point_on_another_thing():
    person, cup = np.s_[10:80, 20:50], np.s_[35:55, 100:120]
    image, whole = np.zeros((*SIZE, 3), np.uint8), np.zeros(SIZE, np.float32)
    image[30:50, 20:50] = image[cup] = 255  # only the sweater is bright
    whole[person] = 1

    class Seeing(BrightNetwork):
        def detect(self, frame):
            return [Detection(whole, Kind.PERSON, 0.9, 0)]

    ids = apply_clicks(FrameFeatures(Seeing(), image), np.zeros(SIZE, np.uint16), [Click(35, 40), Click(110, 45)])
    assert ids[person].mean() > 0.95 and ids[cup].mean() > 0.9


@pytest.mark.parametrize("id", [1, 2], ids=["loose pieces", "another object"])
def test_a_box_removes_all_that_it_holds_although_its_center_is_empty(frames, id):
    ids = np.zeros(SIZE, np.uint16)
    ids[20:80, 20:105] = 1
    kept = ids.copy()
    ids[10:25, 110:125] = ids[60:75, 135:155] = id
    box = Click(125, 45, on_object=False, width=50, height=80)
    assert np.array_equal(apply_clicks(FrameFeatures(ClickNetwork(), frames[0]), ids, [box]), kept)


def test_a_box_removes_the_part_that_reaches_into_it(frames):
    ids = np.zeros(SIZE, np.uint16)
    ids[20:80, 20:100] = ids[20:30, 100:110] = 1
    box = Click(125, 45, on_object=False, width=50, height=80)
    after = apply_clicks(FrameFeatures(ClickNetwork(), frames[0]), ids, [box])
    assert not after[20:30, 100:110].all() and after[20:80, 20:100].all()


@pytest.mark.fake_networks
@pytest.mark.parametrize(
    ("options", "place"),
    [
        ({"exclude": "93,2"}, "point 93,2"),
        ({"exclude": "90,0,6,4"}, "box around 93,2"),
        ({"exclude": "93,2@0.2", "hint": "24,30"}, "point 93,2"),
        ({"exclude": "93,2", "hint": "0,0,96,64@0.2"}, "point 93,2"),
    ],
)
def test_an_excluded_place_that_removes_nothing_gives_a_warning(tiny_clip, options, place):
    Segmenter.from_pretrained().segment(clip := open_clip(tiny_clip), **options)
    assert f"the excluded {place} has removed nothing" in "".join(clip.warnings)
