"""Parity with the published code: equal weights and inputs give equal outputs of the MiT-b2 model."""

import zlib
from pathlib import Path

import numpy as np
import pytest
import torch

from gsanet.model.network import GSANet, resize_logits
from gsanet.model_files.published import import_published

FOLDER = Path(__file__).parent / "parity"

TOLERANCE = 5e-4
"""Largest difference in a map or tensor. The maps differ by 8e-7. Another resize rule would add 0.01."""
RELATIVE_TOLERANCE = 2e-6
"""The same for slots and features above 250, relative to the largest value of the tensor. Sums over pixels reach 3000,
where float32 numbers are 2e-4 apart. They differ by 4.5e-7."""


def weight(name, shape):
    """Tensor of the checkpoint, by the rule in the README of the reference values."""
    count = int(np.prod(shape))
    x = np.random.default_rng(zlib.crc32(name.encode())).standard_normal(count).astype(np.float32).reshape(shape)
    if "num_batches_tracked" in name:
        return np.zeros(shape, np.int64)
    if "running_var" in name:
        return 1 + np.float32(0.1) * np.abs(x)
    if name.endswith(("running_mean", "bias")):
        return np.float32(0.05) * x
    if len(shape) >= 2:
        return x * np.float32(1.2 / np.sqrt(np.prod(shape[1:])))
    return 1 + np.float32(0.1) * x


@pytest.fixture(scope="module")
def imported(tmp_path_factory):
    lines = (FOLDER / "state_dict.tsv").read_text().splitlines()[1:]
    state = {}
    for name, shape, _ in (line.split("\t") for line in lines):
        dims = tuple(int(n) for n in shape.split(",")) if shape else ()
        state[f"module.{name}"] = torch.from_numpy(np.asarray(weight(name, dims)))
    file = tmp_path_factory.mktemp("published") / "checkpoint.pth"
    torch.save({"epoch": 7, "model_state_dict": state}, file)
    model, report = import_published(file)
    file.unlink()  # 246 MB
    assert isinstance(model, GSANet)
    return model, report


@pytest.fixture(scope="module")
def reference_data():
    with np.load(FOLDER / "gsanet_mit_b2_256.npz") as file:
        return {name: torch.from_numpy(file[name]) for name in file.files}


@pytest.fixture(scope="module")
def output(imported, reference_data):
    model, _ = imported
    with torch.inference_mode():
        references = model.encode_references(reference_data["rgb_refs"].float(), reference_data["flow_refs"].float())
        stages = model.encode(reference_data["rgb"].float(), reference_data["flow"].float())
        labels = (reference_data["rgb_labels"].long(), reference_data["flow_labels"].long())
        return model.decode(stages, references, reference_data["rgb"].float(), labels)


def test_all_used_tensors_of_the_checkpoint_are_imported(
    imported,
):
    model, report = imported
    assert (report.kind, report.backbone, report.used) == ("gsanet", "mit_b2", 1198)
    unused_layers = ("FAT.convn.", "FAT.convl.", "FAT.convd.", ".conv_upsample.", "_encoder.classifier.")
    assert len(report.unused) == 54
    assert all(any(layer in name for layer in unused_layers) and name.startswith("module.") for name in report.unused)
    assert (model.config.pooling, model.config.clusters, model.config.channels) == ("sum", 64, 128)


def test_all_ten_maps(output, reference_data):
    maps = {f"mask_stride{4 * 2**k}": resize_logits(m, (256, 256)).sigmoid() for k, m in enumerate(output.masks)}
    maps |= {name: resize_logits(m, (256, 256)) for name, m in output.slot_maps().items()}
    assert {f"out_{name}" for name in maps} == {name for name in reference_data if name.startswith("out_")}
    differences = {
        name: (m[0, 0, ::2, ::2] - reference_data[f"out_{name}"]).abs().max().item() for name, m in maps.items()
    }
    print("largest differences:", {name: f"{d:.1e}" for name, d in differences.items()})
    assert max(differences.values()) <= TOLERANCE, differences


def test_intermediate_tensors(output, reference_data):
    differences = {}
    for stream, state in output.slots.items():
        computed = {"aggregated": state.aggregated, "guided_slots": state.guided, "refined_slots": state.refined}
        for name, tensor in computed.items():
            expected = reference_data[f"mid_{stream}_{name}"]
            assert tensor.shape == expected.shape
            differences[f"{stream}_{name}"] = difference = (tensor - expected).abs().max().item()
            assert difference <= max(TOLERANCE, RELATIVE_TOLERANCE * expected.abs().max().item()), (
                f"{stream} {name}: {difference}"
            )
    print("largest differences:", {name: f"{d:.1e}" for name, d in differences.items()})
