"""The master copies, and the files that are exported from them."""

from pathlib import Path

import numpy as np
import pytest
import torch

import train_networks
from gsanet.model.mask_refiner import MaskRefiner
from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.model_files.models import packaged_model
from gsanet.runtime.onnx.metadata import REFINER_INPUTS
from gsanet.runtime.onnx.providers import new_session
from gsanet.runtime.torch_refiner import MaskDecoder
from gsanet.segment.matting.network import INPUTS as MATTING_INPUTS
from gsanet.segment.propagation.inputs import CHANNELS
from gsanet.segment.propagation.memory import CELLS
from gsanet.segment.propagation.network import INPUTS as PROPAGATION_INPUTS
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.utils.errors import GsanetError
from train_networks.checkpoint import NETWORKS, Checkpoints
from train_networks.detector.network import FEATURES
from train_networks.export import export_networks, exported_model, file_of
from train_networks.propagation.network import FEATURE_CHANNELS, FrozenEncoder
from train_networks.training_data import FreeData

FREE = Checkpoints(Path(train_networks.__file__).with_name("checkpoints") / "free", "free")
PACKAGED = packaged_model("free")


def inputs_of(name, image):
    """Of a network, for an *image* (1,64,96,3)."""
    rng, mask = np.random.default_rng(0), np.tri(64, 96, dtype=np.float32)[None]

    def normal(*shape):
        return rng.standard_normal((1, *shape), np.float32)

    if name == "detector":
        return {"features": normal(5, 7, FEATURES)}
    if name == "matting":
        return dict(zip(MATTING_INPUTS, (image, mask[None]), strict=True))
    if name == "propagation":
        levels = (normal(channels, 16 >> level, 24 >> level) for level, channels in enumerate(FEATURE_CHANNELS))
        planes, memory = rng.integers(256, size=(1, CHANNELS, 64, 96), dtype=np.uint8), normal(2, 2, CELLS, 195)
        return dict(zip(PROPAGATION_INPUTS, (planes, mask[None], *levels, memory, normal(2, 2, CELLS, 2)), strict=True))
    image, mask = np.tile(image[:, :42, :84], (1, 2, 1, 1)), np.tri(84, dtype=np.float32)[None]
    values = (
        image,
        mask,
        0 * mask,
        normal(6, 6, FEATURES),
        normal(9, FEATURES // 2),
        (normal(9, 4) > 0) * np.float32(1),
    )
    return dict(zip(REFINER_INPUTS, values, strict=True)) | {TASK_INPUT: np.array([Task.SUBJECT]), DETECTED_INPUT: mask}


def assert_same_outputs(network, name, file, image):
    """The master copy has 16 bits, and the file of the tracker has 8."""
    inputs = inputs_of(name, image)
    network = MaskDecoder(network) if isinstance(network, MaskRefiner) else network
    with torch.no_grad():
        outputs = network(*map(torch.from_numpy, inputs.values()))
    for output, expected in zip(outputs, new_session(str(file), name).run(None, inputs), strict=True):
        assert np.abs(output.numpy() - expected).mean() < (0.01 if name == "tracker" else 0.003)


@pytest.mark.process
@pytest.mark.parametrize("name", NETWORKS)
def test_the_master_copies_are_small_and_compute_what_the_package_does(name, tiny_frames):
    assert FREE.file(name).stat().st_size <= 5e6
    assert_same_outputs(FREE.load(name), name, file_of(PACKAGED, name), tiny_frames[:1])


@pytest.mark.process
def test_propagation_trains_with_the_encoder_of_the_package(tiny_frames):
    encoder = FrozenEncoder(FreeData.propagation_backbone()).eval()
    with torch.no_grad():
        levels = encoder(torch.from_numpy(tiny_frames[:1]))
    for level, expected in zip(levels, PropagationNetwork(PACKAGED.propagation).encode(tiny_frames[0]), strict=True):
        np.testing.assert_allclose(level[0], expected, atol=1e-3)


@pytest.mark.filterwarnings("ignore:# The axis name")
@pytest.mark.parametrize(
    "name",
    [pytest.param(name, marks=pytest.mark.process if name == "propagation" else pytest.mark.slow) for name in NETWORKS],
)
def test_an_exported_network_computes_what_its_master_copy_does(name, tiny_frames, tmp_path):
    export_networks(FREE, [name], tmp_path)
    assert_same_outputs(FREE.load(name), name, file_of(exported_model(tmp_path, "free"), name), tiny_frames[:1])
    assert all((PACKAGED.folder / file.name).exists() for file in tmp_path.iterdir())


def test_a_wrong_file_is_named_before_any_export(tmp_path):
    checkpoints = Checkpoints(tmp_path, "free")
    with pytest.raises(GsanetError, match="has no master copy"):
        checkpoints.require_names()
    for name in ("detector", "matting"):
        checkpoints.save(name, FREE.load("detector"), 0)
    with pytest.raises(GsanetError, match="does not have the tensors of the matting network"):
        export_networks(checkpoints, checkpoints.require_names(), tmp_path / "weights")
    assert not (tmp_path / "weights").exists()
