"""Helpers for threads: order, limits, errors and cleanup."""

import threading
import time
from contextlib import closing
from functools import partial
from itertools import chain

import pytest

from gsanet.utils.threads import BackgroundWriter, DeferredErrors, checkpoint, heartbeat, parallel_map, prefetch

earlier_threads = set()


@pytest.fixture(autouse=True, scope="module")
def note_earlier_threads():
    """Other test modules of this process may have left a stream open."""
    earlier_threads.update(threading.enumerate())


def own_threads():
    return [t for t in threading.enumerate() if t.name.startswith("gsanet") and t not in earlier_threads]


def no_threads_left():
    return not own_threads()


def test_prefetch_keeps_the_order_and_is_limited():
    created = 0

    def numbers():
        nonlocal created
        while created < 30:
            created += 1
            yield created

    taken = []
    for number in prefetch(numbers(), depth=3):
        time.sleep(0.001)
        taken.append(number)
        # The queue holds three items, and the thread holds one.
        assert created - number <= 4
    assert taken == list(range(1, 31))
    assert no_threads_left()


def test_error_comes_after_the_items_before_it():
    def failing():
        yield 1
        raise ValueError("bad frame")

    items = prefetch(failing(), depth=2)
    assert next(items) == 1
    with pytest.raises(ValueError, match="bad frame"):
        next(items)
    assert no_threads_left()


def test_closed_prefetch_closes_its_source_in_the_thread():
    closed = []

    def endless():
        try:
            while True:
                yield 0
        finally:
            closed.append(threading.current_thread().name)

    items = prefetch(endless(), depth=2)
    next(items)
    items.close()
    assert closed == ["gsanet-prefetch"]
    assert no_threads_left()


def test_background_writer_finishes_in_order():
    done = []
    with BackgroundWriter(done.append, depth=2) as writer:
        for number in range(20):
            writer.put(number)
    assert done == list(range(20))
    assert no_threads_left()


def test_closed_prefetch_does_not_wait_for_a_blocked_source():
    unblock = threading.Event()

    def camera():
        yield 0
        unblock.wait()
        yield 1

    items = prefetch(camera(), depth=1, timeout=0.01)
    next(items)
    items.close()
    (thread,) = own_threads()
    unblock.set()
    thread.join()
    assert no_threads_left()


def test_error_in_the_background_writer_is_raised():
    done = []

    def work(number):
        if number == 3:
            raise OSError("disk full")
        done.append(number)

    with pytest.raises(OSError, match="disk full"), BackgroundWriter(work, depth=1) as writer:
        for number in range(100):
            writer.put(number)
    assert done == [0, 1, 2]
    assert no_threads_left()


def test_error_in_the_block_discards_waiting_items():
    started = threading.Event()
    done = []

    def work(number):
        started.set()
        time.sleep(0.05)
        done.append(number)

    with pytest.raises(KeyboardInterrupt), BackgroundWriter(work, depth=8) as writer:
        for number in range(8):
            writer.put(number)
        started.wait()
        raise KeyboardInterrupt
    assert len(done) < 4
    assert no_threads_left()


def test_parallel_map_keeps_the_order():
    barrier = threading.Barrier(3, timeout=20)
    started = []

    def task(number):
        if number < 3:
            barrier.wait()  # passes only if three run at the same time
        time.sleep(0.02 * (number % 2))
        return number

    results = parallel_map((partial(task, i) for i in range(12)), 3, lambda: started.append(1))
    assert list(results) == list(range(12))
    assert len(started) == 3


def test_parallel_map_takes_few_tasks_ahead():
    taken = []

    def tasks():
        for i in range(100):
            taken.append(i)
            yield partial(int, i)

    results = parallel_map(tasks(), 2, lambda: None)
    assert next(results) == 0
    assert len(taken) <= 3
    results.close()
    assert len(taken) <= 3


def test_parallel_map_returns_results_before_the_next_task_exists():
    taken = threading.Event()

    def tasks():
        yield partial(int, 0)
        assert taken.wait(20), "the first result waits for the second task"
        yield partial(int, 1)

    results = parallel_map(tasks(), 2, lambda: None)
    assert next(results) == 0
    taken.set()
    assert list(results) == [1]
    assert no_threads_left()


def test_parallel_map_raises_errors_in_order():
    def fail():
        raise ValueError("third")

    results = parallel_map(iter([lambda: 1, lambda: 2, fail, lambda: 4]), 2, lambda: None)
    assert [next(results), next(results)] == [1, 2]
    with pytest.raises(ValueError, match="third"):
        next(results)


def test_parallel_map_finishes_tasks_before_an_error_of_the_list():
    def tasks():
        yield from (partial(int, i) for i in range(3))
        raise ValueError("no more")

    results = parallel_map(tasks(), 8, lambda: None)
    assert [next(results) for _ in range(3)] == [0, 1, 2]
    with pytest.raises(ValueError, match="no more"):
        next(results)


def test_parallel_map_starts_all_threads_first():
    started = []

    def start():
        time.sleep(0.02)
        started.append(1)

    assert list(parallel_map(iter([lambda: len(started)]), 4, start)) == [4]


def test_parallel_map_raises_errors_of_the_start():
    def start():
        raise ValueError("cannot begin")

    with pytest.raises(ValueError, match="cannot begin"):
        next(parallel_map(iter([lambda: 1]), 2, start))


@pytest.mark.parametrize("refused", ["gsanet-worker_0", "gsanet-worker_1", "gsanet-worker_3", "gsanet-prefetch"])
def test_parallel_map_ends_if_a_thread_cannot_start(refused, monkeypatch):
    start = threading.Thread.start

    def refuse(thread):
        if thread.name == refused:
            raise RuntimeError("can't start new thread")
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", refuse)
    with pytest.raises(RuntimeError, match="start new thread"):
        next(parallel_map(iter([lambda: 1] * 9), 4, lambda: None))
    assert no_threads_left()


def endless_item(has_started):
    """A source that works on its first item until it is cancelled."""
    has_started.set()
    while True:
        checkpoint()
    yield


@pytest.fixture
def every_checkpoint_beats(monkeypatch):
    monkeypatch.setattr("gsanet.utils.threads.HEARTBEAT", 0)


def test_closing_ends_the_work_on_an_item_in_all_threads():
    has_started = threading.Event()
    items = prefetch(chain([1], prefetch(endless_item(has_started), depth=1)), depth=1)
    assert next(items) == 1
    has_started.wait()
    items.close()
    assert no_threads_left()


@pytest.mark.usefixtures("every_checkpoint_beats")
@pytest.mark.parametrize("error", [ValueError, KeyboardInterrupt])
def test_exception_of_a_heartbeat_ends_the_wait_and_is_not_deferred(error):
    has_started = threading.Event()

    def beat():
        if has_started.is_set():
            raise error("cancelled")

    source = DeferredErrors(prefetch(endless_item(has_started), depth=1))
    with pytest.raises(error, match="cancelled"), heartbeat(beat):
        list(source)
    assert source.error is None and no_threads_left()
    checkpoint()  # the block has ended


@pytest.mark.usefixtures("every_checkpoint_beats")
def test_thread_with_a_heartbeat_can_be_closed():
    has_started = threading.Event()

    def items():
        yield 1
        with heartbeat(lambda: None):
            yield from endless_item(has_started)

    with closing(prefetch(items(), depth=1)) as prefetched:
        next(prefetched)
        has_started.wait()
    assert no_threads_left()
