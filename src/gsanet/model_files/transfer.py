"""Initial weights of a training: from ImageNet, from an earlier run, or from stage 1 to stage 2."""

import json
from contextlib import nullcontext

import torch
from torch import Tensor, nn

from gsanet.model.mask_refiner import MaskRefiner
from gsanet.model.network import GSANet, SaliencyNet
from gsanet.model_files.checkpoint import AnyModel
from gsanet.model_files.frozen import load_frozen_encoders
from gsanet.model_files.imagenet import load_imagenet
from gsanet.model_files.packaged import find_weights
from gsanet.model_files.state_dict import load_tensors, module_tensors
from gsanet.utils.errors import GsanetError
from gsanet.utils.shell import quote_argument

_SHAPE_NEUTRAL = ("dilations", "mean", "std")
"""Settings that change the computation, but not the shapes of tensors."""

_SHAPE_NEUTRAL_VIDEO = ("heads", "pooling")
"""More such settings, only in the video model."""


def init_weights(model: AnyModel, backbone_weights: str, pretrained: AnyModel | None) -> str:
    """Loads all initial weights of a training run, and returns their source.

    Raises:
        GsanetError: weights are not available, or do not fit the model.
    """
    load_frozen_encoders(model)
    if pretrained is None:
        return init_from_imagenet(model, backbone_weights)
    if model.config.frozen_encoders and isinstance(model, GSANet) and isinstance(pretrained, SaliencyNet):
        init_from_imagenet(model, backbone_weights)  # for the flow stream
    return f"pretrained, {init_from_checkpoint(model, pretrained)} tensors"


def gains_frozen_encoders(model: AnyModel, pretrained: AnyModel) -> bool:
    """Whether a video model with frozen encoders starts from one without them."""
    is_video = isinstance(model, GSANet) and isinstance(pretrained, GSANet)
    return is_video and bool(model.config.frozen_encoders) and not pretrained.config.frozen_encoders


def init_from_imagenet(model: AnyModel, weights: str) -> str:
    """Loads pretrained weights into the backbones of all streams, and returns their source.

    Args:
        weights: a file, or a repository on the hub. Empty uses the sources of
            :func:`~gsanet.model_files.imagenet.load_imagenet`. ``none`` keeps the random weights.

    Raises:
        GsanetError: see :func:`~gsanet.model_files.imagenet.load_imagenet`.
    """
    if weights == "none":
        return "scratch"
    backbone = model.backbone if isinstance(model, MaskRefiner) else model.rgb.backbone
    with find_weights(weights) if weights else nullcontext() as file:
        source = load_imagenet(backbone, model.config.backbone, file)
        if isinstance(model, GSANet):
            load_imagenet(model.flow.backbone, model.config.backbone, file, "flow")
    return weights or source


def init_from_checkpoint(model: AnyModel, pretrained: AnyModel) -> int:
    """Initializes stage 2 from stage 1 (docs/method.md, section 8.2), or a stage from an earlier run of the same stage.

    From stage 1, the encoder and the fusions are copied to both streams. The decoder has the same shape in both models
    and is copied too. New layers start near the average of the streams, so that the pretrained decoder gets familiar
    features. From a model of the same stage, every tensor is copied. A tensor that does not fit is an error.

    With frozen encoders, the streams have different encoders, and the flow stream gets nothing from stage 1. If a
    pretrained video model lacks the frozen encoders, their projections start with zero output.

    Returns:
        number of copied tensors.

    Raises:
        GsanetError: the models differ in backbone, width, dilations or normalization. Within the same stage, any other
            difference in structure is an error too. The message names the settings.
    """
    if isinstance(model, MaskRefiner) or isinstance(pretrained, MaskRefiner):
        if type(model) is not type(pretrained):
            raise GsanetError("--pretrained must be weights of the same kind of network")
        tensors = module_tensors(pretrained)
        load_tensors(model, tensors, "the pretrained network")
        return len(tensors)
    if isinstance(pretrained, type(model)):
        return _copy_same_stage(model, pretrained)
    assert isinstance(model, GSANet), "stage 1 cannot begin from stage 2"
    for name in ("backbone", "frozen_encoders", "channels", "detail_channels", *_SHAPE_NEUTRAL):
        value, expected = getattr(pretrained.config, name), getattr(model.config, name)
        if value != expected:
            raise GsanetError(f"the pretrained file has {name} {value}, the model to train {expected}")
    source = pretrained.state_dict()
    target = model.state_dict()
    copied = {}
    for name, tensor in source.items():
        module, tensor_name = name.split(".", 1)
        copied[name] = tensor
        if module == "rgb" and not model.config.frozen_encoders:
            copied[f"flow.{tensor_name}"] = tensor
    unmatched = [k for k, v in copied.items() if k not in target or target[k].shape != v.shape]
    if unmatched:
        raise GsanetError(f"pretrained tensors do not fit the model: {', '.join(unmatched[:5])}")
    model.load_state_dict(copied, strict=False)
    _start_as_average(model)
    return len(copied)


def _copy_same_stage(model: GSANet | SaliencyNet, pretrained: GSANet | SaliencyNet) -> int:
    """Copies every tensor of a model of the same stage."""
    video = isinstance(model, GSANet)
    source = f"the pretrained {'video' if video else 'image'} model"
    tensors = module_tensors(pretrained)
    # A missing edge head keeps its initial weights, which change nothing.
    initial_head = (
        {} if pretrained.edges else {k: v for k, v in module_tensors(model).items() if k.startswith("edges.")}
    )
    config, pretrained_config = model.config.to_dict(), pretrained.config.to_dict()
    if gains_frozen_encoders(model, pretrained):
        tensors = _with_frozen_encoders(tensors, model)
        pretrained_config["frozen_encoders"] = config["frozen_encoders"]
    neutral = (*_SHAPE_NEUTRAL, *_SHAPE_NEUTRAL_VIDEO) if video else _SHAPE_NEUTRAL
    try:
        if any(config[name] != pretrained_config[name] for name in neutral):
            raise GsanetError(f"{source} was made with other settings")
        load_tensors(model, {**tensors, **initial_head}, source)
    except GsanetError as error:
        changes = [
            f"--set {quote_argument(f'model.{name}={json.dumps(value)}')}"
            for name, value in pretrained_config.items()
            if value is not None and config[name] != value  # TOML has no None, and None never affects the structure
        ]
        if not changes:
            raise
        raise GsanetError(f"{error}. To match it, add {' '.join(changes)}") from None
    return len(tensors)


def _with_frozen_encoders(tensors: dict[str, Tensor], model: GSANet | SaliencyNet) -> dict[str, Tensor]:
    """Replaces the deep stages of the RGB backbone in *tensors* by the projections of *model*, with zero output."""
    for norm in model.rgb.adapters.modules():
        if isinstance(norm, nn.BatchNorm2d):
            nn.init.zeros_(norm.weight)
    own = module_tensors(model)
    kept = {name: tensor for name, tensor in tensors.items() if name in own or not name.startswith("rgb.backbone.")}
    return kept | {name: tensor for name, tensor in own.items() if name.startswith("rgb.adapters.")}


@torch.no_grad()
def _start_as_average(model: GSANet) -> None:
    for fusion, width in zip(model.stream_fusion, model.config.widths, strict=True):
        fusion.get_parameter("residual.3.weight").mul_(0.1)
        project = fusion.get_parameter("project.0.weight").mul_(0.1)
        project[:, :width, 1, 1] += torch.eye(width) / 2
        project[:, width:, 1, 1] += torch.eye(width) / 2
    channels = model.config.channels
    identity = torch.eye(channels)
    for slots in (model.rgb_slots, model.flow_slots) if model.config.slot_attention else ():
        slots.enrich.weight.mul_(0.1)
        slots.enrich.weight[:, :channels, 0, 0] += identity
