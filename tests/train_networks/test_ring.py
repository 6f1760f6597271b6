"""The pool renders numbered clips, and the ring gives them to the samples."""

import multiprocessing
import os
from collections import Counter
from itertools import count

import numpy as np
import pytest
import torch
from hypothesis import given
from hypothesis import strategies as st

from gsanet.utils.errors import GsanetError
from train_networks.pool import Pool
from train_networks.ring import Rendered, Ring, Schedule

schedules = st.builds(Schedule, uses=st.integers(1, 9), window=st.integers(1, 40))


@given(schedules, st.integers(1, 400))
def test_no_clip_is_used_too_often_and_those_after_the_first_window_are_used_fully(schedule, samples):
    numbers, turns = schedule.clips(range(samples))
    uses = Counter(numbers.tolist())
    assert max(uses.values()) <= schedule.uses and numbers.min() >= 0
    assert len({*zip(numbers, turns, strict=True)}) == samples
    assert all(uses[number] == schedule.uses for number in range(schedule.window, samples // schedule.uses))


@given(schedules, st.integers(1, 25), st.integers(0, 30))
def test_each_sample_gets_its_clip_wherever_the_run_continues(schedule, size, first):
    groups = [range(size * number, size * (number + 1)) for number in range(first, first + 12)]
    rendered = (Rendered.of(number, number=np.array([number])) for number in count(schedule.span(groups[0]).start))
    ring = Ring(rendered, schedule, groups[0], torch.device("cpu"))
    for group in groups:
        clips, expected = ring.draw(group), schedule.clips(group)[0].tolist()
        assert clips.take("number")[:, 0].tolist() == clips.labels == expected


@pytest.mark.process
@pytest.mark.parametrize("has_shared_memory", [True, False])
def test_a_clip_depends_only_on_its_seed_and_number(monkeypatch, has_shared_memory):
    monkeypatch.setattr("train_networks.pool._has_shared_memory", lambda _: has_shared_memory)

    def draw(workers, seed, numbers):
        clips = Pool(workers).draw(lambda rng: Rendered.of(os.getpid(), value=rng.random(1)), [seed], numbers)
        tensors, processes = zip(*clips, strict=True)
        assert len({*processes} - {os.getpid()}) == workers
        return [own["value"].item() for own in tensors]

    assert draw(2, 0, range(3, 9)) == draw(0, 0, range(9))[3:] != draw(0, 1, range(3, 9))


@pytest.mark.process
def test_an_error_of_a_worker_keeps_its_message_and_ends_all_workers():
    def fail(number):
        raise GsanetError("there is no clip")

    before = multiprocessing.active_children()
    with pytest.raises(GsanetError, match=r"^there is no clip$"):
        next(Pool(2).map(fail, range(50)))
    assert multiprocessing.active_children() == before


def test_a_rare_failure_is_replaced_and_a_constant_one_is_raised(caplog):
    results = iter([[], ["clip"]])
    assert [*Pool(0).draw(lambda _: next(results)[0], [0], [7])] == ["clip"]
    assert "replacing clip (0, 7)" in caplog.text
    with pytest.raises(IndexError):
        next(Pool(0).draw(lambda _: [][0], [0], [7]))
