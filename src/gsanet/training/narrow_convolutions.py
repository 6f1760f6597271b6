"""Avoids a crash of oneDNN, which computes PyTorch's convolutions on a CPU.

Its gradient of a strided 1x1 convolution writes outside its buffer, if the channels come last and do not fill a vector.
"""

from functools import partial

import torch.nn.functional as F
from torch import Tensor, nn

_SIMD_WIDTH = 16
"""Values in a vector of AVX-512. AVX2 has half as many."""


def replace_strides_with_slices(model: nn.Module) -> None:
    """Lets such layers of a *model* slice their input instead of having a stride, in place. The results are equal."""
    for layer in model.modules():
        if type(layer) is nn.Conv2d and _crashes_onednn(layer):
            layer.forward = partial(_convolve_slice, layer)  # type: ignore[method-assign]


def _crashes_onednn(layer: nn.Conv2d) -> bool:
    is_pointwise = layer.kernel_size == (1, 1) and layer.padding == (0, 0)
    return is_pointwise and layer.stride != (1, 1) and layer.in_channels < _SIMD_WIDTH


def _convolve_slice(layer: nn.Conv2d, x: Tensor) -> Tensor:
    rows, columns = layer.stride
    return F.conv2d(x[..., ::rows, ::columns], layer.weight, layer.bias, groups=layer.groups)
