"""Results that wait on disk."""

from contextlib import closing

import numpy as np
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra.numpy import array_shapes, arrays

from gsanet import open_clip
from gsanet.segment.result import result_from_masks
from gsanet.segment.selection.result_buffer import ResultBuffer

VALUES = st.sampled_from([0, 1]) | st.floats(0, 1, width=32, allow_subnormal=False)


@given(arrays(np.float32, array_shapes(min_dims=2, max_dims=2), elements=VALUES))
def test_a_map_returns_exactly(probability):
    clip = open_clip(np.zeros((1, 8, 8, 3), np.uint8))
    with closing(ResultBuffer(clip)) as buffer:
        buffer.put(result_from_masks(next(iter(clip)), probability))
        (result,) = buffer.pop_all()
    np.testing.assert_array_equal(result.low_res_probability, probability, strict=True)
