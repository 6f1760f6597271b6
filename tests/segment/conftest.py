"""Segmenters with the tiny model, a clip of four frames, and control over PyTorch's threads."""

from fractions import Fraction

import pytest

from gsanet.segment.options import Options
from gsanet.segment.segmenter import Segmenter
from gsanet.video import VideoWriter


@pytest.fixture(scope="session")
def tiny_runtime(tiny_model):
    """The tiny model in float32, opened once. Do not change it; it is shared."""
    from gsanet.runtime.torch_runtime import TorchRuntime

    return TorchRuntime(tiny_model, precision="float32")


@pytest.fixture
def segmenter(tiny_runtime):
    return Segmenter(tiny_runtime, name="tiny")


@pytest.fixture
def gsanet_alone(tiny_runtime):
    """A segmenter without the tracker, as in the paper."""
    return Segmenter(tiny_runtime, Options(), name="tiny")


@pytest.fixture(scope="session")
def short_clip(tiny_frames, tmp_path_factory):
    """The first four of the tiny frames as ``tiny.mp4``, 12 frames per second."""
    path = tmp_path_factory.mktemp("short") / "tiny.mp4"
    with VideoWriter(path, Fraction(12)) as writer:
        for frame in tiny_frames[:4]:
            writer.write(frame)
    return path


@pytest.fixture
def set_torch_threads():
    """Sets PyTorch's number of threads for one test."""
    import torch

    before = torch.get_num_threads()
    yield torch.set_num_threads
    torch.set_num_threads(before)
