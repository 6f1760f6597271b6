"""Models as folders with a model.json."""

import json
import shutil

import numpy as np
import pytest

from gsanet import GsanetError, Segmenter, segment_to_folder
from gsanet.results.store.summary import read_summary
from gsanet.runtime.onnx.metadata import part_file, subject_weights_file
from gsanet.weights.fine_tuning import file_chooses_object
from gsanet.weights.models import Model, find_model, packaged_model, packaged_models
from gsanet.weights.packaged import find_weights, license_of

FREE = packaged_model("free")


@pytest.fixture
def folder(tmp_path):
    """A copy of the model `free`, as a run of train_networks leaves it."""
    folder = tmp_path / "mine"
    shutil.copytree(FREE.tracker.parent, folder, ignore=shutil.ignore_patterns("dinov2.onnx", "*.backbones.*"))
    return folder


def change(folder, **values):
    file = folder / "model.json"
    file.write_text(json.dumps(json.loads(file.read_text()) | values))


@pytest.mark.parametrize("name", ["lite", "base", "free"])
def test_each_packaged_model_has_its_files(name):
    model = packaged_models()[name]
    parts = (part_file(model.tracker, "things"), part_file(model.tracker, "propagation"))
    assert all(file.is_file() for file in (model.tracker, model.matting, subject_weights_file(model.tracker), *parts))
    assert model.commercial_use == (model.license == "MIT") == (name == "free")
    assert not file_chooses_object(model.gsanet) and not model.chooses_object


def test_an_unknown_name_lists_the_models():
    with pytest.raises(GsanetError, match=r"no weights 'large': .* own \(base, free, lite\)"), find_weights("large"):
        pass


def test_a_folder_names_its_files_and_its_license(folder):
    change(folder, license="mine", chooses_object=True)
    model = find_model(folder)
    assert model.tracker == folder.resolve() / FREE.tracker.name and license_of(str(folder)) == "mine"
    assert file_chooses_object(model.gsanet)
    assert Model.read(folder.parent) is None


def test_weights_open_beside_the_model_file_of_another_program(folder):
    (folder / "model.json").write_text('{"modelTopology": {}}')
    assert not file_chooses_object(folder / FREE.gsanet.name)


@pytest.mark.parametrize(
    ("values", "message"), [({"tracker_size": "large"}, "tracker_size"), ({"gsanet": "gone.safetensors"}, "gone")]
)
def test_a_damaged_model_names_the_cause(folder, values, message):
    change(folder, **values)
    with pytest.raises(GsanetError, match=message):
        Segmenter.from_pretrained(folder)


@pytest.mark.process
def test_a_folder_runs_its_own_networks(folder, tmp_path, tiny_frames):
    own, packaged = (Segmenter.from_pretrained(name, device="cpu", refine_size=112) for name in (folder, "free"))
    assert own.options.refine == str(find_model(folder).tracker) and own.networks.free_weights
    assert own.options.matting == str(find_model(folder).matting) and own.options.given.keys() == {
        "quality",
        "refine_size",
    }
    assert own.with_options(matting="none").options.matting == "none"
    first, second = (next(segmenter.stream(tiny_frames[0])) for segmenter in (own, packaged))
    np.testing.assert_allclose(first.matte, second.matte, atol=0.05)
    first.save(tmp_path / "photo.jpg")
    summary = read_summary(segment_to_folder(tmp_path / "photo.jpg", tmp_path / "out", segmenter=own, save="cutout"))
    assert summary.refine_hash and summary.matting_file == own.options.matting
