"""Weights from files, from the package and from the Hugging Face Hub, and the sample clip."""

from __future__ import annotations

import huggingface_hub
import numpy as np
import pytest

from gsanet import Segmenter, open_clip, sample_clip
from gsanet.utils.errors import GsanetError
from gsanet.weights import packaged

pytestmark = pytest.mark.fake_networks


def test_weights_from_a_file(tiny_weights, tiny_model, tiny_frames):
    loaded = Segmenter.from_pretrained(tiny_weights, quality="fast", precision="float32", flow="none")
    assert loaded.name == str(tiny_weights) and loaded.options.flow == "none"
    expected = Segmenter(tiny_model, quality="fast", precision="float32", flow="none")
    np.testing.assert_array_equal(loaded.segment(tiny_frames[:3]), expected.segment(tiny_frames[:3]))


def test_weights_from_the_package(tiny_weights, tmp_path, monkeypatch):
    (tmp_path / "weights").mkdir()
    (tmp_path / "weights" / "small.safetensors").write_bytes(tiny_weights.read_bytes())
    monkeypatch.setattr(packaged, "_FOLDERS", {"small": tmp_path / "weights"})
    assert packaged.packaged_weights() == ["small"]
    assert Segmenter.from_pretrained("small").name == "small"
    with pytest.raises(GsanetError, match=r"no weights 'large': neither a file nor one of the package's own \(small\)"):
        Segmenter.from_pretrained("large")


def test_weights_from_the_hub(tiny_weights, monkeypatch):
    requests = []

    def download(repository, file):
        requests.append((repository, file))
        return str(tiny_weights)

    monkeypatch.setattr(huggingface_hub, "hf_hub_download", download)
    assert Segmenter.from_pretrained("someone/model").name == "someone/model"
    assert requests == [("someone/model", "model.safetensors")]

    def unreachable(repository, file):
        raise huggingface_hub.errors.LocalEntryNotFoundError("no connection")

    monkeypatch.setattr(huggingface_hub, "hf_hub_download", unreachable)
    with pytest.raises(GsanetError, match=r"no weights 'someone/model'.*no connection"):
        Segmenter.from_pretrained("someone/model")


def test_lost_connection_to_the_hub(monkeypatch):
    def download(repository, file):
        raise ConnectionResetError("the peer closed the connection")

    monkeypatch.setattr(huggingface_hub, "hf_hub_download", download)
    with pytest.raises(
        GsanetError, match=r"cannot download 'someone/model' from the hub \(the peer closed .*try again"
    ):
        Segmenter.from_pretrained("someone/model")


@pytest.mark.parametrize("name", ["gone.safetensors", "some/folder/gone.safetensors", "a/b/c", "../x"])
def test_missing_file_is_not_requested_from_the_hub(name, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(huggingface_hub, "hf_hub_download", lambda *_: pytest.fail("asked the hub"))
    with pytest.raises(GsanetError, match="no weights"):
        Segmenter.from_pretrained(name)


def test_run_folder_is_not_requested_from_the_hub(tmp_path, monkeypatch):
    monkeypatch.setattr(huggingface_hub, "hf_hub_download", lambda *_: pytest.fail("asked the hub"))
    (tmp_path / "runs" / "mine").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    with pytest.raises(GsanetError, match=r"runs/mine is a folder: .* runs/mine/best\.safetensors"):
        Segmenter.from_pretrained("runs/mine")


def test_sample_clip():
    path = sample_clip()
    assert path.stat().st_size < 500_000
    clip = open_clip(path)
    assert (clip.width, clip.height, clip.length, clip.fps, clip.name) == (640, 360, 125, 25, "bunny")
    attribution = path.with_name("ATTRIBUTION.md").read_text()
    for text in ("Blender Foundation", "peach.blender.org", "Creative Commons Attribution 3.0", "bunny.mp4"):
        assert text in attribution
