"""Damaged, invalid and oversized files give a one-line error that names the file."""

import json

import numpy as np
import pytest
from safetensors import safe_open
from safetensors.numpy import save_file

from gsanet.evaluation.result import Result, SequenceResult
from gsanet.model_files.header import read_header
from gsanet.prepare.coco import _decode
from gsanet.runtime.onnx.metadata import OnnxMetadata
from gsanet.runtime.onnx.weights import read_arrays
from gsanet.segment.options import Options
from gsanet.training.config import load_config
from gsanet.training.run_folder import list_runs
from gsanet.utils.errors import GsanetError


def saved_result(path, **changes):
    sequence = SequenceResult("a", ["0"], {"J": [0.5]}, {"J": 0.5})
    Result("a", "davis16", "J", [], [sequence], {"J": 0.5}).save(path)
    path.write_text(json.dumps({**json.loads(path.read_text()), **changes}))
    return path


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"classes": None}, "classes should be a valid dictionary"),
        ({"overall": [1]}, "overall should be a valid dictionary"),
        ({"overall": {"J": "x"}}, r"overall\.J should be a valid number"),
        ({"name": 5}, "name should be a valid string"),
        ({"headline": "zz"}, "no value of its headline"),
        ({"sequences": []}, "has no sequences"),
        ({"sequences": [None]}, r"sequences\[0\] should be"),
    ],
)
def test_invalid_results(tmp_path, changes, message):
    assert Result.load(saved_result(tmp_path / "good.json")).overall == {"J": 0.5}
    with pytest.raises(GsanetError, match=message) as caught:
        Result.load(saved_result(tmp_path / "bad.json", **changes))
    assert str(caught.value).startswith(str(tmp_path / "bad.json")) and "\n" not in str(caught.value)


@pytest.mark.parametrize("text", ["null", "[1]", "7", '{"format": "gsanet-onnx-2"}', "{", "[" * 9999])
def test_invalid_onnx_metadata(text):
    with pytest.raises(ValueError, match="metadata"):
        OnnxMetadata.from_json(text)


def test_runs_of_other_programs_are_not_listed(tmp_path):
    good = {"stage": "train", "steps": 9, "step": 5, "best": 0.5, "best_step": 5, "seconds": 3.0, "time": "now"}
    for name, content in {"good": good, "list": [1], "other": {"id": 5}, "text": {**good, "best": "x"}}.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "run.json").write_text(json.dumps(content))
    assert [run["path"].name for run in list_runs(tmp_path)] == ["good"]


def changed_weights(source, path, fill=None, **config):
    with safe_open(source, "np") as file:
        metadata = file.metadata()
        tensors = {name: file.get_tensor(name) for name in file.keys()}  # noqa: SIM118 - not a dict
    if fill is not None:
        tensors = {name: np.full_like(tensor, fill) for name, tensor in tensors.items()}
    metadata["config"] = json.dumps({**json.loads(metadata["config"]), **config})
    save_file(tensors, path, metadata=metadata)
    return path


def test_weights_with_nan_or_an_invalid_header(tmp_path, tiny_weights):
    nan = changed_weights(tiny_weights, tmp_path / "nan.safetensors", fill=np.nan)
    with pytest.raises(GsanetError, match=r"nan\.safetensors holds NaN"):
        read_arrays(nan)
    with pytest.raises(GsanetError, match="less than or equal to 2048, got 10000000"):
        read_header(changed_weights(tiny_weights, tmp_path / "a.safetensors", channels=10**7))
    with pytest.raises(GsanetError, match="a width of 2000"):
        read_header(changed_weights(tiny_weights, tmp_path / "b.safetensors", channels=2000))


@pytest.mark.parametrize("changes", [{"size": 4096}, {"scales": [16.0]}, {"size": 1024, "scales": [1.0, 4.0]}])
def test_oversized_options(changes):
    with pytest.raises(GsanetError, match=r"2048|less than or equal to 4"):
        Options().change(changes)


@pytest.mark.parametrize("change", ["model.channels=100000000", "train.sizes=[[1000000,1000000]]"])
def test_oversized_recipes(change):
    with pytest.raises(GsanetError, match="should be less than or equal to 2048"):
        load_config(None, [change])


@pytest.mark.parametrize(
    "segmentation",
    [
        5,
        "abc",
        [5],
        [["x", 1, 2, 3, 4, 5]],
        [[1e30, 1, 2, 3, 4, 5]],
        [[float("nan"), 1, 2, 3, 4, 5]],
        {"size": [4, 6], "counts": [-5, 29]},
        {"size": [4, 6], "counts": [10**9]},
        {"size": [4000000, 6000000], "counts": "0"},
        {"size": [4, 6], "counts": "~~~~"},
        {"size": [4, 6]},
    ],
)
def test_damaged_coco_segmentations(segmentation):
    with pytest.raises(ValueError, match=r"segmentation|run-length"):
        _decode(segmentation, 4, 6)


def test_compressed_run_lengths_are_checked_and_decoded():
    from pycocotools import mask as coco

    rng = np.random.default_rng(0)
    for _ in range(100):
        mask = rng.random(rng.integers(1, 60, 2)) > rng.random()
        code = coco.encode(np.asfortranarray(mask, np.uint8))
        decoded = _decode({"size": list(mask.shape), "counts": code["counts"].decode()}, *mask.shape)
        assert np.array_equal(decoded, mask)


def test_missing_files_are_reported_first(gsanet, tmp_path):
    code, _, error = gsanet("evaluate", tmp_path, tmp_path, "--compare", "nope.json")
    assert (code, error) == (1, "gsanet: --compare: there is no file or folder nope.json\n")
    code, _, error = gsanet("evaluate", tmp_path, tmp_path, "--rgb", "nope")
    assert (code, error) == (1, "gsanet: --rgb: there is no folder nope\n")
