"""Compares each packaged graph on the GPU with the CPU, and stores the verdicts for the device ``auto``.

A driver may crash or hang, so the graphs run in a child process with a time limit.
"""

import atexit
import os
import subprocess
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Generator, Sequence
from contextlib import closing, suppress
from functools import cache
from multiprocessing.connection import Connection
from pathlib import Path

import numpy as np
import psutil

from gsanet.model_files.models import DEFAULT_MODEL, model_for, packaged_model
from gsanet.runtime.load import load_runtime
from gsanet.runtime.onnx.graph import Graph, GraphRun, Inputs, observe_calls
from gsanet.runtime.onnx.providers import find_gpu
from gsanet.runtime.onnx.verdicts import GRAPHS, Verdict, graphs_of, read_verdicts, verdicts_file, write_verdicts
from gsanet.segment.engine.open_pipeline import open_pipeline
from gsanet.segment.networks.load import Networks
from gsanet.segment.presets import preset
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder
from gsanet.utils.locks import hold_lock
from gsanet.utils.paths import VARIABLE, cache_folder
from gsanet.utils.processes import cpu_count, thread_count
from gsanet.utils.startup import stop_signal
from gsanet.utils.worker_process import WorkerProcess
from gsanet.video.open_clip import open_clip
from gsanet.video.sample_clip import sample_clip

TIME_LIMIT = 120.0
"""Seconds for one graph. The first one also waits for the inputs."""

_TOLERANCE = 0.01
"""Largest mean error of an output, relative to its mean magnitude. Rounding may move a pixel to another cluster."""

_TIMED_PASSES = 2

_POLL = 0.2
"""Seconds between two looks at the program that has started the check."""


def then_check_gpu(results: Generator[FrameResult], networks: Networks) -> Generator[FrameResult]:
    """Yields the *results*. After them, an unchecked GPU is checked."""
    try:
        yield from results
    finally:
        if networks.devices.onnx == "auto":
            start_check(model_for(networks.free_weights).name)


@cache
def start_check(model: str = DEFAULT_MODEL) -> None:
    """Starts :func:`check_gpu` in another process if a verdict is missing. Nothing waits for it.

    After a command, that process finishes its work. In any other program, it ends with the program.
    """
    gpu = find_gpu()
    if gpu is None or not unchecked_graphs(gpu, model) or getattr(sys, "frozen", False):
        return
    arguments = (gpu, model, None if stop_signal.running else os.getpid())
    with suppress(OSError, RuntimeError):  # a later run tries again
        process = subprocess.Popen(
            [sys.executable, "-c", f"from {__name__} import check_beside; check_beside{arguments!r}"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            cwd=Path(__file__).parents[2],  # it imports this copy of the package, and nothing of the user's folder
            env=os.environ | {"OMP_NUM_THREADS": str(cpu_count()), VARIABLE: str(cache_folder())},
            start_new_session=True,
            creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
        )
        threading.Thread(target=process.wait, daemon=True).start()
        if not stop_signal.running:
            atexit.register(process.kill)


def check_beside(gpu: str, model: str, program: int | None) -> None:
    """Main function of the process of :func:`start_check`. It ends if the process *program* is killed."""
    check = threading.Thread(target=check_gpu, args=(gpu,), kwargs={"model": model}, daemon=True)
    check.start()
    while check.is_alive() and (program is None or psutil.pid_exists(program)):
        check.join(_POLL)


def unchecked_graphs(gpu: str, model: str = DEFAULT_MODEL) -> list[str]:
    """Names of the graphs of a packaged *model* without a verdict."""
    verdicts = read_verdicts(gpu)
    return [name for name in graphs_of(packaged_model(model)) if name not in verdicts]


def judge_graphs(pipe: Connection, gpu: str, names: Sequence[str], model: str) -> None:
    """Main function of the child process. It sends the verdict of each graph."""
    calls = sample_calls(model)
    for name in names:
        pipe.send(judge(calls[name][0].graph, gpu, [call.inputs for call in calls[name]]))


def check_gpu(
    gpu: str, child: Callable[..., None] = judge_graphs, time_limit: float = TIME_LIMIT, model: str = DEFAULT_MODEL
) -> None:
    """Adds the missing verdicts of a device for a packaged *model*, unless another process is doing so.

    After a crash or a timeout, no graph uses the device: the same driver would run the others.
    """
    lock_file = verdicts_file(gpu).with_suffix(".lock")
    make_folder(lock_file.parent)
    with hold_lock(lock_file) as is_locked:
        if is_locked is False or not (names := unchecked_graphs(gpu, model)):
            return
        verdicts = read_verdicts(gpu)
        with closing(WorkerProcess(child, gpu, names, model)) as process:
            process.begin()
            try:
                for name in names:
                    verdicts[name] = process.receive(time_limit)
            except GsanetError as error:
                verdicts = dict.fromkeys(GRAPHS, Verdict(False, f"in the check of {name}, {error}"))
        write_verdicts(gpu, verdicts)


def sample_calls(model: str = DEFAULT_MODEL) -> dict[str, list[GraphRun]]:
    """The first and the last call of each graph, in a cut-out of the sample clip on the CPU. Their sizes differ."""
    calls: dict[str, list[GraphRun]] = defaultdict(list)
    runtime = load_runtime(model, "onnx", "cpu")
    wide = np.stack([frame.image for frame in open_clip(sample_clip(), start=1.6, end=1.7)])
    margin = (wide.shape[2] - wide.shape[1]) // 2
    with observe_calls(lambda call: calls[call.graph.name].append(call)):
        for frames, side in ((wide, None), (wide[:, :, margin:-margin], 336)):
            options = preset(None, {"refine_size": side, "matting": model})
            for result in open_pipeline(Networks.of(runtime, options), open_clip(frames), threads=False).run():
                result.estimate_alpha()
    return {name: [own[0], own[-1]] for name, own in calls.items()}


def judge(on_cpu: Graph, gpu: str, samples: Sequence[Inputs]) -> Verdict:
    """Runs a graph on both devices. Sizes change from call to call, because some providers compile for each one."""
    exact = Graph(on_cpu.name, lambda device: on_cpu.source(gpu), thread_count())  # the CPU's own may round to 8 bits
    try:
        on_gpu = Graph(on_cpu.name, on_cpu.source, device=gpu)
        if on_gpu.device != gpu:
            return Verdict(False, "ONNX Runtime cannot load its libraries")
        for inputs in samples:
            for actual, expected in zip(on_gpu.run(None, inputs), exact.run(None, inputs), strict=True):
                limit = _TOLERANCE * np.abs(expected).mean()
                if actual.shape != expected.shape or not np.abs(actual - expected).mean() <= limit:
                    return Verdict(False, "its results differ from those of the CPU")
        speed = _seconds(on_cpu, samples) / _seconds(on_gpu, samples)
    except GsanetError as error:
        return Verdict(False, str(error))
    return Verdict(speed > 1, f"{speed:.2g} times the speed of the CPU")


def _seconds(graph: Graph, samples: Sequence[Inputs]) -> float:
    """Of the fastest pass over the *samples*."""

    def run_pass() -> float:
        started = time.perf_counter()
        for inputs in samples:
            graph.run(None, inputs)
        return time.perf_counter() - started

    return min(run_pass() for _ in range(_TIMED_PASSES))
