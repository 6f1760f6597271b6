"""Exports a miniature model with the installed revision, and stores the masks that it gives.

Run it once for a release: `python tests/released/make_model.py tests/released/REVISION`. Never change its files later.
"""

from __future__ import annotations

import sys
from functools import partial
from pathlib import Path

import numpy as np
import timm
import torch
from timm.models._efficientnet_builder import decode_arch_def, round_channels
from timm.models.efficientnet import _create_effnet

from gsanet import Segmenter
from gsanet.model.config import GSANetConfig
from gsanet.model.network import GSANet
from gsanet.runtime.onnx.export import export_onnx
from gsanet.runtime.onnx.metadata import ModelCardInfo

sys.path.insert(0, str(Path(__file__).parents[1]))
from tiny import moving_square

CONFIG = GSANetConfig(
    backbone="miniature_efficientnet",
    channels=4,
    edge_channels=4,
    clusters=4,
    neighbours=2,
    iterations=1,
    references=2,
    kmeans_iterations=1,
    heads=1,
    head_dim=4,
    size=96,
    square=False,
)


@timm.models.register_model
def miniature_efficientnet(pretrained: bool = False, **options: object) -> torch.nn.Module:
    """One convolution of eight channels for each stride."""
    blocks = [["cn_r1_k3_s1_e1_c8_skip"], *[["cn_r1_k3_s2_e1_c8"]] * 4]
    return _create_effnet(
        "test_efficientnet",
        block_args=decode_arch_def(blocks),
        num_features=8,
        stem_size=8,
        round_chs_fn=partial(round_channels, multiplier=1.0),
        norm_layer=torch.nn.BatchNorm2d,
        act_layer=torch.nn.ReLU,
        **options,
    )


@torch.no_grad()
def random_model() -> GSANet:
    """Random weights whose masks have borders: some pixels are object, others are not."""
    torch.manual_seed(0)
    model = GSANet(CONFIG).eval()
    norms = [module for module in model.modules() if isinstance(module, torch.nn.BatchNorm2d)]
    images = torch.from_numpy(moving_square(4, 64, 96)).permute(0, 3, 1, 2)
    rgb, flow = model.normalize(images), model.normalize(255 - images)
    for norm in norms:
        norm.momentum = None
        norm.train()
    model(rgb, flow, model.encode_references(rgb[None], flow[None]).expand(4))
    output = model.eval()(rgb, flow, model.encode_references(rgb[None], flow[None]).expand(4))
    model.decoder.heads[0].bias -= output.masks[0].median()
    last = model.edges.last.weight
    last.copy_(0.3 * torch.randn(last.shape, generator=torch.Generator().manual_seed(0)))
    return model


def main(folder: Path) -> None:
    """Write ``exported.onnx`` and ``exported_masks.npz``."""
    file = export_onnx(random_model(), folder / "exported.onnx", ModelCardInfo("miniature", "CC0"))
    segmenter = Segmenter.from_pretrained(file, quality="plain", flow="dis")
    np.savez_compressed(folder / "exported_masks.npz", masks=np.packbits(segmenter.segment(moving_square(6, 64, 96))))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
