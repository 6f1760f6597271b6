"""With weights that a user has trained, GSA-Net's map says what the object is."""

from pathlib import Path

import numpy as np
import pytest
from follow_network import TROUSERS, CompletingTracker
from safetensors import safe_open
from safetensors.numpy import load_file, save_file

from fake_networks import FakeGSANet, FakeTracker
from gsanet import Segmenter
from gsanet.model_files.fine_tuning import MASK_HEAD, file_chooses_object
from gsanet.model_files.models import packaged_model
from gsanet.results.clip_folder import segment_clip
from gsanet.results.correct.folder import correct_results
from gsanet.results.resume.clip_jobs import plan_clips
from gsanet.runtime.load import load_runtime
from gsanet.runtime.onnx.export import export_weights
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.video.images.io import read_mask, write_mask, write_rgb
from gsanet.video.inputs.clip_spec import parse_clip
from tiny import moving_square


def copy_of_lite(file, change=0.0, info="{}"):
    with safe_open(packaged_model("lite").gsanet, framework="np") as lite:
        header = lite.metadata()
    tensors = load_file(packaged_model("lite").gsanet)
    tensors[MASK_HEAD] += np.float16(change)
    save_file(tensors, file, {**header, "info": info})
    return file


@pytest.mark.process
@pytest.mark.parametrize(
    ("change", "info", "chooses"),
    [
        (0, "{}", False),
        (0.01, "{}", True),
        (0.01, '{"adapted_from": "lite"}', False),
        (0.01, '{"adapted_from": "mine.safetensors", "chooses_object": true}', True),
    ],
    ids=["lite", "fine-tuned", "adapted", "fine-tuned and adapted"],
)
def test_a_file_and_its_export_behave_alike(change, info, chooses, tmp_path):
    file = copy_of_lite(tmp_path / "model.safetensors", change, info)
    exported = export_weights(file, tmp_path / "model.onnx")
    assert [load_runtime(own).chooses_object for own in (file, exported)] == [chooses] * 2


def test_the_stand_in_of_the_benchmarks_behaves_like_lite():
    assert not file_chooses_object(Path(__file__).parents[2] / "benchmarks" / "lite-fold1.safetensors")


def test_models_in_memory_behave_like_their_files(tiny_model):
    from gsanet.model_files.checkpoint import load_model

    assert Segmenter(tiny_model).runtime.chooses_object
    assert not Segmenter(load_model(packaged_model("lite").gsanet)).runtime.chooses_object


@pytest.mark.fake_networks
@pytest.mark.parametrize(
    ("chooses", "changes", "keeps_person"),
    [(False, {}, True), (True, {}, False), (True, {"online": True}, False), (True, {"object": "people"}, True)],
)
def test_a_detected_person_around_the_map_stays_out(chooses, changes, keeps_person, monkeypatch):
    """GSA-Net finds a square. It lies on a person who fills the middle rows."""
    person = np.zeros((64, 96), np.float32)
    person[12:52] = 1
    monkeypatch.setattr(FakeTracker, "detect", lambda *_: [Detection(person, Kind.PERSON, 0.95, 1)])
    monkeypatch.setattr(FakeTracker, "subject_weights", {"living": 10})
    runtime = FakeGSANet()
    runtime.chooses_object = chooses
    masks = Segmenter(runtime, backdrop="none", **changes).segment(moving_square(12, 64, 96))
    assert masks.any((1, 2)).all() and (masks.mean() > 0.4) == keeps_person


@pytest.mark.fake_networks
@pytest.mark.parametrize("chooses", [False, True])
def test_the_tracker_adds_no_wide_part_in_a_run_or_in_its_correction(chooses, monkeypatch, tmp_path):
    monkeypatch.setattr("fake_networks.FakeTracker", CompletingTracker)
    runtime, clip = FakeGSANet(), tmp_path / "clip"
    runtime.chooses_object = chooses
    clip.mkdir()
    for index, image in enumerate(moving_square(12, 128, 192)):
        image[85:120, image[60].min(1) > 150] = TROUSERS
        write_rgb(clip / f"{index:05d}.png", image)
    (job,) = plan_clips([parse_clip(str(clip))], tmp_path / "out")
    segment_clip(Segmenter(runtime, backdrop="none"), job, save=["masks"])
    files = sorted(job.folder.glob("masks/*.png"))
    assert read_mask(files[8])[95:].any() != chooses, "the square ends in row 85"

    edited = read_mask(files[0])
    edited[85:] = False
    edited[35:43] = edited[60]
    write_mask(files[0], edited)
    correct_results(job.folder)
    assert read_mask(files[8])[38].any() and not read_mask(files[8])[95:].any()
