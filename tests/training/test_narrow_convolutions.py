"""Strided 1x1 convolutions with few channels, whose gradient crashes oneDNN."""

from copy import deepcopy

import pytest
import torch
from torch import nn

from gsanet.training.narrow_convolutions import replace_strides_with_slices


@pytest.mark.parametrize(("channels", "side"), [(3, 64), (4, 8), (7, 9)])
def test_values_and_gradients_equal_those_of_the_strided_layer(channels, side):
    torch.manual_seed(0)
    strided, x = nn.Conv2d(channels, 8, 1, stride=2), torch.randn(2, channels, side, side)
    sliced = deepcopy(strided).to(memory_format=torch.channels_last)
    replace_strides_with_slices(sliced)
    expected, found = strided(x), sliced(x.contiguous(memory_format=torch.channels_last))
    expected.square().mean().backward()
    found.square().mean().backward()
    torch.testing.assert_close(found, expected)
    torch.testing.assert_close(sliced.weight.grad, strided.weight.grad)
