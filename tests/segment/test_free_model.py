"""The model for commercial use. Its networks have few channels and random weights here."""

import json
import logging
import os
import shutil
import subprocess
import sys
from pathlib import Path

import cv2
import httpx
import numpy as np
import pytest

import gsanet
from gsanet import GsanetError, Segmenter
from gsanet.segment.networks import load
from gsanet.segment.networks.detector import Detection, Kind
from gsanet.segment.networks.hub_models import REVISIONS
from gsanet.segment.networks.prominence import choose_prominent, prominence
from gsanet.segment.networks.tracker import FULL_FRAME, Click, FrameFeatures
from gsanet.segment.options import preset
from gsanet.weights.packaged import DETR_REPOSITORY, SAM2_REPOSITORY
from tiny_transformers import save_detr, save_sam2

sys.path.insert(0, str(Path(__file__).parents[1] / "serve"))
from serve_client import post, start_server, wait_for_job

SIDE = 128


def snapshot(hub, repository):
    return hub / f"models--{repository.replace('/', '--')}" / "snapshots" / REVISIONS[repository]


@pytest.fixture(scope="module")
def hub(tmp_path_factory):
    """A cache of the hub with both networks."""
    hub = tmp_path_factory.mktemp("hub")
    for repository, save in ((DETR_REPOSITORY, save_detr), (SAM2_REPOSITORY, save_sam2)):
        save(snapshot(hub, repository))
    yield hub
    load.load_free_network.cache_clear()


@pytest.fixture
def network(hub, monkeypatch):
    monkeypatch.setattr(load, "DETR_REPOSITORY", str(snapshot(hub, DETR_REPOSITORY)))
    monkeypatch.setattr(load, "SAM2_REPOSITORY", str(snapshot(hub, SAM2_REPOSITORY)))
    return load.load_free_network("cpu", SIDE)


@pytest.fixture
def segmenter(network):
    return Segmenter.from_pretrained("free", device="cpu", refine_size=SIDE)


@pytest.fixture
def damaged_package(hub, tmp_path, monkeypatch):
    """New processes import a copy of gsanet in which every file of weights is damaged."""

    def copy(source, target):
        if "weights" in Path(target).relative_to(tmp_path).parts and not target.endswith((".py", ".pyc")):
            Path(target).write_text("not for commercial use")
        else:
            shutil.copy2(source, target)

    shutil.copytree(Path(gsanet.__file__).parent, tmp_path / "site" / "gsanet", copy_function=copy)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"), prepend=os.pathsep)
    monkeypatch.setenv("HF_HUB_CACHE", str(hub))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")


PROGRAM = f"""
import shutil
import gsanet, pytest
from gsanet.cli.app import app
from gsanet.cli.commands import register

def run(line):
    assert not app(line.split(), standalone_mode=False), line

register()
for arguments in (
    "clip.mp4 -o cutout.webm --crop",
    "photo.png -o cutout.png",
    "clip.mp4 -o online --save matte --online --quality plain",
    "clip.mp4 -o people --save matte,ids --object people",
    "clip.mp4 -o hint --save matte --hint 10,10,70,45 --exclude 90,60",
    "clip.mp4 -o mask --save matte --mask 00000.png",
    "clip.mp4 -o out --save masks",
    "clip.mp4 -o out --save masks,matte --resume",
):
    run(f"segment {{arguments}} --model free --refine-size {SIDE}")
shutil.copy("00000.png", "out/clip/masks")
run("correct out/clip")
with gsanet.Segmenter.from_pretrained("free", quality="fast", refine_size={SIDE}).live() as live:
    result = live.step(next(iter(gsanet.open_clip("photo.png"))).image)
assert result.matte.any()
with pytest.raises(gsanet.GsanetError):  # this is the damaged copy
    result.copy_with(free_weights=False, matting=None).matte
"""


@pytest.mark.process
@pytest.mark.usefixtures("damaged_package")
def test_no_command_needs_a_file_of_the_package(short_clip, tiny_frames, tmp_path):
    shutil.copy(short_clip, tmp_path / "clip.mp4")
    cv2.imwrite(str(tmp_path / "photo.png"), tiny_frames[0])
    cv2.imwrite(str(tmp_path / "00000.png"), np.pad(np.full((24, 56), 255, np.uint8), 20))
    process = subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert process.returncode == 0, process.stderr[-3000:]
    for name in ("online", "people", "hint", "mask", "out"):
        summary = json.loads((tmp_path / name / "clip" / "summary.json").read_text())
        assert (summary["model"], summary["options"]["refine"], summary["matting"]) == ("free", "free", "none")
    assert cv2.imread(str(tmp_path / "cutout.png"), cv2.IMREAD_UNCHANGED)[..., 3].any()


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.usefixtures("damaged_package")
def test_the_server_needs_no_file_of_the_package(short_clip, tmp_path):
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
    finally:
        process.terminate()
        process.wait(60)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"refine": "lite"}, "its own tracker"),
        ({"refine": "sam2"}, "its own tracker"),
        ({"refine": "none"}, "its own tracker"),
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
    with pytest.raises(GsanetError, match="leave out runtime"):
        Segmenter.from_pretrained("free", runtime="onnx")
    with pytest.raises(GsanetError, match="no slot maps"):
        segmenter.segment(tiny_frames[0], slots=True)
    monkeypatch.setenv("GSANET_MATTING", "lite")
    with pytest.raises(GsanetError, match="non-commercial"):
        [result.matte for result in segmenter.stream(tiny_frames[0])]
    monkeypatch.setitem(sys.modules, "transformers", None)
    with pytest.raises(GsanetError, match=r'pip install "\.\[sam2\]"'):
        Segmenter.from_pretrained("free")


@pytest.mark.parametrize("quality", ["fast", "balanced", "best", "plain"])
def test_presets_get_free_weights(segmenter, quality):
    assert not preset(quality, {}).free_weights
    segmenter.options = preset(quality, {})
    assert segmenter.options.free_weights and segmenter.options.refine_size is None
    assert segmenter.options.given == {"quality": quality}


def test_a_cpu_says_how_long_it_takes(segmenter, network, tiny_frames, caplog, monkeypatch):
    assert network.seconds_per_keyframe > 0
    monkeypatch.setattr(network, "seconds_per_keyframe", 60)
    with caplog.at_level(logging.WARNING, "gsanet"):
        segmenter.stream(tiny_frames, keyframe_interval=4).close()
        segmenter.stream(tiny_frames[:2]).close()
    assert "takes from 4 minutes to 12 minutes with fast motion" in caplog.text
    assert "takes about 2 minutes" in caplog.text


def test_cached_networks_need_no_request(hub, monkeypatch):
    requests = []
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(hub))
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", False)
    monkeypatch.setattr(httpx.Client, "send", lambda self, request, **options: requests.append(request) or 1 / 0)
    assert load.load_free_network.__wrapped__("cpu", SIDE).device == "cpu" and not requests


def test_a_failed_download_names_the_offline_mode(tmp_path, monkeypatch):
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(tmp_path))
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", True)
    with pytest.raises(GsanetError, match=r"cannot load SAM 2 .* HF_HUB_OFFLINE=1"):
        load.load_free_network.__wrapped__("cpu", SIDE)


def test_one_encoding_serves_things_clicks_and_memory(network, tiny_frames, monkeypatch):
    image, encoded, encode = 255 - tiny_frames[0], [], network._model.get_image_features
    monkeypatch.setattr(
        network._model, "get_image_features", lambda *args, **options: encoded.append(1) or encode(*args, **options)
    )
    frame = FrameFeatures(network, image)
    found, crop = network.find_prominent(frame), frame.crop(FULL_FRAME._replace(top=0.7))
    network.segment(crop, found, [Click(9, 9), Click(9, 9, on_object=False)], [network.remember(crop, found)])
    assert len(encoded) == 1


def test_loading_prints_nothing(network, capfd):
    load.load_free_network("cpu", 64)
    assert capfd.readouterr() == ("", "")


def square(left, side, kind):
    probability = np.zeros((100, 200), np.float32)
    probability[:side, left : left + side] = 1
    return Detection(probability, kind, 1.0, prominence(probability, kind))


def test_subjects_are_large_and_central():
    talker, dog, table = square(80, 40, Kind.PERSON), square(50, 30, Kind.ANIMAL), square(60, 80, Kind.OTHER)
    far, aside = square(120, 12, Kind.PERSON), square(0, 40, Kind.PERSON)
    assert [*map(id, choose_prominent([far, table, talker, aside, dog]))] == [id(talker), id(dog)]
    assert [*map(id, choose_prominent([far, table]))] == [id(table)]
    assert choose_prominent([]) == []


def test_a_close_up_fits_its_box_better_than_its_background_or_its_face():
    from gsanet.segment.networks.sam2_prompts import fit_to_box

    face = cv2.circle(np.zeros((100, 100), np.uint8), (50, 40), 38, 1, -1) > 0
    person, box = face | (np.arange(100)[:, None] > 75), np.float32([0, 0, 100, 100])
    assert fit_to_box(person, box) > max(fit_to_box(~person, box), fit_to_box(face, box))


def test_a_box_takes_the_stable_mask(network, tiny_frames, monkeypatch):
    """SAM predicts a high IoU also for a mask that leaks into a plain wall."""
    from gsanet.segment.networks.sam2_prompts import PromptedImage

    person = np.pad(np.ones((60, 56), np.float32), ((4, 0), (20, 20)))
    leaking = np.maximum(person, np.pad(np.full((50, 72), 0.6, np.float32), ((14, 0), (12, 12))))
    monkeypatch.setattr(PromptedImage, "_propose", lambda *_: [(leaking, 0.97), (person, 0.9)])
    prompted = PromptedImage(network._model, network.encode(tiny_frames[0], FULL_FRAME))
    assert prompted.in_box(np.float32([16, 4, 80, 64])) is person
