"""``--matting``, ``--mask-start`` and options without effect on the command line."""

import json

import numpy as np
import pytest
from PIL import Image

from gsanet.segment.options import warn_no_effect


@pytest.mark.fake_networks
def test_results_of_two_matting_networks_are_not_mixed(gsanet, short_clip, tiny_weights, tmp_path):
    def segment(*options):
        return gsanet("segment", short_clip, "-o", tmp_path, "--model", tiny_weights, "--resume", *options)

    code, _, err = segment("--save", "exr", "--matting", "missing.onnx")
    assert (code, err.count("\n")) == (1, 1) and "not missing.onnx" in err and not (tmp_path / "short").exists()
    assert segment("--save", "masks")[0] == 0
    assert segment("--save", "exr", "--matting", "none")[0] == 0
    assert len(list((tmp_path / "short" / "exr").iterdir())) == 4
    code, _, err = segment("--save", "cutout")
    assert code == 1 and "matting none there, lite now" in err

    file = tmp_path / "short" / "summary.json"  # earlier releases always used the packaged network
    values = json.loads(file.read_text())
    file.write_text(json.dumps({key: values[key] for key in values.keys() - {"format", "matting"}}))
    assert "finished already" in segment("--save", "exr")[1]
    assert "matting lite there, none now" in segment("--save", "exr", "--matting", "none")[2]


@pytest.mark.fake_networks
def test_render_and_correct_take_the_matting_network(gsanet, short_clip, tiny_weights, tmp_path):
    def cutout():
        return np.asarray(Image.open(folder / "cutout" / "00002.png"))

    folder, options = tmp_path / "short", ("--model", tiny_weights, "--save", "masks,cutout", "--backdrop", "none")
    assert gsanet("segment", short_clip, "-o", tmp_path, *options)[0] == 0
    packaged = cutout()
    assert gsanet("render", folder, "--overwrite")[0] == 0
    rendered = cutout()
    assert gsanet("render", folder, "--overwrite", "--matting", "none")[0] == 0
    assert json.loads((folder / "summary.json").read_text())["matting"] == "none"
    assert packaged.any() and not np.array_equal(cutout(), rendered)
    assert gsanet("correct", folder, "--frames", "1")[0] == 0
    summary = json.loads((folder / "summary.json").read_text())
    assert summary["matting"] == "none"
    (folder / "summary.json").write_text(json.dumps(summary | {"matting": "own.onnx"}))
    assert "another --matting" in gsanet("correct", folder, "--frames", "1")[2]
    assert gsanet("correct", folder, "--frames", "1", "--matting", "none")[0] == 0


@pytest.mark.fake_networks
def test_mask_start(gsanet, short_clip, tiny_frames, tiny_weights, tmp_path):
    Image.fromarray(np.uint8(255) * (tiny_frames[3].min(2) > 127)).save(tmp_path / "0003.png")
    for options, frame in ((("--mask-start", 0), "3"), (("--mask-start", 1), "2")):
        shown = ("--mask", tmp_path / "0003.png", "--refine-size", 64, *options)
        assert gsanet("segment", short_clip, "-o", tmp_path / frame, "--model", tiny_weights, *shown)[0] == 0
        assert json.loads((tmp_path / frame / "short" / "summary.json").read_text())["given_masks"] == frame


@pytest.mark.fake_networks
def test_each_option_without_effect_gives_one_warning(gsanet, short_clip, tiny_weights, tmp_path, caplog):
    warn_no_effect.cache_clear()
    options = ("--no-smooth", "--background", "red", "--save", "masks", "--model", tiny_weights)
    assert gsanet("segment", short_clip, "-o", tmp_path / "a.mp4", *options)[0] == 0
    assert sorted(message.split()[0] for message in caplog.messages) == ["--background", "--no-smooth"]
