"""Stage 3 on a tiny world: the network that corrects masks, from training to `--refine`."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import torch
from safetensors import safe_open
from safetensors.torch import save_file
from timm.models import register_model
from timm.models.vision_transformer import vit_small_patch14_dinov2

from gsanet import Segmenter
from gsanet.compat.training_refiner import RefineStage, train_refiner
from gsanet.data.layout import image_pairs
from gsanet.model.mask_refiner import ADDED, MaskRefiner
from gsanet.runtime.onnx.export import export_weights
from gsanet.runtime.torch_refiner import load_refiner, open_refiner
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.load import load_refinement_network
from gsanet.segment.networks.tracker import FULL_FRAME, Click
from gsanet.training.batches import samples_of_step
from gsanet.training.config import load_config
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_mask, write_ids
from gsanet.weights.checkpoint import load_any, load_model, load_saliency, save_model
from gsanet.weights.packaged import find_refiner
from worlds import load_recipe

CHANGES = ("refine.batch=2", "refine.sizes=[[84, 112]]", "refine.warmup=2", "refine.validate_every=100", "log_every=1")


@register_model
def vit_test_patch14_dinov2(pretrained=False, **options):
    """DINOv2 with the fewest blocks that a tracker needs."""
    return vit_small_patch14_dinov2(pretrained, depth=4, embed_dim=48, **options)


FULL_SIZE = load_config("lite-refiner").model
SMALL = replace(FULL_SIZE, backbone="vit_test_patch14_dinov2")


def recipe_for(world, *changes, model=SMALL):
    return replace(load_recipe(world, *CHANGES, *changes), model=model)


@pytest.fixture(scope="module")
def refiner(world, pretrained):
    """Best weights of a finished run of stage 3."""
    recipe = recipe_for(world, "refine.steps=3", "refine.distractor=0.5", "refine.validate_frames=2")
    return train_refiner(recipe, world / "runs" / "refiner", image_model=pretrained, quiet=True)


def test_only_the_encoder_keeps_its_weights(world, pretrained, refiner):
    recipe = recipe_for(world, "refine.steps=2", "refine.lr=0.1")
    continued = train_refiner(
        recipe, world / "runs" / "continued", image_model=pretrained, pretrained=refiner, quiet=True
    ).with_name("last.safetensors")
    before, after = load_any(refiner).state_dict(), load_any(continued).state_dict()
    assert isinstance(load_any(continued), MaskRefiner)
    same = {name for name in before if torch.equal(before[name], after[name])}
    assert {name for name in before if name.startswith("backbone.")} <= same
    assert "project.weight" not in same and "last.weight" not in same


def test_segments_of_images_become_objects(world, pretrained, tmp_path):
    pair = image_pairs(world / "DUTS_train")[-1]
    prominent = read_mask(pair.gt)
    write_ids(tmp_path / f"{pair.name}.png", (1 + prominent).astype(np.uint16))
    recipe = recipe_for(world, "refine.images=2", f"refine.segments={tmp_path}")
    views = RefineStage(pretrained, recipe, tmp_path / "cache").views
    assert [group.segments for group in views.groups] == [tmp_path / f"{pair.name}.png", None]
    for view in views[0]:
        np.testing.assert_array_equal(view.masks[2], view.masks[0])
        assert view.masks[1].any() and view.is_part(2) and not view.is_part(1)


def test_a_step_without_earlier_frames_uses_all_weights(world, pretrained, tmp_path):
    """Training with several processes fails otherwise."""
    stage = RefineStage(pretrained, recipe_for(world, "refine.images=2"), tmp_path)
    sample = stage.dataset[samples_of_step(stage, 0)[0]]
    model = MaskRefiner(stage.recipe.model)
    stage.loss(model, sample)[0].backward()
    assert not sample.memory.numel()
    assert all(weights.grad is not None for weights in model.parameters() if weights.requires_grad)


def test_training_starts_from_the_packaged_network(world, pretrained, tmp_path):
    recipe = recipe_for(world, "refine.steps=2", "refine.lr=1e-6", "refine.lr_end=0", model=FULL_SIZE)
    continued = train_refiner(recipe, tmp_path / "run", image_model=pretrained, pretrained=Path("lite"), quiet=True)
    inputs, trained = 2 * torch.rand(1, 4, 84, 84) - 1, load_any(continued.with_name("last.safetensors"))
    with torch.inference_mode():
        before, after = (model(inputs).mask for model in (load_refiner(find_refiner("lite")), trained))
    torch.testing.assert_close(after, before, atol=0.1, rtol=0.02)  # the weights are saved in 16 bits


def test_a_run_from_the_packaged_network_of_an_earlier_release_continues(world, pretrained, tmp_path, monkeypatch):
    """That network had other weights, six heads, and no scores."""
    options = {"image_model": pretrained, "pretrained": Path("lite"), "quiet": True}
    with monkeypatch.context() as patch:
        earlier = MaskRefiner(FULL_SIZE)
        patch.setattr("gsanet.compat.training_refiner.load_refiner", lambda _: earlier)
        patch.setattr("gsanet.compat.training_refiner.read_refiner", lambda _: (earlier.config, {}))
        train_refiner(recipe_for(world, "refine.steps=1", model=FULL_SIZE), tmp_path / "run", **options)
    with pytest.raises(GsanetError, match="differs in: pretrained"):
        train_refiner(recipe_for(world, "refine.steps=2", model=FULL_SIZE), tmp_path / "run", **options)
    saved = torch.load(tmp_path / "run/last.pt", weights_only=True)
    for part in ("model", "average"):
        saved[part] = {name: tensor for name, tensor in saved[part].items() if not name.startswith("scores.")}
    torch.save(saved, tmp_path / "run/last.pt")
    continued = train_refiner(recipe_for(world, "refine.steps=2", model=FULL_SIZE), tmp_path / "run", **options)
    assert load_any(continued).config.heads == 6
    assert torch.load(tmp_path / "run/last.pt", weights_only=True)["state"]["step"] == 2


@pytest.mark.parametrize(("content", "message"), [(b"text" * 9, "not an ONNX file"), (b"", "no network for --refine")])
def test_other_onnx_files_are_no_start(world, pretrained, tmp_path, content, message):
    (file := tmp_path / "other.onnx").write_bytes(content)
    with pytest.raises(GsanetError, match=message):
        train_refiner(recipe_for(world), tmp_path / "run", image_model=pretrained, pretrained=file)


def test_sizes_must_suit_the_patches(world, pretrained):
    with pytest.raises(GsanetError, match="must be multiples of 28"):
        train_refiner(recipe_for(world, "refine.sizes=[[96, 112]]"), world / "runs" / "sizes", image_model=pretrained)


def test_an_image_model_is_no_start(world, pretrained):
    with pytest.raises(GsanetError, match="same kind of network"):
        train_refiner(recipe_for(world), world / "runs" / "start", image_model=pretrained, pretrained=pretrained)


def test_other_commands_refuse_a_refiner(refiner):
    with pytest.raises(GsanetError, match="holds a model that corrects masks"):
        load_model(refiner)
    with pytest.raises(GsanetError, match="not one from `gsanet pretrain`"):
        load_saliency(refiner)
    with pytest.raises(GsanetError, match="write one with `gsanet export"):
        load_refinement_network(str(refiner))


def test_networks_without_the_added_layers_load(tmp_path):
    """Revision ed6623d wrote such files."""
    model = MaskRefiner(SMALL).eval()
    save_model(model, tmp_path / "new.safetensors")
    with safe_open(tmp_path / "new.safetensors", framework="pt") as file:
        tensors = {name: file.get_tensor(name) for name in file.keys() if not name.startswith(ADDED)}  # noqa: SIM118
        save_file(tensors, tmp_path / "old.safetensors", metadata=file.metadata())
    assert len(tensors) < len(model.state_dict())
    picture = torch.rand(1, 4, 84, 84)
    with torch.inference_mode():
        torch.testing.assert_close(load_any(tmp_path / "old.safetensors")(picture).mask, model(picture).mask)


@pytest.mark.slow  # test_export.py runs the exporter, and test_torch_refiner.py compares an exported tracker
@pytest.mark.fake_networks
def test_exported_refiner_predicts_like_pytorch(refiner, tiny_model, tiny_frames, tmp_path):
    pytest.importorskip("onnxscript")
    file = export_weights(refiner, tmp_path / "refiner.onnx")
    network = load_refinement_network(str(file))
    assert isinstance(network, DinoTracker)
    rng = np.random.default_rng(0)
    crop = network.encode(rng.integers(0, 256, (112, 196, 3), dtype=np.uint8), FULL_FRAME)
    mask = rng.random(crop.rgb.shape[:2], dtype=np.float32)
    output = network.segment(crop, mask)
    model = load_any(refiner)
    picture = torch.from_numpy(np.dstack([crop.rgb, 255 * mask])).permute(2, 0, 1)[None]
    with torch.inference_mode():
        expected = model(model.normalize(picture)).logits.sigmoid()[0, 0].numpy()
    np.testing.assert_allclose(output, expected, atol=0.02)  # the weights have 8 bits
    # On a GPU, PyTorch reads the weights from the exported file.
    on_gpu = DinoTracker(*open_refiner(file, "cpu"))
    clicks, memory = [Click(90, 60)], [network.remember(crop, mask)]
    np.testing.assert_allclose(
        on_gpu.encode(crop.rgb, FULL_FRAME).features, network.encode(crop.rgb, FULL_FRAME).features, atol=1e-2
    )
    np.testing.assert_allclose(
        on_gpu.segment(crop, mask, clicks, memory), network.segment(crop, mask, clicks, memory), atol=1e-3
    )
    results = list(Segmenter(tiny_model, refine=file).stream(tiny_frames[:3]))
    assert [result.mask.shape for result in results] == [tiny_frames[0].shape[:2]] * 3
