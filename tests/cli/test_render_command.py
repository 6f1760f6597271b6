"""``gsanet render``, and the options that it shares with ``gsanet segment``."""

import json

import pytest

from gsanet import open_clip

pytestmark = pytest.mark.fake_networks


def test_results_are_written_again(gsanet, short_clip, tiny_weights, tmp_path):
    segment = ("segment", short_clip, "-o", tmp_path, "--model", tiny_weights, "--end", 0.5, "--save", "masks,matte")
    assert gsanet(*segment)[0] == 0
    code, _, err = gsanet(*segment, "--resume", "--feather", 3)
    assert code == 1 and f"`gsanet render {tmp_path / 'short'}` changes edits" in err
    edits = ("--aspect", "1:1", "--outline", "white", "--outline-width", 2, "--blur", 30)
    code, out, err = gsanet("render", tmp_path / "short", "-o", tmp_path / "a.mp4", *edits)
    assert (code, out) == (0, f"{tmp_path / 'a.mp4'}\n"), err
    assert open_clip(tmp_path / "a.mp4").width == open_clip(tmp_path / "a.mp4").height
    assert gsanet("render", tmp_path, "--feather", 3, "--overwrite")[:2] == (0, f"{tmp_path / 'short'}\n")
    assert json.loads((tmp_path / "short" / "summary.json").read_text())["edits"] == {"feather": 3}
    assert "finished already" in gsanet(*segment, "--resume", "--feather", 3)[1]


def test_a_shape_after_crop_names_its_option(gsanet, short_clip, tmp_path):
    message = "gsanet: --crop takes no value: write --crop --aspect 1:1\n"
    assert gsanet("segment", short_clip, "-o", tmp_path / "a.webp", "--crop", "1:1") == (1, "", message)


def test_place_and_layer_reach_the_results(gsanet, short_clip, tiny_weights, tmp_path):
    segment = ("segment", short_clip, "-o", tmp_path, "--model", tiny_weights, "--end", 0.5)
    code, _, err = gsanet(*segment, "--behind", short_clip, "--scale", 0.5, "--move", "-0.25,0")
    assert code == 0, err
    edits = json.loads((tmp_path / "short" / "summary.json").read_text())["edits"]
    assert edits == {"scale": 0.5, "move": [-0.25, 0], "behind": str(short_clip)}
    assert "has the new layer" in gsanet("correct", tmp_path, "--behind", short_clip)[1]
    assert "--move takes two fractions" in gsanet(*segment, "--move", "left")[2]
