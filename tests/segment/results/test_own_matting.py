"""``render`` of results that were made with a matting network of the user."""

import json
import shutil
from pathlib import Path

import pytest

from gsanet import render, segment_to_folder
from gsanet.model_files.models import packaged_model
from gsanet.results.render.renderer import Renderer


@pytest.mark.fake_networks
@pytest.mark.parametrize("state", ["unchanged", "of an earlier release", "changed", "deleted"])
def test_render_uses_the_unchanged_file_or_no_network(segmenter, clip, tmp_path, monkeypatch, caplog, state):
    (tmp_path / "models").mkdir()
    monkeypatch.chdir(tmp_path / "models")
    file = Path(shutil.copy(packaged_model("lite").matting, "mine.onnx")).absolute()
    folder = segment_to_folder(clip, tmp_path / "out", segmenter=segmenter, save="masks,cutout", matting="mine.onnx")
    monkeypatch.chdir(tmp_path / "out")
    if state == "of an earlier release":
        summary = json.loads((folder / "summary.json").read_text())
        del summary["matting_file"]
        (folder / "summary.json").write_text(json.dumps(summary))
        file = file.rename(tmp_path / "mine.onnx")
    elif state == "changed":
        file.write_text("another network")
    elif state == "deleted":
        file.unlink()
    used, draw, is_lost = set(), Renderer.__call__, state in ("changed", "deleted")
    monkeypatch.setattr(Renderer, "__call__", lambda self, result: used.add(result.matting) or draw(self, result))
    for out in ("a.mov", "other", None):
        caplog.clear()
        render(folder, out, overwrite=True)
        assert used == {None if is_lost else file} and ("without a network" in caplog.text) == is_lost
