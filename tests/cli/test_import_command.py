"""``gsanet import`` and ``gsanet info`` on the command line."""

import pytest
import torch

from gsanet.model.config import VARIANTS, GSANetConfig
from gsanet.model.network import SaliencyNet
from gsanet.model_files.checkpoint import load_saliency, read_header
from gsanet.model_files.published import published_names
from gsanet.runtime.cost import ModelCost


@pytest.fixture
def checkpoint(tmp_path):
    """A small pretraining checkpoint in the published names."""
    state = {}
    for name, tensor in SaliencyNet(GSANetConfig("mit_b0", channels=8)).state_dict().items():
        names = published_names(name)
        state |= {
            n: t.clone() for n, t in zip(names, tensor.chunk(len(names)) if tensor.dim() else [tensor], strict=True)
        }
    state["rgb_encoder.classifier.bias"] = torch.zeros(2)
    torch.save({"epoch": 1, "model_state_dict": state}, tmp_path / "best.pth")
    return tmp_path / "best.pth"


def test_import_writes_a_model_and_lists_unused_tensors(gsanet, checkpoint, tmp_path):
    output = tmp_path / "new" / "model.safetensors"
    code, out, err = gsanet("import", checkpoint, "-o", output)
    assert code == 0, err
    first, *unused = out.splitlines()
    assert first.startswith(f"{output}: pretraining model, mit_b0, ")
    assert first.endswith(" tensors taken, 1 unused")
    assert unused == ["  unused: rgb_encoder.classifier.bias"]
    kind, config, info = read_header(output)
    assert (kind, config.backbone, config.channels) == ("saliency", "mit_b0", 8)
    assert info["imported_from"] == "best.pth"
    assert info["unused"] == ["rgb_encoder.classifier.bias"]
    assert load_saliency(output).config == config


def test_import_mistakes_are_one_line(gsanet, checkpoint, tmp_path):
    output = tmp_path / "model.safetensors"
    (tmp_path / "text.pth").write_text("hello")
    (tmp_path / "file").touch()
    for file, target, message in (
        (tmp_path / "gone.pth", output, "no such file of weights"),
        (checkpoint, tmp_path / "model.pth", "give it a name that ends in .safetensors"),
        (tmp_path / "text.pth", output, "text.pth"),
        (checkpoint, tmp_path / "file" / "model.safetensors", "cannot write"),
    ):
        code, _, err = gsanet("import", file, "-o", target)
        assert code == 1 and err.startswith("gsanet: ") and err.count("\n") == 1, err
        assert message in err
    assert not output.exists()


def test_info_prints_a_line_for_each_model(gsanet, monkeypatch):
    cost = ModelCost(288, 512, parameters=60_700_000, frame_flops=2 * 10**9, reference_flops=12 * 10**9)
    monkeypatch.setattr("gsanet.runtime.cost.model_cost", lambda config: cost)
    code, out, err = gsanet("info")
    assert code == 0, err
    rows = {line.split()[0]: line.split() for line in out.splitlines() if line.partition(" ")[0] in VARIANTS}
    assert list(rows) == list(VARIANTS)
    assert rows["lite"][2:7] == ["512x288", "60.7", "M", "2.2", "3"]
    assert "60 frames" in out.splitlines()[-1]
