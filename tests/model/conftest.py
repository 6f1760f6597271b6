"""Fixtures of the model's tests."""

import pytest
import torch

from gsanet.model.network import GSANet


@pytest.fixture(scope="class")
def model(request):
    """Model of a :class:`variant_case.VariantCase`, built once per class."""
    torch.manual_seed(0)
    return GSANet(request.cls.config)
