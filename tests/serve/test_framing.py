"""Crops around objects."""

from unittest.mock import patch

import numpy as np
import pytest

from gsanet.preview.download.framing import crops_around
from gsanet.preview.download.options import ExportOptions
from gsanet.preview.frames import PreviewFrame
from gsanet.results.render.framing import placed


def crops(*boxes, size=(200, 400), fps=25, **options):
    """Crops of frames with a box of object 1, or with None. Object 2 is not chosen."""
    frames = [PreviewFrame(0, 0, 0, 0, ((2, (0, 0, 9, 9)), *([(1, box)] if box else []))) for box in boxes]
    with patch("gsanet.preview.download.framing.read_image", return_value=np.full((*size, 3), 99, np.uint8)):
        return crops_around(frames, ExportOptions("mp4", objects=(1,), **options), size, 1.0, fps, None)


def test_the_crop_is_as_high_as_the_frame_and_follows_the_object():
    found = crops(*((x, 80, 40, 40) for x in range(0, 360, 10)), fps=4, aspect="9:16")
    assert {crop[1:] for crop in found} == {(0, 113, 200)}
    starts = [crop[0] for crop in found]
    assert starts == sorted(starts) and (starts[0], starts[-1]) == (0, 400 - 113)
    assert starts[18] + 56 == pytest.approx(200, abs=2), "the object is in the middle"


def test_the_crop_holds_an_object_that_jumps():
    lefts = np.array([20] * 10 + [300] * 10)
    starts = np.array(crops(*((x, 80, 40, 40) for x in lefts), aspect="9:16"))[:, 0]
    assert (starts <= lefts).all() and (lefts + 40 <= starts + 113).all()


def test_a_wide_object_makes_the_crop_reach_beyond_the_frame():
    assert crops((50, 50, 250, 100), aspect="9:16") == [(40, -140, 270, 480)]
    assert crops((50, 50, 250, 150), aspect="9:16") == [(40, -280, 270, 480)], "it stays at the bottom"


def test_the_crop_waits_for_an_object_that_returns():
    box = (100, 80, 40, 40)
    assert set(crops(box, None, None, box, aspect="1:1")) == {(20, 0, 200, 200)}
    assert crops(None, aspect="1:1") == [(100, 0, 200, 200)]
    assert crops(None, size=(400, 200), aspect="1:1") == [(0, 100, 200, 200)]


def test_without_an_aspect_ratio_only_a_panorama_for_social_media_is_cropped():
    assert crops((0, 0, 1000, 90), size=(90, 1000)) == [(0, 0, 1000, 90)]
    assert crops(None, social=True) == [(0, 0, 400, 200)]
    assert crops(None, size=(90, 1000), social=True) == [(260, 0, 480, 90)]


def test_the_object_stands_at_the_bottom_of_an_uploaded_background():
    ((_, top, _, height),) = crops((50, 50, 250, 100), aspect="9:16", background="file")
    assert (150 - top) / height == pytest.approx(0.92, abs=0.01)


def test_a_steady_crop_holds_the_object_of_all_frames():
    boxes = (100, 80, 40, 40), None, (140, 90, 40, 40)
    assert crops(*boxes, crop=True) == [(92, 72, 96, 66)] * 3
    assert crops(*boxes, crop=True, grow=2, aspect="1:1") == [(90, 40, 100, 100)] * 3


def test_a_smaller_subject_gets_a_larger_crop():
    assert placed((0, 0, 400, 200), ExportOptions("png", scale=0.5, move=(0.25, 0))) == (-400, -200, 800, 400)


def test_a_margin_centers_the_object_also_within_the_shapes_of_social_media():
    assert crops((5, 115, 40, 80), margin=0.1, resolution="500x500") == [(-25, 105, 100, 100)]
    assert crops((5, 5, 320, 8), margin=0.1) == [(-35, 4, 400, 10)]
    assert crops((5, 5, 320, 8), margin=0.1, social=True) == [(-37.5, -29, 405, 76)]


def test_a_centered_object_that_the_frame_cuts_off_stands_on_the_border():
    assert crops((100, 110, 40, 90), margin=0.1, resolution="500x500") == [(70, 100, 100, 100)]
