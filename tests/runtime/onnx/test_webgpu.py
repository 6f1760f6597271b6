"""The graphs for GPUs, and the real shaders of WebGPU on SwiftShader, the software GPU of Debian's Chromium."""

import os
import subprocess
import sys
from importlib import util
from pathlib import Path

import av
import numpy as np
import pytest

from gsanet import sample_clip, segment_to_file
from gsanet.model_files.models import packaged_model
from gsanet.model_files.protobuf import parse_model
from gsanet.runtime.onnx.gpu_rewrites import rewrite_for_gpus
from gsanet.runtime.onnx.providers import new_session
from gsanet.runtime.onnx.verdicts import graphs_of
from gsanet.segment.gpu_check import sample_calls

pytestmark = pytest.mark.process

DRIVER = Path("/usr/lib/chromium/vk_swiftshader_icd.json")

HAS_PLUGIN = util.find_spec("onnxruntime_ep_webgpu")

needs_swiftshader = pytest.mark.skipif(
    not (DRIVER.is_file() and HAS_PLUGIN), reason=f"needs the WebGPU plug-in, an ONNX Runtime for it, and {DRIVER}"
)

SMALLEST_GRAPH = """
from fake_gpu import *
inputs = matting_inputs(64, 64)
graphs = [graph.Graph.open(packaged_model("lite").matting, device=own) for own in ("webgpu", "cpu")]
actual, expected = (own.encode(inputs)[0] for own in graphs)
print(actual.on("webgpu").device_name(), np.abs(np.asarray(actual) - expected).max())
"""

COMMAND = """
from gsanet.cli.main import main
from gsanet.runtime.onnx.graph import Graph
open_graph = Graph.__init__
Graph.__init__ = lambda self, *args, **more: open_graph(self, *args, **more) or print(f"{self.name} on {self.device}")
main()
"""


def on_swiftshader(program, *arguments):
    variables = {
        "ORT_WEBGPU_EP_ALLOW_SOFTWARE_ADAPTER": "1",
        "VK_ICD_FILENAMES": str(DRIVER),
        "LD_LIBRARY_PATH": str(DRIVER.parent),  # has the loader of Vulkan
    }
    command = [sys.executable, "-c", program, *map(str, arguments)]
    return subprocess.check_output(command, env=os.environ | variables, cwd=Path(__file__).parent, text=True)


def test_rewritten_graphs_have_the_same_results():
    calls = sample_calls()
    assert calls.keys() == {*graphs_of(packaged_model("lite"))}
    for name, (first, last) in calls.items():
        assert [own.shape for own in first.inputs.values()] != [own.shape for own in last.inputs.values()], name
        source = first.graph.source("webgpu")
        model = parse_model(source if isinstance(source, bytes) else Path(source).read_bytes())
        rewrite_for_gpus(model.graph)
        assert max(len(node.output) for node in model.graph.node) < 8
        before, after = (new_session(own, name).run(None, first.inputs) for own in (source, model.SerializeToString()))
        for expected, actual in zip(before, after, strict=True):
            np.testing.assert_allclose(actual, expected, atol=1e-3, err_msg=name)


def test_only_a_shape_with_an_unknown_side_loses_allowzero():
    graph = parse_model(b"").graph
    for side in (-1, 4):
        graph.initializer.add(name=f"side{side}", dims=[1], data_type=7, raw_data=np.int64(side).tobytes())
        graph.node.add(op_type="Concat", input=["batch", f"side{side}"], output=[f"shape{side}"])
        graph.node.add(op_type="Reshape", input=["x", f"shape{side}"]).attribute.add(name="allowzero", i=1)
    rewrite_for_gpus(graph)
    assert [node.attribute[0].i for node in graph.node[1::2]] == [0, 1]


@needs_swiftshader
def test_the_smallest_graph_equals_the_cpu():
    device, error = on_swiftshader(SMALLEST_GRAPH).split()
    assert device == "webgpu" and float(error) < 1e-3


def masks_of(file):
    with av.open(str(file)) as video:
        decoder = av.CodecContext.create("libvpx-vp9", "r")
        frames = [frame for packet in video.demux(video=0) for frame in decoder.decode(packet)]
    return np.stack([frame.to_ndarray(format="rgba")[..., 3] > 127 for frame in frames])


@pytest.mark.slow
@needs_swiftshader
def test_a_clip_runs_all_graphs_on_webgpu(tmp_path):
    """The software GPU needs about half an hour of CPU time for these three frames."""
    options = ["-o", tmp_path / "gpu.webm", "--start", 1.6, "--end", 1.72, "--device", "webgpu"]
    lines = on_swiftshader(COMMAND, "segment", sample_clip(), *options).splitlines()
    assert {f"{name} on webgpu" for name in graphs_of(packaged_model("lite"))} <= {*lines} and not any(
        " on cpu" in line for line in lines
    )
    expected = masks_of(segment_to_file(sample_clip(), tmp_path / "cpu.webm", start=1.6, end=1.72))
    actual = masks_of(tmp_path / "gpu.webm")
    assert len(actual) == 3 and (actual & expected).sum() / (actual | expected).sum() >= 0.98
