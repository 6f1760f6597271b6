"""Time per frame and stage, for ``gsanet bench``."""

import platform
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from multiprocessing.connection import Connection
from pathlib import Path
from statistics import median
from typing import Any

from gsanet.results.clip_folder import segment_clip
from gsanet.results.resume.clip_jobs import ClipJob
from gsanet.results.store.folder_writer import ClipWriter
from gsanet.runtime.devices import has_torch
from gsanet.runtime.load import runtime_version
from gsanet.runtime.onnx.graph import Graph, observe_calls
from gsanet.runtime.onnx.verdicts import auto_device
from gsanet.segment.engine.open_pipeline import open_pipeline
from gsanet.segment.prompts.guidance import run_pipeline
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.processes import cpu_count, thread_count
from gsanet.utils.timing import ThreadTimes, measure_stages, timed
from gsanet.utils.version import __version__
from gsanet.utils.worker_process import WorkerProcess
from gsanet.video.clip import Clip, Frame
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.open_clip import open_clip
from gsanet.video.trim import TimeRange, TrimmedClip

STAGES = {
    "decode": "video to RGB",
    "flow": "optical flow between neighboring frames",
    "prepare": "RGB and flow images for GSA-Net",
    "network": "GSA-Net",
    "rgb": "  of this: encoder and multi-scale fusion of the RGB stream",
    "motion": "  of this: the same of the flow stream",
    "slots": "  of this: clusters, aggregation, slot attention of both streams",
    "resize": "its maps to one size, and their mean",
    "things": "the detector",
    "refine": "the tracker",
    "propagate": "the propagation network",
    "smooth": "warping from key frames, smoothing and cleaning",
    "write": "edges of cut-outs, and result files",
    "other": "reducing frames, and opening the networks",
}
"""Name of each stage, in order, with its meaning."""

PARTS = ("rgb", "motion", "slots")
"""Stages that are part of ``network``. Only PyTorch measures them."""


class _TimedClip(TrimmedClip):
    """Clip whose reading is the stage ``decode``."""

    def __iter__(self) -> Iterator[Frame]:
        frames = super().__iter__()
        while True:
            with timed("decode"):
                frame = next(frames, None)
            if frame is None:
                return
            yield frame

    def continued(self) -> Clip:
        """Later frames would add to the time per frame."""
        return self


def profile_stages(
    segmenter: Segmenter, source: str | Path, *, save: Sequence[str], frames: int = 120
) -> dict[str, float]:
    """CPU milliseconds per frame of each stage (:data:`STAGES`), one after the other. On a GPU, they are wall time.

    Args:
        save: kinds of results to write (:func:`gsanet.results.store.folder_writer.parse_outputs`).
        frames: maximum number of frames.

    Raises:
        GsanetError: the clip cannot be read.
    """
    whole = open_clip(source)
    clip = _TimedClip(whole, TimeRange(end=frames / float(whole.fps)))
    clock = time.process_time if segmenter.runtime.device == "cpu" else time.perf_counter
    timed_parts = segmenter.runtime.timed(timed)
    with measure_stages(clock) as seconds, timed_parts, tempfile.TemporaryDirectory() as folder:
        pipeline = open_pipeline(segmenter.networks, clip, threads=False)
        with timed("write"), ClipWriter(Path(folder), clip, save) as writer, timed("other"):
            for result in run_pipeline(pipeline):
                with timed("write"):
                    writer.add(result)
    seconds["network"] += sum(seconds[part] for part in PARTS)
    return {stage: 1000 * seconds[stage] / (result.index + 1) for stage in STAGES}


def profile_networks(segmenter: Segmenter, source: str | Path, frames: int = 12) -> dict[str, dict[str, Any]]:
    """Of each ONNX graph in a cut-out: its ``device``, the median ``ms`` of a call, and the ``reason`` of ``auto``."""
    seconds: dict[Graph, list[float]] = defaultdict(list)
    whole = open_clip(source)
    clip = TrimmedClip(whole, TimeRange(end=frames / float(whole.fps)))
    pipeline = open_pipeline(segmenter.networks, clip, threads=False)
    with observe_calls(lambda call: seconds[call.graph].append(call.seconds)):
        for result in pipeline.run():
            result.estimate_alpha()
    return {
        graph.name: {"device": graph.device, "ms": 1000 * median(own), "reason": auto_device(graph.name)[1]}
        for graph, own in seconds.items()
    }


def describe_machine(segmenter: Segmenter) -> dict[str, str]:
    """What runs where, in words: GSA-Net, the tracker, the processor and the libraries. Programs read the keys."""
    runtime = segmenter.runtime
    second = segmenter.networks.tracker_device
    libraries = {"gsanet": __version__, **runtime_version("onnx"), **(runtime_version("torch") if has_torch() else {})}
    return {
        "first network": f"{_device_title(runtime.device)}, {runtime.name}, {runtime.precision}",
        "second network": "none" if second is None else _device_title(second),
        "processor": f"{platform.machine()}, {cpu_count()} cores, {thread_count()} threads",
        "versions": ", ".join(f"{name} {version}" for name, version in libraries.items()),
    }


def _device_title(device: str) -> str:
    """Device with the name of its hardware if PyTorch knows it: ``cuda (NVIDIA H200)``."""
    if device.startswith("cuda") and has_torch():
        import torch

        with suppress(RuntimeError, AssertionError):  # this PyTorch has no CUDA: ONNX Runtime uses the GPU
            return f"{device} ({torch.cuda.get_device_name(device)})"
    return device


def profile_process(source: str | Path, arguments: dict[str, Any], save: Sequence[str]) -> dict[str, float]:
    """Segments the clip in a new process, from a cold start.

    Args:
        arguments: of :meth:`Segmenter.from_pretrained`.

    Returns:
        Seconds from the start of the process until gsanet is imported (``import``), the model is loaded (``load``) and
        the first mask is finished (``first_frame``). ``frames_per_second`` of the whole clip, with reading and writing,
        without loading. ``peak_mb``, or -1 if the system does not report it. ``frames``. ``serial_share``, the
        share of the CPU time that the busiest thread cannot divide among cores.

    Raises:
        GsanetError: the clip cannot be read.
    """
    with closing(WorkerProcess(_profile_clip, time.time(), str(source), arguments, save)) as process:
        process.begin()
        return process.receive(None)


def _profile_clip(
    pipe: Connection, start_time: float, source: str, arguments: dict[str, Any], save: Sequence[str]
) -> None:
    """Main function of the new process."""
    values = {"import": time.time() - start_time}
    segmenter = Segmenter.from_pretrained(**arguments)
    values["load"] = time.time() - start_time
    with closing(segmenter.stream(source)) as stream:
        next(stream)
        values["first_frame"] = time.time() - start_time
    with tempfile.TemporaryDirectory() as folder, ThreadTimes() as threads:
        summary = segment_clip(segmenter, ClipJob(parse_clip(source), Path(folder) / "clip"), save=save)
    frames, values["serial_share"] = summary.frames, threads.serial_share
    pipe.send({**values, "frames": frames, "frames_per_second": frames / summary.seconds, "peak_mb": _peak_mb()})


def _peak_mb() -> float:
    """Peak memory of this process; -1 if the system does not report it."""
    with suppress(OSError):  # Linux, where getrusage would include the parent process
        return int(Path("/proc/self/status").read_text(encoding="utf-8").partition("VmHWM:")[2].split()[0]) / 1024
    try:
        import resource
    except ImportError:  # Windows
        return -1.0
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak / (1024 * 1024) if sys.platform == "darwin" else peak / 1024
