"""Shared fixtures: one tiny model and one tiny clip."""

import errno
import gc
import os
import pickle
import shutil
from concurrent.futures import Executor
from copy import deepcopy
from fractions import Fraction
from functools import cache, lru_cache
from importlib.util import find_spec
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import cv2
import numpy as np
import pytest
import typer
from hypothesis import HealthCheck, settings

from fake_networks import use_fake_networks
from gsanet.cli.commands import register
from gsanet.runtime.onnx import graph
from gsanet.runtime.onnx.verdicts import GSANET
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.video import VideoWriter
from tiny import TINY, moving_square

cv2.setNumThreads(1)  # tests run side by side, and the threads of OpenCV would wait for each other
register()  # also for a test that runs alone

# Each run draws the same examples, and a busy machine fails no test.
settings.register_profile("seeded", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("seeded")

HAS_TORCH = find_spec("torch") is not None
if not HAS_TORCH:
    pytest_plugins = ["without_torch"]


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """The imports leave millions of objects. The garbage collector would search them again and again."""
    gc.set_threshold(50_000)
    try:
        return (yield)
    finally:
        gc.freeze()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    """The mark `fake_networks` holds for the fixtures of a test, too."""
    mark = item.get_closest_marker("fake_networks")
    use_fake_networks(mark is not None and mark.args != (False,))


@pytest.fixture(scope="session", autouse=True)
def _encode_each_crop_once():
    """Many tests show the same tiny frames to the encoder of the tracker, which takes most of their time."""
    encode = DinoTracker.features

    @lru_cache(128)
    def cached(network, arrays):
        return encode(network, *pickle.loads(arrays))

    with patch.object(
        DinoTracker, "features", lambda network, *arrays: np.array(cached(network, pickle.dumps(arrays)))
    ):
        yield


@pytest.fixture(scope="session", autouse=True)
def _open_each_gsanet_once():
    """Hundreds of tests open the same weights. A session of ONNX Runtime has no state."""
    new_session = graph.new_session
    on_cpu = lru_cache(3)(new_session)

    def shared_session(source, name, threads=1, device="cpu"):
        is_shared = name == GSANET and device == "cpu"
        return (on_cpu if is_shared else new_session)(source, name, threads, device)

    with patch.object(graph, "new_session", shared_session):
        yield


@pytest.fixture(scope="session", autouse=True)
def _build_commands_once():
    """Typer builds all commands at each call. A real call registers only its own command."""
    with patch.object(typer.main, "get_command", cache(typer.main.get_command)):
        yield


@pytest.fixture(scope="session", autouse=HAS_TORCH)
def _export_without_stack_traces():
    """An export would record pytest's deep stack for each node."""
    import torch.fx.config

    torch.fx.config.do_not_emit_stack_traces = True


@pytest.fixture(scope="session", autouse=HAS_TORCH)
def _build_dinov2_once():
    """Copying its random weights is much faster than drawing them."""
    from gsanet.model import mask_refiner

    build = cache(mask_refiner.build_backbone)
    with patch.object(mask_refiner, "build_backbone", lambda name: deepcopy(build(name))):
        yield


@pytest.fixture(scope="session")
def tiny_frames():
    """Twelve frames of 64x96, (12,64,96,3)."""
    return moving_square(12, 64, 96)


@pytest.fixture(scope="session")
def tiny_clip(tiny_frames, tmp_path_factory):
    """The same frames as an mp4 file at 12 fps."""
    path = tmp_path_factory.mktemp("clips") / "tiny.mp4"
    with VideoWriter(path, Fraction(12)) as writer:
        for frame in tiny_frames:
            writer.write(frame)
    return path


@pytest.fixture(scope="session")
def tiny_model():
    """Random weights from a fixed seed. Its masks contain both foreground and background.

    All tests share it: do not train it.
    """
    import torch

    from gsanet.model.network import GSANet

    random_state = torch.random.get_rng_state()
    torch.manual_seed(0)
    model = GSANet(TINY).eval()
    torch.random.set_rng_state(random_state)
    images = torch.from_numpy(moving_square(4, 64, 96)).permute(0, 3, 1, 2)
    with torch.no_grad():
        # Batch norms get the statistics of these images. With the initial ones, the output is constant.
        for module in model.modules():
            if isinstance(module, torch.nn.BatchNorm2d):
                module.momentum = None
                module.train()
        rgb = model.normalize(images)
        flow = model.normalize(255 - images)
        model(rgb, flow, model.encode_references(rgb[None], flow[None]).expand(4))
        model.eval()
        output = model(rgb, flow, model.encode_references(rgb[None], flow[None]).expand(4))
        logits = output.masks[0]
        mask_head = model.decoder.heads[0]
        mask_head.bias -= logits.median()
        # An untrained edge head has no effect.
        head = model.edges
        assert head is not None
        head.last.weight.copy_(0.3 * torch.randn(head.last.weight.shape, generator=torch.Generator().manual_seed(0)))
    return model


@pytest.fixture(scope="session")
def tiny_weights(tiny_model, tmp_path_factory):
    """Weights file of the tiny model."""
    from gsanet.model_files.checkpoint import save_model

    path = tmp_path_factory.mktemp("weights") / "tiny.safetensors"
    save_model(tiny_model, path)
    return path


@pytest.fixture(params=[errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP], ids=["no lock service", "no call", "no support"])
def without_locks(request, monkeypatch):
    """The file system has no locks. Network file systems report that with different errors."""

    def refuse(*_):
        raise OSError(request.param, os.strerror(request.param))

    monkeypatch.setattr(pytest.importorskip("fcntl"), "flock", refuse)


@pytest.fixture
def shared():
    """Folder of shared data. Tests that need it are skipped without it."""
    folder = Path(os.environ.get("GSANET_SHARED", Path(__file__).parents[2] / "shared"))
    if not (folder / "data").is_dir():
        pytest.skip(f"no shared data at {folder} (set GSANET_SHARED)")
    return folder


@pytest.fixture(scope="session")
def chromium():
    """Path of the browser. Tests that need it are skipped without it. CI stops earlier, at ``make chromium``."""
    names = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
    return next(filter(None, map(shutil.which, names)), None) or pytest.skip("needs Chromium")


@pytest.fixture
def instant_keyframes(monkeypatch):
    """A key frame of a live session is ready at the next step, or `late` steps after it, on any machine."""

    class Pool(Executor):
        late = 0

        def submit(self, function, *arguments):
            result, steps = function(*arguments), count()
            return SimpleNamespace(result=lambda: result, done=lambda: next(steps) >= self.late)

    monkeypatch.setattr("gsanet.segment.engine.live.ThreadPoolExecutor", lambda *_: Pool())
    return Pool
