"""Results that users create, copy and change."""

import inspect
import pickle
import sys
from dataclasses import asdict, fields, replace
from types import SimpleNamespace
from unittest.mock import create_autospec

import numpy as np
import pytest
from movers import draw, with_ids
from PIL import Image

from gsanet import FrameResult, GsanetError, Segmenter
from gsanet.segment.result import TrackedObject

IMAGE = np.full((8, 10, 3), 7, np.uint8)
FLOW = np.full((4, 5, 3), 9, np.uint8)
FIRST_RELEASE = ["index", "time", "name", "image", "probability", "flow", "slots"]


@pytest.fixture
def result():
    """A result with an object in the left half."""
    probability = np.zeros((8, 10), np.float32)
    probability[:, :5] = 0.9
    return FrameResult(index=3, time=0.5, name="00003", image=IMAGE, probability=probability, flow=FLOW, slots={})


def test_result_made_by_keyword(result):
    assert (result.image == 7).all() and (result.flow == 9).all()
    assert result.mask[:, :5].all() and not result.mask[:, 5:].any()


def test_result_needs_its_arrays():
    with pytest.raises(TypeError, match="'probability', 'flow', and 'slots'"):
        FrameResult(3, 0.5, "00003", IMAGE)


def test_new_probability_gives_a_new_mask(result):
    assert result.mask.any()
    result.probability = np.zeros((8, 10), np.float32)
    assert not result.mask.any()
    result.probability = np.ones((8, 10), np.float32)
    result.probability[:, :5] = 0
    assert not result.mask[:, :5].any() and result.mask[:, 5:].all()


def test_new_threshold_gives_a_new_mask(result):
    assert result.mask.any()
    result.threshold = 0.95
    assert not result.mask.any()


def test_image_and_flow_can_be_set(result):
    result.image, result.flow = IMAGE + 1, FLOW + 1
    assert (result.image == 8).all() and (result.flow == 10).all()


@pytest.mark.fake_networks
def test_result_is_copied_with_changes(tiny_runtime, tiny_frames):
    stream = Segmenter(tiny_runtime).stream(tiny_frames[:2])
    result = next(stream)
    stream.close()
    mask = result.mask
    np.testing.assert_array_equal(replace(result, name="other").mask, mask)
    np.testing.assert_array_equal(pickle.loads(pickle.dumps(result)).mask, mask)
    empty = np.zeros(mask.shape, np.float32)
    assert not replace(result, probability=empty).mask.any()
    assert replace(result, image=IMAGE).image is IMAGE


def test_class_can_be_inspected():
    names = {name for name, _ in inspect.getmembers(FrameResult)}
    assert names >= {"image", "probability", "flow", "mask", "save"}
    stand_in = create_autospec(FrameResult, instance=True)
    stand_in.image = IMAGE
    stand_in.plot.return_value = IMAGE
    assert stand_in.plot() is stand_in.image


@pytest.mark.fake_networks
def test_result_as_a_dictionary(tiny_runtime, tiny_frames):
    stream = Segmenter(tiny_runtime).stream(tiny_frames[:2], object="all")
    result = next(stream)
    stream.close()
    values = asdict(result)
    assert list(values)[:7] == [field.name for field in fields(FrameResult)][:7] == FIRST_RELEASE
    assert values["probability"].shape == result.mask.shape
    np.testing.assert_array_equal(values["image"], tiny_frames[0])
    assert values["flow"].dtype == np.uint8


@pytest.fixture
def tracked():
    """A frame of 60x80 with two objects, of which only the second one is selected."""
    ids = np.zeros((60, 80), np.uint16)
    ids[5:15, 5:25], ids[30:50, 40:70] = 1, 2
    objects = (TrackedObject.of(1, ids == 1)._replace(picked=False), TrackedObject.of(2, ids == 2))
    image = np.full((60, 80, 3), 90, np.uint8)
    probability = np.where(ids == 2, np.float32(0.75), np.float32(0))
    return FrameResult(0, 0.0, "00000", image, probability, image, {}, ids=ids, objects=objects)


def test_overlay_and_cutout_show_the_selected_object(tracked):
    assert tracked.overlay[40, 55].tolist() != [90, 90, 90] and tracked.overlay[10, 10].tolist() == [90, 90, 90]
    assert tracked.cutout[40, 55].tolist() == [90, 90, 90, 255] and tracked.cutout[10, 10, 3] == 0


def test_plot_adds_boxes(tracked):
    changed = (tracked.plot() != tracked.overlay).any(axis=2)
    assert changed[49, 45] and not changed[:15, :30].any()


@pytest.mark.parametrize(
    ("name", "image", "mode"),
    [("a.png", None, "RGBA"), ("a.JPG", None, "RGB"), ("a.webp", "overlay", "RGB"), ("a.png", "mask", "L")],
)
def test_save_writes_the_format_of_the_suffix(tracked, tmp_path, name, image, mode):
    assert tracked.save(tmp_path / name, image) == tmp_path / name
    with Image.open(tmp_path / name) as saved:
        assert (saved.mode, saved.size) == (mode, (80, 60))
    assert [path.name for path in tmp_path.iterdir()] == [name]


def test_a_jpeg_shows_the_cutout_on_white(tracked, tmp_path):
    pixels = np.asarray(Image.open(tracked.save(tmp_path / "a.jpg")))
    assert pixels[10, 10] == pytest.approx([255] * 3, abs=3) and pixels[40, 55] == pytest.approx([90] * 3, abs=3)


@pytest.mark.parametrize(
    ("name", "image", "message"),
    [
        ("a.jpg", "cutout", "JPEG has no transparency, choose .png"),
        ("a.txt", None, "end its name with an image format"),
        ("a.png", "flow", "choose cutout, overlay or mask"),
    ],
)
def test_save_refuses_other_formats(tracked, tmp_path, name, image, message):
    with pytest.raises(GsanetError, match=message):
        tracked.save(tmp_path / name, image)
    assert not any(tmp_path.iterdir())


def test_detections_have_the_fields_of_supervision(tracked, monkeypatch):
    monkeypatch.setitem(sys.modules, "supervision", SimpleNamespace(Detections=SimpleNamespace))
    detections = tracked.to_supervision()
    assert detections.xyxy.tolist() == [[40, 30, 70, 50]] and detections.tracker_id.tolist() == [2]
    assert detections.mask.shape == (1, 60, 80) and detections.mask[0].sum() == 600
    assert detections.confidence.tolist() == [0.75]


def test_missing_supervision_gives_an_install_hint(tracked, monkeypatch):
    monkeypatch.setitem(sys.modules, "supervision", None)
    with pytest.raises(GsanetError, match="pip install supervision"):
        tracked.to_supervision()


def test_the_alphas_of_touching_objects_add_up_to_that_of_both():
    frames, label_maps = draw(1, [lambda t: (80, 54), lambda t: (56, 54)])
    (both,) = with_ids(frames, label_maps)
    first, second = (both.only(id) for id in (1, 2))
    np.testing.assert_array_equal(first.matte.astype(int) + second.matte, both.matte)
    assert not (first.matte.astype(bool) & second.matte.astype(bool)).any()
    assert not first.copy_with(probability=0 * first.probability).matte.any()
