"""Imports checkpoints of the published research code.

Two types are supported: the video model (MiT encoder, both streams) and the pretraining model (RGB stream only). Every
tensor of gsanet's model must exist with its shape. Unused tensors are reported by name.

Tests import files with the names and shapes of the published ones and random weights. No trained checkpoint was tried.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from gsanet.model.config import GSANetConfig
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.state_dict import is_batch_counter, read_state_dict
from gsanet.utils.errors import GsanetError

_MIT = {
    (32, (2, 2, 2, 2)): "mit_b0",
    (64, (2, 2, 2, 2)): "mit_b1",
    (64, (3, 4, 6, 3)): "mit_b2",
    (64, (3, 4, 18, 3)): "mit_b3",
    (64, (3, 8, 27, 3)): "mit_b4",
    (64, (3, 6, 40, 3)): "mit_b5",
}
"""Encoder by the width of the first stage and the number of blocks per stage."""


@dataclass(frozen=True)
class ImportReport:
    """Result of the import of a published checkpoint."""

    kind: str
    """``gsanet`` (video) or ``saliency`` (pretraining)."""
    backbone: str
    """Name of the encoder, derived from its shapes."""
    used: int
    """Number of imported tensors."""
    unused: tuple[str, ...]
    """Names in the file of tensors that gsanet's model does not have (docs/paper.md, correction 10)."""


def import_published(path: Path) -> tuple[GSANet | SaliencyNet, ImportReport]:
    """Imports a checkpoint of the published code. The model is in eval mode, float32, on the CPU.

    A video checkpoint becomes a :class:`GSANet` with ``pooling="sum"``, as in the published code. A pretraining
    checkpoint becomes a :class:`SaliencyNet`.

    Raises:
        GsanetError: the file cannot be read, holds other objects than tensors, or has an unknown encoder. Or tensors
            are missing or of another shape; the message lists their published names.
    """
    file_tensors = read_state_dict(path)
    original_names = {canonical(name): name for name in file_tensors}
    if len(original_names) < len(file_tensors):
        raise GsanetError(
            f"{path}: {len(file_tensors) - len(original_names)} tensors appear twice under different spellings"
        )
    state = {name: file_tensors[original] for name, original in original_names.items()}
    video = any(re.match(r"(rgb|flow)_S[GA]\.", name) for name in state)
    config = _config(state, video, path)
    model = GSANet(config) if video else SaliencyNet(config)

    tensors: dict[str, Tensor] = {}
    problems: list[str] = []
    used: set[str] = set()
    for name, expected in model.state_dict().items():
        sources = published_names(name)
        used.update(s for s in sources if s in state)
        if is_batch_counter(name):
            continue
        if missing := [f"missing {s}" for s in sources if s not in state]:
            problems += missing
            continue
        tensor = torch.cat([state[s] for s in sources])
        # Some linear layers of the published code are 1×1 convolutions.
        extra = tensor.shape[expected.dim() :]
        if tensor.shape[: expected.dim()] == expected.shape and set(extra) <= {1}:
            tensors[name] = tensor.reshape(expected.shape).float()
        else:
            problems.append(f"{' + '.join(sources)} is {tuple(tensor.shape)} instead of {tuple(expected.shape)}")
    if problems:
        more = f" and {len(problems) - 20} more" if len(problems) > 20 else ""
        raise GsanetError(
            f"{path} does not hold the published {config.backbone} model: {'; '.join(problems[:20])}{more}"
        )
    model.load_state_dict(tensors, strict=False)
    unused = tuple(original for name, original in original_names.items() if name not in used)
    return model.eval(), ImportReport("gsanet" if video else "saliency", config.backbone, len(used), unused)


def _config(state: Mapping[str, Tensor], video: bool, path: Path) -> GSANetConfig:
    """Configuration from the shapes of the tensors. Settings that do not affect shapes are as published."""
    width, blocks = 0, [0, 0, 0, 0]
    for name, tensor in state.items():
        if name == "rgb_encoder.segformer.encoder.patch_embeddings.0.proj.weight":
            width = tensor.shape[0]
        match = re.match(r"rgb_encoder\.segformer\.encoder\.block\.([0-3])\.(\d+)\.", name)
        if match:
            blocks[int(match[1])] = max(blocks[int(match[1])], int(match[2]) + 1)
    backbone = _MIT.get((width, (blocks[0], blocks[1], blocks[2], blocks[3])))
    if backbone is None:
        raise GsanetError(
            f"{path} is not a published checkpoint with a MiT encoder: "
            f"stages of {blocks} blocks, first width {width}, fit none of mit_b0 .. mit_b5"
        )
    sizes: dict[str, Any] = {"backbone_norm_eps": 1e-5}
    reduce = state.get("rgb_MFFM4.in_conv.weight")
    channels = GSANetConfig.channels if reduce is None else int(reduce.shape[0])
    if video:
        slots, maps = state.get("rgb_SG.slot_enc.weight"), state.get("rgb_fusion.weight")
        sizes["pooling"] = "sum"
        sizes["slots"] = GSANetConfig.slots if slots is None else int(slots.shape[0])
        if maps is not None and maps.dim() == 4:
            sizes["clusters"] = int(maps.shape[1]) - channels - sizes["slots"]
    try:
        return GSANetConfig(backbone=backbone, channels=channels, **sizes)
    except ValueError as error:
        raise GsanetError(f"{path}: the shapes of its tensors fit no valid model ({error})") from None


_SPELLINGS = (
    (r"^(module\.)+", ""),
    # Encoder and fusions of a pretraining checkpoint may come without the stream's name.
    (r"^(encoder|MFFM[1-4])\.", r"rgb_\1."),
    (r"(MFFM\d\.branch\d)\.(conv|bn)\.", r"\1.0.\2."),
    # transformers 5 -> 4. The order matters: later rules match the output of earlier ones.
    (r"segformer\.stages\.(\d)\.blocks\.(\d+)\.", r"segformer.encoder.block.\1.\2."),
    (r"segformer\.stages\.(\d)\.patch_embeddings\.", r"segformer.encoder.patch_embeddings.\1."),
    (r"segformer\.stages\.(\d)\.layer_norm\.", r"segformer.encoder.layer_norm.\1."),
    (r"(block\.\d\.\d+)\.layernorm_before\.", r"\1.layer_norm_1."),
    (r"(block\.\d\.\d+)\.layernorm_after\.", r"\1.layer_norm_2."),
    (r"\.attention\.q_proj\.", ".attention.self.query."),
    (r"\.attention\.k_proj\.", ".attention.self.key."),
    (r"\.attention\.v_proj\.", ".attention.self.value."),
    (r"\.attention\.o_proj\.", ".attention.output.dense."),
    (r"\.attention\.sequence_reduction\.sequence_reduction\.", ".attention.self.sr."),
    (r"\.attention\.sequence_reduction\.layer_norm\.", ".attention.self.layer_norm."),
    (r"(block\.\d\.\d+\.mlp)\.fc(\d)\.", r"\1.dense\2."),
)
"""Rules from every known spelling to that of the video checkpoint with transformers 4."""

GSANET = (
    # Encoder, with the names of segmentation-models-pytorch.
    (r"^(rgb|flow)\.backbone\.encoder\.", r"\1_encoder.segformer.encoder."),
    (r"\.patch_embed(\d)\.norm\.", r".patch_embeddings.{\1-1}.layer_norm."),
    (r"\.patch_embed(\d)\.", r".patch_embeddings.{\1-1}."),
    (r"\.encoder\.norm(\d)\.", r".encoder.layer_norm.{\1-1}."),
    (r"\.block(\d)\.(\d+)\.norm(\d)\.", r".block.{\1-1}.\2.layer_norm_\3."),
    (r"\.block(\d)\.", r".block.{\1-1}."),
    (r"\.attn\.q\.", ".attention.self.query."),
    (r"\.attn\.kv\.", ".attention.self.[key|value]."),
    (r"\.attn\.proj\.", ".attention.output.dense."),
    (r"\.attn\.sr\.", ".attention.self.sr."),
    (r"\.attn\.norm\.", ".attention.self.layer_norm."),
    (r"\.mlp\.fc(\d)\.", r".mlp.dense\1."),
    # Multi-scale fusion. The published code numbers it from the last stage to the first.
    (r"^(rgb|flow)\.fusion\.(\d)\.", r"\1_MFFM{4-\2}."),
    (r"\.reduce\.", ".in_conv."),
    (r"\.shortcut\.0\.", ".branch0.0.conv."),
    (r"\.shortcut\.1\.", ".branch0.0.bn."),
    (r"\.branches\.(\d)\.0\.", r".branch{\1+1}.0.conv."),
    (r"\.branches\.(\d)\.1\.", r".branch{\1+1}.0.bn."),
    # Slots.
    (r"^(rgb|flow)_slots\.squeeze\.", r"\1_SG.sqz."),
    (r"^(rgb|flow)_slots\.slot_masks\.", r"\1_SG.slot_enc."),
    (r"^(rgb|flow)_slots\.generator\.", r"\1_SG.FAT."),
    (r"^(rgb|flow)_slots\.attention\.", r"\1_SA.FAT."),
    (r"\.FAT\.pool\.score\.", ".FAT.line_conv_att."),
    (r"\.FAT\.pool\.project\.", ".FAT.conva."),
    (r"\.global_from_local\.out\.", ".ATB.G2L.to_out.0."),
    (r"\.local_from_global\.out\.", ".ATB.L2G.to_out.0."),
    (r"\.global_from_local\.(q|k|v)[a-z]+\.", r".ATB.G2L.to_\1."),
    (r"\.local_from_global\.(q|k|v)[a-z]+\.", r".ATB.L2G.to_\1."),
    (r"\.global_block\.", ".ATB.former1.layers.0."),
    (r"\.local_block\.", ".ATB.former2.layers.0."),
    (r"\.layers\.0\.norm1\.", ".layers.0.0.norm."),
    (r"\.layers\.0\.attention\.qkv\.", ".layers.0.0.fn.to_qkv."),
    (r"\.layers\.0\.attention\.out\.", ".layers.0.0.fn.to_out.0."),
    (r"\.layers\.0\.norm2\.", ".layers.0.1.norm."),
    (r"\.layers\.0\.mlp\.", ".layers.0.1.fn.net."),
    # Decoder.
    (r"^(rgb|flow)_slots\.enrich\.", r"\1_fusion."),
    (r"^stream_fusion\.(\d)\.residual\.", r"total_fuse{\1+1}.conv1."),
    (r"^stream_fusion\.(\d)\.project\.", r"total_fuse{\1+1}.conv2."),
    (r"^decoder\.merge\.(\d)\.0\.", r"fusion{\1+1}.cat_conv.conv."),
    (r"^decoder\.merge\.(\d)\.1\.", r"fusion{\1+1}.cat_conv.bn."),
    (r"^decoder\.heads\.(\d)\.", r"linearr{5+\1}."),
)
"""Rules from gsanet's names to those of the published code. ``{4-1}`` is computed. ``[a|b]`` are two joined tensors."""

DINOV2 = (
    (r"^cls_token", "embeddings.cls_token"),
    (r"^pos_embed", "embeddings.position_embeddings"),
    (r"^patch_embed\.proj\.", "embeddings.patch_embeddings.projection."),
    (r"^norm\.", "layernorm."),
    (r"^blocks\.", "encoder.layer."),
    (r"\.attn\.proj\.", ".attention.output.dense."),
    (r"\.attn\.qkv\.", ".attention.attention.[query|key|value]."),
    (r"\.ls(\d)\.gamma", r".layer_scale\1.lambda1"),
)
"""Rules from timm's names for DINOv2 to those of transformers (``facebook/dinov2-small``)."""

HIERA = (
    (r"^patch_embed\.proj\.", "patch_embed.projection."),
    (r"\.norm(\d)\.", r".layer_norm\1."),
    (r"\.fc1\.", ".proj_in."),
    (r"\.fc2\.", ".proj_out."),
    (r"^", "vision_encoder.backbone."),
)
"""Rules from timm's names for the encoder of SAM 2 to those of transformers (``facebook/sam2.1-hiera-small``)."""


def canonical(name: str) -> str:
    """Spelling of *name* in a video checkpoint with transformers 4."""
    for pattern, replacement in _SPELLINGS:
        name = re.sub(pattern, replacement, name)
    return name


def published_names(name: str, rules: Sequence[tuple[str, str]] = GSANET) -> list[str]:
    """Published names of the tensor *name*. Several names mean that the tensors are joined."""
    for pattern, replacement in rules:
        name = re.sub(pattern, replacement, name)
    name = re.sub(r"\{(\d)([+-]\d)\}", lambda match: str(int(match[1]) + int(match[2])), name)
    start, *joined = re.split(r"\[(.+)\]", name)
    return [f"{start}{word}{joined[1]}" for word in joined[0].split("|")] if joined else [name]
