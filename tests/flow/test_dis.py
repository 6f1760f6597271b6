"""DIS flow, the list of flow methods, and flow of a sequence."""

import pickle
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import cv2
import numpy as np
import pytest

from gsanet.flow import flow_method, flow_to_picture, sequence_flow
from gsanet.flow.dis import PRESETS, DISFlow
from gsanet.flow.methods import METHODS
from gsanet.utils.errors import GsanetError


def texture(height=96, width=128, seed=0):
    """A smooth random image that optical flow can track."""
    noise = np.random.default_rng(seed).integers(0, 256, (height // 4 + 1, width // 4 + 1, 3), np.uint8)
    return np.ascontiguousarray(cv2.resize(noise, (width, height), interpolation=cv2.INTER_CUBIC))


def shifted(image, right, down):
    return np.roll(image, (down, right), axis=(0, 1))


@pytest.mark.parametrize("preset", PRESETS)
def test_flow_of_a_shifted_image(preset):
    flow = DISFlow(preset)(texture(), shifted(texture(), 3, -2))
    assert flow.shape == (96, 128, 2)
    assert flow.dtype == np.float32
    assert np.allclose(np.median(flow[16:-16, 16:-16].reshape(-1, 2), axis=0), (3, -2), atol=0.3)


def test_equal_images_have_zero_flow():
    flow = DISFlow()(texture(), texture())
    assert not flow.any()
    assert (flow_to_picture(flow) == 255).all()


@pytest.mark.parametrize("preset", PRESETS)
@pytest.mark.parametrize("size", [(1, 1), (5, 9), (8, 640), (33, 31), (481, 12)])
def test_images_of_any_size(preset, size):
    flow = DISFlow(preset)(texture(*size), texture(*size, seed=1))
    assert flow.shape == (*size, 2)
    assert np.isfinite(flow).all()


@pytest.mark.parametrize("preset, has_specks", [("medium", True), ("sharp", False), ("fine", True)])
def test_sharp_has_no_specks_and_keeps_outlines(monkeypatch, preset, has_specks):
    noisy = np.zeros((40, 60, 2), np.float32)
    noisy[:, 30:] = 5, -3
    clean = noisy.copy()
    noisy[10:13, 10:13] = 4, 4

    class FakeDIS:
        def calc(self, *_):
            return noisy.copy()

    monkeypatch.setattr(DISFlow, "_instance", lambda *_: FakeDIS())
    flow = DISFlow(preset)(texture(40, 60), texture(40, 60, seed=1))
    assert np.array_equal(flow, noisy if has_specks else clean)


def test_flow_is_equal_in_several_threads():
    method = DISFlow()
    pairs = [(texture(seed=i), shifted(texture(seed=i), i, 1)) for i in range(12)]
    expected = [method(*pair) for pair in pairs]
    with ThreadPoolExecutor(4) as pool:
        flows = list(pool.map(lambda pair: method(*pair), pairs))
    assert all(np.array_equal(a, b) for a, b in zip(expected, flows, strict=True))


@pytest.mark.parametrize("preset", PRESETS)
def test_small_frame_does_not_change_flow_of_a_large_one(preset):
    """OpenCV's DIS object keeps the pyramid levels of the small frame."""
    method, pair = DISFlow(preset), (texture(180, 320), shifted(texture(180, 320), 9, 4))
    expected = method(*pair)
    method(texture(12, 12), texture(12, 12, seed=1))
    assert np.array_equal(method(*pair), expected)


def test_flow_method_can_be_pickled():
    method = pickle.loads(pickle.dumps(DISFlow("fast")))
    assert np.array_equal(
        method(texture(), shifted(texture(), 2, 0)), DISFlow("fast")(texture(), shifted(texture(), 2, 0))
    )


def test_opencv_threads_are_unchanged(request):
    request.addfinalizer(partial(cv2.setNumThreads, cv2.getNumThreads()))
    cv2.setNumThreads(3)
    DISFlow()(texture(), shifted(texture(), 1, 0))
    assert cv2.getNumThreads() == 3


def test_unequal_sizes_and_unknown_names_are_errors():
    with pytest.raises(ValueError, match="one size"):
        DISFlow()(texture(), texture(64, 64))
    with pytest.raises(ValueError, match="medium"):
        DISFlow("best")
    with pytest.raises(GsanetError, match="dis-fast"):
        flow_method("lucas-kanade")


@pytest.mark.parametrize("name", [name for name, method in METHODS.items() if "weights" not in method.settings])
@pytest.mark.parametrize("right, down", [(4, 0), (-4, 0), (0, 3), (2, -3)])
def test_methods_without_weights_find_a_shift(name, right, down):
    flow = flow_method(name)(texture(), shifted(texture(), right, down))
    inner = flow[16:-16, 16:-16]
    assert np.allclose(np.median(inner.reshape(-1, 2), axis=0), (right, down), atol=0.3)
    assert np.median(np.linalg.norm(inner - (right, down), axis=-1)) < 0.5


def test_last_frame_has_negated_backward_flow():
    frames = [texture(), shifted(texture(), 2, 0), shifted(texture(), 5, 1)]
    method = DISFlow()
    flows = list(sequence_flow(frames, method))
    assert len(flows) == 3
    assert np.array_equal(flows[0], method(frames[0], frames[1]))
    assert np.array_equal(flows[1], method(frames[1], frames[2]))
    assert np.array_equal(flows[2], -method(frames[2], frames[1]))
    # The negated flow of the last frame has the same direction and color as that of the frames before.
    assert np.allclose(np.median(flows[2][16:-16, 16:-16].reshape(-1, 2), axis=0), (3, 1), atol=0.3)


def test_first_frame_has_negated_forward_flow_in_a_backward_sequence():
    frames = [texture(), shifted(texture(), 2, 0), shifted(texture(), 5, 1)]
    method = DISFlow()
    flows = list(sequence_flow(frames, method, "backward"))
    assert np.array_equal(flows[0], -method(frames[0], frames[1]))
    assert np.array_equal(flows[1], method(frames[1], frames[0]))
    assert np.array_equal(flows[2], method(frames[2], frames[1]))
    assert np.allclose(np.median(flows[2][16:-16, 16:-16].reshape(-1, 2), axis=0), (-3, -1), atol=0.3)


def test_only_selected_flow_is_computed():
    class CountingDIS(DISFlow):
        calls = 0

        def __call__(self, first, second):
            self.calls += 1
            return super().__call__(first, second)

    frames = [shifted(texture(), 2 * i, 0) for i in range(5)]
    method = CountingDIS("fast")
    selected = list(sequence_flow(frames, method, only=(1, 4)))
    assert method.calls == 2
    flows = list(sequence_flow(frames, DISFlow("fast")))
    assert all(np.array_equal(flow, flows[i]) for flow, i in zip(selected, (1, 4), strict=True))


def test_sequences_of_one_and_no_frame():
    (flow,) = sequence_flow([texture()])
    assert flow.shape == (96, 128, 2)
    assert not flow.any()
    assert list(sequence_flow([])) == []


def test_sequence_reads_frames_lazily():
    count = 0

    def endless_frames():
        nonlocal count
        while True:
            count += 1
            yield shifted(texture(48, 64), count, 0)

    flows = sequence_flow(endless_frames())
    for _ in range(5):
        next(flows)
    assert count == 6


def test_change_of_size_is_an_error():
    flows = sequence_flow([texture(), texture(), texture(64, 64)])
    next(flows)
    with pytest.raises(GsanetError, match="frame 2 is 64x64 but frame 1 is 128x96"):
        next(flows)
