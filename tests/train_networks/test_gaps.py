"""Gaps between the arms and the body of a cut-out."""

import cv2
import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from gsanet.segment.networks.detector import Kind
from gsanet.utils.masks import fill_holes
from train_networks.clips.gaps import has_torso, with_gaps
from train_networks.clips.library import Library
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style
from train_networks.labels.photographs import Instance, Photograph

PERSON, CUP = 1, 2


def standing(width, height):
    """A red person with this size, who holds a cup before the chest."""
    ids = np.zeros((height + 20, width + 20), np.uint8)
    ids[10:-10, 10:-10] = PERSON
    cv2.circle(ids, (10 + width // 2, height // 2), 6, CUP, -1)
    things = {PERSON: Instance(Kind.PERSON), CUP: Instance(Kind.OTHER, owner=PERSON)}
    return Photograph((ids > 0)[..., None] * np.uint8([255, 0, 0]), ids, things)


def test_a_portrait_and_a_distant_person_have_no_torso():
    people = (standing(90, 300), standing(260, 300), standing(30, 100))
    assert [has_torso(own.ids > 0) for own in people] == [True, False, False]


@given(st.integers(0, 1000), st.integers(60, 110), st.integers(300, 500))
def test_gaps_lie_within_the_body_and_spare_the_head_and_held_things(seed, width, height):
    before = standing(width, height)
    after = with_gaps(np.random.default_rng(seed), before, PERSON)
    gaps = after.ids != before.ids
    assert (before.ids[gaps] == PERSON).all() and not after.ids[gaps].any()
    assert all(half.any() for half in np.array_split(gaps, 2, axis=1)) and gaps.mean() < 0.2
    assert not gaps[: height // 4].any()
    np.testing.assert_array_equal(fill_holes(after.ids > 0), before.ids > 0)


def test_the_cut_out_of_a_clip_has_the_gaps():
    photograph = standing(90, 300)
    room = Photograph.without_things(np.zeros((90, 90, 3), np.uint8))
    library = Library([(1, [lambda: photograph])], [[lambda: room]], [])

    def has_hole(seed, *, has_gaps):
        style = Style(0, 0, (1, 1), has_gaps=has_gaps, gestures=0, overlays=0)
        clip = draw_clip(np.random.default_rng(seed), library, (280, 280), style)
        cut_out = max(
            (own.sprite for own in clip.layers if clip.subject in own.sprite.alphas), key=lambda own: own.rgba.sum()
        )
        mask = cut_out.rgba[..., 3] > 127
        return np.count_nonzero(fill_holes(mask) & ~mask) > 100

    with_them, without = (sum(has_hole(seed, has_gaps=own) for seed in range(8)) for own in (True, False))
    assert with_them >= 6 > 2 >= without
