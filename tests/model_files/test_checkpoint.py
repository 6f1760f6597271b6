"""Checkpoint files, and the weights with which a training stage starts."""

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest
import torch
from safetensors import safe_open
from safetensors.torch import load_file, save_file

from gsanet.model.config import variant
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.checkpoint import load_any, load_model, load_saliency, read_header, save_model
from gsanet.model_files.state_dict import fingerprint, load_tensors, module_tensors
from gsanet.model_files.transfer import init_from_checkpoint, init_from_imagenet
from gsanet.utils.errors import GsanetError

SIZES = {"backbone": "test_efficientnet", "channels": 8, "clusters": 6, "neighbours": 3, "head_dim": 4, "size": 96}
CONFIG = variant("lite", **SIZES)


@pytest.fixture
def model() -> GSANet:
    torch.manual_seed(0)
    return GSANet(CONFIG)


def rewrite_header(path: Path, **header: str) -> Path:
    """Replace entries of the header of *path*."""
    with safe_open(path, framework="pt") as file:
        old = file.metadata()
    save_file(load_file(path), path, metadata={**old, **header})
    return path


def test_header_has_kind_configuration_and_info(model, tmp_path):
    save_model(model, tmp_path / "a" / "m.safetensors", info={"epoch": 3, "scores": [0.5]})
    kind, config, info = read_header(tmp_path / "a" / "m.safetensors")
    assert (kind, config, info) == ("gsanet", CONFIG, {"epoch": 3, "scores": [0.5]})
    save_model(SaliencyNet(CONFIG), tmp_path / "s.safetensors")
    assert read_header(tmp_path / "s.safetensors")[0] == "saliency"


def test_float16_file_is_loaded_as_float32(model, tmp_path):
    save_model(model, tmp_path / "full.safetensors")
    save_model(model, tmp_path / "half.safetensors", dtype=torch.float16)
    full, half = ((tmp_path / f"{name}.safetensors").stat().st_size for name in ("full", "half"))
    assert 0.4 < half / full < 0.7
    loaded = load_model(tmp_path / "half.safetensors")
    torch.testing.assert_close(loaded.state_dict(), model.state_dict(), atol=1e-6, rtol=1e-3)


@pytest.mark.skipif(os.name == "nt", reason="needs POSIX file permissions")
def test_weights_file_has_default_permissions(model, tmp_path):
    save_model(model, tmp_path / "m.safetensors")
    (tmp_path / "any").touch()
    assert (tmp_path / "m.safetensors").stat().st_mode == (tmp_path / "any").stat().st_mode


def test_failed_write_keeps_the_old_file(model, tmp_path, monkeypatch):
    path = tmp_path / "m.safetensors"
    path.write_bytes(b"the old one")

    def full_disk(self, content):
        with self.open("wb") as file:
            file.write(content[: len(content) // 2])
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(Path, "write_bytes", full_disk)
        with pytest.raises(GsanetError, match=r"^cannot write .*m\.safetensors: No space left on device$"):
            save_model(model, path)
    assert path.read_bytes() == b"the old one"
    assert list(tmp_path.iterdir()) == [path]


def test_missing_and_invalid_files_are_errors(tmp_path):
    with pytest.raises(GsanetError, match=r"no such weights file: .*nothing\.safetensors"):
        load_model(tmp_path / "nothing.safetensors")
    (tmp_path / "text.safetensors").write_text("hello")
    with pytest.raises(GsanetError, match="is not a safetensors file"):
        load_model(tmp_path / "text.safetensors")
    save_file({"x": torch.zeros(1)}, tmp_path / "other.safetensors")
    with pytest.raises(GsanetError, match="was not written by gsanet"):
        load_model(tmp_path / "other.safetensors")


def test_truncated_file_is_an_error(model, tmp_path):
    path = tmp_path / "m.safetensors"
    save_model(model, path)
    path.write_bytes(path.read_bytes()[:-1000])
    with pytest.raises(GsanetError, match="is not a safetensors file"):
        load_model(path)


def test_wrong_kind_of_model_is_an_error(model, tmp_path):
    save_model(model, tmp_path / "video.safetensors")
    save_model(SaliencyNet(CONFIG), tmp_path / "single.safetensors")
    with pytest.raises(GsanetError, match=r"holds a saliency \(pretraining\) model; give it to `gsanet train"):
        load_model(tmp_path / "single.safetensors")
    with pytest.raises(GsanetError, match="holds a gsanet model, not one from `gsanet pretrain`"):
        load_saliency(tmp_path / "video.safetensors")
    assert isinstance(load_saliency(tmp_path / "single.safetensors"), SaliencyNet)


def test_wrong_tensor_shapes_are_an_error(model, tmp_path):
    path = tmp_path / "m.safetensors"
    save_model(model, path)
    wider = {**CONFIG.to_dict(), "channels": 16}
    with pytest.raises(GsanetError, match=r"does not fit the model: .* is \(8,.*\) instead of \(16,.*and \d+ more"):
        load_model(rewrite_header(path, config=json.dumps(wider)))


@pytest.mark.parametrize(
    ("header", "message"),
    [
        (
            {"config": {"warp": 9}},
            "config.warp is not a setting; there are aggregation, .*; it may need a newer gsanet",
        ),
        ({"config": {"channels": 0}}, "config.channels should be greater than or equal to 1, got 0"),
        ({"config": {"clusters": "6"}}, "config.clusters should be a valid integer, got '6'"),
        ({"config": {"neighbours": 7}}, r"config.neighbours must not exceed clusters \(6\), got 7"),
        ({"config": {"aggregation": "mean"}}, "config.aggregation should be 'fat' or 'standard', got 'mean'"),
        ({"config": 3}, "config should be an object, got 3"),
        ({"info": [1]}, r"info should be an object, got \[1\]"),
    ],
)
def test_invalid_header_is_an_error(model, tmp_path, header, message):
    path = tmp_path / "m.safetensors"
    save_model(model, path)
    if isinstance(header.get("config"), dict):
        header = {"config": {**CONFIG.to_dict(), **header["config"]}}
    with pytest.raises(GsanetError, match=rf"^the header of .*m\.safetensors: {message}"):
        load_model(rewrite_header(path, **{name: json.dumps(value) for name, value in header.items()}))


def test_damaged_and_old_headers(model, tmp_path):
    path = tmp_path / "m.safetensors"
    save_model(model, path)
    with pytest.raises(GsanetError, match=r"^the header of .*m\.safetensors is not JSON "):
        load_model(rewrite_header(path, config="{"))
    old_config = {name: value for name, value in CONFIG.to_dict().items() if name != "slot_init"}
    save_model(model, path)
    assert read_header(rewrite_header(path, config=json.dumps(old_config), licence="kept elsewhere"))[1] == CONFIG


def test_error_lists_missing_unknown_and_wrong_tensors(model):
    tensors = module_tensors(model)
    load_tensors(model, tensors, "file")
    tensors["extra"] = tensors.pop("decoder.heads.0.bias")
    tensors["decoder.heads.1.bias"] = torch.zeros(2)
    with pytest.raises(GsanetError) as error:
        load_tensors(model, tensors, "file")
    assert str(error.value) == (
        "file does not fit the model: missing decoder.heads.0.bias; unknown extra; "
        "decoder.heads.1.bias is (2,) instead of (1,)"
    )


@pytest.mark.parametrize("detail", [0, 4])
def test_train_starts_with_all_pretrained_tensors(detail):
    torch.manual_seed(1)
    config = replace(CONFIG, detail_channels=detail)
    model, pretrained = GSANet(config), SaliencyNet(config)
    stream = pretrained.rgb.state_dict()
    count = init_from_checkpoint(model, pretrained)
    assert pretrained.edges is not None and model.edges is not None
    assert count == 2 * len(stream) + len(pretrained.decoder.state_dict()) + len(pretrained.edges.state_dict())
    for name, tensor in pretrained.edges.state_dict().items():
        assert torch.equal(model.edges.state_dict()[name], tensor), name
    rgb, flow = model.rgb.state_dict(), model.flow.state_dict()
    for name, tensor in stream.items():
        assert torch.equal(rgb[name], tensor) and torch.equal(flow[name], tensor), name
    for name, tensor in pretrained.decoder.state_dict().items():
        assert torch.equal(model.decoder.state_dict()[name], tensor), name
    # The streams have separate copies, so training one does not change the other.
    assert model.rgb.fusion[0].reduce.weight.data_ptr() != model.flow.fusion[0].reduce.weight.data_ptr()


@pytest.mark.parametrize("detail", [0, 4])
def test_train_starts_near_the_average_of_the_streams(detail):
    config = replace(CONFIG, detail_channels=detail)
    model = GSANet(config)
    init_from_checkpoint(model, SaliencyNet(config))
    fusion = model.stream_fusion[0].eval()
    rgb, flow = torch.rand(1, config.widths[0], 6, 6), torch.rand(1, config.widths[0], 6, 6)
    with torch.no_grad():
        similarity = torch.nn.functional.cosine_similarity(fusion(rgb, flow).flatten(), ((rgb + flow) / 2).flatten(), 0)
    assert similarity > 0.95


@pytest.mark.parametrize(
    "change",
    [
        {"channels": 16},
        {"detail_channels": 4},
        {"dilations": (1, 2, 3)},
        {"mean": (0.4, 0.4, 0.4)},
        {"backbone": "mobilenetv3_small_050"},
    ],
)
def test_pretrained_model_of_another_network_is_an_error(model, change):
    name = next(iter(change))
    with pytest.raises(GsanetError, match=f"the pretrained file has {name} .*, the model to train"):
        init_from_checkpoint(model, SaliencyNet(variant("lite", **{**SIZES, **change})))


def test_train_can_start_from_a_video_model(model, tmp_path):
    torch.manual_seed(2)
    other = GSANet(CONFIG)
    save_model(other, tmp_path / "m.safetensors")
    count = init_from_checkpoint(model, load_any(tmp_path / "m.safetensors"))
    expected = module_tensors(other)
    assert count == len(expected)
    loaded = model.state_dict()
    assert all(torch.equal(loaded[name], tensor) for name, tensor in expected.items())


def test_video_model_with_other_tensors_is_an_error(model):
    baseline = GSANet(variant("lite", **SIZES, slot_attention=False))
    with pytest.raises(
        GsanetError,
        match=r"the pretrained video model does not fit the model: missing rgb_slots.*\. "
        r"To match it, add --set model\.slot_attention=false$",
    ):
        init_from_checkpoint(model, baseline)


@pytest.mark.parametrize(
    ("change", "option"),
    [
        ({"dilations": (1, 2, 3)}, r"'model\.dilations=\[1, 2, 3\]'"),
        ({"pooling": "sum"}, r"'model\.pooling=\"sum\"'"),
        ({"heads": 4}, r"model\.heads=4"),
    ],
)
def test_video_model_with_other_settings_is_an_error(change, option):
    """All tensors have the same shapes, but the network would compute something else."""
    other_settings = {"head_dim": 2} if "heads" in change else {}
    with pytest.raises(
        GsanetError,
        match=rf"^the pretrained video model was made with other settings\. To match it, add --set .*{option}",
    ):
        init_from_checkpoint(GSANet(CONFIG), GSANet(replace(CONFIG, **change, **other_settings)))


def test_pretrain_can_start_from_a_saliency_model():
    model = SaliencyNet(replace(CONFIG, pooling="sum"))  # has no effect in a model without slots
    other = SaliencyNet(replace(CONFIG, edge_channels=0))
    assert init_from_checkpoint(model, other) == len(module_tensors(other))
    assert all(torch.equal(module_tensors(model)[name], tensor) for name, tensor in module_tensors(other).items())
    with pytest.raises(
        GsanetError,
        match=r"^the pretrained image model was made with other settings\. To match it, add --set .*dilations",
    ):
        init_from_checkpoint(model, SaliencyNet(replace(CONFIG, dilations=(1, 2, 3))))


def test_baseline_without_slots_starts_from_pretrained_tensors():
    baseline = GSANet(variant("lite", **SIZES, slot_attention=False))
    assert init_from_checkpoint(baseline, SaliencyNet(CONFIG)) > 0


def test_both_streams_start_from_imagenet_weights(model, tmp_path):
    file, expected = tmp_path / "imagenet.pth", model.rgb.backbone.state_dict()
    torch.save(model.rgb.backbone.encoder.state_dict(), file)
    new = GSANet(model.config)
    before = fingerprint(new)
    assert init_from_imagenet(new, "none") == "scratch" and fingerprint(new) == before
    assert init_from_imagenet(new, str(file)) == str(file)
    for stream in (new.rgb, new.flow):
        assert all(torch.equal(tensor, expected[name]) for name, tensor in stream.backbone.state_dict().items())
