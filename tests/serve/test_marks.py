"""Clicks and strokes in one frame: their order, their loops, and the IDs of what they add."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from test_corrections import ClickNetwork

from gsanet.preview.correct.options import Corrections
from gsanet.results.correct.marks import corrected_ids
from gsanet.results.correct.options import Correction, Mark, Stroke
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.utils.config import ConfigError, parse_config

IDS = np.zeros((64, 96), np.uint16)
IDS[20:40, 30:96] = 3
"""An arm that reaches in from the right."""


def marked(*marks, ids=IDS):
    frame = FrameFeatures(ClickNetwork(), np.zeros((64, 96, 3), np.uint8))
    return corrected_ids(frame, ids, Correction(marks=marks, object=0))


POINTS = st.tuples(st.floats(0, 96), st.floats(0, 64))
CLICKS = st.builds(Mark, st.tuples(POINTS), keep=st.booleans())
LINES = st.lists(POINTS, min_size=1, max_size=5).map(tuple)
STROKES = st.builds(Mark, LINES, st.floats(1, 20), keep=st.booleans(), fill=st.booleans())


@settings(max_examples=60, derandomize=True, deadline=None)
@given(st.lists(CLICKS | STROKES, min_size=1, max_size=6))
def test_keep_never_removes_and_remove_never_adds(marks):
    before, after = marked(*marks[:-1]) > 0, marked(*marks) > 0
    assert (after[after != before] == marks[-1].keep).all()


@pytest.mark.parametrize(("click_is_last", "expected"), [(True, 0), (False, 3)])
def test_the_later_mark_decides(click_is_last, expected):
    marks = Mark(((50, 30),), width=4), Mark(((50, 30),), keep=False)
    assert marked(*marks[:: 1 if click_is_last else -1])[30, 50] == expected


@pytest.mark.parametrize(
    ("points", "inside"),
    [
        pytest.param(((5, 3), (25, 3), (25, 15), (5, 15), (5, 3)), (15, 9), id="its own loop"),
        pytest.param(((40, 22), (40, 6), (60, 6), (60, 22)), (50, 12), id="closed by the mask"),
        pytest.param(((0, 15), (20, 0)), (3, 3), id="closed by the border"),
        pytest.param(((0, 18), (31, 22), (31, 38), (0, 42)), (10, 30), id="around a held object"),
    ],
)
def test_a_stroke_fills_its_inner_side(points, inside):
    filled, line = (marked(Mark(points, 3, fill=fill)) for fill in (True, False))
    assert filled[inside[::-1]] and not line[inside[::-1]]
    assert not filled[55, 50] and not filled[5, 80]


@pytest.mark.parametrize("points", [((35, 19), (80, 19)), ((5, 5), (20, 5), (20, 15), (5, 15)), ((50, 30),)])
def test_an_open_stroke_fills_nothing(points):
    np.testing.assert_array_equal(marked(Mark(points, 5, fill=True)), marked(Mark(points, 5)))


@pytest.mark.parametrize(("end", "is_filled"), [(16, True), (12, False)])
def test_a_loop_may_stop_just_short_of_the_mask(end, is_filled):
    ids = marked(Mark(((40, 22), (40, 5), (70, 5), (70, end)), 4, fill=True))
    assert bool(ids[12, 55]) == is_filled and not ids[12, 85]


def test_a_loop_at_the_border_fills_the_holes_that_it_does_not_touch():
    ids = IDS.copy()
    ids[28:32, 40:44] = ids[28:32, 80:84] = ids[28:32, 92:] = 0
    filled = marked(Mark(((96, 22), (70, 22), (70, 38), (96, 38)), 3, fill=True), ids=ids)
    assert filled[20:40, 70:].all() and not filled[30, 42]


def test_a_stroke_removes_the_smaller_part_that_it_cuts_off():
    ids = marked(Mark(((45, 10), (45, 50)), 3, keep=False, fill=True))
    assert not ids[:, :45].any() and ids[20:40, 48:].all()


def test_a_clicked_region_joins_the_object_to_which_a_later_stroke_connects_it():
    click = Mark(((8, 30),))
    assert marked(click)[30, 8] == 4
    assert np.unique(marked(click, Mark(((8, 30), (32, 30)), 4))).tolist() == [0, 3]


def test_a_region_between_two_objects_is_not_split():
    ids = IDS.copy()
    ids[28:32, :10] = 7
    assert (marked(Mark(((10, 30), (32, 30)), 12), ids=ids)[30, 10:30] == 3).all()


@pytest.mark.parametrize(
    ("marks", "message"),
    [([{"points": [[1, 1], [2, 2]]}], "width must be above 0"), ([{"points": [[1, 1]]}] * 201, "at most 200 clicks")],
)
def test_wrong_marks(marks, message):
    with pytest.raises(ConfigError, match=message):
        parse_config(Correction, {"marks": marks})


@pytest.mark.parametrize(
    ("half", "message"),
    [
        ({"marks": [{"points": [[1, 1]]}] * 100}, "at most 200 clicks"),
        ({"hint": [[1, 1]] * 50, "exclude": [[2, 2]] * 50}, "at most 200 clicks"),
        ({"marks": [{"points": [[1, 1]] * 2500, "width": 2}]}, "at most 5000 points"),
        ({"strokes": [{"points": [[1, 1]] * 2500, "width": 2}]}, "at most 5000 points"),
    ],
)
def test_the_limits_on_marks_count_for_the_whole_request(half, message):
    assert len(parse_config(Corrections, half | {"more": [half]}).more) == 1
    click_and_dot = {"marks": [{"points": [[1, 1]]}, {"points": [[1, 1]], "width": 2}]}
    with pytest.raises(ConfigError, match=message):
        parse_config(Corrections, half | {"more": [half, click_and_dot]})


@pytest.mark.parametrize("point", [(8, 30), (50, 30)])
@pytest.mark.parametrize("keep", [True, False])
def test_a_click_takes_back_an_earlier_one_at_its_place(point, keep):
    assert bool(marked(Mark((point,), keep=not keep), Mark((point,), keep=keep))[point[::-1]]) == keep


def without_marks(ids=IDS, **options):
    frame = FrameFeatures(ClickNetwork(), np.zeros((64, 96, 3), np.uint8))
    return corrected_ids(frame, ids, Correction(**options))


@pytest.mark.parametrize("object", [None, 0, 3])
def test_without_marks_a_stroke_apart_from_the_replacing_object_gets_its_own_id(object):
    strokes = Stroke(((10, 50), (30, 50)), 4), Stroke(((80, 8),), 6)
    ids = without_marks(hint=((10, 50),), replace=True, strokes=strokes, object=object)
    assert (ids[50, 10], ids[50, 29], ids[8, 80], ids[30, 50]) == (1, 1, 2, 0)


@pytest.mark.parametrize("options", [{"strokes": (Stroke(((27, 30),), 8),)}, {"hint": ((27, 30),)}])
def test_without_marks_added_pixels_join_the_nearest_object(options):
    ids = IDS.copy()
    ids[20:40, :25] = 7
    assert without_marks(ids, **options)[30, [25, 29]].tolist() == [7, 3]
