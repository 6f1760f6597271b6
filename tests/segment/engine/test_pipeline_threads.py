"""Threads of the pipeline: they change no mask, keep all frames and end with the stream."""

import threading

import numpy as np
import pytest
import torch

from gsanet import Options
from gsanet.segment.segmenter import Segmenter, _close_streams
from gsanet.utils.errors import GsanetError
from gsanet.video import ArrayClip

pytestmark = pytest.mark.fake_networks


@pytest.mark.parametrize(
    ("precision", "options"),
    [
        ("float32", {}),
        ("bfloat16", {"online": True}),
        ("float32", {"flip": True, "flow_directions": "both"}),
    ],
)
def test_masks_do_not_change_with_the_batch(tiny_model, tiny_frames, precision, options, set_torch_threads):
    set_torch_threads(4)  # possibly more than the machine has
    segmenter = Segmenter(tiny_model, Options(), device="cpu", precision=precision, **options)
    first, *others = (
        np.stack([result.probability for result in segmenter.stream(tiny_frames[:7], batch=batch)]) for batch in (1, 3)
    )
    for second in others:
        np.testing.assert_array_equal(first, second)


def test_parallel_frames_use_one_thread_each(gsanet_alone, tiny_frames, set_torch_threads):
    set_torch_threads(4)
    seen = []
    hook = gsanet_alone.runtime.model.register_forward_hook(
        lambda *_: seen.append((threading.current_thread().name, torch.get_num_threads()))
    )
    gsanet_alone.segment(tiny_frames)
    hook.remove()
    assert len(seen) == len(tiny_frames)
    assert {(name.rpartition("_")[0], threads) for name, threads in seen} == {("gsanet-worker", 1)}
    assert torch.get_num_threads() == 4
    later = []
    thread = threading.Thread(target=lambda: later.append(torch.get_num_threads()))
    thread.start()
    thread.join()
    assert later == [4]


@pytest.mark.parametrize("program_ends", [False, True])
@pytest.mark.parametrize("live", [False, True])
def test_closed_stream_ends_its_threads(segmenter, tiny_frames, live, program_ends):
    earlier = set(threading.enumerate())
    clip = np.concatenate([tiny_frames] * 40)
    results = segmenter.stream(iter(clip) if live else clip, flow="none")
    next(results)
    if program_ends:
        _close_streams()
    else:
        results.close()
    assert not [thread for thread in set(threading.enumerate()) - earlier if thread.name.startswith("gsanet")]


@pytest.mark.parametrize(("batch", "threads"), [(1, 1), (3, 4)])
def test_error_in_the_clip_comes_after_the_frames_before_it(segmenter, tiny_frames, batch, threads, set_torch_threads):
    set_torch_threads(threads)

    class Broken(ArrayClip):
        def __iter__(self):
            yield from list(super().__iter__())[:5]
            raise GsanetError("frame 5 is broken")

    results = []
    with pytest.raises(GsanetError, match="frame 5 is broken"):
        for result in segmenter.stream(Broken(tiny_frames), batch=batch):
            results.append(result)
    assert [result.index for result in results] == [0, 1, 2, 3]


def test_parallel_frames_change_no_mask(tiny_runtime, tiny_frames):
    tiny_frames = tiny_frames[:6]
    before = torch.get_num_threads()
    try:
        results = []
        for threads in (1, 3):
            torch.set_num_threads(threads)
            segmenter = Segmenter(tiny_runtime)
            assert segmenter.runtime.workers == threads
            results.append([r.probability for r in segmenter.stream(tiny_frames)])
            assert torch.get_num_threads() == threads
        # All threads encode the references together, so their sums are rounded differently.
        np.testing.assert_allclose(results[1], results[0], atol=1e-4)
        # The limit of one thread per frame does not affect new threads.
        seen = []
        thread = threading.Thread(target=lambda: seen.append(torch.get_num_threads()))
        thread.start()
        thread.join()
        assert seen == [3]
    finally:
        torch.set_num_threads(before)
