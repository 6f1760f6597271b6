"""A device ``directml`` that computes on the CPU, and has the faults of real drivers."""

import os
import time

import numpy as np

from gsanet.model_files.models import packaged_model
from gsanet.runtime.onnx import graph, providers
from gsanet.segment import gpu_check

GPU = "directml"


def matting_inputs(height, width):
    random = np.random.default_rng(0)
    image = random.integers(0, 256, (1, height, width, 3), np.uint8)
    return {"image": image, "probability": random.random((1, 1, height, width), np.float32)}


class FakeSession:
    fault = None
    clock = 0.0
    """Advances with each call, so no test depends on the speed of the machine."""

    def __init__(self, source, name, threads=1, device="cpu"):
        self._session, self._is_gpu = providers.new_session(source, name), device != "cpu"

    def __getattr__(self, name):
        return getattr(self._session, name)

    def get_providers(self):
        return [providers.ACCELERATORS[GPU]] * self._is_gpu + [providers.CPU]

    def run(self, names, inputs):
        fault = self.fault if self._is_gpu else None
        FakeSession.clock += 4 if fault == "slow" else 1 if self._is_gpu else 2
        if fault == "crash":
            os._exit(1)
        if fault == "hang":
            time.sleep(600)
        if fault == "error":
            raise RuntimeError("the device was removed")
        is_second_size = inputs["image"].shape[2] > 64
        factor = {"wrong": 1.1, "nan": np.nan}.get(fault, 1) if is_second_size else 1
        return [output * factor for output in self._session.run(names, inputs)]


def judge_graphs(fault, pipe, gpu, names, model):
    """Main function of the child process. The matting network stands for all graphs."""
    graph.new_session, FakeSession.fault, time.perf_counter = FakeSession, fault, lambda: FakeSession.clock
    verdict = gpu_check.judge(
        graph.Graph.open(packaged_model("lite").matting), gpu, [matting_inputs(64, 64), matting_inputs(64, 96)]
    )
    for _ in names:
        pipe.send(verdict)
