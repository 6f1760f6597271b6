"""COCO annotations of gsanet and of annotation tools become masks."""

import json
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from downloads import as_zip, photo
from PIL import Image
from pycocotools import mask as coco

from gsanet.data.layout import sequences
from gsanet.prepare import PrepareOptions, prepare_dataset
from gsanet.results.clip_folder import segment_to_folder
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError

pytestmark = pytest.mark.filterwarnings("ignore:__array__ implementation:DeprecationWarning")  # of pycocotools

WIDTH, HEIGHT = 12, 8
KEEP_EMPTY = PrepareOptions(keep_empty=True)
OUTLINE = [2, 1, 8, 1, 8, 5, 2, 5]


def read_mask(path: Path) -> np.ndarray:
    return np.asarray(Image.open(path)) > 0


def expected_mask() -> np.ndarray:
    mask = np.zeros((HEIGHT, WIDTH), bool)
    mask[1:5, 2:8] = True
    return mask


def rle(compressed):
    encoded = coco.encode(np.asfortranarray(expected_mask(), np.uint8))
    if compressed:
        return {"size": [HEIGHT, WIDTH], "counts": encoded["counts"].decode()}
    runs, last = [0], 0
    for value in expected_mask().ravel(order="F").astype(int):
        if value == last:
            runs[-1] += 1
        else:
            runs.append(1)
            last = value
    return {"size": [HEIGHT, WIDTH], "counts": runs}


def coco_json(names: list[str], annotations: list[dict[str, Any]]) -> bytes:
    images = [{"id": 7 + i, "file_name": name, "width": WIDTH, "height": HEIGHT} for i, name in enumerate(names)]
    categories = [{"id": 1, "name": "dog"}, {"id": 2, "name": "cat"}]
    return json.dumps({"images": images, "annotations": annotations, "categories": categories}).encode()


def test_polygons_and_rle_of_all_categories(tmp_path):
    """CVAT exports ``annotations/instances_default.json``, ``images/default``, and masks as RLE with iscrowd 1."""
    annotations = [
        {"id": 1, "image_id": 7, "category_id": 1, "segmentation": [OUTLINE], "iscrowd": 0},
        {"id": 2, "image_id": 7, "category_id": 2, "segmentation": [[9, 6, 12, 6, 12, 8, 9, 8]], "iscrowd": 0},
        {"id": 3, "image_id": 8, "category_id": 1, "segmentation": rle(compressed=True), "iscrowd": 1},
        {"id": 4, "image_id": 9, "category_id": 1, "segmentation": rle(compressed=False), "iscrowd": 1},
        {"id": 5, "image_id": 9, "category_id": 1, "segmentation": [], "bbox": [0, 0, 4, 4]},
    ]
    names = [f"dog/{i:05d}.jpg" for i in range(4)]
    files = {f"images/default/{name}": photo(seed=i) for i, name in enumerate(names)}
    files["annotations/instances_default.json"] = coco_json(names, annotations)
    files["annotations/notes.json"] = b'{"made": "by hand"}'
    report = prepare_dataset(
        "coco", [as_zip(files, tmp_path / "export.zip")], tmp_path / "out", jobs=1, choices=KEEP_EMPTY
    )
    (part,) = report.parts
    assert (part.folder, part.masks, part.outcome.empty) == ("export", 4, ["dog/00003"])
    assert any("1 annotations have a box but no mask" in note for note in report.notes)
    (sequence,) = sequences(tmp_path / "out" / "export", need_gt=True)
    assert sequence.name == "dog" and [frame.name for frame in sequence.frames] == [f"{i:05d}" for i in range(4)]
    masks = [read_mask(tmp_path / "out/export/dog/GT" / f"{i:05d}.png") for i in range(4)]
    both = expected_mask()
    both[6:, 9:] = True
    for mask, expected in zip(masks, (both, expected_mask(), expected_mask(), np.zeros_like(both)), strict=True):
        np.testing.assert_array_equal(mask, expected)


def test_an_image_with_only_a_box_gets_no_mask(tmp_path):
    annotations = [
        {"image_id": 7, "segmentation": [], "bbox": [0, 0, 4, 4]},
        {"image_id": 8, "segmentation": [OUTLINE]},
    ]
    files = {f"images/{i}.jpg": photo(seed=i) for i in range(2)}
    files["instances.json"] = coco_json(["0.jpg", "1.jpg"], annotations)
    prepare_dataset("coco", [as_zip(files, tmp_path / "some.zip")], tmp_path, jobs=1)
    assert [file.name for file in tmp_path.glob("some/*/GT/*")] == ["1.png"]
    files["instances.json"] = coco_json(["0.jpg"], annotations[:1])
    with pytest.raises(GsanetError, match="has only boxes: annotate masks or polygons"):
        prepare_dataset("coco", [as_zip(files, tmp_path / "none.zip")], tmp_path, jobs=1)


def test_lists_of_other_coco_tasks_are_skipped(tmp_path):
    """Datumaro also exports lists for other COCO tasks. Such a list is read only if no other list has its images."""
    names = ["0.jpg", "1.jpg"]
    annotation = [{"image_id": 7, "segmentation": [OUTLINE]}]
    files = {f"images/default/{i}.jpg": photo(seed=i) for i in range(3)} | {
        "annotations/instances_default.json": coco_json(names, annotation),
        "annotations/image_info_default.json": coco_json(names, []),
        "annotations/stuff_default.json": coco_json(names, annotation),
        "annotations/stuff_more.json": coco_json(["2.jpg"], annotation),
    }
    report = prepare_dataset(
        "coco", [as_zip(files, tmp_path / "export.zip")], tmp_path / "out", jobs=1, choices=KEEP_EMPTY
    )
    (part,) = report.parts
    assert (part.masks, part.outcome.empty) == (3, ["export/1"])
    assert "skipped image_info_default.json, stuff_default.json: other lists of the same images" in report.notes
    for name, expected in (("0", expected_mask()), ("1", np.zeros_like(expected_mask())), ("2", expected_mask())):
        np.testing.assert_array_equal(read_mask(tmp_path / f"out/export/export/GT/{name}.png"), expected)


@pytest.mark.fake_networks
def test_masks_of_saved_coco_files_are_unchanged(tmp_path, tiny_model, tiny_frames):
    frames = tmp_path / "holiday"
    frames.mkdir()
    for i, image in enumerate(tiny_frames[:5]):
        Image.fromarray(image).save(frames / f"{i:05d}.png")
    folder = segment_to_folder(
        frames, tmp_path / "out", segmenter=Segmenter(tiny_model, precision="float32"), save=["masks", "coco"]
    )
    report = prepare_dataset("coco", [folder / "coco.json", frames], tmp_path / "DATA")
    assert report.parts[0].folder == "holiday" and report.parts[0].masks == 5
    for i in range(5):
        mask = read_mask(tmp_path / f"DATA/holiday/holiday/GT/{i:05d}.png")
        np.testing.assert_array_equal(mask, read_mask(folder / "masks" / f"{i:05d}.png"))
        copied = (tmp_path / f"DATA/holiday/holiday/RGB/{i:05d}.png").read_bytes()
        assert copied == (frames / f"{i:05d}.png").read_bytes()


def test_clips_with_equal_frame_names(tmp_path):
    files = {}
    for k, clip in enumerate(("cow", "dog")):
        for i in range(2):
            files[f"{clip}/frames/{i:05d}.jpg"] = photo(seed=10 * k + i)
        annotation = {"image_id": 7 + k, "segmentation": [OUTLINE]}
        files[f"{clip}/coco.json"] = coco_json(["00000.png", "00001.png"], [annotation])
    prepare_dataset("coco", [as_zip(files, tmp_path / "both.zip")], tmp_path / "out", choices=KEEP_EMPTY)
    for k, clip in enumerate(("cow", "dog")):
        for i in range(2):
            folder = tmp_path / "out" / "both" / clip
            assert (folder / f"RGB/{i:05d}.jpg").read_bytes() == files[f"{clip}/frames/{i:05d}.jpg"]
            assert read_mask(folder / f"GT/{i:05d}.png").any() == (i == k)


@pytest.mark.parametrize(
    "inputs", [("results", "frames"), ("results/cow/coco.json", "results/dog/coco.json", "frames")]
)
def test_results_and_frames_in_separate_folders(inputs, tmp_path):
    """The folders are those of ``gsanet segment frames/* -o results --save coco,masks``."""
    for k, clip in enumerate(("cow", "dog")):
        files = {
            f"frames/{clip}/00000.png": photo(seed=k),
            f"results/{clip}/masks/00000.png": photo(seed=7),
            f"results/{clip}/yolo/images/train/00000.png": photo(seed=k),
            f"results/{clip}/summary.json": b"{}",
            f"results/{clip}/cvat.json": coco_json(["00000.png"], []),
            f"results/{clip}/coco.json": coco_json(["00000.png"], [{"image_id": 7, "segmentation": [OUTLINE]}] * k),
        }
        for name, data in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_bytes(data)
    prepare_dataset("coco", [tmp_path / path for path in inputs], tmp_path / "DATA")
    for k, clip in enumerate(("cow", "dog")):
        (copied,) = (tmp_path / "DATA/results" if len(inputs) == 2 else tmp_path / "DATA/cow").glob(f"{clip}/RGB/*")
        expected = np.asarray(Image.open(tmp_path / f"frames/{clip}/00000.png"))
        np.testing.assert_array_equal(np.asarray(Image.open(copied)), expected)
        assert read_mask(copied.parents[1] / "GT/00000.png").any() == bool(k)


def test_missing_or_ambiguous_images_are_errors(tmp_path):
    (tmp_path / "a.json").write_bytes(coco_json(["0.jpg"], []))
    with pytest.raises(GsanetError, match=r"none of the listed images .*0\.jpg.* pass the folder of frames too"):
        prepare_dataset("coco", [tmp_path / "a.json"], tmp_path / "DATA")
    (tmp_path / "cow.jpg").write_bytes(photo())
    with pytest.raises(GsanetError, match="none of the listed images"):
        prepare_dataset("coco", [tmp_path], tmp_path.with_name("DATA"))
    for clip in ("cow", "dog"):
        (tmp_path / "frames" / clip).mkdir(parents=True)
        (tmp_path / "frames" / clip / "0.jpg").write_bytes(photo())
    with pytest.raises(GsanetError, match=r"matches several images: frames/cow/0\.jpg, frames/dog/0\.jpg; pass only"):
        prepare_dataset("coco", [tmp_path / "a.json", tmp_path / "frames"], tmp_path / "DATA")


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b'{"images": [', "is not JSON"),
        (json.dumps({"images": [{"id": 1}], "annotations": []}).encode(), "'file_name' is missing"),
        (coco_json(["0.jpg"], [{"segmentation": [OUTLINE]}]), "'image_id' is missing"),
        (coco_json(["0.jpg"], [{"image_id": 99, "segmentation": [OUTLINE]}]), "images that it does not list"),
    ],
)
def test_invalid_coco_file_is_one_error(data, message, tmp_path):
    with pytest.raises(GsanetError, match=message):
        prepare_dataset("coco", [as_zip({"a.json": data, "0.jpg": photo()}, tmp_path / "x.zip")], tmp_path / "out")


def test_missing_images_and_invalid_masks_are_reported(tmp_path):
    wrong = {"size": [4, 4], "counts": [16]}
    annotations = [{"image_id": 7, "segmentation": wrong}, {"image_id": 8, "segmentation": [OUTLINE]}]
    files = {"a.json": coco_json(["0.jpg", "1.jpg", "gone.jpg"], annotations), "0.jpg": photo(), "1.jpg": photo(seed=1)}
    (part,) = prepare_dataset("coco", [as_zip(files, tmp_path / "x.zip")], tmp_path / "out").parts
    assert part.outcome.written == 1
    assert any("gone.jpg" in line for line in part.missing)
    assert any("has the size [4, 4], not [8, 12]" in line for line in part.missing)


def test_shifted_frame_numbers_are_an_error(tmp_path):
    """FFmpeg numbers frames from 1 by default. Each mask would be paired with the wrong frame."""
    folder = tmp_path / "dog"
    folder.mkdir()
    for i in range(3):
        (folder / f"{i + 1:05d}.jpg").write_bytes(photo(seed=i))
    (tmp_path / "coco.json").write_bytes(coco_json([f"{i:05d}.png" for i in range(3)], []))
    with pytest.raises(GsanetError, match="masks are numbered 00000 to 00002 and images 00001 to 00003"):
        prepare_dataset("coco", [tmp_path / "coco.json", folder], tmp_path / "out")


PREFIXES = ("9a9a80fd", "3ceb3ffd", "035efa25")


@pytest.mark.parametrize(
    ("frame", "listed"),
    [
        pytest.param("My clip ({i})", "images/{prefix}-My_clip_{i}", id="Label Studio, spaces"),
        pytest.param("My clip {i}", "data/upload/My%20clip%20{i}", id="address"),
        pytest.param("Mu\u0308ller_{i}", "M\u00fcller_{i}", id="macOS"),
        pytest.param("IMG_{i:04d}", "img_{i:04d}", id="lower case"),
        pytest.param("{n:04d}", "frame_{i:06d}", id="CVAT, frames of a video from FFmpeg"),
    ],
)
def test_names_that_annotation_tools_change(tmp_path, frame, listed):
    names = [listed.format(i=i, prefix=prefix) for i, prefix in enumerate(PREFIXES)]
    frames = [frame.format(i=i, n=i + 1, prefix=prefix) for i, prefix in enumerate(PREFIXES)]
    files = {f"{name}.jpg": photo(seed=i) for i, name in enumerate(frames)}
    files["result.json"] = coco_json([f"{name}.jpg" for name in names], [{"image_id": 8, "segmentation": [OUTLINE]}])
    prepare_dataset("coco", [as_zip(files, tmp_path / "clip.zip")], tmp_path / "DATA", choices=KEEP_EMPTY)
    (sequence,) = sequences(tmp_path / "DATA/clip", need_gt=True)
    assert [frame.rgb.read_bytes() for frame in sequence.frames] == [photo(seed=i) for i in range(3)]
    assert [read_mask(frame.gt).any() for frame in sequence.frames] == [False, True, False]


def test_some_frames_of_a_video_from_cvat(tmp_path):
    files = {f"{i + 1:04d}.jpg": photo(seed=i) for i in range(5)}
    files["a.json"] = coco_json(["frame_000001.PNG", "frame_000003.PNG"], [{"image_id": 8, "segmentation": [OUTLINE]}])
    prepare_dataset("coco", [as_zip(files, tmp_path / "clip.zip")], tmp_path / "DATA", choices=KEEP_EMPTY)
    masks = {path.stem: read_mask(path).any() for path in (tmp_path / "DATA/clip/clip/GT").iterdir()}
    assert masks == {"0002": False, "0004": True}


@pytest.mark.parametrize(
    ("folder", "name"),
    [("s3://bucket/a b/", "bucket_a b"), ("C:\\clips\\dog\\", "clips_dog"), ("aux/", "aux_"), ("a?/b:1/", "a__b_1")],
)
def test_clip_names_are_valid_on_windows(tmp_path, folder, name):
    files = {"0.jpg": photo(), "a.json": coco_json([f"{folder}0.jpg"], [])}
    prepare_dataset("coco", [as_zip(files, tmp_path / "clip.zip")], tmp_path / "DATA", choices=KEEP_EMPTY)
    assert [path.name for path in (tmp_path / "DATA/clip").iterdir()] == [name]


def test_numbers_that_are_stored_as_text(tmp_path):
    """Spreadsheets and statistics programs write JSON files in which every value is text."""

    def to_text(value):
        if isinstance(value, dict):
            return {key: to_text(item) for key, item in value.items()}
        return [to_text(item) for item in value] if isinstance(value, list) else str(value)

    shapes = [[[*OUTLINE[:-1], 5.0]], rle(compressed=True), rle(compressed=False), OUTLINE]
    annotations = [{"image_id": 7 + i, "segmentation": shape} for i, shape in enumerate(shapes)]
    names = [f"{i}.jpg" for i in range(len(shapes))]
    files = {name: photo(seed=i) for i, name in enumerate(names)}
    files["a.json"] = json.dumps(to_text(json.loads(coco_json(names, annotations)))).encode()
    prepare_dataset("coco", [as_zip(files, tmp_path / "clip.zip")], tmp_path / "DATA")
    for i in range(len(shapes)):
        np.testing.assert_array_equal(read_mask(tmp_path / f"DATA/clip/clip/GT/{i}.png"), expected_mask())
