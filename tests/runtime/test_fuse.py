"""Batch norms folded into convolutions."""

from copy import deepcopy
from functools import partial

import pytest
import timm
import torch
from torch import nn

from gsanet.model.config import variant
from gsanet.model.network import GSANet
from gsanet.runtime.fuse import fold_batch_norms
from gsanet.runtime.torch_runtime import TorchRuntime
from tiny import moving_square


def folded(model, *inputs, run=None):
    """A copy of *model* with folded batch norms."""
    copy = deepcopy(model)
    fold_batch_norms(copy, (lambda: copy(*inputs)) if run is None else partial(run, copy))
    return copy


def _with_trained_norms(model, *inputs):
    """Trains the batch norms of *model*. New ones are almost the identity and would hide errors."""
    torch.manual_seed(1)
    for module in model.modules():
        if isinstance(module, nn.modules.batchnorm._BatchNorm):
            nn.init.uniform_(module.weight, 0.5, 1.5)
            nn.init.normal_(module.bias, 0, 0.3)
    model.train()
    with torch.no_grad():
        for _ in range(3):
            model(*inputs)
    return model.eval()


# Norms with built-in activation and TensorFlow's padding; separate norms and in-place sums; SiLU.
@pytest.mark.parametrize(
    ("name", "layout"),
    [
        ("tf_efficientnet_lite0", torch.channels_last),
        ("resnet18", torch.contiguous_format),
        ("test_efficientnet", torch.channels_last),
    ],
)
def test_fused_backbone_has_the_same_outputs(name, layout):
    torch.manual_seed(0)
    x = torch.randn(2, 3, 96, 128)
    model = _with_trained_norms(timm.create_model(name, features_only=True, pretrained=False), x).to(
        memory_format=layout
    )
    fused = folded(model, x)
    assert not any(isinstance(m, nn.BatchNorm2d) for m in fused.modules())
    # Sizes that differ from the one used for fusing, also odd ones.
    for size in ((96, 128), (75, 101), (33, 65)):
        images = torch.randn(1, 3, *size)
        with torch.inference_mode():
            for expected, actual in zip(model(images), fused(images), strict=True):
                torch.testing.assert_close(actual, expected, atol=2e-4, rtol=2e-4)


def test_norm_without_its_own_convolution_is_kept():
    class Forked(nn.Module):
        def __init__(self):
            super().__init__()
            self.conv = nn.Conv2d(3, 4, 3)
            self.norm = nn.BatchNorm2d(4)
            self.act = nn.ReLU(inplace=True)

        def forward(self, x):
            y = self.conv(x)
            y += 1
            return self.act(self.norm(y))

    x = torch.randn(2, 3, 16, 16)
    model = _with_trained_norms(Forked(), x)
    fused = folded(model, x)
    assert isinstance(fused.norm, nn.BatchNorm2d)
    torch.testing.assert_close(fused(x), model(x), atol=1e-5, rtol=1e-5)


def test_fused_network_has_the_same_outputs(tiny_model):
    before = {name: value.clone() for name, value in tiny_model.state_dict().items()}
    network = TorchRuntime(tiny_model, precision="float32")
    assert not any(isinstance(m, nn.BatchNorm2d) for m in network.model.modules())
    assert tiny_model.state_dict().keys() == before.keys()
    assert all(torch.equal(value, before[name]) for name, value in tiny_model.state_dict().items())
    images = torch.from_numpy(moving_square(4, 64, 96)).permute(0, 3, 1, 2)
    with torch.inference_mode():
        rgb, flow = tiny_model.normalize(images), tiny_model.normalize(255 - images)
        outputs = [
            model(rgb, flow, model.encode_references(rgb[None], flow[None]).expand(4))
            for model in (tiny_model, network.model)
        ]
    torch.testing.assert_close(outputs[1].logits, outputs[0].logits, atol=1e-4, rtol=1e-4)


def test_fused_transformer_has_the_same_outputs():
    pytest.importorskip("segmentation_models_pytorch")
    torch.manual_seed(0)
    model = GSANet(variant("mit_b0", channels=8, clusters=6, neighbours=3, head_dim=4)).eval()
    images = torch.randn(2, 3, 64, 96)

    def run(m):
        references = m.encode_references(images[None, 1:], images[None, 1:])
        return m(images[:1], images[:1].flip(-1), references).logits

    fused = TorchRuntime(model, precision="float32").model
    with torch.inference_mode():
        torch.testing.assert_close(run(fused), run(model), atol=1e-4, rtol=1e-3)


def test_first_layers_compute_in_float32(tiny_model):
    """Autocast would round their inputs, also if their weights are in float32."""
    network = TorchRuntime(tiny_model, precision="bfloat16")
    conv, x = network.model.rgb.backbone.encoder.conv_stem, torch.randn(1, 3, 64, 64)
    with torch.inference_mode():
        expected = conv(x)
        with torch.autocast("cpu", torch.bfloat16):
            assert torch.equal(conv(x), expected)
