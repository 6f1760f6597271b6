"""The model for commercial use."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import cv2
import httpx
import numpy as np
import pytest

import gsanet
from gsanet import GsanetError, Segmenter
from gsanet.evaluation import region_similarity
from gsanet.model_files.models import packaged_model
from gsanet.runtime.load import has_free_weights
from gsanet.runtime.onnx.export import export_weights
from gsanet.runtime.onnx.graph import observe_calls
from gsanet.runtime.onnx.verdicts import graphs_of
from gsanet.segment.engine.tracking_pipeline import TrackingPipeline
from gsanet.segment.gpu_check import sample_calls
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.tracker import FrameFeatures
from gsanet.segment.presets import preset
from gsanet.serve.jobs.sample import sample_results
from tiny_transformers import save_sam2

sys.path.insert(0, str(Path(__file__).parents[1] / "serve"))
from serve_client import post, start_server, wait_for_job

SIDE = 128


@pytest.fixture
def segmenter():
    return Segmenter.from_pretrained("free", device="cpu", refine_size=SIDE)


@pytest.fixture
def commercial_package(tmp_path, monkeypatch):
    """New processes import a copy of gsanet without the files that docs/licenses.md names."""
    package = shutil.copytree(Path(gsanet.__file__).parent, tmp_path / "site" / "gsanet")
    shutil.rmtree(package / "weights")
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"), prepend=os.pathsep)


PROGRAM = f"""
import shutil, sys
import gsanet, pytest
from gsanet.cli.app import app
from gsanet.cli.commands import register

def run(line):
    assert not app(line.split(), standalone_mode=False), line

register()
for arguments in (
    "clip.mp4 -o cutout.webm --crop",
    "photo.png -o cutout.png",
    "clip.mp4 -o online --save matte --online",
    "clip.mp4 -o plain --save masks,matte,slots --quality plain --size {SIDE}",
    "clip.mp4 -o people --save matte,ids --object people",
    "clip.mp4 -o hint --save matte --hint 10,10,70,45 --exclude 90,60",
    "clip.mp4 -o mask --save matte --mask 00000.png",
    "clip.mp4 -o out --save masks",
    "clip.mp4 -o out --save masks,matte --resume",
):
    run(f"segment {{arguments}} --model free --refine-size {SIDE}")
for name in ("out", "plain"):
    shutil.copy("00000.png", f"{{name}}/clip/masks")
    run(f"correct {{name}}/clip")
run("export free -o exported")
run("segment photo.png -o exported.png --model exported")
with gsanet.Segmenter.from_pretrained("free", quality="fast", refine_size={SIDE}).live() as live:
    result = live.step(next(iter(gsanet.open_clip("photo.png"))).image)
assert result.matte.any()
with pytest.raises(gsanet.GsanetError, match="choose the model free"):  # this is the copy
    gsanet.Segmenter.from_pretrained()
assert "torch" not in sys.modules
"""


@pytest.mark.process
@pytest.mark.usefixtures("commercial_package")
def test_no_command_needs_a_restricted_file(short_clip, tiny_frames, tmp_path):
    shutil.copy(short_clip, tmp_path / "clip.mp4")
    cv2.imwrite(str(tmp_path / "photo.png"), tiny_frames[0])
    cv2.imwrite(str(tmp_path / "00000.png"), np.pad(np.full((24, 56), 255, np.uint8), 20))
    process = subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stderr[-3000:]
    for name in ("online", "people", "hint", "mask", "out"):
        summary = json.loads((tmp_path / name / "clip" / "summary.json").read_text())
        assert (summary["model"], summary["options"]["refine"], summary["matting"]) == ("free", "free", "free")
    assert any((tmp_path / "plain/clip/slots").iterdir())
    for name in ("cutout.png", "exported.png"):
        assert cv2.imread(str(tmp_path / name), cv2.IMREAD_UNCHANGED)[..., 3].any()


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.usefixtures("commercial_package")
def test_the_server_needs_no_restricted_file(short_clip, tmp_path):
    def finished(answer):
        assert answer.is_success, answer.text
        job = wait_for_job(client, answer.json()["id"])
        assert job["state"] == "done", job
        return f"/v1/jobs/{job['id']}"

    def form(**options):
        return {"options": (None, json.dumps(options))}

    process, url = start_server("--model", "free", temp=tmp_path, fake_networks=False)
    try:
        with httpx.Client(base_url=url, timeout=120) as client:
            finished(post(client, short_clip, {"refine_size": SIDE, "save": ["matte"]}))
            job = finished(post(client, short_clip, {"refine_size": SIDE}, preview=(None, "true")))
            assert client.post(f"{job}/things", files=form(time=0)).is_success
            corrected = finished(client.post(f"{job}/corrections", files=form(hint=[[48, 32]])))
            finished(client.post(f"{corrected}/exports", files=form(format="webm")))
            finished(client.post(f"{job}/exports", files=form(format="maps")))
    finally:
        process.terminate()
        process.wait(60)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"refine": "lite"}, "its own tracker"),
        ({"flow": "raft-small"}, "weights of its own"),
    ],
)
def test_other_weights_are_refused(segmenter, tiny_frames, changes, message):
    with pytest.raises(GsanetError, match=message):
        Segmenter.from_pretrained("free", **changes)
    with pytest.raises(GsanetError, match=message):
        segmenter.stream(tiny_frames, **changes)
    with pytest.raises(GsanetError, match=message):
        segmenter.live(**changes)


def test_errors_name_a_remedy(segmenter, tiny_runtime, tiny_frames, monkeypatch):
    with pytest.raises(GsanetError, match="choose this model"):
        Segmenter(tiny_runtime, refine="free")
    monkeypatch.setenv("GSANET_MATTING", "lite")
    with pytest.raises(GsanetError, match="non-commercial"):
        [result.matte for result in segmenter.stream(tiny_frames[0])]


@pytest.mark.parametrize("quality", ["fast", "balanced", "best"])
def test_presets_get_free_weights(segmenter, quality):
    assert preset(quality, {}).refine == "lite"
    segmenter.options = preset(quality, {})
    assert segmenter.options.refine == "free" and segmenter.options.refine_size == preset(quality, {}).refine_size
    assert segmenter.options.given == {"quality": quality}


@pytest.mark.parametrize("runtime", ["auto", "onnx", "torch"])
def test_it_finds_the_rabbit_of_the_sample(runtime):
    expected = next(sample_results())
    (mask,) = Segmenter.from_pretrained("free", runtime=runtime).segment(expected.image)
    assert region_similarity(mask, expected.mask) > 0.7


@pytest.mark.parametrize("changes", [{"quality": "plain"}, {"refine": "none"}])
def test_its_gsanet_runs_alone(changes):
    expected, segmenter = next(sample_results()), Segmenter.from_pretrained("free", **changes)
    (result,) = segmenter.stream(expected.image, slots=True)
    assert (
        segmenter.options.refine is None
        and result.matting == packaged_model("free").matting
        and len(result.slots) == 22
    )
    assert region_similarity(result.mask, expected.mask) > 0.7


def test_its_gsanet_takes_the_features_of_the_detector(segmenter, monkeypatch):
    clip, calls = gsanet.open_clip([next(sample_results()).image]), []
    pipeline = TrackingPipeline(segmenter.networks, clip, threads=False)
    tracker = segmenter.networks.tracker
    monkeypatch.setattr(tracker, "features", encode := Mock(wraps=tracker.features))
    with observe_calls(calls.append):
        (frame,) = pipeline.keyframes()
        assert FrameFeatures.of(frame, tracker).things
    others = [call.graph.name for call in calls if call.graph.name != "tracker encoder"]  # tests cache that one
    assert encode.call_count == 1 and others == ["GSA-Net after DINOv2", "detector"]
    (with_own_encoder,) = segmenter.runtime([frame.inputs.full_frame(pipeline.plan.view)], [])
    assert region_similarity(frame.saliency > 0.5, with_own_encoder.probability > 0.5) > 0.85


def test_the_check_of_a_gpu_runs_all_its_graphs():
    calls = sample_calls("free")
    assert calls.keys() == {*graphs_of(packaged_model("free"))}
    sources = [own[0].graph.source("cpu") for own in calls.values()]
    assert {Path(source).parent.name for source in sources if isinstance(source, str)} == {"free_weights"}


def test_only_its_own_files_have_free_weights(tmp_path):
    exported = export_weights(packaged_model("free").gsanet, tmp_path / "mine.onnx")
    assert all(map(has_free_weights, ["free", packaged_model("free").gsanet, exported, tmp_path]))
    assert not any(map(has_free_weights, ["lite", "base", "missing", tmp_path / "missing.onnx"]))


@pytest.mark.parametrize("model", ["free", "lite"])
def test_a_model_on_the_hub_has_the_license_of_its_file(model, monkeypatch):
    monkeypatch.setattr("gsanet.model_files.packaged._download", lambda _: packaged_model(model).gsanet)
    assert has_free_weights("owner/name") == (model == "free")


def test_sam2_starts_from_the_free_networks(segmenter, tmp_path):
    networks = segmenter.with_options(refine=str(save_sam2(tmp_path))).networks
    assert networks.tracker._dino is segmenter.networks.tracker
    assert networks.propagation is segmenter.networks.propagation is not None
    assert networks.matting_fields["matting"] == packaged_model("free").matting


def test_key_frames_with_and_without_detections_can_be_compared(segmenter, tiny_frames, monkeypatch):
    detections = iter([[Detection(np.pad(np.ones((4, 4), np.float32), 4), Kind.OTHER, 0.9, 5)]])
    monkeypatch.setattr(type(segmenter.networks.tracker), "detect", lambda *_: next(detections, []))
    assert segmenter.segment(tiny_frames).shape == tiny_frames.shape[:3]
