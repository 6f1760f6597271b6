"""Import of checkpoints from the published code, and errors for other or malicious files."""

import os
import pickle
import re
from pathlib import Path

import pytest
import torch
from torch import Tensor

from gsanet.model.config import GSANetConfig
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.checkpoint import load_model, load_saliency
from gsanet.model_files.published import canonical, import_published, published_names
from gsanet.model_files.state_dict import module_tensors, read_state_dict
from gsanet.utils.errors import GsanetError

CONFIG = GSANetConfig("mit_b0", channels=8, clusters=20, pooling="sum", backbone_norm_eps=1e-5)


def published_state(model):
    """State dict of *model* as the published code writes it, with unused tensors."""
    state = {}
    for name, tensor in model.state_dict().items():
        names = published_names(name)
        for published_name, chunk in zip(names, tensor.chunk(len(names)) if len(names) > 1 else [tensor], strict=True):
            if published_name.endswith("line_conv_att.weight"):
                chunk = chunk[..., None, None]
            elif published_name.endswith("conva.weight"):
                chunk = chunk[..., None]
            state[published_name] = chunk.clone()
    state["rgb_encoder.classifier.weight"] = torch.zeros(2, 256)
    state["fusion1.conv_upsample.conv.weight"] = torch.zeros(8, 8, 3, 3)
    return state


@pytest.fixture(scope="module")
def model() -> GSANet:
    torch.manual_seed(0)
    return GSANet(CONFIG).eval()


@pytest.fixture(scope="module")
def state(model: GSANet) -> dict[str, Tensor]:
    return published_state(model)


@pytest.fixture(scope="module")
def pretraining() -> SaliencyNet:
    torch.manual_seed(1)
    return SaliencyNet(GSANetConfig("mit_b0", channels=8)).eval()


def save(path: Path, content: object) -> Path:
    torch.save(content, path)
    return path


def equal(a, b):
    tensors_a, tensors_b = module_tensors(a), module_tensors(b)
    return tensors_a.keys() == tensors_b.keys() and all(
        torch.equal(tensors_a[name], tensors_b[name]) for name in tensors_a
    )


def transformers5_name(name: str) -> str:
    """Tensor name of transformers 5.23 for a name of transformers 4."""
    for old, new in (
        (r"segformer\.encoder\.patch_embeddings\.(\d)", r"segformer.stages.\1.patch_embeddings"),
        (r"segformer\.encoder\.layer_norm\.(\d)", r"segformer.stages.\1.layer_norm"),
        (r"segformer\.encoder\.block\.(\d)\.", r"segformer.stages.\1.blocks."),
        (r"attention\.self\.(q|k|v)[a-z]+\.", r"attention.\1_proj."),
        (r"attention\.output\.dense", "attention.o_proj"),
        (r"attention\.self\.sr\.", "attention.sequence_reduction.sequence_reduction."),
        (r"attention\.self\.layer_norm", "attention.sequence_reduction.layer_norm"),
        (r"layer_norm_1", "layernorm_before"),
        (r"layer_norm_2", "layernorm_after"),
        (r"mlp\.dense", "mlp.fc"),
    ):
        name = re.sub(old, new, name)
    return name


def pretraining_name(name: str) -> str:
    return re.sub(r"(branch\d)\.0\.", r"\1.", name)


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        (
            "rgb.backbone.encoder.patch_embed1.proj.weight",
            "rgb_encoder.segformer.encoder.patch_embeddings.0.proj.weight",
        ),
        ("flow.backbone.encoder.norm4.bias", "flow_encoder.segformer.encoder.layer_norm.3.bias"),
        (
            "rgb.backbone.encoder.block2.1.attn.norm.weight",
            "rgb_encoder.segformer.encoder.block.1.1.attention.self.layer_norm.weight",
        ),
        ("rgb.fusion.0.branches.2.1.running_var", "rgb_MFFM4.branch3.0.bn.running_var"),
        ("flow.fusion.3.shortcut.0.weight", "flow_MFFM1.branch0.0.conv.weight"),
        ("rgb_slots.squeeze.bias", "rgb_SG.sqz.bias"),
        ("rgb_slots.generator.local_from_global.out.weight", "rgb_SG.FAT.ATB.L2G.to_out.0.weight"),
        ("flow_slots.attention.global_block.mlp.3.bias", "flow_SA.FAT.ATB.former1.layers.0.1.fn.net.3.bias"),
        ("stream_fusion.0.project.1.weight", "total_fuse1.conv2.1.weight"),
        ("decoder.merge.2.0.weight", "fusion3.cat_conv.conv.weight"),
        ("decoder.heads.3.bias", "linearr8.bias"),
        ("flow_slots.enrich.weight", "flow_fusion.weight"),
    ],
)  # fmt: skip
def test_published_names(name, expected):
    assert published_names(name) == [expected]


def test_key_and_value_are_one_tensor_in_gsanet():
    stem = "rgb_encoder.segformer.encoder.block.0.1.attention.self"
    assert published_names("rgb.backbone.encoder.block1.1.attn.kv.bias") == [f"{stem}.key.bias", f"{stem}.value.bias"]


def test_published_names_are_unique(model):
    names = [published_name for name in model.state_dict() for published_name in published_names(name)]
    assert len(set(names)) == len(names)


@pytest.mark.parametrize("wrapper", ["bare", "wrapped", "parallel", "transformers5"])
def test_video_checkpoint_in_every_format(model, state, tmp_path, wrapper):
    content = state
    if wrapper == "wrapped":
        content = {"epoch": 12, "model_state_dict": state}
    elif wrapper == "parallel":
        content = {"epoch": 12, "model_state_dict": {f"module.{k}": v for k, v in state.items()}}
    elif wrapper == "transformers5":
        content = {f"module.{transformers5_name(k)}": v for k, v in state.items()}
    imported, report = import_published(save(tmp_path / "c.pth", content))
    assert isinstance(imported, GSANet)
    assert imported.config == CONFIG  # the import derives sizes from the tensors
    assert equal(imported, model)
    assert not imported.training
    prefix = "module." if wrapper in ("parallel", "transformers5") else ""
    unused = {f"{prefix}rgb_encoder.classifier.weight", f"{prefix}fusion1.conv_upsample.conv.weight"}
    assert set(report.unused) == unused
    assert report.used == len(state) - 2
    assert {m.eps for m in imported.rgb.backbone.modules() if isinstance(m, torch.nn.LayerNorm)} == {1e-5}


@pytest.mark.parametrize("prefix", ["", "module."])
@pytest.mark.parametrize("stream", [True, False])
def test_pretraining_checkpoint(pretraining: SaliencyNet, tmp_path: Path, prefix: str, stream: bool) -> None:
    names = {
        k: pretraining_name(k) if stream else pretraining_name(k).removeprefix("rgb_")
        for k in published_state(pretraining)
    }
    content = {prefix + names[k]: v for k, v in published_state(pretraining).items()}
    assert any(".branch0.conv." in name for name in content)
    path = save(tmp_path / "p.pth", {"epoch": 3, "model_state_dict": content})
    imported, report = import_published(path)
    assert isinstance(imported, SaliencyNet)
    assert equal(imported, pretraining)
    assert (report.kind, report.backbone, len(report.unused)) == ("saliency", "mit_b0", 2)


def test_load_functions_accept_published_checkpoints(model, state, pretraining, tmp_path):
    video, image = save(tmp_path / "v.pth", state), save(tmp_path / "s.pth", published_state(pretraining))
    assert equal(load_model(video), model)
    assert equal(load_saliency(image), pretraining)
    with pytest.raises(GsanetError, match=r"s\.pth holds a saliency \(pretraining\) model"):
        load_model(image)
    with pytest.raises(GsanetError, match=r"v\.pth holds a gsanet model"):
        load_saliency(video)


def test_error_has_published_names_of_missing_and_wrong_tensors(state, tmp_path):
    broken = dict(state)
    del broken["linearr5.bias"]
    del broken["rgb_encoder.segformer.encoder.block.0.1.attention.self.key.weight"]
    broken["rgb_SG.FAT.conva.weight"] = torch.zeros(8, 8, 3)
    broken["total_fuse2.conv2.0.bias"] = torch.zeros(7)
    with pytest.raises(GsanetError) as error:
        import_published(save(tmp_path / "c.pth", broken))
    message = str(error.value)
    assert "\n" not in message
    assert "does not hold the published mit_b0 model: " in message
    for part in (
        "missing linearr5.bias",
        "missing rgb_encoder.segformer.encoder.block.0.1.attention.self.key.weight",
        "rgb_SG.FAT.conva.weight is (8, 8, 3) instead of (8, 8)",
        "total_fuse2.conv2.0.bias is (7,) instead of (8,)",
    ):
        assert part in message


def test_long_list_of_tensors_is_shortened(state, tmp_path):
    incomplete = {k: v for k, v in state.items() if not k.startswith("flow_")}
    with pytest.raises(GsanetError, match=r"; missing flow_.* and \d+ more$"):
        import_published(save(tmp_path / "c.pth", incomplete))


def test_duplicate_tensor_is_an_error(state, tmp_path):
    duplicate = {**state, "module.linearr5.bias": torch.zeros(1)}
    with pytest.raises(GsanetError, match="1 tensors appear twice under different spellings"):
        import_published(save(tmp_path / "c.pth", duplicate))


@pytest.mark.parametrize("content", [{"conv1.weight": torch.zeros(3, 3)}, {"rgb_SG.sqz.weight": torch.zeros(3)}])
def test_other_network_is_an_error(tmp_path, content):
    with pytest.raises(GsanetError, match="is not a published checkpoint with a MiT encoder"):
        import_published(save(tmp_path / "c.pth", content))


def test_training_state_is_an_error(tmp_path):
    parts = {"model": {"x": torch.zeros(1)}, "average": {"x": torch.zeros(1)}, "optimiser": {}}
    with pytest.raises(GsanetError, match=r"last\.pt is the state of a training run, not its weights: use best"):
        import_published(save(tmp_path / "last.pt", parts))


@pytest.mark.parametrize("content", [[1, 2], {}, {"epoch": 3}, {"model_state_dict": {}}, torch.zeros(3)], ids=repr)
def test_file_without_state_dict_is_an_error(tmp_path, content):
    with pytest.raises(GsanetError, match="holds no state dict"):
        read_state_dict(save(tmp_path / "c.pth", content))


class MaliciousObject:
    """Creates a folder when it is unpickled."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder

    def __reduce__(self) -> tuple[object, tuple[str]]:
        return os.mkdir, (str(self.folder),)


@pytest.mark.parametrize("file_format", ["torch", "legacy", "pickle"])
def test_malicious_pickle_is_not_executed(tmp_path, state, file_format):
    created_folder = tmp_path / "trap"
    content = {
        "epoch": 1,
        "model_state_dict": {"linearr5.bias": torch.zeros(1)},
        "note": MaliciousObject(created_folder),
    }
    path = tmp_path / "evil.pth"
    if file_format == "pickle":
        path.write_bytes(pickle.dumps(MaliciousObject(created_folder)))
    else:
        torch.save(content, path, _use_new_zipfile_serialization=file_format == "torch")
    with pytest.raises(GsanetError) as error:
        import_published(path)
    assert not created_folder.exists()
    message = str(error.value)
    assert "\n" not in message
    cause = r"holds more than tensors \(\w+\.mkdir\)" if file_format == "torch" else r"older than PyTorch 1\.6"
    assert re.match(f"{re.escape(str(path))} was not opened: it is damaged or {cause}", message)
    # An unsafe load does create the folder.
    if file_format == "pickle":
        pickle.loads(path.read_bytes())
    else:
        torch.load(path, weights_only=False)
    assert created_folder.is_dir()


def test_missing_and_damaged_files_are_errors(tmp_path, state):
    with pytest.raises(GsanetError, match=r"no such file of weights: .*none\.pth"):
        read_state_dict(tmp_path / "none.pth")
    data = save(tmp_path / "c.pth", {"linearr5.bias": state["linearr5.bias"]}).read_bytes()
    for content in (b"", b"hello", data[: len(data) // 2]):
        (tmp_path / "c.pth").write_bytes(content)
        with pytest.raises(GsanetError) as error:
            read_state_dict(tmp_path / "c.pth")
        assert "\n" not in str(error.value)


def test_canonical_keeps_other_names():
    for name in ("rgb_MFFM1.branch0.0.bn.weight", "linearr5.bias", "rgb_SG.FAT.ATB.former1.layers.0.1.fn.net.0.bias"):
        assert canonical(name) == name
