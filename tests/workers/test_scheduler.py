"""The scheduler, with simulated workers."""

from collections import Counter
from pathlib import Path
from threading import Barrier, Event

import pytest

from gsanet.results.resume.clip_jobs import ClipJob
from gsanet.utils.errors import GsanetError
from gsanet.utils.worker_process import WorkerDiedError
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.workers.report import BatchReport, ClipReport
from gsanet.workers.scheduler import ClipFinished, ClipProgress, ClipRetry, Scheduler
from gsanet.workers.task import ClipResult


class SimulatedPool:
    """Its workers call *act* with the number of the clip and of the attempt. A text means that the worker is lost."""

    def __init__(self, size, act, load=lambda: None):
        self.size, self._act, self._load = size, act, load
        self.started, self.calls, self.closed = 0, [], False

    def start_worker(self):
        self.started += 1
        return SimulatedWorker(self._act, self._load, self.calls)

    def close(self):
        self.closed = True


class SimulatedWorker:
    def __init__(self, act, load, calls):
        self._act, self.load, self._calls = act, load, calls
        self.stopped = Event()
        self.interrupt = self.kill = self.close = self.stopped.set

    def segment(self, job, attempt, progress):
        number = int(job.folder.name)
        self._calls.append((number, attempt))
        result = self._act(number, attempt)
        if isinstance(result, str):
            raise WorkerDiedError(result)
        progress(1, result.frames)
        return result


def run(count, pool, **options):
    jobs = [ClipJob(parse_clip(f"{i}.mp4"), Path(f"out/{i}")) for i in range(count)]
    outcomes = [ClipReport(job.source.display_name, str(job.folder)) for job in jobs]
    events = list(Scheduler(jobs, outcomes, pool, pause=0.001, **options).run())
    assert pool.closed
    return outcomes, events


def test_every_clip_runs_once_and_workers_run_in_parallel():
    together = Barrier(4)

    def act(number, attempt):
        if number < 4:
            together.wait(60)
        return ClipResult("done", frames=7, seconds=2.0)

    pool = SimulatedPool(4, act)
    outcomes, events = run(50, pool)
    assert sorted(pool.calls) == [(number, 1) for number in range(50)]
    assert {(item.state, item.frames, item.attempts) for item in outcomes} == {("done", 7, 1)}
    assert Counter(type(event) for event in events) == {ClipProgress: 50, ClipFinished: 50}
    report = BatchReport(outcomes, seconds=10.0)
    assert (report.frames, report.frames_per_second, report.failed) == (350, 35.0, [])


def test_unreadable_clip_fails_without_a_retry():
    def act(number, attempt):
        return ClipResult("failed", error="no video") if number == 1 else ClipResult("done")

    outcomes, events = run(3, SimulatedPool(2, act))
    assert [item.state for item in outcomes] == ["done", "failed", "done"]
    assert outcomes[1].error == "no video" and outcomes[1].attempts == 1
    assert not any(isinstance(event, ClipRetry) for event in events)
    assert BatchReport(outcomes).counts() == {"done": 2, "kept": 0, "failed": 1, "stopped": 0}


def test_lost_worker_is_replaced_and_pauses_get_longer():
    pool = SimulatedPool(1, lambda number, attempt: "it was killed" if attempt < 4 else ClipResult("done"))
    outcomes, events = run(1, pool, retries=3)
    assert pool.calls == [(0, 1), (0, 2), (0, 3), (0, 4)] and pool.started == 4
    assert [event.seconds for event in events if isinstance(event, ClipRetry)] == [0.001, 0.004, 0.016]
    assert outcomes[0].state == "done" and outcomes[0].attempts == 4


def test_clip_fails_after_its_last_retry():
    pool = SimulatedPool(2, lambda number, attempt: ClipResult("done") if number else "it was killed")
    outcomes, _ = run(20, pool, retries=1)
    assert outcomes[0].state == "failed" and outcomes[0].error == "0.mp4: it was killed"
    assert sum(number == 0 for number, _ in pool.calls) == 2
    assert all(item.state == "done" for item in outcomes[1:])


def test_workers_that_cannot_start_are_replaced_three_times():
    def load():
        raise WorkerDiedError("the process was killed")

    pool = SimulatedPool(1, None, load)
    with pytest.raises(GsanetError, match=r"^no worker can start: the process was killed$"):
        run(2, pool)
    assert pool.started == 3 and pool.closed


def test_one_worker_is_enough_if_the_others_cannot_start():
    ready = iter([None])

    def load():
        if next(ready, "no memory"):
            raise WorkerDiedError("no memory")

    outcomes, _ = run(5, SimulatedPool(3, lambda number, attempt: ClipResult("done"), load))
    assert {item.state for item in outcomes} == {"done"}


def test_busy_workers_are_interrupted_when_the_run_is_closed():
    workers = []

    class BlockedPool(SimulatedPool):
        def start_worker(self):
            workers.append(super().start_worker())
            workers[-1].segment = lambda job, attempt, progress: progress(0, 9) or workers[-1].stopped.wait(60)
            return workers[-1]

    pool = BlockedPool(1, None)
    job = ClipJob(parse_clip("0.mp4"), Path("out/0"))
    outcome = ClipReport("0.mp4", "out/0")
    events = Scheduler([job], [outcome], pool).run()
    assert next(events) == ClipProgress(0, 0, 9)
    events.close()
    assert workers[0].stopped.is_set() and pool.closed and outcome.state == "stopped"
