"""Ray on this machine: same results as in one process, also if a worker is killed."""

import os
import re
import signal
import socket
from dataclasses import replace
from threading import Timer

import pytest
from small import count_different_masks, load_segmenter, make_clip, read_files

from gsanet.results.clip_folder import segment_to_folder
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.trim import TimeRange
from gsanet.workers.batch import outcomes_of, plan_batch
from gsanet.workers.ray_pool import RayPool, cpus_per_actor, gpus_per_actor
from gsanet.workers.scheduler import ClipRetry, Scheduler

ray = pytest.importorskip("ray")

pytestmark = pytest.mark.process


@pytest.fixture(autouse=True)
def offline(tmp_path, monkeypatch):
    """Ray looks for its address and its cloud provider in the network, unless they are known."""
    (tmp_path / "ray_bootstrap_config.yaml").write_text("provider: {type: local}")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr("ray._private.ray_constants.ENABLE_RAY_CLUSTER", False)  # uses 127.0.0.1


class KillingPool(RayPool):
    """Kills its only worker at the first clip."""

    killed = 0

    def start_worker(self):
        worker = super().start_worker()
        if not self.killed:
            segment = worker.segment

            def kill_and_segment(*arguments):
                self.killed = ray.get(worker.actor.__ray_call__.remote(lambda actor: os.getpid()))
                os.kill(self.killed, signal.SIGSTOP)  # it cannot finish the clip
                Timer(0.5, os.kill, (self.killed, signal.SIGKILL)).start()
                return segment(*arguments)

            worker.segment = kill_and_segment
        return worker


def test_killed_worker_is_replaced_and_bad_clip_fails(batch, tmp_path):
    long, short = (make_clip(tmp_path / "clips" / name, frames) for name, frames in (("long", 12), ("short", 3)))
    bad = tmp_path / "clips" / "bad.mp4"
    bad.write_bytes(b"no video" * 100)
    # Results are written with fsspec to a folder that all processes can read.
    batch = replace(batch, out=f"local://{tmp_path}/out")
    jobs = plan_batch([parse_clip(clip) for clip in (long, bad, short)], batch, TimeRange())
    reports = outcomes_of(jobs, batch.out)
    pool = KillingPool(batch, 1)
    events = Scheduler(jobs, reports, pool, pause=0.1).run()
    (retry,) = (event for event in events if isinstance(event, ClipRetry))
    assert "its worker was lost" in retry.why
    assert [report.state for report in reports] == ["done", "failed", "done"], reports
    assert "bad.mp4 cannot be read as a video" in reports[1].error and reports[1].attempts == 1
    for clip in (long, short):
        segment_to_folder(clip, tmp_path / "expected", segmenter=load_segmenter(), save=batch.save)
    files = read_files(tmp_path / "out")
    assert files == read_files(tmp_path / "expected") and count_different_masks(files) > 12
    assert sorted(path.name for path in (tmp_path / "out").iterdir()) == ["long", "short"]


def test_missing_cluster_is_an_error(batch):
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))  # reserved, but nothing listens
        address = f"127.0.0.1:{server.getsockname()[1]}"
        with pytest.raises(GsanetError, match=rf"no Ray cluster at {re.escape(address)}: .*refused"):
            RayPool(batch, 1, address)


def test_timeout_of_ray_is_an_error(batch, monkeypatch):
    def init(**options):
        raise Exception("The current node timed out during startup.")

    monkeypatch.setattr("ray.init", init)
    with pytest.raises(GsanetError, match=r"^cannot start Ray on this machine: The current node timed out"):
        RayPool(batch, 1)


def test_actors_reserve_a_gpu_only_if_they_use_it():
    with_gpus, without = {"CPU": 16.0, "GPU": 2.0}, {"CPU": 16.0}
    assert [gpus_per_actor(device, with_gpus) for device in ("auto", "cuda", "cpu")] == [1, 1, 0]
    assert [gpus_per_actor(device, without) for device in ("auto", "cuda", "cpu")] == [0, 1, 0]


@pytest.mark.parametrize(
    ("actors", "gpus", "machines", "cpus"),
    [
        (2, 1, [(16, 2)], 8),
        (16, 0, [(16, 0)], 1),
        (2, 0, [(16, 0)], 8),
        (4, 0, [(4, 0)] * 3, 2),  # three cores each would leave room for one actor on each machine
        (2, 1, [(32, 0), (8, 2)], 4),  # the larger machine has no GPU
        (9, 0, [(4, 0)], 1),  # the others wait
        (1, 1, [], 1),  # the cluster has yet to grow
    ],
)
def test_actors_share_all_cores(actors, gpus, machines, cpus):
    assert cpus_per_actor(actors, gpus, [{"CPU": cores, "GPU": cards} for cores, cards in machines]) == cpus
