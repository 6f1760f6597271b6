"""Time and memory of optical flow per frame, for each method and frame size.

    python benchmarks/flow.py [--methods dis,raft-small] [--sizes 854x480,1920x1080] [--device auto] [--threads 2]

Frames come from the clip inside the package and are resized. Networks have random weights, which do not affect their
speed. The first batch of frame pairs is a warm-up. Reading frames and rendering flow images are not measured.

The table has two times per frame in milliseconds: wall-clock time, and CPU time of all threads together. On a busy
machine, CPU time is more reliable. Each row is measured in a new process. Memory is the peak of this process in MiB. It
includes Python, the libraries and the frames; dis-ultrafast needs little more than these. On a GPU, memory is the peak
of the GPU memory that PyTorch allocates.
"""

from __future__ import annotations

import argparse
import json
import math
import os
import resource
import subprocess
import sys
import time
from itertools import islice, pairwise

import cv2

from gsanet.flow.base import FlowMethod
from gsanet.flow.methods import METHODS, flow_method
from gsanet.flow.resize import ScaledFlow
from gsanet.video import VideoFile
from gsanet.video.sample_clip import sample_clip


def create_method(arguments: argparse.Namespace, name: str) -> FlowMethod:
    """Create a flow method. Networks get random weights."""
    method: FlowMethod
    settings = {"device": arguments.device, "precision": arguments.precision, "batch": arguments.batch}
    if name.startswith("raft-"):
        from gsanet.flow.raft import RAFTFlow, build_raft

        method = RAFTFlow(build_raft(name.removeprefix("raft-")), iterations=arguments.iterations, **settings)
    elif name == "gmflow":
        from gsanet.compat.flow_gmflow import GMFlowFlow
        from gsanet.compat.flow_gmflow_network import GMFlow

        method = GMFlowFlow(GMFlow(), **settings)
    else:
        method = flow_method(name)
    return method if arguments.long_side is None else ScaledFlow(method, arguments.long_side)


def measure(arguments: argparse.Namespace, name: str, size: str) -> dict[str, object]:
    """Measure one method and frame size in this process. Returns the values of a table row."""
    width, height = (int(side) for side in size.split("x"))
    cv2.setNumThreads(arguments.threads)
    method = create_method(arguments, name)
    batches = 1 + math.ceil(arguments.frames / method.batch)
    frames = [
        cv2.resize(frame.image, (width, height), interpolation=cv2.INTER_LINEAR)
        for frame in islice(VideoFile(sample_clip()), batches * method.batch + 1)
    ]
    pairs = list(pairwise(frames))
    wall_start = cpu_start = 0.0
    for batch in range(batches):
        if batch == 1:  # the first batch is a warm-up
            wall_start, cpu_start = time.perf_counter(), time.process_time()
        method.many(pairs[batch * method.batch : (batch + 1) * method.batch])
    measured_pairs = len(pairs) - method.batch
    row: dict[str, object] = {
        "wall_ms": 1000 * (time.perf_counter() - wall_start) / measured_pairs,
        "cpu_ms": 1000 * (time.process_time() - cpu_start) / measured_pairs,
        "memory": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024,
        "device": "cpu",
    }
    if not name.startswith("dis"):
        import torch

        network = method._method if isinstance(method, ScaledFlow) else method
        row["device"] = f"{network.device} {network.precision}"  # type: ignore[attr-defined]
        if torch.cuda.is_available() and "cuda" in str(row["device"]):
            row["memory"] = torch.cuda.max_memory_allocated() / 2**20
    return row


def main() -> None:
    """Start one process per row and print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--methods", default=",".join(METHODS))
    parser.add_argument("--sizes", default="640x360,854x480,1920x1080")
    parser.add_argument("--frames", type=int, default=4, help="minimum number of measured frames per row")
    parser.add_argument("--threads", type=int, default=os.cpu_count() or 1)
    parser.add_argument("--device", default="auto")
    parser.add_argument("--precision", default="auto")
    parser.add_argument("--iterations", type=int, default=None, help="iterations of RAFT")
    parser.add_argument("--batch", type=int, default=None, help="frame pairs per forward pass of a network")
    parser.add_argument("--long-side", type=int, default=None, help="compute flow on frames reduced to this long side")
    parser.add_argument("--row", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.row:
        print(json.dumps(measure(arguments, *arguments.row.split(","))))
        return
    print("| method | frame size | ms per frame | CPU ms per frame | memory, MiB | device |\n|---|---|---|---|---|---|")
    # PyTorch reads the number of threads when it is imported.
    environment = {**os.environ, "OMP_NUM_THREADS": str(arguments.threads)}
    for size in arguments.sizes.split(","):
        for name in arguments.methods.split(","):
            command = [sys.executable, *sys.argv, "--row", f"{name},{size}"]
            process = subprocess.run(command, env=environment, stdout=subprocess.PIPE, text=True, check=False)
            if process.returncode:
                print(f"| {name} | {size} | failed ({process.returncode}) | | | |", flush=True)
                continue
            row = json.loads(process.stdout)
            numbers = " | ".join(f"{row[key]:.0f}" for key in ("wall_ms", "cpu_ms", "memory"))
            print(f"| {name} | {size} | {numbers} | {row['device']} |", flush=True)


if __name__ == "__main__":
    main()
