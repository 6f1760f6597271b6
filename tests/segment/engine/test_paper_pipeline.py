"""GSA-Net alone: it runs on every frame, and only it has several views."""

import itertools
import threading

import numpy as np
import pytest
from bright import Bright, red_square

from gsanet import Options, Segmenter

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def red_segmenter(tiny_runtime):
    segmenter = Segmenter(tiny_runtime, Options(), size=256)
    segmenter.runtime = Bright(tiny_runtime)
    return segmenter


@pytest.mark.parametrize("changes", [{}, {"smooth": False}, {"online": True}, {"batch": 4}])
def test_gsanet_runs_once_on_every_frame(red_segmenter, changes):
    clip = red_square(9, 1)
    masks, truth = red_segmenter.segment(clip, **changes), clip[..., 0] > 127
    assert len(red_segmenter.runtime.sizes) == 9
    assert (masks & truth).sum() / (masks | truth).sum() > 0.9


def test_a_live_session_always_waits_for_it(red_segmenter):
    with red_segmenter.live(wait=False) as live:
        for count, image in enumerate(red_square(3, 8), start=1):
            assert live.step(image).mask.any() and len(red_segmenter.runtime.sizes) == count


@pytest.mark.parametrize(("refine", "sizes"), [(None, [(64, 128)] * 4 + [(128, 256)] * 4), ("lite", [(64, 128)] * 2)])
def test_only_gsanet_alone_has_scales_and_mirrors(red_segmenter, refine, sizes):
    red_segmenter.segment(red_square(2, 8), refine=refine, keyframes=False, scales=(0.5, 1), flip=True)
    assert sorted(red_segmenter.runtime.sizes) == sizes


@pytest.mark.parametrize(
    ("first_failure", "changes"),
    [(1, {}), (3, {}), (2, {"batch": 3}), (2, {"refine": "lite"}), (3, {"refine": "lite", "online": True})],
)
def test_error_of_the_network_ends_the_stream(red_segmenter, changes, first_failure, set_torch_threads):
    earlier, network = set(threading.enumerate()), red_segmenter.runtime
    set_torch_threads(4)
    assert network.workers > 1
    passes = itertools.count(1)

    class Failing(Bright):
        def __call__(self, pictures, references, slots=False):
            if next(passes) >= first_failure:
                raise MemoryError("no room")
            return super().__call__(pictures, references, slots)

    red_segmenter.runtime = Failing(network)
    with pytest.raises(MemoryError, match="no room"):
        red_segmenter.segment(red_square(17, 1), **changes)
    red_segmenter.runtime = network
    stream = red_segmenter.stream(red_square(17, 1), **changes)
    next(stream)
    stream.close()
    assert not [thread for thread in set(threading.enumerate()) - earlier if thread.name.startswith("gsanet")]


@pytest.mark.parametrize("refine", [None, "lite"])
def test_slots_and_batches_change_no_mask(red_segmenter, refine):
    clip = red_square(10, 2)
    expected = [result.probability for result in red_segmenter.stream(clip, refine=refine)]
    for changes in ({"slots": True}, {"batch": 3}):
        results = red_segmenter.stream(clip, refine=refine, **changes)
        np.testing.assert_array_equal([result.probability for result in results], expected)
