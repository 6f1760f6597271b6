"""Crops across cuts, between black bars, and around outlines."""

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from gsanet import open_clip
from gsanet.results.render.analysis import Analysis
from gsanet.results.render.background import open_background
from gsanet.results.render.edits import Edits
from gsanet.results.render.framing import box_at, choose_crop, following_crops
from gsanet.results.render.renderer import Renderer
from gsanet.segment.result import result_from_masks
from gsanet.video.writers.output_file import OutputFile

UPRIGHT = Edits(aspect="9:16")


def gray_clip(frames, bar=0):
    images = np.zeros((frames, 180, 320, 3), np.uint8)
    images[:, bar : 180 - bar] = 150
    return open_clip(images)


def rendered(clip, renderer):
    whole = np.ones((clip.height, clip.width), np.float32)
    return [renderer(result_from_masks(frame, whole).copy_with(backdrop_choice="none")) for frame in clip]


@st.composite
def subjects(draw):
    """A frame size (H,W), and the boxes of the objects in each frame."""
    height, width = draw(st.integers(1, 500)), draw(st.integers(1, 500))
    spans = (
        st.lists(st.integers(0, side), min_size=2, max_size=2, unique=True).map(sorted) for side in (width, height)
    )
    box = st.builds(lambda x, y: (x[0], y[0], x[1] - x[0], y[1] - y[0]), *spans)
    return (height, width), draw(st.lists(st.lists(box, max_size=2), min_size=1, max_size=8))


def holds(crop, box):
    return all(crop[i] <= box[i] and box[i] + box[i + 2] <= crop[i] + crop[i + 2] for i in (0, 1))


@given(subjects(), st.floats(0.1, 10), st.floats(1, 60), st.integers(0, 30), st.booleans())
def test_each_following_crop_holds_a_subject_that_no_opposite_sides_cut_off(subject, ratio, fps, reach, stands):
    size, frames = subject
    size = size[0] + 3, size[1] + 3
    crops = following_crops(frames, size, ratio, fps, reach, stands)
    assert len({crop[2:] for crop in crops}) == 1
    assert all(holds(crop, box) for crop, boxes in zip(crops, frames, strict=True) for box in boxes)


@given(subjects(), st.sampled_from(["1:1", "9:16", "3:1"]), st.none() | st.floats(0, 0.4), st.booleans())
def test_no_crop_shows_a_straight_cut(subject, aspect, margin, is_steady):
    (height, width), (boxes, *_) = subject
    clip = open_clip(np.full((1, height, width, 3), 150, np.uint8))
    x, y, columns, rows = box_at(
        choose_crop([boxes], [0], clip, Edits(aspect=aspect, margin=margin, crop=is_steady)), 0
    )
    for left, top, box_width, box_height in boxes:
        assert (left > 0 or x >= 0) and (left + box_width < width or x + columns <= width)
        assert (top > 0 or y >= 0) and (top + box_height < height or y + rows <= height)


def test_each_shot_is_framed_as_if_it_were_alone():
    shots = [[[box]] * 2 for box in ((40, 40, 30, 140), (240, 40, 30, 140), (60, 20, 200, 160))]
    alone = [box for shot in shots for box in choose_crop(shot, [0, 0], gray_clip(2), UPRIGHT)]
    crops = choose_crop([boxes for shot in shots for boxes in shot], [0, 0, 1, 1, 2, 2], clip := gray_clip(6), UPRIGHT)
    assert crops == alone
    assert {frame.cutout.shape for frame in rendered(clip, Renderer(clip, UPRIGHT, analysis=Analysis(crops)))} == {
        (384, 216, 4)
    }


def test_black_bars_stay_out_of_a_new_aspect(tmp_path):
    clip = gray_clip(1, bar=26)
    assert choose_crop([[(140, 60, 40, 94)]], [0], clip, UPRIGHT) == [(124, 26, 72, 128)]
    wide = choose_crop([[(60, 60, 200, 94)]], [0], clip, UPRIGHT)
    (frame,) = rendered(clip, Renderer(clip, UPRIGHT, open_background("blur"), Analysis(wide)))
    assert frame.for_file("composite", OutputFile(tmp_path / "a.png", clip)).min() > 140


def test_an_outline_is_closed_where_the_subject_touches_the_frame():
    clip, edits = gray_clip(1), Edits(crop=True, outline="white", outline_width=10)
    analysis = Analysis(choose_crop([[(0, 0, 320, 180)]], [0], clip, edits))
    (frame,) = rendered(clip, Renderer(clip, edits, analysis=analysis))
    for line in (frame.cutout[100], frame.cutout[:, 100]):
        assert (line == 255).all(1).sum() == 20 and not line[[0, -1], 3].any()
