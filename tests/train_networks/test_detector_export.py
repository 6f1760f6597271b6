"""Training continues from the bundled detectors."""

import numpy as np
import pytest
import torch

from gsanet.runtime.onnx.metadata import part_file
from gsanet.runtime.onnx.providers import new_session
from gsanet.weights.models import packaged_model
from train_networks.detector.network import FEATURES
from train_networks.export import load_detector


@pytest.mark.parametrize("model", ["lite", "free"])
def test_a_loaded_detector_computes_what_its_file_does(model):
    file = part_file(packaged_model(model).tracker, "things")
    features = np.random.default_rng(0).standard_normal((1, 5, 7, FEATURES), np.float32)
    expected = new_session(str(file), file.name).run(None, {"features": features})
    with torch.no_grad():
        for output, own in zip(load_detector(file).eval()(torch.from_numpy(features)), expected, strict=True):
            np.testing.assert_allclose(output, own, atol=1e-3)
