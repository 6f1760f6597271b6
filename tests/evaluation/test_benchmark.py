"""``benchmark`` segments and evaluates both data layouts."""

import json
import shutil

import numpy as np
import pytest
from discs import LENGTHS
from PIL import Image

from gsanet.data.flow_folder import fill_flow
from gsanet.evaluation import evaluate
from gsanet.evaluation.benchmark import benchmark, open_segmenter
from gsanet.model.network import GSANet
from gsanet.model_files.checkpoint import save_model
from gsanet.segment.motion import flow_source
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_mask, write_ids, write_mask

pytestmark = pytest.mark.fake_networks


@pytest.fixture(scope="module")
def segmenter(tiny_model: GSANet) -> Segmenter:
    return Segmenter(tiny_model, device="cpu", precision="float32", name="tiny")


def test_benchmark_writes_masks_scores_and_speed(segmenter, gt, tmp_path):
    steps = []
    result = benchmark(segmenter, gt, tmp_path / "out", step=lambda *step: steps.append(step)).result
    assert steps[-1] == ("swan", 20, 20)
    masks = sorted(p.relative_to(tmp_path / "out").as_posix() for p in (tmp_path / "out").rglob("*.png"))
    assert len(masks) == sum(LENGTHS.values())
    assert masks[0] == "duck/masks/00000.png"
    assert result.name == "tiny"
    assert result.facts["segmented_frames"] == 20
    assert result.facts["frames_per_second"] > 0
    assert result.overall == evaluate(tmp_path / "out", gt).result.overall
    assert result.choices[-1].startswith(
        "Mask options: flow dis-sharp, flow_size 448, online off, flip off, scales 0.857, "
    )
    # The files hold the masks that the segmenter returns for the same frames in memory.
    expected = segmenter.segment(np.stack([np.asarray(Image.open(p)) for p in sorted((gt / "goat" / "RGB").iterdir())]))
    written = [read_mask(tmp_path / "out" / "goat" / "masks" / f"{i:05d}.png") for i in range(LENGTHS["goat"])]
    assert np.array_equal(expected, np.stack(written))


@pytest.mark.parametrize("value", [1, 255])
def test_davis_layout_has_the_pixel_values_of_the_ground_truth(segmenter, gt, tmp_path, value):
    """Scorers such as vos-benchmark compare the values that Pillow reads."""
    for path in gt.glob("*/GT/*.png"):
        mask = read_mask(path)
        (write_ids(path, mask.astype(np.uint16)) if value == 1 else write_mask(path, mask))
    result = benchmark(segmenter, gt, tmp_path / "out", davis_layout=True).result
    assert len(list((tmp_path / "out").glob("*/0*.png"))) == sum(LENGTHS.values())
    stored = np.stack([np.asarray(Image.open(path)) for path in sorted((tmp_path / "out" / "goat").iterdir())])
    assert np.unique(stored).tolist() == [0, value]
    assert result.overall == evaluate(tmp_path / "out", gt).result.overall


@pytest.mark.parametrize(
    ("trained", "written", "used"),
    [
        (["dis-sharp", "dis"], None, "dis-sharp"),
        (["dis"], None, "dis"),  # a model that was trained on smooth flow alone loses objects in sharp flow
        (["dis-fine"], "dis-fine", "FLOW"),
        (["dis-fine"], "dis-fast", "dis-fine"),
        (["raft-large"], "raft-large", "FLOW"),
        (["raft-large"], None, "raft-large"),
        (["unknown method"], "raft-large", "FLOW"),
        (["unknown method"], None, "dis-sharp"),
    ],
)
def test_flow_is_that_of_the_training(tiny_model, gt, tmp_path, caplog, trained, written, used):
    save_model(tiny_model, tmp_path / "model.safetensors", info={"flow": trained})
    if written:
        for name in LENGTHS:
            (gt / name / "FLOW").mkdir()
            (gt / name / "FLOW" / "flow.json").write_text(json.dumps({"method": written}))
    segmenter = open_segmenter(str(tmp_path / "model.safetensors"), gt, quality="plain", runtime="torch")
    assert segmenter.options.flow == (str(gt) if used == "FLOW" else used)
    assert ("--method raft-large" in caplog.text) == (used not in ("FLOW", "dis", "dis-fine") and "dis" not in trained)


@pytest.mark.parametrize(
    ("trained", "arguments", "size"),
    [
        ("raft-large", {}, (480, 854)),
        ("raft-large", {"flow": "raft-large"}, (480, 854)),
        ("raft-large", {"flow_size": 427}, (240, 427)),
        ("dis", {}, (252, 448)),
        ("dis", {"flow": "raft-large"}, (252, 448)),
    ],
)
def test_flow_has_the_size_of_the_training(tiny_model, tmp_path, monkeypatch, trained, arguments, size):
    sizes = set()

    def method(first, _second):
        sizes.add(first.shape[:2])
        return np.zeros((*first.shape[:2], 2), np.float32)

    monkeypatch.setattr(flow_source, "flow_methods", lambda names, **_: dict.fromkeys(names, method))
    save_model(tiny_model, tmp_path / "model.safetensors", info={"flow": [trained]})
    segmenter = open_segmenter(str(tmp_path / "model.safetensors"), tmp_path, runtime="torch", **arguments)
    list(segmenter.stream(np.random.default_rng(0).integers(0, 256, (2, 480, 854, 3), np.uint8)))
    assert sizes == {size}


def test_a_chosen_flow_replaces_that_of_the_training(tiny_model, gt, tmp_path):
    save_model(tiny_model, tmp_path / "model.safetensors", info={"flow": ["dis"]})
    fill_flow(gt)
    chosen = open_segmenter(str(tmp_path / "model.safetensors"), gt, runtime="torch", flow="dis-fast")
    assert chosen.options.flow == "dis-fast"


@pytest.mark.parametrize("flat", [False, True])
def test_flow_images_of_the_dataset(segmenter, gt, tmp_path, flat):
    """Frames get their own flow image in both layouts."""
    if flat:
        gt = flat_copy(gt, tmp_path / "flat")
    fill_flow(gt)
    segmenter = Segmenter(segmenter.runtime, segmenter.options.change({"flow": str(gt)}), name="tiny")
    benchmark(segmenter, gt, tmp_path / "out", sequences=["goat"])
    assert len(list((tmp_path / "out" / "goat" / "masks").iterdir())) == LENGTHS["goat"]


def test_unwritable_output_is_an_error(segmenter, gt, tmp_path):
    (tmp_path / "out").write_text("no folder")
    with pytest.raises(GsanetError, match="cannot make the folder"):
        benchmark(segmenter, gt, tmp_path / "out")


def flat_copy(gt, folder):
    for kind in ("GT", "RGB"):
        (folder / kind).mkdir(parents=True)
        for name in LENGTHS:
            for path in (gt / name / kind).iterdir():
                shutil.copy(path, folder / kind / f"{name}_{path.name}")
    return folder


def test_flat_layout_with_selected_sequences(segmenter, gt, tmp_path):
    result = benchmark(segmenter, flat_copy(gt, tmp_path / "flat"), tmp_path / "out", sequences=["goat"]).result
    assert [s.name for s in result.sequences] == ["goat"]
    assert len(list((tmp_path / "out").rglob("*.png"))) == LENGTHS["goat"]


def test_missing_images_are_an_error_before_segmentation(segmenter, gt, tmp_path):
    (gt / "swan" / "RGB" / "00004.png").unlink()
    with pytest.raises(GsanetError, match="swan: no image for annotated frame 00004"):
        benchmark(segmenter, gt, tmp_path / "out")
    assert not (tmp_path / "out").exists()
    with pytest.raises(GsanetError, match="no ground truth for horse"):
        benchmark(segmenter, gt, tmp_path / "out", sequences=["horse"])


def test_an_impossible_evaluation_fails_before_segmenting(tiny_model, gt, tmp_path):
    options = {"protocol_name": "davis17-unsupervised", "stability": True}
    with pytest.raises(GsanetError, match="stability is measured on whole masks"):
        benchmark(Segmenter(tiny_model, device="cpu", precision="float32"), gt, tmp_path / "out", **options)
    assert not (tmp_path / "out").exists()
