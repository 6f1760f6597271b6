"""Frozen encoders and the cache of features. The encoders have random weights in the files of ``transformers``."""

from unittest.mock import Mock

import pytest
import torch
import torch.nn.functional as F
from safetensors.torch import load_file, save_file
from transformers import Dinov2Config, Dinov2Model, Sam2HieraDetConfig, Sam2HieraDetModel

from gsanet import GsanetError, Segmenter
from gsanet.model.backbone import Backbone
from gsanet.model.config import GSANetConfig
from gsanet.model.frozen_encoder import DINOv2, Hiera
from gsanet.model.network import GSANet, normalize
from gsanet.model_files.checkpoint import load_model, save_model
from gsanet.model_files.frozen import FOLDER_VARIABLE, load_frozen_encoders
from gsanet.training.feature_cache import cache_features
from gsanet.training.pretrain import pretrain
from gsanet.training.train_stage import train
from worlds import load_recipe

FROZEN = 'model.frozen_encoders=["dinov2-small"]'
CONFIG = GSANetConfig(backbone="test_efficientnet", channels=8, mean=(0.5,) * 3, std=(0.5,) * 3)


@pytest.fixture(scope="module", autouse=True)
def originals(tmp_path_factory):
    folder = tmp_path_factory.mktemp("encoders")
    torch.manual_seed(0)
    dinov2 = Dinov2Model(Dinov2Config(hidden_size=384, num_attention_heads=6, image_size=518))
    hiera = Sam2HieraDetModel(Sam2HieraDetConfig(blocks_per_stage=[1, 2, 11, 2], global_attention_blocks=[7, 10, 13]))
    dinov2.save_pretrained(folder)
    (folder / "model.safetensors").rename(folder / "dinov2-small.safetensors")
    save_file(hiera.state_dict(prefix="vision_encoder.backbone."), folder / "hiera-small.safetensors")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(FOLDER_VARIABLE, str(folder))
        yield dinov2.eval(), hiera.eval()


@pytest.fixture(scope="module")
def trained(world):
    """Weights after both stages. The backbones come from another model, and their features are cached."""
    save_model(GSANet(CONFIG), start := world / "start.safetensors")
    short = [f"{stage}.{change}" for stage in ("pretrain", "train") for change in ("steps=1", "cached_samples=2")]
    recipe = load_recipe(world, FROZEN, f"backbone_weights={start}", *short)
    first = pretrain(recipe, world / "runs" / "first", quiet=True)
    return train(recipe, world / "runs" / "second", pretrained=first, quiet=True)


@torch.no_grad()
def test_hiera_gives_the_features_of_transformers(originals):
    image = torch.randint(256, (1, 3, 64, 96), dtype=torch.uint8)
    load_frozen_encoders(encoder := Hiera("hiera-small", CONFIG))
    expected = originals[1](normalize(image, GSANetConfig())).intermediate_hidden_states
    for feature, original in zip(encoder(normalize(image, CONFIG)), expected, strict=True):
        assert torch.allclose(feature.permute(0, 2, 3, 1), F.layer_norm(original, original.shape[-1:]), atol=1e-3)


def test_a_checkpoint_names_its_encoder_and_stores_the_rest(trained, originals):
    assert trained.stat().st_size < 2_000_000
    (adapter,) = load_model(trained).rgb.adapters
    assert torch.equal(adapter.frozen.encoder.model.pos_embed, originals[0].embeddings.position_embeddings)


def test_each_stream_starts_from_its_own_backbone_and_a_cached_one_stays(trained, world):
    start, end = load_file(world / "start.safetensors"), load_file(trained)
    rgb, flow = ([name for name in end if name.startswith(f"{stream}.backbone")] for stream in ("rgb", "flow"))
    assert 0 < len(rgb) < len(flow)
    assert all(torch.equal(start[name].half(), end[name]) for name in rgb + flow)


def test_a_checkpoint_segments_a_clip_with_pytorch_only(trained, tiny_frames):
    (result, _) = Segmenter.from_pretrained(trained, quality="plain", size=96).stream(tiny_frames[:2], slots=True)
    assert result.mask.shape == (64, 96) and len(result.slots) == 18
    with pytest.raises(GsanetError, match="frozen encoders cannot be exported"):
        Segmenter.from_pretrained(trained, runtime="onnx")


def test_all_layers_learn_except_the_frozen_encoders(world):
    model = GSANet(load_recipe(world, 'model.frozen_encoders=["dinov2-small", "hiera-small"]').model)
    logits = model.forward_groups(*torch.randn(2, 2, 3, 70, 100), group=2).logits
    logits.sum().backward()
    assert logits.shape == (2, 1, 70, 100)
    assert all((tensor.grad is None) == (".frozen." in name) for name, tensor in model.named_parameters())


def test_a_missing_encoder_gives_one_line_with_the_remedy(monkeypatch, tmp_path):
    encoder = DINOv2("dinov2-small", CONFIG)
    monkeypatch.setenv(FOLDER_VARIABLE, str(tmp_path))
    with pytest.raises(GsanetError, match=r"^the folder .* save https://\S+ as .*dinov2-small.safetensors$"):
        load_frozen_encoders(encoder)
    monkeypatch.delenv(FOLDER_VARIABLE)
    monkeypatch.setattr("huggingface_hub.hf_hub_download", Mock(side_effect=ConnectionError("two\nlines")))
    with pytest.raises(GsanetError, match=r"^cannot download the encoder dinov2-small .* GSANET_ENCODERS=FOLDER$"):
        load_frozen_encoders(encoder)


def test_an_unknown_encoder_is_refused(world):
    with pytest.raises(GsanetError, match=r"out of dinov2-packaged, dinov2-small, .* got dino"):
        load_recipe(world, 'model.frozen_encoders=["dino"]')


def test_cached_features_are_those_of_the_encoder_also_after_a_file_is_damaged(tmp_path):
    model, images = GSANet(CONFIG).eval(), torch.randn(2, 3, 64, 96)
    expected = [stream.backbone(images) for stream in (model.rgb, model.flow)]
    cache_features(model.train(), tmp_path)
    for _ in range(2):
        cached = [stream.backbone(images) for stream in (model.rgb, model.flow)]
        torch.testing.assert_close(cached, expected, rtol=2e-3, atol=1e-5)
        next(tmp_path.glob("*/*")).write_bytes(b"")


def test_each_precision_has_its_own_cached_features(tmp_path):
    model, images = GSANet(CONFIG).eval(), torch.randn(2, 3, 64, 96)
    expected = model.rgb.backbone(images)
    cache_features(model, tmp_path)
    with torch.autocast("cpu", torch.bfloat16):
        rounded = model.rgb.backbone(images)
    assert [own.shape for own in rounded] == [own.shape for own in expected]
    torch.testing.assert_close(model.rgb.backbone(images), expected, rtol=2e-3, atol=1e-5)
    assert len([*tmp_path.glob("*/*")]) == 2 * len(images)


@pytest.mark.parametrize(
    ("layer", "message"), [("decoder", "choose from rgb.fusion.0, "), ("stream_fusion.0", "comes from trained layers")]
)
def test_only_fusions_with_frozen_inputs_can_be_cached(layer, message, tmp_path):
    model = GSANet(CONFIG)
    with pytest.raises(GsanetError, match=f"^cached_layers has {layer}.*{message}"):
        cache_features(model, tmp_path, [layer])
        model.forward_groups(*torch.randn(2, 1, 3, 64, 96), group=1)


def test_a_run_with_another_seed_encodes_nothing(world, tmp_path, monkeypatch):
    save_model(GSANet(CONFIG), start := tmp_path / "start.safetensors")
    changes = f"backbone_weights={start}", "train.cached_samples=1", "train.steps=1", "train.sizes=[[64, 96]]"
    train(load_recipe(world, *changes), tmp_path / "first", pretrained=None, quiet=True)
    monkeypatch.setattr(Backbone, "forward", encode := Mock())
    train(load_recipe(world, *changes, "seed=4"), tmp_path / "second", pretrained=None, quiet=True)
    assert not encode.called
