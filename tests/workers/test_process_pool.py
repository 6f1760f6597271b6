"""Worker processes: same results as in one process, also if a worker is killed."""

import os
import re
import signal
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from small import count_different_masks, load_segmenter, make_clip, read_files, run_in_process

from gsanet.results.clip_folder import segment_to_folder
from gsanet.utils.errors import GsanetError
from gsanet.utils.processes import exit_reason
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.trim import TimeRange
from gsanet.workers.batch import outcomes_of, plan_batch
from gsanet.workers.process_pool import ProcessPool
from gsanet.workers.scheduler import ClipProgress, ClipRetry, Scheduler
from waiting import wait_until

pytestmark = pytest.mark.process


class RecordingPool(ProcessPool):
    """Records the process IDs of its workers, and the clip that each one segments."""

    def __init__(self, batch, size):
        super().__init__(batch, size, threads=1)
        self.processes, self.process_of = [], {}

    def start_worker(self):
        worker = super().start_worker()
        segment, process = worker.segment, worker.pid

        def record_and_segment(job, *arguments):
            self.process_of[job.folder.name] = process
            return segment(job, *arguments)

        self.processes.append(process)
        worker.segment = record_and_segment
        return worker


def start(batch, pool, *clips):
    jobs = plan_batch([parse_clip(clip) for clip in clips], batch, TimeRange())
    outcomes = outcomes_of(jobs, batch.out)
    return Scheduler(jobs, outcomes, pool, pause=0.1).run(), outcomes


class KillingPool(RecordingPool):
    """Kills its only worker at the first clip."""

    def start_worker(self):
        worker = super().start_worker()
        if len(self.processes) == 1:
            send = worker.send

            def kill_and_send(message):
                os.kill(worker.pid, signal.SIGSTOP)  # it cannot finish the clip
                send(message)
                os.kill(worker.pid, signal.SIGKILL)

            worker.send = kill_and_send
        return worker


def test_killed_worker_is_replaced_and_bad_clip_fails(batch, tmp_path):
    clip = make_clip(tmp_path / "clips" / "a", 3)
    bad = tmp_path / "clips" / "bad.mp4"
    bad.write_bytes(b"no video" * 100)
    pool = KillingPool(batch, 1)
    events, reports = start(batch, pool, clip, bad)
    (retry,) = (event for event in events if isinstance(event, ClipRetry))
    assert retry.why.endswith("the process was killed (SIGKILL): out of memory?")
    assert [(report.state, report.attempts) for report in reports] == [("done", 2), ("failed", 1)]
    assert "bad.mp4 cannot be read as a video" in reports[1].error
    segment_to_folder(clip, tmp_path / "expected", segmenter=load_segmenter(), save=batch.save)
    assert read_files(tmp_path / "out") == read_files(tmp_path / "expected")
    assert len(pool.processes) == 2 and not any(alive(process) for process in pool.processes)


PARENT = """
import multiprocessing, time
from gsanet.utils.processes import exit_with_parent

def work():
    exit_with_parent()
    time.sleep(120)

child = multiprocessing.get_context("fork").Process(target=work)
child.start()
print(child.pid, flush=True)
child.join()
"""


def test_process_ends_with_its_parent():
    with subprocess.Popen([sys.executable, "-c", PARENT], stdout=subprocess.PIPE, text=True) as parent:
        child = int(parent.stdout.readline())
        assert alive(child)
        parent.kill()
    wait_until(lambda: not alive(child))


@pytest.mark.slow  # quicker: test_killed_worker_is_replaced_and_bad_clip_fails
def test_worker_killed_in_the_middle_of_a_clip(batch, tmp_path):
    clips = [make_clip(tmp_path / "clips" / f"clip{i}", 4, seed=i) for i in range(4)]
    long = make_clip(tmp_path / "clips" / "long", 40)
    bad = tmp_path / "clips" / "bad.mp4"
    bad.write_bytes(b"no video" * 100)
    pool = RecordingPool(batch, 2)
    events, outcomes = start(batch, pool, long, bad, *clips)
    killed, received_events = 0, []
    for event in events:
        received_events.append(event)
        if isinstance(event, ClipProgress) and event.number == 0 and not killed:
            killed = pool.process_of["long"]
            os.kill(killed, signal.SIGKILL)
    assert [item.state for item in outcomes] == ["done", "failed", "done", "done", "done", "done"]
    assert "bad.mp4 cannot be read as a video" in (outcomes[1].error or "") and outcomes[1].attempts == 1
    assert (outcomes[0].attempts, outcomes[2].attempts) == (2, 1)
    (retry,) = (event for event in received_events if isinstance(event, ClipRetry))
    assert retry.why.endswith("the process was killed (SIGKILL): out of memory?")
    for clip in (long, *clips):
        segment_to_folder(clip, tmp_path / "one", segmenter=load_segmenter(), save=batch.save)
    assert read_files(tmp_path / "out") == read_files(tmp_path / "one")
    assert count_different_masks(read_files(tmp_path / "out")) > 40
    assert not [path for path in (tmp_path / "out").iterdir() if path.name.startswith(".")], (
        "no partial results are left"
    )
    assert not any(alive(process) for process in pool.processes)

    # The next run has nothing to do.
    resumed = replace(batch, existing="resume")
    events, outcomes = start(resumed, RecordingPool(resumed, 1), long, *clips)
    assert [type(event).__name__ for event in events] == ["ClipFinished"] * 5
    assert {item.state for item in outcomes} == {"kept"}


def test_missing_weights_are_an_error(batch, tmp_path):
    clip = make_clip(tmp_path / "clips" / "a", 2)
    broken = replace(batch, model="gone.safetensors")
    pool = RecordingPool(broken, 1)
    events, _ = start(broken, pool, clip)
    with pytest.raises(GsanetError, match=r"no weights 'gone\.safetensors'"):
        list(events)
    assert not any(alive(process) for process in pool.processes) and not (tmp_path / "out").exists()


@pytest.mark.slow  # quicker: test_process_ends_with_its_parent, and test_next_run_removes_leftovers_of_a_killed_run
def test_workers_end_with_the_command(batch, tmp_path):
    """A killed command cannot remove anything. Its workers exit by themselves, and the next run removes the rest."""
    clip = make_clip(tmp_path / "clips" / "long", 40)
    second = make_clip(tmp_path / "clips" / "other", 40)
    command = [sys.executable, "-m", "gsanet", "segment", str(clip), str(second), "-o", batch.out, "--jobs", "2"]
    command += ["--quality=fast", "--refine=none", "--size", "64", "--flow-size", "64", "--save", "masks,probability"]
    environment = {**os.environ, "OMP_NUM_THREADS": "1"}
    driver = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=environment)
    out = tmp_path / "out"
    wait_until(lambda: len(list(out.glob(".*.part/masks/*.png"))) >= 2)
    workers = children(driver.pid)
    driver.kill()
    driver.wait()
    assert workers
    wait_until(lambda: not any(alive(worker) for worker in workers))
    outcomes = run_in_process(batch, clip, second)  # only a run from frame 0 gives the same bytes
    assert {outcome.state for outcome in outcomes} == {"done"}
    assert sorted(path.name for path in out.iterdir()) == ["long", "other"]
    for source in (clip, second):
        segment_to_folder(source, tmp_path / "one", segmenter=load_segmenter(), save=batch.save)
    assert read_files(out) == read_files(tmp_path / "one")


@pytest.mark.fake_networks
def test_worker_continues_a_stopped_overwrite_of_another_clip(batch, tmp_path):
    def stop(done, total):
        if done:
            raise KeyboardInterrupt

    run_in_process(batch, make_clip(tmp_path / "old" / "a", 2))
    clip, options = make_clip(tmp_path / "new" / "a", 4), {"segmenter": load_segmenter(), "save": batch.save}
    with pytest.raises(KeyboardInterrupt):
        segment_to_folder(clip, batch.out, existing="overwrite", progress=stop, **options)
    (outcome,) = run_in_process(replace(batch, existing="resume"), clip)
    assert (outcome.state, outcome.frames) == ("done", 4)
    assert "continues a stopped run" in Path(batch.out, "a", "summary.json").read_text()


@pytest.mark.parametrize(
    ("code", "pattern"),
    [(-9, r"was killed \(SIGKILL\): out of memory\?"), (-11, r"was killed \(SIGSEGV\)"), (3, r".*\(exit code 3\)")],
)
def test_exit_reasons(code, pattern):
    assert re.fullmatch(pattern, exit_reason(code))


def alive(process):
    """True if the process runs and is not a zombie."""
    try:
        return Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def children(parent):
    """Process IDs of the children, which belong to the thread that started them."""
    texts = [path.read_text() for path in Path(f"/proc/{parent}/task").glob("*/children")]
    return [int(child) for child in " ".join(texts).split()]
