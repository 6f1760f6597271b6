"""Opening the second network, and photos."""

from __future__ import annotations

import shutil
from types import SimpleNamespace

import numpy as np
import pytest

from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.segment.networks import load as refinement
from gsanet.segment.networks.mask_network import MaskNetwork
from gsanet.segment.networks.second_network import FULL_FRAME, Click, EncodedCrop, FrameFeatures
from gsanet.weights.packaged import REFINER, find_refiner


@pytest.mark.process
def test_weights_for_clicks_replace_the_others_only_where_there_are_clicks(tmp_path):
    alone = shutil.copy(find_refiner(REFINER), tmp_path / "alone.onnx")
    image, mask = np.full((84, 112, 3), 40, np.uint8), np.full((84, 112), 0.5, np.float32)
    image[30:60, 40:80] = 200
    packaged, without = (
        FrameFeatures(refinement.load_refinement_network(name), image) for name in (REFINER, str(alone))
    )
    assert np.array_equal(packaged.refine(mask), without.refine(mask))
    clicked = [frame.refine(mask, [Click(60, 45)], box=FULL_FRAME) for frame in (packaged, without)]
    assert not np.array_equal(*clicked)
    assert clicked[0][40, 50] > 0.5 > clicked[0][10, 10]


@pytest.mark.parametrize(
    ("clicks", "detected", "task"),
    [([], None, Task.OBJECT), ([], np.eye(28, dtype=np.float32), Task.SUBJECT), ([Click(9, 9)], None, Task.CLICKS)],
)
def test_a_single_decoder_is_told_its_task_and_the_map_of_the_head(clicks, detected, task):
    given, mask = {}, np.zeros((28, 28), np.float32)
    session = SimpleNamespace(
        get_providers=lambda: ["CPUExecutionProvider"], run=lambda _, inputs: given.update(inputs) or [mask[None]]
    )
    rgb, features = np.zeros((28, 28, 3), np.uint8), np.zeros((2, 2, 8), np.float32)
    MaskNetwork(session, None, has_tasks=True).segment(
        EncodedCrop(FULL_FRAME, (28, 28), rgb, features, detected), mask, clicks
    )
    assert given[TASK_INPUT].tolist() == [task]
    np.testing.assert_array_equal(given.get(DETECTED_INPUT, [None])[0], detected)


@pytest.mark.parametrize(("device", "used"), [("cpu", "cpu"), ("cuda:1", "cuda:1"), ("coreml", "cpu"), ("mps", "mps")])
def test_network_uses_the_same_gpu(monkeypatch, device, used):
    monkeypatch.setattr(refinement, "_open_network", lambda file, device: SimpleNamespace(device=device))
    assert refinement.load_refinement_network("lite", device).device == used
