"""Module for the ONNX export: images of one frame in, probability out, for any size. Batch norms are folded.

Inputs are uint8 RGB images, (1,H,W,3). The graph normalizes them itself, so callers cannot do it wrongly.
"""

import copy
from collections.abc import Sequence

import torch
import torch.nn.functional as F
from timm.layers import Conv2dSame
from torch import Tensor, nn

from gsanet.model.input_size import MULTIPLE, TOKEN_STRIDE
from gsanet.model.network import GSANet, ReferenceFeatures
from gsanet.model.vote import vote, voters
from gsanet.runtime.fuse import fold_batch_norms, replace_modules
from gsanet.runtime.onnx.metadata import FEATURES, PROBABILITY, reference_names


class ExportModule(nn.Module):
    """The whole network: encoders, k-means with a fixed number of iterations, guided slots, aggregation and decoder.

    Sides are multiples of 32. All scale factors are therefore whole numbers and all padding is constant. The graph
    needs hardly any computation with sizes.

    Args:
        model: in float32 on the CPU. It is copied.

    Attributes:
        folded: maps the name of each convolution to the name and epsilon of the batch norm folded into it.
    """

    def __init__(self, model: GSANet) -> None:
        super().__init__()
        self.model = copy.deepcopy(model).eval()
        blank = torch.zeros(1, 1, 3, 2 * MULTIPLE, 2 * MULTIPLE)
        self.folded = fold_batch_norms(
            self.model, lambda: self.model(blank[0], blank[0], self.model.encode_references(blank, blank))
        )
        same_convs = [module for module in self.model.modules() if isinstance(module, Conv2dSame)]
        replace_modules(self.model, {conv: _SameConv2d(conv) for conv in same_convs})
        self.model.decoder.grow = _grow_by_factor  # type: ignore[method-assign]
        if self.model.edges is not None:
            self.model.edges.grow = _grow_by_factor

    def forward(
        self,
        rgb: Tensor,
        flow: Tensor,
        references_rgb: Tensor,
        references_flow: Tensor,
        references_tokens: Tensor | None = None,
        references_maps: Tensor | None = None,
    ) -> dict[str, Tensor]:
        """Images (1,H,W,3) uint8 and the fields of :class:`ReferenceFeatures` -> probability, slot maps, own features.

        With R = 0 the frame is its own reference. The features of DINOv2 are an output only so that they get a name.
        """
        model = self.model
        images = [model.normalize(image.permute(0, 3, 1, 2)) for image in (rgb, flow)]
        stages = model.encode(images[0], images[1])
        own_features = model.embed_references(stages[0][3], stages[1][3], 1)
        # The traced example has references. The exporter assumes that every dynamic size is above zero.
        references = ReferenceFeatures(references_rgb, references_flow) if references_rgb.shape[1] else own_features
        output = model.decode(stages, references, images[0])
        logits = F.interpolate(output.masks[0], scale_factor=4.0, mode="bilinear", align_corners=True)
        if output.edges is not None:
            logits = logits + output.edges
        maps = {name: value[:, 0] for name, value in output.slot_maps().items()}
        iterations = {name: value[:, 0] for name, value in output.iteration_maps().items()}
        probability = logits.sigmoid()
        if references_tokens is not None and references_maps is not None:
            own_features.tokens, own_features.maps = voters(stages[0][4], probability)
            probability = vote(probability, stages[0][4], references_tokens, references_maps)
        own_outputs = dict(zip(reference_names(model.config).values(), own_features.tensors, strict=True))
        features = {FEATURES: stages[0][4]} if model.config.frozen_encoders else {}
        return {PROBABILITY: probability[:, 0], **maps, **own_outputs, **iterations, **features}

    def example(self, size: tuple[int, int], references: int) -> tuple[Tensor, ...]:
        """Example inputs with smooth color patches. With noise, rounding would decide clusters and neighbors."""
        channels = self.model.config.channels
        generator = torch.Generator().manual_seed(0)
        coarse = torch.rand(2, 3, 6, 8, generator=generator)
        smooth = F.interpolate(coarse, size=size, mode="bilinear", align_corners=False)
        images = (255 * smooth).round().to(torch.uint8).permute(0, 2, 3, 1)
        # Cloned, because the exporter would merge two views of one tensor into one input.
        features = [torch.rand(1, references, channels, channels, generator=generator) for _ in range(2)]
        if self.model.config.vote:
            cells, width = size[0] * size[1] // TOKEN_STRIDE**2, self.model.config.token_channels
            tokens, maps = (torch.rand(1, 2 * references + 1, cells, last, generator=generator) for last in (width, 1))
            features += [F.normalize(tokens - 0.5, dim=-1), maps]
        return (images[:1].clone(), images[1:].clone(), *features)


class _SameConv2d(nn.Module):
    """timm's convolution with TensorFlow's "same" padding, for inputs whose sides are multiples of the stride."""

    def __init__(self, conv: Conv2dSame) -> None:
        super().__init__()
        self.weight, self.bias = conv.weight, conv.bias
        self._conv_args = (conv.stride, 0, conv.dilation, conv.groups)
        self._pads: list[int] = []
        for kernel, stride, dilation in zip(conv.kernel_size, conv.stride, conv.dilation, strict=True):
            padding = max(dilation * (kernel - 1) + 1 - stride, 0)
            self._pads = [padding // 2, padding - padding // 2, *self._pads]

    def forward(self, x: Tensor) -> Tensor:
        return F.conv2d(F.pad(x, self._pads), self.weight, self.bias, *self._conv_args)


def _grow_by_factor(x: Tensor, size: Sequence[int]) -> Tensor:
    factor = int(size[0] // x.shape[-2])
    return F.interpolate(x, scale_factor=float(factor), mode="bilinear", align_corners=False)
