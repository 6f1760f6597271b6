"""``gsanet average`` on the command line."""

from functools import cache

import pytest
import torch
from safetensors.torch import load_file

from gsanet.model.config import variant
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.checkpoint import load_model, load_saliency, read_header, save_model
from gsanet.utils.errors import GsanetError

SMALL = {
    "channels": 8,
    "detail_channels": 4,
    "clusters": 6,
    "neighbours": 3,
    "head_dim": 8,
    "backbone": "test_efficientnet",
}


@pytest.fixture(scope="module")
def weights(tmp_path_factory):
    """Saves a random model and returns its file. Each model is created once."""
    folder = tmp_path_factory.mktemp("weights")

    @cache
    def save(kind, seed=0, **changes):
        file = folder / f"{kind.__name__}{seed}{''.join(changes)}.safetensors"
        torch.manual_seed(seed)
        save_model(kind(variant("lite", **{**SMALL, **changes})), file)
        return file

    return save


@pytest.mark.parametrize("kind", [GSANet, SaliencyNet])
def test_every_tensor_is_the_mean(gsanet, weights, tmp_path, kind):
    files, output = [weights(kind), weights(kind, 1)], tmp_path / "new" / "mean.safetensors"
    code, _, err = gsanet("average", *files, "-o", output)
    assert code == 0, err
    models, mean = [load_file(file) for file in files], load_file(output)
    assert mean.keys() == models[0].keys()
    for name, tensor in mean.items():
        assert tensor.dtype == (torch.float16 if kind is GSANet else torch.float32)
        expected = sum(model[name].double() for model in models) / 2
        torch.testing.assert_close(tensor.double(), expected, atol=1e-3 if kind is GSANet else 1e-7, rtol=0)
    assert read_header(output)[2]["average_of"] == [str(file) for file in files]
    (load_model if kind is GSANet else load_saliency)(output)


def test_missing_head_is_averaged_over_the_other_models(gsanet, weights, tmp_path):
    files = [weights(GSANet, edge_channels=0), weights(GSANet), weights(GSANet, 1)]
    output = tmp_path / "mean.safetensors"
    code, _, err = gsanet("average", *files, "-o", output)
    assert code == 0, err
    models, mean = [load_file(file) for file in files], load_file(output)
    assert mean.keys() == models[1].keys() > models[0].keys()
    for name, tensor in mean.items():
        tensors = [model[name].double() for model in models if name in model]
        torch.testing.assert_close(tensor.double(), sum(tensors) / len(tensors), atol=1e-3, rtol=0)
    load_model(output)


def test_packaged_weights_are_found_by_name(gsanet, weights, tmp_path, monkeypatch):
    def average_of(files):
        raise GsanetError(" and ".join(file.name for file in files))

    monkeypatch.setattr("gsanet.model_files.average.average_of", average_of)
    command = ("average", "lite", weights(GSANet), "-o", tmp_path / "mean.safetensors")
    assert gsanet(*command) == (1, "", f"gsanet: lite.safetensors and {weights(GSANet).name}\n")


def test_mistakes_are_one_line(gsanet, weights, tmp_path):
    model, output = weights(GSANet), tmp_path / "m.safetensors"
    (tmp_path / "file").touch()
    for args, message in (
        ((model, "-o", output), "needs at least two files, got 1"),
        ((model, weights(SaliencyNet), "-o", output), "holds another network than"),
        ((model, weights(GSANet, channels=16), "-o", output), "holds another network than"),
        ((model, tmp_path / "gone.safetensors", "-o", output), "gone.safetensors': neither a file nor"),
        ((model, model, "-o", tmp_path / "m.pth"), "ends in .safetensors"),
        ((model, model, "-o", tmp_path / "file" / "m.safetensors"), "cannot write"),
    ):
        code, _, err = gsanet("average", *args)
        assert code == 1 and err.startswith("gsanet: ") and err.count("\n") == 1, err
        assert message in err
    assert not output.exists()


def test_a_pattern_needs_no_shell(gsanet, weights, tmp_path):
    files = [weights(GSANet), weights(GSANet, 1)]
    assert (
        gsanet("average", files[0].with_name("GSANet[01].safetensors"), "-o", tmp_path / "pattern.safetensors")[0] == 0
    )
    assert gsanet("average", *files, "-o", tmp_path / "names.safetensors")[0] == 0
    torch.testing.assert_close(*(load_file(tmp_path / f"{name}.safetensors") for name in ("pattern", "names")))
