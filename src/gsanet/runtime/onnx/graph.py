"""Runs one ONNX graph on its device. Every network of gsanet does so through this module."""

import logging
import os
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from pathlib import Path
from typing import Any, ClassVar, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.runtime.onnx.providers import CPU, new_session
from gsanet.runtime.onnx.verdicts import GRAPH_FILES, auto_device
from gsanet.utils.device import GPU_LOCK, device_lock
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.timing import parallel

log = logging.getLogger("gsanet")

type Inputs = Mapping[str, Any]
"""Arrays or :class:`DeviceArray` by name."""

_KEEP_FEATURES = ("cuda", "webgpu")
"""Devices whose outputs can stay in their memory."""


class GraphRun(NamedTuple):
    """One run of a graph."""

    graph: Graph
    inputs: Inputs
    seconds: float


_observers: list[Callable[[GraphRun], None]] = []


@contextmanager
def observe_calls(observer: Callable[[GraphRun], None]) -> Iterator[None]:
    """Calls the *observer* after each run of a graph in the block, in any thread."""
    _observers.append(observer)
    try:
        yield
    finally:
        _observers.remove(observer)


_max_threads: ContextVar[int | None] = ContextVar("max_threads", default=None)


@contextmanager
def limit_graph_threads(count: int) -> Iterator[None]:
    """Graphs that this thread opens or runs in the block use *count* CPU threads at most."""
    with _max_threads.set(count):
        yield


class Graph:
    """An open graph. Several threads may call it.

    Args:
        name: for messages and verdicts.
        source: returns the path or the content of the file for a device.
        threads: of one call on the CPU.
        device: of ONNX Runtime, or ``auto``. ``auto`` follows the verdict of this graph, and changes to the CPU when
            the GPU fails in any graph.

    Raises:
        GsanetError: the graph cannot be opened.
    """

    _has_gpu_failed: ClassVar[bool] = False

    def __init__(self, name: str, source: Callable[[str], str | bytes], threads: int = 1, device: str = "cpu") -> None:
        self.name, self.source, self._threads = name, source, threads
        self._cpu_sessions: dict[int, Any] = {}
        """By their number of threads, which ONNX Runtime cannot change later."""
        self._is_auto, self._process = device == "auto", os.getpid()
        self._device = auto_device(name)[0] if self._is_auto else device
        if self.device != "cpu":
            with self._handle_errors(self._device):
                self._gpu_session = new_session(source(self._device), name, threads, self._device)
                if self._gpu_session.get_providers() == [CPU]:
                    _warn_of_unusable(self._device)
                    self._device, self._cpu_sessions[threads] = "cpu", self._gpu_session
        session = self._cpu_session if self.device == "cpu" else self._gpu_session
        self.inputs, self.outputs = session.get_inputs(), session.get_outputs()
        self.optional_inputs = session.get_overridable_initializers()

    @classmethod
    def open(cls, file: Path, threads: int = 1, device: str = "cpu") -> Graph:
        """The graph of a file."""
        return cls(GRAPH_FILES.get(file, str(file)), lambda device: str(file), threads, device)

    @property
    def device(self) -> str:
        """Where the next call runs. A forked process cannot use the GPU of its parent."""
        has_lost_gpu = (self._is_auto and Graph._has_gpu_failed) or os.getpid() != self._process
        return "cpu" if has_lost_gpu else self._device

    def run(self, names: Sequence[str] | None, inputs: Inputs) -> list[NDArray[Any]]:
        """The outputs with these *names*, or all.

        Raises:
            GsanetError: the device has failed.
        """
        device = self.device
        if device == "coreml" and any(0 in value.shape for value in inputs.values()):  # it refuses empty inputs
            device = "cpu"
        session = self._cpu_session if device == "cpu" else self._gpu_session
        outputs = None
        with self._handle_errors(device), self._observed(inputs):
            values = {name: own.on(device) if isinstance(own, DeviceArray) else own for name, own in inputs.items()}
            outputs = session.run(names, values)
        return self.run(names, inputs) if outputs is None else outputs

    def encode(self, inputs: Inputs) -> list[Features]:
        """All outputs for one image, without the batch axis. They stay on the GPU, for the next graph."""
        device = self.device
        kind, _, index = device.partition(":")
        if kind in _KEEP_FEATURES and not _observers:  # an observer needs the time until the results are ready
            with self._handle_errors(device):
                binding = self._gpu_session.io_binding()
                for name, value in inputs.items():
                    binding.bind_cpu_input(name, np.ascontiguousarray(value))
                for output in self.outputs:
                    binding.bind_output(output.name, kind, int(index or 0))
                self._gpu_session.run_with_iobinding(binding)
                arrays = [DeviceArray(self, inputs, *output) for output in enumerate(binding.get_outputs())]
                del binding  # while the GPU is locked
                return [*arrays]
        return [output[0] for output in self.run(None, inputs)]

    @property
    def _cpu_session(self) -> Any:
        threads = min(self._threads, _max_threads.get() or self._threads)
        if threads not in self._cpu_sessions:
            self._cpu_sessions[threads] = new_session(self.source("cpu"), self.name, threads)
        return self._cpu_sessions[threads]

    @contextmanager
    def _observed(self, inputs: Inputs) -> Iterator[None]:
        started = time.perf_counter()
        with parallel():
            yield
        for observer in _observers:
            observer(GraphRun(self, inputs, time.perf_counter() - started))

    @contextmanager
    def _handle_errors(self, device: str) -> Iterator[None]:
        """Locks the *device*. With ``auto``, an error of the GPU only ends the block, and the CPU takes over."""
        with device_lock(device):
            try:
                yield
            except MemoryError:
                raise
            except Exception as error:  # onnxruntime's exceptions have no common base class
                message = f"{self.name} failed on the device {device} ({error_reason(error)})"
                if device == "cpu" or not self._is_auto:
                    raise GsanetError(message) from error
                if not Graph._has_gpu_failed:
                    Graph._has_gpu_failed = True
                    log.warning("%s: continuing on the CPU", message)


@cache
def _warn_of_unusable(device: str) -> None:
    log.warning("ONNX Runtime cannot use the device %s: running on the CPU", device)


class DeviceArray:
    """An output of :meth:`Graph.encode` in the memory of a GPU. ``np.asarray`` copies it to the CPU, once."""

    def __init__(self, graph: Graph, inputs: Inputs, number: int, value: Any) -> None:
        self._graph, self._inputs, self._number, self._value = graph, inputs, number, value
        self.shape: tuple[int, ...] = tuple(value.shape()[1:])
        self._copy: NDArray[np.float32] | None = None

    def on(self, device: str) -> Any:
        """The input for a graph on this *device*, with the batch axis."""
        if device == self._graph.device != "cpu":
            return self._value
        if self._copy is None and self._graph.device != "cpu":
            with self._graph._handle_errors(self._graph.device):
                self._copy = self._value.numpy()
        if self._copy is None:  # a failed GPU has lost the values
            self._copy = self._graph.run(None, self._inputs)[self._number]
        return self._copy

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> NDArray[np.float32]:
        return np.asarray(self.on("cpu")[0], dtype, copy=copy or None)

    def __del__(self) -> None:
        with GPU_LOCK:  # its buffer returns to a pool that all sessions share
            del self._value


type Features = NDArray[np.float32] | DeviceArray


def batched(inputs: Inputs) -> dict[str, Any]:
    """The *inputs* of one image with the batch axis. A :class:`DeviceArray` has kept its own."""
    return {name: value if isinstance(value, DeviceArray) else value[None] for name, value in inputs.items()}
