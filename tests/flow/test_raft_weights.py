"""RAFT weights from files and downloads."""

import urllib.error
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors.torch import save_file
from torch import Tensor
from torchvision.models.optical_flow import Raft_Large_Weights, Raft_Small_Weights

from gsanet.flow import flow_method
from gsanet.flow.raft import build_raft, load_raft
from gsanet.model_files.state_dict import is_batch_counter
from gsanet.utils.errors import GsanetError


@pytest.fixture(scope="module")
def state() -> dict[str, Tensor]:
    return build_raft("small").state_dict()


def test_pth_and_safetensors_load_the_same_network(state, tmp_path):
    torch.save(state, tmp_path / "w.pth")
    save_file(state, tmp_path / "w.safetensors")
    rng = np.random.default_rng(0)
    pair = [rng.integers(0, 256, (128, 128, 3), np.uint8) for _ in range(2)]
    flows = []
    for file in ("w.pth", "w.safetensors"):
        method = flow_method("raft-small", weights=tmp_path / file, iterations=1, device="cpu")
        flows.append(method(*pair))
    assert np.array_equal(*flows) and flows[0].any()


def test_batch_norm_counters_are_optional(tmp_path):
    state = build_raft("large").state_dict()
    without = {name: tensor for name, tensor in state.items() if not is_batch_counter(name)}
    assert len(without) < len(state)
    torch.save(without, tmp_path / "w.pth")
    assert flow_method("raft-large", weights=tmp_path / "w.pth", device="cpu").iterations == 12


def test_weights_of_the_other_size_are_an_error(state, tmp_path):
    torch.save(state, tmp_path / "w.pth")
    with pytest.raises(GsanetError, match=r"w\.pth does not fit the model: .*: pass torchvision's raft_large_C_T"):
        flow_method("raft-large", weights=tmp_path / "w.pth")


def test_missing_or_unexpected_tensor_is_an_error(state, tmp_path):
    name = list(state)[3]
    torch.save({key: tensor for key, tensor in state.items() if key != name}, tmp_path / "missing.pth")
    torch.save({**state, "more": torch.zeros(1)}, tmp_path / "more.pth")
    torch.save({**state, name: torch.zeros(7, 7)}, tmp_path / "shape.pth")
    for file, problem in (("missing", f"missing {name}"), ("shape", rf"{name} is \(7, 7\)"), ("more", "unknown more")):
        with pytest.raises(GsanetError, match=rf"does not fit the model: {problem}.*: pass torchvision's raft_small"):
            load_raft("small", weights=tmp_path / f"{file}.pth")


def test_invalid_files_are_errors(tmp_path):
    with pytest.raises(GsanetError, match=r"no such file of weights: .*gone\.pth: pass torchvision's raft_small"):
        load_raft("small", weights=tmp_path / "gone.pth")
    for suffix, reason in (("pth", "was not opened: it is damaged"), ("safetensors", "is not a safetensors file")):
        (tmp_path / f"noise.{suffix}").write_bytes(np.random.default_rng(0).bytes(500))
        with pytest.raises(GsanetError, match=rf"noise\.{suffix} {reason}.*pass torchvision's raft_small"):
            load_raft("small", weights=tmp_path / f"noise.{suffix}")
    torch.save([1, 2], tmp_path / "list.pth")
    with pytest.raises(GsanetError, match="holds no state dict"):
        load_raft("small", weights=tmp_path / "list.pth")


def test_file_with_code_is_not_loaded(tmp_path):
    class Malicious:
        def __reduce__(self):
            return Path.touch, (tmp_path / "ran",)

    torch.save({"a": Malicious()}, tmp_path / "evil.pth")
    with pytest.raises(
        GsanetError, match=r"evil\.pth was not opened: .* holds more than tensors.*pass torchvision's raft_small"
    ):
        load_raft("small", weights=tmp_path / "evil.pth")
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize(
    "error", [urllib.error.URLError("no route to host"), RuntimeError("invalid hash value"), OSError()]
)
def test_error_of_a_failed_download_names_the_file(monkeypatch, error):
    def fail(*_, **__):
        raise error

    monkeypatch.setattr(Raft_Large_Weights, "get_state_dict", fail)
    with pytest.raises(GsanetError) as caught:
        flow_method("raft-large", device="cpu")
    message = str(caught.value)
    assert "\n" not in message
    assert "the weights of raft-large could not be downloaded (" in message
    assert "download torchvision's file raft_large_C_T_SKHT_V2-ff5fadd5.pth" in message
    assert "--flow-weights FILE" in message


def test_default_weights_come_from_torchvision(monkeypatch, state):
    requests = []

    def get_state_dict(self, **options):
        requests.append((self, options["check_hash"]))
        return state

    monkeypatch.setattr(Raft_Small_Weights, "get_state_dict", get_state_dict)
    assert flow_method("raft-small", device="cpu").parallel is False
    assert requests == [(Raft_Small_Weights.DEFAULT, True)]
