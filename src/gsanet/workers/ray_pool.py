"""Pool of Ray actors on this machine or a cluster. Each actor loads the model once for all its clips.

The pool uses actors instead of Ray Data. Workers write their result files directly, so no rows pass between blocks. The
scheduler also needs the state of each single clip: existing results, length, progress and lost workers.
"""

import os
import re
import signal
import socket
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from gsanet.results.resume.clip_jobs import ClipJob
from gsanet.runtime.devices import has_torch
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.worker_process import WorkerDiedError
from gsanet.workers.task import BatchConfig, ClipResult
from gsanet.workers.worker import ClipWorker

_PROGRESS_INTERVAL = 1.0
"""Seconds between two progress requests to an actor."""

_HOST = re.compile(r"(?:ray://)?\[?([^/\]]+)\]?:(\d+)")
"""Matches addresses such as ``host:6379`` and ``ray://host:10001``."""

_CONNECT_TIMEOUT = 10.0
"""Connection timeout for a cluster, in seconds."""


class ClipActor:
    """Ray actor that segments clips. Meanwhile it can report progress and be stopped."""

    def __init__(self, batch: BatchConfig) -> None:
        from ray.util.metrics import Counter

        self._batch = batch
        self._progress: tuple[int, int | None] = (0, None)
        self._stopped = False
        # Ray's dashboard and Prometheus show the sums over all workers.
        self._frames = Counter("gsanet_frames", description="Segmented frames")
        self._clips = Counter("gsanet_clips", description="Finished and failed clips", tag_keys=("state",))

    def load(self) -> GsanetError | None:
        """Loads the model. Returns the reason if this is impossible."""
        with suppress(OSError):  # not needed if all paths are absolute paths or URLs
            os.chdir(self._batch.working_directory)
        try:
            self._worker = ClipWorker(self._batch)
        except GsanetError as error:
            return GsanetError(f"{error} (on {socket.gethostname()})")
        return None

    def run(self, job: ClipJob, attempt: int) -> ClipResult:
        """Segments a clip with :meth:`ClipWorker.run`."""
        self._progress = (0, None)
        try:
            result = self._worker.run(job, attempt, self._report)
        except KeyboardInterrupt:
            result = ClipResult("failed", error=f"{job.source.display_name}: the run was stopped")
        if result.state in ("done", "failed"):
            self._clips.inc(1, {"state": result.state})
        return result

    def progress(self) -> tuple[int, int | None]:
        """Finished and total frames of the current clip."""
        return self._progress

    def stop(self) -> None:
        """Stops the current clip at the next frame and removes its output."""
        self._stopped = True

    def _report(self, done: int, total: int | None) -> None:
        if self._stopped:
            raise KeyboardInterrupt
        new_frames = done - self._progress[0]
        self._progress = (done, total)
        if new_frames > 0:
            self._frames.inc(new_frames)


class RayWorker:
    """Client of a :class:`ClipActor` (:class:`gsanet.workers.scheduler.Worker`)."""

    def __init__(self, ray: Any, actor: Any) -> None:
        self._ray, self.actor = ray, actor

    def load(self) -> None:
        if (error := self._wait_for(self.actor.load.remote())) is not None:
            raise error

    def segment(self, job: ClipJob, attempt: int, progress: Callable[[int, int | None], None]) -> ClipResult:
        # Ray's dashboard shows this name.
        call = self.actor.run.options(name=f"clip {job.folder.name}").remote(job, attempt)
        while not self._ray.wait([call], timeout=_PROGRESS_INTERVAL)[0]:
            # Hidden in the dashboard, whose task list would otherwise contain mostly progress requests.
            answer = self.actor.progress.options(enable_task_events=False).remote()
            with suppress(self._ray.exceptions.RayError):  # also if there is no answer yet
                progress(*self._ray.get(answer, timeout=_PROGRESS_INTERVAL))
        return self._wait_for(call)

    def _wait_for(self, call: Any) -> Any:
        try:
            return self._ray.get(call)
        except self._ray.exceptions.RayTaskError as error:
            # The cause is the machine, not the clip: a missing library or another version of gsanet.
            reason = f"{type(error.cause).__name__}: {error.cause}"
        except self._ray.exceptions.RayError as error:
            reason = f"its worker was lost ({error_reason(error)})"
        raise WorkerDiedError(reason)

    def interrupt(self) -> None:
        self.actor.stop.remote()

    def kill(self) -> None:
        with suppress(Exception):  # the cluster may be gone
            self._ray.kill(self.actor)

    close = kill


class RayPool:
    """Pool of Ray actors, on any machines of the cluster with free resources.

    Args:
        batch: configuration of each actor.
        size: number of actors. None: one per GPU of the cluster, or per CPU core if it has none. Actors without free
            resources wait, and make an autoscaling cluster grow.
        address: address of a cluster (``auto``, ``host:6379``, ``ray://host:10001``). None: starts Ray on this machine
            until the pool is closed.
        max_actors: maximum number of actors, such as the number of clips.

    Raises:
        GsanetError: Ray is not installed, or there is no cluster at that address.
    """

    def __init__(
        self, batch: BatchConfig, size: int | None, address: str | None = None, max_actors: int | None = None
    ) -> None:
        os.environ.setdefault("RAY_USAGE_STATS_ENABLED", "0")  # no usage reports to Ray
        import ray

        self._ray = ray
        self._started_ray = not ray.is_initialized()
        context = _connect(ray, address) if self._started_ray else None
        self.dashboard = str(getattr(context, "dashboard_url", "") or "")
        resources = ray.cluster_resources()
        gpus = gpus_per_actor(str(batch.arguments.get("device", "auto")), resources)
        if not gpus and batch.arguments.get("device", "auto") == "auto":
            # Ray shows all GPUs to an actor that reserves none, so all actors would choose the same one.
            batch = replace(batch, arguments={**batch.arguments, "device": "cpu"})
        size = size or int((gpus and resources.get("GPU")) or resources.get("CPU", 1))
        self.size = max(1, size if max_actors is None else min(size, max_actors))
        machines = [node["Resources"] for node in ray.nodes() if node["Alive"]]
        cpus = cpus_per_actor(self.size, gpus, machines)
        options = {"num_cpus": cpus, "num_gpus": gpus, "max_concurrency": 2, "scheduling_strategy": "SPREAD"}
        self._start_actor = partial(ray.remote(ClipActor).options(**options).remote, batch)

    def start_worker(self) -> RayWorker:
        return RayWorker(self._ray, self._start_actor())

    def close(self) -> None:
        if self._started_ray:
            self._ray.shutdown()


def gpus_per_actor(device: str, resources: Mapping[str, float]) -> int:
    """Number of GPUs that an actor reserves. Ray then hides the other ones from CUDA.

    Args:
        device: option of the segmenter. ``auto`` uses a GPU if the cluster has one.
        resources: of the cluster, by Ray's names.
    """
    wants_gpu = has_torch() if device == "auto" else device != "cpu"
    return int(device.startswith("cuda") or (wants_gpu and resources.get("GPU", 0) >= 1))


def cpus_per_actor(actors: int, gpus: int, machines: Sequence[Mapping[str, float]]) -> int:
    """Number of CPU cores that each of *actors* reserves: as many as leave room for all. Ray makes it their threads.

    Args:
        gpus: that each actor reserves.
        machines: resources of each machine, by Ray's names.
    """

    def room(cpus: int) -> int:
        return sum(int(min(m.get("CPU", 0) // cpus, m.get("GPU", 0) // gpus if gpus else actors)) for m in machines)

    most = int(max((machine.get("CPU", 0) for machine in machines), default=1))
    return next((cpus for cpus in range(most, 1, -1) if room(cpus) >= actors), 1)


def _connect(ray: Any, address: str | None) -> Any:
    """Connect to the cluster at an address, or start Ray on this machine."""
    handler = signal.getsignal(signal.SIGTERM)
    try:
        if match := _HOST.fullmatch(address or ""):
            # Ray itself retries for minutes.
            socket.create_connection((match[1], int(match[2])), _CONNECT_TIMEOUT).close()
        return ray.init(address=address or "local", log_to_driver=False, logging_level="ERROR")
    except Exception as error:  # Ray raises a plain Exception if its processes start too slowly
        problem = f"no Ray cluster at {address}" if address else "cannot start Ray on this machine"
        raise GsanetError(f"{problem}: {error_reason(error)}") from None
    finally:
        with suppress(ValueError):  # not the main thread
            signal.signal(signal.SIGTERM, handler)  # Ray replaces the handler of the command line
