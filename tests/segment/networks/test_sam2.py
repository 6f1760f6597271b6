"""Following objects with SAM 2. Its model has few channels and random weights."""

import json
import sys

import cv2
import httpx
import numpy as np
import pytest

from gsanet.model_files.packaged import SAM2_REPOSITORY
from gsanet.results.clip_folder import segment_to_folder
from gsanet.results.correct.folder import correct_results
from gsanet.segment.networks import load as refinement
from gsanet.segment.networks.sam2 import REVISION
from gsanet.segment.networks.tracker import FULL_FRAME, Click, FrameFeatures
from gsanet.segment.presets import preset
from gsanet.segment.prompts.clicks import correct_mask
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video.resize import resize
from real_networks import open_refinement, open_tracker
from tiny_transformers import save_sam2

SIDE = 128


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """A model as ``transformers`` stores it."""
    return save_sam2(tmp_path_factory.mktemp("sam2"))


@pytest.fixture
def network(folder):
    return open_refinement(str(folder), SIDE)


def test_masks_are_those_of_the_published_code(network, tiny_frames):
    """It streams a video with a mask in the first frame."""
    import torch

    mask = np.zeros((64, 96), np.float32)
    mask[20:50, 30:60] = 1
    crops = [network.encode(frame, FULL_FRAME) for frame in tiny_frames[:2]]
    memory = network.remember(crops[0], crops[0].take(mask))
    followed = network.segment(crops[1], mask, memory=[memory])

    session = type(crops[0].features)(dtype=torch.float32)
    session.add_mask_inputs(session.obj_id_to_idx(1), 0, torch.from_numpy(resize(mask, (SIDE, SIDE)) > 0.5)[None, None])
    session.obj_with_new_inputs = [1]
    with torch.inference_mode():
        for crop in crops:
            output = network._model(session, frame=crop.features.get_frame(0))
    expected = resize(output.pred_masks[0, 0].sigmoid().numpy(), (64, 96))
    np.testing.assert_allclose(followed, expected, atol=1e-4)
    assert followed.std() > 0


def test_a_crop_is_encoded_once_for_all_masks(network, tiny_frames, monkeypatch):
    encoded, encode = [], network._model.get_image_features
    monkeypatch.setattr(
        network._model, "get_image_features", lambda *args, **options: encoded.append(1) or encode(*args, **options)
    )
    crop = network.encode(tiny_frames[0], FULL_FRAME)
    unknown = np.full((64, 96), 0.5, np.float32)
    found = network.segment(crop, unknown, [Click(48, 32)])
    assert not encoded  # the packaged network finds objects
    memory = network.remember(crop, found)
    network.segment(crop, found, memory=[memory] * 3)
    assert len(encoded) == 1


def test_a_click_removes_a_part_of_a_mask(network, tiny_frames):
    mask = np.zeros((64, 96), bool)
    mask[10:50, 10:90] = True
    corrected = correct_mask(FrameFeatures(network, tiny_frames[0]), mask, [Click(80, 30, on_object=False)])
    assert corrected.any() and not corrected[30, 80]


@pytest.mark.fake_networks
def test_clips_are_segmented_and_corrected(network, folder, tiny_runtime, short_clip, tmp_path, monkeypatch):
    segmenter = Segmenter(tiny_runtime, refine=str(folder), refine_size=SIDE)
    out = segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save=["masks"])
    summary = json.loads((out / "summary.json").read_text())
    assert (summary["options"]["refine"], summary["refine_device"]) == (str(folder), "cpu")

    mask = np.zeros((64, 96), np.uint8)
    mask[20:50, 30:60] = 255
    remembered, remember = [], network.remember
    monkeypatch.setattr(network, "remember", lambda crop, mask: remembered.append(mask) or remember(crop, mask))
    np.testing.assert_array_equal(segmenter.segment(short_clip, masks={0: mask})[0], mask > 0)
    assert (remembered[0] > 0.5).any()

    remembered.clear()
    cv2.imwrite(str(out / "masks" / "00000.png"), mask)
    assert correct_results(out) == ["00000"]
    assert (remembered[0] > 0.5).any()


def test_missing_packages_and_models(monkeypatch, folder, tmp_path):
    (tmp_path / "config.json").write_text('{"model_type": "vit"}')
    with pytest.raises(GsanetError, match=r"cannot load SAM 2 from .* of type vit"):
        open_refinement(str(tmp_path))
    monkeypatch.setitem(sys.modules, "transformers", None)
    monkeypatch.delitem(sys.modules, "gsanet.segment.networks.sam2")
    with pytest.raises(GsanetError, match=r'pip install .*"transformers>='):
        open_refinement("sam2")


@pytest.mark.fake_networks
def test_size_of_presets_is_that_of_the_packaged_network():
    assert preset("best", {"refine": "sam2"}).refine_size is None
    assert preset("best", {"refine": "facebook/sam2.1-hiera-large", "refine_size": 512}).refine_size == 512


def test_the_cached_model_loads_without_a_request_or_a_message(tmp_path, monkeypatch, capfd):
    save_sam2(tmp_path / f"models--{SAM2_REPOSITORY.replace('/', '--')}" / "snapshots" / REVISION)
    capfd.readouterr()
    requests = []
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(tmp_path))
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", False)
    monkeypatch.setattr(httpx.Client, "send", lambda self, request, **options: requests.append(request) or 1 / 0)
    assert (
        refinement._load_sam2.__wrapped__(SAM2_REPOSITORY, "cpu", SIDE, open_tracker()).device == "cpu" and not requests
    )
    assert capfd.readouterr() == ("", "")


def test_a_failed_download_names_the_offline_mode(tmp_path, monkeypatch):
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_CACHE", str(tmp_path))
    monkeypatch.setattr("huggingface_hub.constants.HF_HUB_OFFLINE", True)
    with pytest.raises(GsanetError, match=r"cannot load SAM 2 .* HF_HUB_OFFLINE=1"):
        refinement._load_sam2.__wrapped__(SAM2_REPOSITORY, "cpu", SIDE, open_tracker())
