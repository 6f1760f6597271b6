"""The exported matting network."""

import numpy as np
import pytest
import torch

from gsanet.segment.matting.network import INPUTS, open_matting
from train_networks.export import export_matting
from train_networks.matting.network import MattingNetwork


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:# The axis name")
def test_the_exported_edges_equal_the_trained_ones(tiny_frames, tmp_path):
    torch.manual_seed(0)
    network, inputs = MattingNetwork().eval(), (tiny_frames[:1], np.tri(64, 96, dtype=np.float32)[None, None])
    export_matting(network, tmp_path / "matting.onnx")
    outputs = open_matting(str(tmp_path / "matting.onnx"), "cpu").run(None, dict(zip(INPUTS, inputs, strict=True)))
    for output, expected in zip(outputs, network(*map(torch.from_numpy, inputs)), strict=True):
        np.testing.assert_allclose(output, expected.detach(), atol=1e-3)
