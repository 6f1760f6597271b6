"""Where the tracker runs, as users see it."""

import json
import threading

import numpy as np
import pytest

from gsanet.results.clip_folder import segment_to_folder
from gsanet.segment.engine.subject_follower import SubjectFollower
from gsanet.segment.networks.load import Networks
from gsanet.segment.networks.saliency import SaliencyPredictor
from gsanet.segment.options import Options
from gsanet.segment.propagation.propagator import Propagator
from gsanet.segment.segmenter import Segmenter


@pytest.mark.process
@pytest.mark.parametrize("device", ["cpu", "directml"])
def test_summary_has_the_device_of_both_networks(tiny_runtime, short_clip, tmp_path, monkeypatch, device):
    monkeypatch.setattr(tiny_runtime, "device", device)
    folder = segment_to_folder(short_clip, tmp_path, segmenter=Segmenter(tiny_runtime), save=["masks"])
    summary = json.loads((folder / "summary.json").read_text())
    assert (summary["device"], summary["refine_device"]) == (device, "cpu")


@pytest.mark.process
def test_a_shown_object_needs_the_tracker():
    assert Networks(Options()).tracker_device is None
    assert Networks(Options(masks={0: np.ones((9, 9), bool)})).tracker_device == "cpu"


@pytest.mark.process
def test_on_a_gpu_key_frames_and_propagation_run_at_the_same_time(tiny_runtime, tiny_frames, monkeypatch):
    monkeypatch.setattr(tiny_runtime, "chooses_object", False)  # its random map alone has no object to propagate
    expected = Segmenter(tiny_runtime).segment(tiny_frames)
    threads = {}

    def record(owner, name):
        method = getattr(owner, name)

        def recorded(*arguments, **options):
            threads.setdefault(owner, set()).add(threading.current_thread().name)
            return method(*arguments, **options)

        monkeypatch.setattr(owner, name, recorded)

    record(SaliencyPredictor, "_predict")
    record(SubjectFollower, "step")
    record(Propagator, "step")
    monkeypatch.setattr(tiny_runtime, "device", "directml")
    monkeypatch.setattr(type(tiny_runtime), "workers", 1)
    np.testing.assert_array_equal(Segmenter(tiny_runtime).segment(tiny_frames), expected)
    assert threads[Propagator].isdisjoint(threads[SaliencyPredictor] | threads[SubjectFollower])
