"""The optimizer for hidden layers."""

import copy

import torch
from torch import nn

from train_networks.muon import Muon


def train(model, optimizer, steps):
    for _ in range(steps):
        optimizer.zero_grad()
        inputs = torch.linspace(-1, 1, 16 * 25).sin().reshape(1, 16, 5, 5)
        (loss := (model(inputs) - 1).square().mean()).backward()
        optimizer.step()
    return loss.item()


def test_updates_of_a_matrix_have_equal_singular_values_and_the_size_of_those_of_adamw():
    torch.manual_seed(0)
    weight = nn.Parameter(torch.zeros(32, 64))
    weight.grad = torch.logspace(-1.5, 0, 32)[:, None] * torch.randn(32, 64)
    Muon([weight], lr=1).step()
    values = torch.linalg.svdvals(weight.detach())
    assert values.max() < 2 * values.min() and 0.15 < weight.std() < 0.25


def test_training_converges_and_continues_from_a_checkpoint():
    torch.manual_seed(0)
    model = nn.Sequential(nn.Conv2d(16, 16, 3), nn.ReLU(), nn.Conv2d(16, 1, 1))
    optimizer = Muon(model.parameters(), lr=0.01)
    first = train(model, optimizer, 3)
    resumed_model = copy.deepcopy(model)
    resumed = Muon(resumed_model.parameters(), lr=0.01)
    resumed.load_state_dict(copy.deepcopy(optimizer.state_dict()))
    assert train(resumed_model, resumed, 30) == train(model, optimizer, 30) < 0.1 * first
