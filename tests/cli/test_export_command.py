"""``gsanet export`` on the command line."""

import re

import pytest


def test_missing_weights_are_one_line(gsanet, tmp_path):
    code, out, err = gsanet("export", tmp_path / "gone.safetensors", "-o", tmp_path / "out")
    assert (code, out) == (1, "")
    assert re.fullmatch(r"gsanet: no weights .*gone.*\n", err), err
    assert not (tmp_path / "out").exists()


def test_output_is_a_folder_or_a_file(gsanet, tiny_weights, tmp_path, monkeypatch):
    def export(weights, file, info):
        file.parent.mkdir()
        file.write_bytes(bytes(10**5))
        return file

    monkeypatch.setattr("gsanet.runtime.onnx.export.export_weights", export)
    for args, path in (
        (("lite", "-o", tmp_path / "models" / "mine.onnx"), tmp_path / "models" / "mine.onnx"),
        ((tiny_weights, "-o", tmp_path / "folder"), tmp_path / "folder" / "tiny.onnx"),
    ):
        assert gsanet("export", *args) == (0, f"{path}: 0.1 MB\n", "")


@pytest.mark.process
@pytest.mark.fake_networks
def test_packaged_model_is_exported_and_segments(gsanet, short_clip, tmp_path):
    code, out, err = gsanet("export", "-o", tmp_path / "exported")
    assert code == 0, err
    path = tmp_path / "exported" / "lite.onnx"
    assert re.fullmatch(rf"{re.escape(str(path))}: [\d.]+ MB\n", out) and path.is_file()
    command = ("segment", short_clip, "-o", tmp_path / "out", "--save", "masks", "--size", 96, "--model", path)
    code, _, err = gsanet(*command)
    assert code == 0, err
    assert '"runtime": "onnx"' in (tmp_path / "out" / "short" / "summary.json").read_text()
    code, _, err = gsanet(*command, "--overwrite", "--runtime", "torch")
    assert code == 1 and re.fullmatch(r"gsanet: .*lite\.onnx is an exported model, .*\n", err)
