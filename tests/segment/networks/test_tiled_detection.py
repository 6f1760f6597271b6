"""The search for small people in tiles. The detector is a fake one, which finds white squares that are large enough."""

from types import SimpleNamespace

import cv2
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gsanet import open_clip
from gsanet.segment.engine.plan import make_plan
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.tiled_detection import detect_with_tiles, tiles
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.options import Options

SIZE = (90, 160)
LARGE, SMALL = np.s_[10:80, 10:50], np.s_[40:49, 100:104]


def detect(frame, kind=Kind.PERSON):
    count, labels = cv2.connectedComponents(frame.image[..., 0].copy())
    masks = (labels == label for label in range(1, count))
    return [Detection(mask.astype(np.float32), kind, 0.9, 0) for mask in masks if mask.mean() > 0.01]


def found_in(*places, wanted=Kind.PERSON):
    image = np.zeros((*SIZE, 3), np.uint8)
    for place in places:
        image[place] = 255
    frame = FrameFeatures(SimpleNamespace(detect=detect), image)
    return frame.things, [thing.probability > 0.5 for thing in detect_with_tiles(frame, wanted)]


def mask_of(place):
    mask = np.zeros(SIZE, bool)
    mask[place] = True
    return mask


def test_each_person_is_found_once():
    """Several tiles show the small person, and pieces of the large one."""
    in_full_frame, masks = found_in(LARGE, SMALL)
    assert len(in_full_frame) == 1
    np.testing.assert_array_equal(masks, [mask_of(LARGE), mask_of(SMALL)])


def test_tiles_add_no_other_kind():
    np.testing.assert_array_equal(found_in(LARGE, SMALL, wanted=Kind.ANIMAL)[1], [mask_of(LARGE)])


@given(top=st.integers(0, SIZE[0] - 9), left=st.integers(0, SIZE[1] - 4))
def test_a_small_person_is_found_anywhere(top, left):
    place = np.s_[top : top + 9, left : left + 4]
    np.testing.assert_array_equal(found_in(place)[1], [mask_of(place)])


@given(height=st.integers(1, 400), width=st.integers(1, 400))
def test_tiles_cover_any_frame(height, width):
    is_covered = np.zeros((height, width), bool)
    for box in tiles((height, width)):
        is_covered[box.pixels((height, width))] = True
    assert is_covered.all()


@pytest.mark.parametrize(
    ("object", "waits", "searches"), [("people", True, True), ("people", False, False), ("all", True, False)]
)
def test_only_a_kind_is_searched_and_not_for_a_camera(object, waits, searches):
    networks = Networks(Options(object=object, refine="lite", refine_size=64))
    plan = make_plan(networks, open_clip(np.zeros((2, *SIZE, 3), np.uint8)), waits=waits)
    assert plan.searches_tiles == searches
