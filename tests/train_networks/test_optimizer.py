"""The optimizer of all networks."""

import torch

from train_networks.optimizer import new_optimizer


def test_the_update_of_a_matrix_is_not_rounded_to_bfloat16():
    torch.manual_seed(0)
    layer = torch.nn.Linear(32, 32, bias=False)
    torch.nn.init.zeros_(layer.weight)
    layer.weight.grad = torch.randn(32, 32)
    new_optimizer(layer).step()
    assert len(layer.weight.unique()) > 1000  # in bfloat16, about 700 of the 1,024 values differ
