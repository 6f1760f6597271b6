"""A correction cleans what its change leaves behind, and nothing else."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from gsanet.results.correct.local_correction import without_leftovers

BODY = np.pad(np.ones((80, 80), bool), ((10, 10), (10, 50)))
PARTS = {"hole": (np.s_[40:50, 40:50], np.s_[40:42, 40:42]), "speck": (np.s_[40:50, 90:130], np.s_[40:42, 128:130])}
"""A wrong part, and its corner."""


def toggled(mask, *places):
    mask = mask.copy()
    for place in places:
        mask[place] ^= True
    return mask


def cleaned(after, before, painted=None):
    return without_leftovers(after.astype(np.float32), before, painted) > 0.5


@pytest.mark.parametrize("kind", PARTS)
def test_the_rest_of_a_corrected_part_goes_unless_it_is_painted(kind):
    part, corner = PARTS[kind]
    before, after = toggled(BODY, part), toggled(BODY, corner)
    np.testing.assert_array_equal(cleaned(after, before), BODY)
    np.testing.assert_array_equal(cleaned(after, before, painted=after != BODY), after)


@pytest.mark.parametrize("kind", PARTS)
def test_a_small_part_stays_if_it_is_the_change_or_far_from_it(kind):
    small = toggled(BODY, PARTS[kind][1])
    np.testing.assert_array_equal(cleaned(small, BODY), small)
    np.testing.assert_array_equal(cleaned(small, toggled(small, np.s_[80:90, 10:30])), small)


places = st.tuples(st.integers(0, 99), st.integers(0, 139), st.integers(1, 12)).map(
    lambda own: np.s_[own[0] : own[0] + own[2], own[1] : own[1] + own[2]]
)


@given(st.lists(places, max_size=8), st.lists(places, max_size=8))
def test_no_changed_pixel_returns(flaws, changes):
    before = toggled(BODY, *flaws)
    after = toggled(before, *changes)
    assert (cleaned(after, before) == after)[after != before].all()
