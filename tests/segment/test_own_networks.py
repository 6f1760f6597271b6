"""Own weights without a tracker and a matting network never open the networks for non-commercial use."""

from types import SimpleNamespace

import numpy as np
import pytest

from gsanet import Segmenter, segment_to_folder
from gsanet.cli.app import app
from gsanet.segment.networks import load
from gsanet.serve.jobs.clicks import ClickedMasks
from gsanet.serve.jobs.job import ServedJob

pytestmark = pytest.mark.process

ALONE = {"refine": None, "matting": "none", "size": 64, "refine_size": 128}


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    folder = tmp_path_factory.mktemp("own") / "exported"
    assert not app(["export", "lite", "-o", str(folder)], standalone_mode=False)
    return folder


@pytest.fixture
def opened(monkeypatch):
    """The names of the files of all trackers and propagation networks that are asked for."""
    names = set()
    for name in ("load_tracker", "load_propagation"):
        original = getattr(load, name)

        def recording(file, device, original=original):
            names.add(file.decoder.name.partition(".")[0])
            return original(file, device)

        monkeypatch.setattr(load, name, recording)
    return names


@pytest.mark.parametrize(
    "changes", [{"hint": "10,10,70,45", "exclude": "90,60"}, {"object": "all"}, {"masks": {0: np.eye(64, 96) > 0}}]
)
def test_prompts_and_ids_use_the_free_networks(own, opened, tiny_frames, changes):
    Segmenter.from_pretrained(own, device="cpu", **ALONE).segment(tiny_frames[:3], **changes)
    assert opened == {"free"}


def test_a_correction_uses_the_free_networks(own, opened, short_clip, tmp_path):
    segmenter = Segmenter.from_pretrained(own, device="cpu", **ALONE)
    folder = segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save="masks")
    assert not opened
    assert not app(["correct", str(folder), "--keep", "80,50"], standalone_mode=False)
    assert opened == {"free"}


@pytest.mark.parametrize(("model", "is_free"), [("exported", True), ("lite", False)])
def test_clicks_on_the_page_use_the_free_networks(model, is_free, tmp_path, monkeypatch):
    monkeypatch.setenv("GSANET_MATTING", "none")
    job = ServedJob("id", tmp_path, options={"quality": "plain"}, model=model)
    assert ClickedMasks.things(SimpleNamespace(ask=lambda question: question[-1]), job, None) == is_free


def test_other_runs_keep_their_networks(own):
    for model, changes in (("lite", ALONE), (own, {"refine": None}), (own, {"matting": "none"})):
        assert Segmenter.from_pretrained(model, device="cpu", **changes).networks.model.name == "lite"
