"""Reference frames."""

from contextlib import closing
from types import SimpleNamespace

import numpy as np
import pytest

from gsanet.runtime.interface import NetworkInput
from gsanet.segment.motion.flow_source import compute_flow, open_flow_source
from gsanet.segment.motion.frames import FrameInfo, FrameState
from gsanet.segment.networks.references import PastReferences, clip_references, reference_indices
from gsanet.segment.options import Options
from gsanet.segment.segmenter import Segmenter
from gsanet.video import ArrayClip


def test_references_are_evenly_spread():
    assert reference_indices(100, 4) == [0, 25, 50, 75]
    assert reference_indices(11, 4) == [0, 2, 4, 6]
    assert reference_indices(4, 4) == [0, 1, 2, 3]
    assert reference_indices(3, 4) == [0, 1, 2]
    assert reference_indices(1, 4) == [0]


def frame_at(index):
    image = np.full((1, 1, 3), index, np.uint8)
    inputs = SimpleNamespace(full_frame=lambda view: NetworkInput(image, image))
    return FrameState(FrameInfo(index, 0, "", (1, 1)), image, inputs=inputs)


def runtime_with(encode, count):
    return SimpleNamespace(encode_references=encode, config=SimpleNamespace(references=count))


def test_online_references_are_spread_over_the_past():
    encoded = []

    def encode(inputs):
        encoded.extend(int(item.rgb[0, 0, 0]) for item in inputs)
        return [encoded[-1]]

    past = PastReferences(runtime_with(encode, 4), ["view"])
    for index in range(200):
        indices = past.add(frame_at(index))["view"]
        assert indices[0] == 0 and indices[-1] <= index
        assert len(indices) <= 4
        steps = set(np.diff(indices))
        assert len(steps) <= 1
        if index >= 4:
            assert len(indices) >= 2 and index - indices[-1] <= 2 * max(steps)
    assert len(encoded) == len(set(encoded)) < 20


@pytest.fixture
def counted(tiny_model, monkeypatch):
    """Number of references in each call of ``encode_references``."""
    calls = []
    encode = tiny_model.encode_references

    def counting(rgb, flow):
        calls.append(rgb.shape[1])
        return encode(rgb, flow)

    monkeypatch.setattr(tiny_model, "encode_references", counting)
    return calls


@pytest.mark.fake_networks
def test_references_are_encoded_once_per_video(tiny_model, tiny_frames, counted):
    segmenter = Segmenter(tiny_model, Options(), precision="float32")
    counted.clear()  # from the run that fuses the layers
    segmenter.segment(tiny_frames)
    assert counted == [1, 1, 1], "a CPU encodes them one at a time"
    counted.clear()
    segmenter.segment(tiny_frames, flip=True)
    assert counted == [1] * 6
    counted.clear()
    segmenter.segment(tiny_frames[:2])
    assert counted == [1, 1]


@pytest.mark.fake_networks
@pytest.mark.parametrize(("refine", "passes"), [(None, 1), ("lite", 0)])
def test_references_are_read_in_one_pass_unless_a_tracker_follows(tiny_runtime, tiny_frames, refine, passes):
    class CountingClip(ArrayClip):
        fetched = 0

        def frames_at(self, indices):
            requested = list(indices)
            self.fetched += len(requested) < len(frames)  # a request for all frames reads the clip itself
            return super().frames_at(requested)

    frames = np.concatenate([tiny_frames, tiny_frames[::-1]])
    clip = CountingClip(frames)
    with closing(Segmenter(tiny_runtime, Options(refine=refine)).stream(clip)) as results:
        next(results)
    assert clip.fetched == passes


def test_reference_has_the_same_inputs_as_its_frame(tiny_runtime, tiny_frames):
    """Both have the same image and the same flow."""
    encoded = []
    network = tiny_runtime

    def record(inputs):
        encoded.extend(inputs)

    for count in (3, 5):
        encoded.clear()
        clip = ArrayClip(tiny_frames[:5])
        options = Options(flow_directions="both")
        views = options.views(64, 96, network.config)
        flow_source = open_flow_source(options, clip)
        clip_references(runtime_with(record, count), views, clip, flow_source)
        frames = list(compute_flow(clip, views, flow_source))
        expected = [frames[i].inputs.full_frame(view) for view in views for i in reference_indices(5, count)]
        assert len(encoded) == len(expected) == 2 * count
        for first, second in zip(encoded, expected, strict=True):
            np.testing.assert_array_equal(first.rgb, second.rgb)
            np.testing.assert_array_equal(first.flow, second.flow)


@pytest.mark.fake_networks
def test_single_image_is_its_own_reference(tiny_runtime, tiny_frames):
    network = tiny_runtime
    inputs = [NetworkInput(frame, 255 - frame) for frame in tiny_frames[:2]]
    for network_input, prediction in zip(inputs, network(inputs, []), strict=True):
        np.testing.assert_array_equal(
            prediction.probability, network([network_input], network.encode_references([network_input]))[0].probability
        )
    single = Segmenter(tiny_runtime, Options())
    (offline,) = single.stream(tiny_frames[:1])
    (online,) = single.stream(tiny_frames[:1], online=True)
    np.testing.assert_allclose(offline.probability, online.probability, atol=1e-6)  # threads change the rounding
