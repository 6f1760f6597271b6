"""Masks for annotation tools."""

import json

import cv2
import numpy as np
import pytest
from pycocotools.coco import COCO

from gsanet.results.store.annotations import CocoWriter, CvatWriter, YoloWriter, mask_to_polygon
from gsanet.segment.result import FrameResult, TrackedObject

SIZE = (60, 100)


def frames(count=5):
    """Results with a moving disc and a small rectangle. The third frame is empty."""
    results = []
    for k in range(count):
        probability = np.zeros(SIZE, np.float32)
        if k != 2:
            cv2.circle(probability, (30 + k, 30), 15, 1.0, -1)
            probability[5:12, 70:80] = 1
        image = np.zeros((*SIZE, 3), np.uint8)
        results.append(FrameResult(k, k / 10, f"IMG_{k}", image, probability, image, {}))
    return results


@pytest.mark.filterwarnings("ignore:__array__ implementation:DeprecationWarning")  # of pycocotools
def test_pycocotools_reads_the_annotations(tmp_path):
    writer = CocoWriter(tmp_path)
    for result in frames():
        writer.add(result)
    writer.close()
    assert [file.name for file in tmp_path.iterdir()] == ["coco.json"]
    data = COCO(str(tmp_path / "coco.json"))
    assert [image["file_name"] for image in data.loadImgs(data.getImgIds())] == [f"IMG_{k}.png" for k in range(5)]
    assert [category["name"] for category in data.loadCats(data.getCatIds())] == ["object"]
    for result, image in zip(frames(), data.getImgIds(), strict=True):
        annotations = data.loadAnns(data.getAnnIds(imgIds=image, iscrowd=False))
        assert len(annotations) == (1 if result.mask.any() else 0)
        for item in annotations:
            np.testing.assert_array_equal(data.annToMask(item), result.mask)
            assert item["area"] == result.mask.sum()
            assert item["attributes"]["track_id"] == item["track_id"] == 1
            left, top, width, height = item["bbox"]
            assert result.mask[top : top + height, left : left + width].sum() == item["area"]
            assert result.mask[top].any() and result.mask[:, left + width - 1].any()
            # CVAT reads an annotation with keyframe as a track, which cannot have a mask.
            assert "keyframe" not in item["attributes"]


@pytest.mark.filterwarnings("ignore:__array__ implementation:DeprecationWarning")  # of pycocotools
def test_cvat_gets_one_polygon_per_object_and_frame(tmp_path):
    writer = CvatWriter(tmp_path)
    for result in frames():
        writer.add(result)
    writer.close()
    data = COCO(str(tmp_path / "cvat.json"))
    for result, image in zip(frames(), data.getImgIds(), strict=True):
        annotations = data.loadAnns(data.getAnnIds(imgIds=image))
        assert len(annotations) == (1 if result.mask.any() else 0)
        for item in annotations:
            assert item["attributes"] == {"track_id": 1, "keyframe": True}
            assert len(item["segmentation"]) == 1 and item["bbox"] == []
            mask = data.annToMask(item).astype(bool)
            assert (mask & result.mask).sum() / (mask | result.mask).sum() > 0.9


def test_every_object_has_an_annotation(tmp_path):
    writer, yolo_writer = CocoWriter(tmp_path), YoloWriter(tmp_path)
    for result in frames(2):
        result.ids = result.mask.astype(np.uint8)
        result.ids[:, 60:] *= 7
        result.objects = tuple(TrackedObject.of(id, result.ids == id) for id in (1, 7))
        writer.add(result)
        yolo_writer.add(result)
    writer.close()
    assert [len(file.read_text().splitlines()) for file in (tmp_path / "yolo").rglob("IMG_*.txt")] == [2, 2]
    annotations = json.loads((tmp_path / "coco.json").read_text())["annotations"]
    assert [(item["image_id"], item["track_id"]) for item in annotations] == [(1, 1), (1, 7), (2, 1), (2, 7)]
    assert [item["area"] for item in annotations if item["track_id"] == 7] == [70, 70]


def test_clip_without_an_object(tmp_path):
    writer = CocoWriter(tmp_path)
    writer.add(frames(3)[2])
    writer.close()
    actual = json.loads((tmp_path / "coco.json").read_text())
    assert len(actual["images"]) == 1 and actual["annotations"] == []
    CocoWriter(tmp_path).close()
    assert json.loads((tmp_path / "coco.json").read_text())["images"] == []


def polygon_mask(line):
    """The mask of one line of labels, sampled at 8 x 8 points per pixel."""
    name, *values = line.split()
    assert name == "0" and all(0 <= float(value) <= 1 for value in values)
    corners = np.array(values, np.float64).reshape(-1, 2) * (SIZE[1], SIZE[0]) * 8
    large = np.zeros((8 * SIZE[0], 8 * SIZE[1]), np.uint8)
    cv2.fillPoly(large, [corners.round().astype(np.int32)], 1)
    return large.reshape(SIZE[0], 8, SIZE[1], 8).mean((1, 3)) > 0.5


def test_yolo_polygons_match_the_masks(tmp_path):
    writer = YoloWriter(tmp_path)
    for result in frames():
        writer.add(result)
    writer.close()
    assert "0: object" in (tmp_path / "yolo" / "data.yaml").read_text()
    for result in frames():
        lines = (tmp_path / "yolo" / "labels" / "train" / f"{result.name}.txt").read_text().splitlines()
        assert len(lines) == (1 if result.mask.any() else 0), "Ultralytics reads each line as an object"
        if lines:
            mask = polygon_mask(lines[0])
            assert (mask & result.mask).sum() / (mask | result.mask).sum() > 0.97


@pytest.mark.parametrize(("count", "held_out"), [(1, 0), (2, 1), (5, 1), (20, 2)])
def test_yolo_has_training_and_validation_images(tmp_path, count, held_out):
    """Ultralytics needs both lists. Datumaro (CVAT) would read an image in both lists twice."""
    writer = YoloWriter(tmp_path)
    for result in frames(count):
        writer.add(result)
    writer.close()
    settings = dict(line.split(": ", 1) for line in (tmp_path / "yolo" / "data.yaml").read_text().splitlines()[:2])
    train, val = ((tmp_path / "yolo" / settings[name]).read_text().split() for name in ("train", "val"))
    assert train + val == [f"./images/train/IMG_{k}.png" for k in range(count)]
    assert len(val) == held_out


def test_polygon_of_one_pixel():
    mask = np.zeros(SIZE, bool)
    mask[7, 9] = True
    assert sorted(mask_to_polygon(mask).tolist()) == [[9.25, 7.25], [9.25, 7.75], [9.75, 7.25], [9.75, 7.75]]
