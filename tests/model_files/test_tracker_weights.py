"""Weights of a tracker, as runs of earlier releases stored them: they load, export and run."""

import numpy as np
import pytest
import torch
from safetensors import safe_open
from safetensors.torch import save_file
from timm.models import register_model
from timm.models.vision_transformer import vit_small_patch14_dinov2

from gsanet import Segmenter
from gsanet.model.config import GSANetConfig
from gsanet.model.mask_refiner import MaskRefiner
from gsanet.model_files.checkpoint import load_any, load_model, load_saliency, save_model
from gsanet.runtime.onnx.export import export_weights
from gsanet.runtime.torch_refiner import open_refiner
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.tracker import FULL_FRAME, Click
from gsanet.utils.errors import GsanetError
from real_networks import open_refinement, tracker_files


@register_model
def vit_test_patch14_dinov2(pretrained=False, **options):
    """DINOv2 with the fewest blocks that a tracker needs."""
    return vit_small_patch14_dinov2(pretrained, depth=4, embed_dim=48, **options)


SMALL = GSANetConfig(
    backbone="vit_test_patch14_dinov2",
    mean=(0.5,) * 3,
    std=(0.5,) * 3,
    channels=192,
    detail_channels=32,
    edge_channels=16,
    heads=6,
)


@pytest.fixture(scope="module")
def refiner(tmp_path_factory):
    torch.manual_seed(0)
    save_model(MaskRefiner(SMALL), file := tmp_path_factory.mktemp("tracker") / "best.safetensors")
    return file


def test_other_commands_refuse_a_refiner(refiner):
    with pytest.raises(GsanetError, match="holds a model that corrects masks"):
        load_model(refiner)
    with pytest.raises(GsanetError, match="not one from `gsanet pretrain`"):
        load_saliency(refiner)
    with pytest.raises(GsanetError, match="write one with `gsanet export"):
        open_refinement(str(refiner))


def test_networks_without_the_added_layers_load(tmp_path):
    """Revision ed6623d wrote such files."""
    model = MaskRefiner(SMALL).eval()
    save_model(model, tmp_path / "new.safetensors")
    with safe_open(tmp_path / "new.safetensors", framework="pt") as file:
        tensors = {
            name: file.get_tensor(name)
            for name in file.keys()  # noqa: SIM118
            if not name.startswith(("key.", "clicks.", "blocks.2.", "tasks"))
        }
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
    network = open_refinement(str(file))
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
    on_gpu = DinoTracker(*open_refiner(tracker_files(file), "cpu"), tracker_files(file))
    clicks, memory = [Click(90, 60)], [network.remember(crop, mask)]
    np.testing.assert_allclose(
        on_gpu.encode(crop.rgb, FULL_FRAME).features, network.encode(crop.rgb, FULL_FRAME).features, atol=1e-2
    )
    np.testing.assert_allclose(
        on_gpu.segment(crop, mask, clicks, memory), network.segment(crop, mask, clicks, memory), atol=1e-3
    )
    results = list(Segmenter(tiny_model, refine=file).stream(tiny_frames[:3]))
    assert [result.mask.shape for result in results] == [tiny_frames[0].shape[:2]] * 3
