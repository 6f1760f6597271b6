"""RAFT with random weights: padding, batches, memory and precision."""

import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from torch import Tensor

from gsanet.flow import flow_method, flow_to_picture, sequence_flow
from gsanet.flow.raft import ITERATIONS, RAFTFlow, build_raft, load_raft, padding, volume_bytes
from gsanet.utils.errors import GsanetError


def texture(height=128, width=128, seed=0):
    noise = np.random.default_rng(seed).integers(0, 256, (height // 4 + 1, width // 4 + 1, 3), np.uint8)
    return np.ascontiguousarray(cv2.resize(noise, (width, height), interpolation=cv2.INTER_CUBIC))


def shifted(image, right, down):
    return np.roll(image, (down, right), axis=(0, 1))


def random_raft(size: str = "small") -> torch.nn.Module:
    state = torch.random.get_rng_state()
    torch.manual_seed(0)
    network = build_raft(size)
    torch.random.set_rng_state(state)
    return network


@pytest.fixture(scope="module")
def flow() -> RAFTFlow:
    return RAFTFlow(random_raft(), iterations=2, device="cpu")


@pytest.fixture
def network_inputs(monkeypatch: pytest.MonkeyPatch, flow: RAFTFlow) -> Iterator[list[tuple[Tensor, Tensor]]]:
    """Inputs of each forward pass."""
    calls: list[tuple[Tensor, Tensor]] = []
    hook = flow._network.register_forward_pre_hook(lambda _, inputs: calls.append(inputs))
    yield calls
    hook.remove()


def test_flow_has_the_size_of_the_image(flow):
    vectors = flow(texture(), shifted(texture(), 3, 1))
    assert vectors.shape == (128, 128, 2)
    assert vectors.dtype == np.float32
    assert np.isfinite(vectors).all() and np.abs(vectors).max() > 0.1
    assert flow.iterations == 2 and flow.batch == 1
    assert RAFTFlow(random_raft(), device="cpu").iterations == ITERATIONS == 12


def test_flow_equals_that_of_torchvision(flow):
    """Channel order, value range and the last iteration are those of torchvision's documentation."""
    from torchvision.models.optical_flow import Raft_Small_Weights

    pair = texture(), texture(seed=1)
    tensors = (torch.from_numpy(image).permute(2, 0, 1)[None] for image in pair)
    first, second = Raft_Small_Weights.DEFAULT.transforms()(*tensors)
    with torch.inference_mode():
        expected = random_raft().eval()(first, second, num_flow_updates=2)[-1]
    assert np.allclose(flow(*pair), expected[0].permute(1, 2, 0), atol=1e-4)


@pytest.mark.parametrize("size", [(1, 1), (5, 300), (129, 131), (127, 128), (136, 144)])
def test_images_are_padded_with_their_border(flow, network_inputs, size):
    first, second = texture(*size), texture(*size, seed=1)
    vectors = flow(first, second)
    assert vectors.shape == (*size, 2)
    top, bottom, left, right = padding(*size)
    padded = [np.pad(image, ((top, bottom), (left, right), (0, 0)), mode="edge") for image in (first, second)]
    height, width = padded[0].shape[:2]
    assert height % 8 == width % 8 == 0 and min(height, width) >= 128
    assert (height < size[0] + 8 or height == 128) and abs(top - bottom) <= 1 and abs(left - right) <= 1
    assert np.array_equal(network_inputs[0][1][0], torch.from_numpy(padded[1]).permute(2, 0, 1) / 127.5 - 1)
    assert np.array_equal(vectors, flow(*padded)[top : top + size[0], left : left + size[1]])


def test_multiples_of_eight_are_not_padded(flow, network_inputs):
    flow(texture(128, 160), texture(128, 160, seed=1))
    assert network_inputs[0][0].shape == (1, 3, 128, 160)
    assert -1 <= network_inputs[0][0].min() < 0 < network_inputs[0][0].max() <= 1


def test_batch_equals_single_pairs(flow, network_inputs):
    pairs = [(texture(90, 130, seed=i), shifted(texture(90, 130, seed=i), i, 1)) for i in range(4)]
    pairs.insert(2, (texture(90, 130), texture(90, 130)))
    expected = [flow(*pair) for pair in pairs]
    network_inputs.clear()
    flows = RAFTFlow(flow._network, iterations=2, device="cpu", batch=3).many(pairs)
    assert [len(call[0]) for call in network_inputs] == [3, 1]
    for single, batched in zip(expected, flows, strict=True):
        assert np.allclose(single, batched, atol=1e-3)
    assert not flows[2].any() and flows[1].any()


def test_equal_images_have_zero_flow(flow, network_inputs):
    vectors = flow(texture(), texture())
    assert not vectors.any() and not network_inputs
    assert (flow_to_picture(vectors) == 255).all()


def test_sequence_in_batches_equals_single_pairs(flow):
    frames = [shifted(texture(40, 60), 2 * i, i) for i in range(5)]
    frames[3] = frames[2]
    for direction in ("forward", "backward"):
        expected = list(sequence_flow(frames, flow, direction))
        batched = list(sequence_flow(frames, RAFTFlow(flow._network, iterations=2, device="cpu", batch=3), direction))
        assert len(batched) == 5
        assert all(np.allclose(a, b, atol=1e-3) for a, b in zip(expected, batched, strict=True))
    assert np.array_equal(next(iter(sequence_flow(frames, flow, "backward"))), -flow(frames[0], frames[1]))
    assert not list(sequence_flow(frames, flow))[2].any()


def test_batch_size_is_limited_by_correlation_memory(flow):
    method = RAFTFlow(flow._network, device="cpu", batch=8)
    assert method.at_once(128, 128) == 8
    assert method.at_once(480, 854) == 2 * 2**30 // volume_bytes(480, 856) == 6
    # 4K would take 2 x 67 GB.
    assert volume_bytes(2160, 3840) > 100e9
    assert method.at_once(2160, 3840) == 1


def test_memory_warning_is_logged_once_per_size(flow, caplog):
    method = RAFTFlow(flow._network, device="cpu")
    method.at_once(480, 854)
    assert not caplog.records
    for _ in range(2):
        method.at_once(1080, 1920)
    (message,) = caplog.messages
    assert message.startswith(f"RAFT takes about {volume_bytes(1080, 1920) / 1e9:.1f} GB") and "--flow-size" in message


def test_correlation_pyramid_is_freed(flow):
    flow(texture(), texture(seed=1))
    assert not flow._network.corr_block.corr_pyramid


def test_out_of_memory_is_one_error(flow, monkeypatch):
    def allocate(*_, **__):
        raise RuntimeError("[enforce fail at alloc_cpu.cpp] DefaultCPUAllocator: can't allocate memory: you tried ...")

    monkeypatch.setattr(flow._network, "forward", allocate)
    with pytest.raises(GsanetError, match=r"not enough memory on cpu for RAFT on 1 pairs of 130x90: .*--flow-size"):
        flow(texture(90, 130), texture(90, 130, seed=1))
    monkeypatch.setattr(flow._network, "forward", lambda *_, **__: torch.zeros(2) + torch.zeros(3))
    with pytest.raises(RuntimeError, match="must match"):
        flow(texture(), texture(seed=1))


@pytest.mark.parametrize("precision, tolerance", [("bfloat16", 0.2), ("float16", 0.03)])
def test_mixed_precision_is_close(flow, precision, tolerance):
    mixed = RAFTFlow(random_raft(), iterations=2, device="cpu", precision=precision)
    pair = texture(), texture(seed=1)
    vectors, exact = mixed(*pair), flow(*pair)
    assert vectors.dtype == np.float32
    assert 0 < np.abs(vectors - exact).max() < tolerance * np.abs(exact).max()


def test_flow_is_equal_in_several_threads(flow):
    pairs = [(texture(seed=i), shifted(texture(seed=i), i + 1, 1)) for i in range(4)]
    expected = [flow(*pair) for pair in pairs]
    with ThreadPoolExecutor(3) as pool:
        flows = list(pool.map(lambda pair: flow(*pair), pairs))
    assert all(np.allclose(a, b, atol=1e-4) for a, b in zip(expected, flows, strict=True))


def test_large_network():
    large = RAFTFlow(random_raft("large"), iterations=1, device="cpu")
    assert large(texture(), texture(seed=1)).shape == (128, 128, 2)


def test_invalid_settings_are_errors(flow):
    with pytest.raises(GsanetError, match="device 'abacus' cannot be used"):
        RAFTFlow(flow._network, device="abacus")
    with pytest.raises(GsanetError, match="unknown precision 'int8' for flow: choose one of auto"):
        RAFTFlow(flow._network, device="cpu", precision="int8")
    with pytest.raises(GsanetError, match="at least one iteration, got 0"):
        RAFTFlow(flow._network, device="cpu", iterations=0)
    with pytest.raises(ValueError, match="one size"):
        flow(texture(), texture(64, 64))
    with pytest.raises(
        GsanetError, match="flow by dis-fast takes no iterations: that is for raft-small and raft-large"
    ):
        flow_method("dis-fast", iterations=3)
    assert flow_method("dis", device="cpu", precision="float32", weights=None).batch == 1


def test_dis_needs_no_torch():
    """DIS must not import torch, because that import is slow."""
    code = "import sys, gsanet.data.flow_folder as f; f.flow_method('dis'); print('torch' in sys.modules)"
    process = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert process.stdout == "False\n"


def trained_weights(name):
    """File of trained weights for this network size, from the environment."""
    files = os.environ.get("GSANET_RAFT_WEIGHTS", "")
    if not files:
        pytest.skip(f"{name}: no trained weights (set GSANET_RAFT_WEIGHTS to torchvision's files, comma-separated)")
    for file in files.split(","):
        try:
            load_raft(name.removeprefix("raft-"), weights=file)
        except GsanetError as error:
            if not Path(file).is_file():
                raise error
            continue
        return Path(file)
    pytest.skip(f"{name}: GSANET_RAFT_WEIGHTS names weights of the other size only")


@pytest.mark.parametrize("name", ["raft-small", "raft-large"])
@pytest.mark.parametrize("right, down", [(6, 0), (-6, 0), (0, 5), (3, -4)])
def test_trained_weights_find_a_shift(name, right, down):
    """End-point error of a shifted image. ``test_dis.py`` tests the same for DIS."""
    vectors = flow_method(name, weights=trained_weights(name), device="cpu")(
        texture(160, 192), shifted(texture(160, 192), right, down)
    )
    inner = vectors[24:-24, 24:-24]
    assert np.allclose(np.median(inner.reshape(-1, 2), axis=0), (right, down), atol=0.3)
    assert np.median(np.linalg.norm(inner - (right, down), axis=-1)) < 0.5


def test_gpu_default_is_eight_pairs_in_half_precision(monkeypatch):
    """This tests only the default settings, so it needs no GPU."""
    network = random_raft()
    monkeypatch.setattr("gsanet.flow.raft.choose_device", lambda name: torch.device("cuda"))
    monkeypatch.setattr(network, "to", lambda device: network)
    flow = RAFTFlow(network)
    assert (flow.batch, flow.precision) == (8, "float16")
    assert RAFTFlow(network, precision="float32", batch=2).precision == "float32"


@pytest.mark.skipif(not torch.cuda.is_available(), reason="needs a CUDA GPU")
def test_gpu_agrees_with_the_cpu(flow):
    pairs = [(texture(120, 200, seed=i), shifted(texture(120, 200, seed=i), 2, 1)) for i in range(3)]
    expected = [flow(*pair) for pair in pairs]
    for precision, tolerance in (("float32", 0.02), ("float16", 0.1)):
        flows = RAFTFlow(random_raft(), iterations=2, device="cuda", precision=precision).many(pairs)
        assert all(np.abs(a - b).max() < tolerance * np.abs(b).max() for a, b in zip(flows, expected, strict=True))
