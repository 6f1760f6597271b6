"""Models as folders with a model.json."""

import json
import shutil
from dataclasses import astuple, replace

import numpy as np
import pytest

from gsanet import GsanetError, Segmenter, segment_to_folder
from gsanet.model_files.fine_tuning import file_chooses_object
from gsanet.model_files.models import Model, find_model, packaged_model, packaged_models
from gsanet.model_files.packaged import find_weights, license_of
from gsanet.results.store.summary import read_summary

FREE = packaged_model("free")


@pytest.fixture
def folder(tmp_path):
    """A copy of the model `free`, as a run of train_networks leaves it."""
    folder = tmp_path / "mine"
    shutil.copytree(FREE.folder, folder, ignore=shutil.ignore_patterns("dinov2.onnx", "*.backbones.*"))
    return folder


def change(folder, **values):
    file = folder / "model.json"
    file.write_text(json.dumps(json.loads(file.read_text()) | values))


@pytest.mark.parametrize("name", ["lite", "base", "free"])
def test_each_packaged_model_has_its_files(name):
    model = packaged_models()[name]
    files = (*astuple(model.tracker), *astuple(model.propagation), model.matting, *model.graphs)
    assert all(file.is_file() for file in files)
    assert model.commercial_use == (model.license == "MIT") == (name == "free")
    assert not file_chooses_object(model.gsanet) and not model.chooses_object


def test_an_unknown_name_lists_the_models():
    with pytest.raises(GsanetError, match=r"no weights 'large': .* own \(base, free, lite\)"), find_weights("large"):
        pass


def test_a_folder_names_its_files_and_its_license(folder):
    change(folder, license="mine", chooses_object=True)
    model = find_model(folder)
    assert model.tracker.decoder == folder.resolve() / FREE.tracker.decoder.name and license_of(str(folder)) == "mine"
    assert file_chooses_object(model.gsanet)
    assert Model.read(folder.parent) is None


def test_weights_open_beside_the_model_file_of_another_program(folder):
    (folder / "model.json").write_text('{"modelTopology": {}}')
    assert not file_chooses_object(folder / FREE.gsanet.name)


def as_in_format_1(folder):
    values = json.loads((folder / "model.json").read_text()) | {"tracker": FREE.tracker.decoder.name}
    new_keys = ("format", "graphs", "propagation")
    (folder / "model.json").write_text(json.dumps({key: own for key, own in values.items() if key not in new_keys}))


def test_a_folder_of_format_1_has_the_networks_beside_its_tracker(folder):
    expected = replace(find_model(folder), graphs=())
    as_in_format_1(folder)
    assert find_model(folder) == expected
    expected.propagation.decoder.unlink()
    assert find_model(folder) == replace(expected, propagation=FREE.propagation)


def test_a_written_model_reads_the_same_after_a_move(folder):
    replace(find_model(folder), matting=None, gsanet=FREE.gsanet).write()
    model = find_model(folder.rename(folder.with_name("moved")))
    assert (model.matting, model.gsanet, model.tracker.encoder) == (None, FREE.gsanet, FREE.tracker.encoder)
    assert model.tracker.detector.is_file() and model.propagation.encoder.is_file()


def test_the_files_of_a_model_may_have_any_names(folder):
    files = {
        part: file.rename(folder / part).name
        for part, file in vars(find_model(folder).tracker).items()
        if part != "encoder"
    }
    change(folder, tracker=files)
    networks = Segmenter.from_pretrained(folder, device="cpu").networks
    chosen = networks.chosen.model
    assert networks.options.refine == str(folder.resolve())  # a correction finds them by this option
    assert (chosen.tracker.detector.name, chosen.tracker.choice.name) == ("detector", "choice")


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"tracker_size": "large"}, "tracker_size"),
        ({"gsanet": "gone.safetensors"}, "gone"),
        ({"tracker": {"decoder": "lost.onnx"}}, "lost.onnx"),
        ({"format": 3, "tracker": []}, "newer gsanet"),
    ],
)
def test_a_damaged_model_names_the_cause(folder, values, message):
    change(folder, **values)
    with pytest.raises(GsanetError, match=message):
        _ = Segmenter.from_pretrained(folder).networks.tracker


@pytest.mark.process
def test_a_folder_runs_its_own_networks(folder, tmp_path, tiny_frames):
    own, packaged = (Segmenter.from_pretrained(name, device="cpu", refine_size=112) for name in (folder, "free"))
    assert own.options.refine == str(find_model(folder).tracker.decoder) and own.networks.free_weights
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
