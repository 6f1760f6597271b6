"""The time of threads, with clocks that the test advances."""

import threading
from collections import Counter
from types import SimpleNamespace

from gsanet.utils import timing


def test_the_busiest_thread_counts_without_its_parallel_work(monkeypatch):
    seconds = Counter({threading.current_thread(): 100})  # before the measurement
    clocks = SimpleNamespace(thread_time=lambda: seconds[threading.current_thread()], process_time=seconds.total)
    monkeypatch.setattr(timing, "time", clocks)

    def work(serial, parallel):
        with timing.timed("stage"):
            with timing.parallel():
                seconds[threading.current_thread()] += parallel
            seconds[threading.current_thread()] += serial

    with timing.ThreadTimes() as times:
        work(serial=1, parallel=5)
        (other := threading.Thread(target=work, args=(3, 1))).start()
        other.join()
    assert times.serial_share == 3 / 10
