"""The importers of annotation tools read ``coco.json``, and gsanet reads their exports.

These tools are not test dependencies, because they install hundreds of packages:
    pip install "datumaro[cli]" fiftyone label-studio-sdk label-studio-converter
"""

import json
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from gsanet.evaluation.metrics import region_similarity
from gsanet.prepare import prepare_dataset
from gsanet.results.clip_folder import segment_to_folder
from gsanet.video.open_clip import open_clip
from gsanet.video.sample_clip import sample_clip

pytestmark = [
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore::DeprecationWarning", "ignore::FutureWarning", "ignore::UserWarning"),
]

FRAMES = 4


@pytest.fixture(scope="module")
def annotated(tmp_path_factory):
    """A Datumaro ``dataset`` of the sample clip's first frames with their ``coco.json``, and a folder ``masks``."""
    folder = tmp_path_factory.mktemp("annotated")
    (folder / "dataset/images/default").mkdir(parents=True)
    (folder / "dataset/annotations").mkdir()
    for frame in open_clip(sample_clip()).frames_at(range(FRAMES)):
        Image.fromarray(frame.image).save(folder / f"dataset/images/default/{frame.index:05d}.png")
    created = segment_to_folder(folder / "dataset/images/default", folder / "out", save=["coco", "masks"])
    (created / "coco.json").rename(folder / "dataset/annotations/instances_default.json")
    (created / "masks").rename(folder / "masks")
    return folder


def saved_mask(annotated, name):
    mask = np.asarray(Image.open(annotated / "masks" / f"{name}.png")) > 0
    assert mask.any()
    return mask


def test_datumaro(annotated):
    """CVAT uses the same COCO importer."""
    datumaro = pytest.importorskip("datumaro", reason="Datumaro is not installed")
    dataset = datumaro.Dataset.import_from(str(annotated / "dataset"), "coco")
    assert len(dataset) == FRAMES
    for item in dataset:
        (mask,) = (annotation for annotation in item.annotations if annotation.type is datumaro.AnnotationType.mask)
        np.testing.assert_array_equal(np.asarray(mask.image) > 0, saved_mask(annotated, item.id))
        assert mask.attributes["track_id"] == 1


def test_fiftyone(annotated, monkeypatch):
    """Tests only the importer, because FiftyOne's datasets need a database server."""
    monkeypatch.setenv("FIFTYONE_DO_NOT_TRACK", "1")
    pytest.importorskip("fiftyone", reason="FiftyOne is not installed")
    from fiftyone.utils.coco import COCODetectionDatasetImporter

    importer = COCODetectionDatasetImporter(
        data_path=str(annotated / "dataset/images/default"),
        labels_path=str(annotated / "dataset/annotations/instances_default.json"),
        label_types="segmentations",
    )
    count = 0
    with importer:
        for path, size, labels in importer:
            (detection,) = labels.detections
            left, top = round(detection.bounding_box[0] * size.width), round(detection.bounding_box[1] * size.height)
            mask = np.zeros((size.height, size.width), bool)
            mask[top : top + detection.mask.shape[0], left : left + detection.mask.shape[1]] = detection.mask
            np.testing.assert_array_equal(mask, saved_mask(annotated, Path(path).stem))
            assert (detection.label, detection.track_id) == ("object", 1)
            count += 1
    assert count == FRAMES


def test_datumaro_polygons_can_be_imported(annotated, tmp_path):
    """Runs the commands of docs/annotation.md. Datumaro's polygons differ from the masks by up to one pixel."""
    pytest.importorskip("datumaro.cli", reason="Datumaro's command line is not installed")
    options = ["-if", "coco", "-f", "coco", "-o", "outlines", "--", "--save-media", "--segmentation-mode", "polygons"]
    run(tmp_path, "datum", "convert", "-i", str(annotated / "dataset"), *options)
    annotations = tmp_path / "outlines/annotations/instances_default.json"
    assert all(isinstance(item["segmentation"], list) for item in json.loads(annotations.read_text())["annotations"])
    report = prepare_dataset("coco", [tmp_path / "outlines"], tmp_path / "data", jobs=1)
    assert report.parts[0].masks == FRAMES
    files = sorted((tmp_path / "data").glob("**/GT/*.png"))
    assert len(files) == FRAMES
    for file in files:
        assert region_similarity(np.asarray(Image.open(file)) > 0, saved_mask(annotated, file.stem)) > 0.95

    pytest.importorskip("label_studio_sdk.converter", reason="Label Studio's converter is not installed")
    run(tmp_path, "label-studio-converter", "import", "coco", "-i", str(annotations), "-o", "tasks.json")
    tasks = json.loads((tmp_path / "tasks.json").read_text())
    assert len(tasks) == FRAMES
    for task in tasks:
        kinds = [item["type"] for item in task["annotations"][0]["result"]]
        assert "polygonlabels" in kinds


def run(folder, program, *arguments):
    output = subprocess.run(
        [str(Path(sys.executable).parent / program), *arguments],
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
    )
    assert output.returncode == 0, output.stderr[-2000:]
