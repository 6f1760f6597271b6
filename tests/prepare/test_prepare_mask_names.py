"""A mask lands on its own frame, or ``prepare folder`` says that it cannot match it."""

from __future__ import annotations

import json

import numpy as np
import pytest
from downloads import as_folder, as_zip, grey, photo, values
from prepared import BOTH, LEFT, prepare, read_binary_mask

from gsanet.data.layout import sequences
from gsanet.prepare import PrepareOptions, prepare_dataset
from gsanet.utils.errors import GsanetError

BRUSH_MASKS = {
    "task-1-annotation-1-by-1-tag-cat-0.png": grey(values(255)),
    "task-2-annotation-2-by-1-tag-cat-0.png": grey(values(255)),
    "task-2-annotation-2-by-1-tag-cat-1.png": grey(values(0, 0, 255)),
}
FRAMES = {f"frame_{i}.jpg": photo(seed=i) for i in range(3)}


def files_of(photos, masks):
    """The mask at position ``i`` has ``i + 1`` columns."""
    files = {f"cat/images/{name}.jpg": photo(seed=i) for i, name in enumerate(photos)}
    columns = np.tile(np.arange(12), (8, 1))
    return files | {f"cat/masks/{name}.png": grey(columns <= i) for i, name in enumerate(masks)}


@pytest.mark.parametrize(
    ("photos", "masks", "way", "expected"),
    [
        ("0000 0008 0016", "mask_0016 mask_0008", "by a part", [None, 1, 0]),
        ("cat_image dog_image", "Mask_dog Mask_cat", "by a part", [1, 0]),
        ("9a9a80fd-img_000 3ceb3ffd-img_001", "img_001", "by a part", [None, 0]),
        ("0001 0002 0003", "mask_0000 mask_0001 mask_0002", "in the order", [0, 1, 2]),
        ("0000 0008 0016", "mask1 mask2 mask3", "in the order", [0, 1, 2]),
    ],
)
def test_other_names_are_matched_with_a_note(photos, masks, way, expected, tmp_path):
    (note,) = prepare("folder", files_of(photos.split(), masks.split()), "folder", tmp_path, "mine").notes
    (cat,) = sequences(tmp_path / "out" / "mine")
    assert [frame.gt and read_binary_mask(frame.gt)[0].sum() - 1 for frame in cat.frames] == expected
    assert note.startswith(f"masks are matched {way} of their names: mine/cat/masks/")


@pytest.mark.parametrize(
    ("photos", "masks"),
    [
        pytest.param("0000 0008 0016", "mask_0008 mask_0016 mask_0024", id="other frames"),
        pytest.param("1 2 3", "obj1_take1 obj1_take2 obj2_take1", id="several numbers"),
        pytest.param("1 2 3", "mask1 mask2", id="a counter"),
        pytest.param("1 2", "f3a9c1d2 b71e0c44", id="random names"),
        pytest.param("cat dog", "mask1 mask2", id="no series"),
    ],
)
def test_names_that_cannot_tell_are_an_error(photos, masks, tmp_path):
    with pytest.raises(GsanetError, match=r"no mask has the name of its image: .*; name each mask like its image$"):
        prepare("folder", files_of(photos.split(), masks.split()), "folder", tmp_path, "mine")


def test_shifted_numbers_in_a_folder_of_several_clips_are_an_error(tmp_path):
    files = {f"RGB/{clip}_{i + 1}.jpg": photo() for clip in ("cat", "dog") for i in range(3)}
    files |= {f"GT/{clip}_{i}.png": grey(values(255)) for clip in ("cat", "dog") for i in range(3)}
    with pytest.raises(GsanetError, match="cat: masks are numbered cat_0 to cat_2 and images cat_1 to cat_3"):
        prepare("folder", files, "folder", tmp_path, "mine")


def test_brush_masks_without_their_tasks_are_an_error(tmp_path):
    """There are as many masks as images."""
    files = {f"images/{name}": data for name, data in FRAMES.items()}
    files |= {f"masks/{name}": data for name, data in BRUSH_MASKS.items()}
    with pytest.raises(GsanetError, match="no JSON file lists task 1: export the project as JSON too"):
        prepare("folder", files, "zip", tmp_path)
    assert not (tmp_path / "out").exists()


def prepare_brush_masks(tasks, frames, tmp_path):
    (tmp_path / "tasks.json").write_text(json.dumps(tasks))
    inputs = [as_folder(frames, tmp_path / "cat"), as_zip(BRUSH_MASKS, tmp_path / "png.zip"), tmp_path / "tasks.json"]
    return prepare_dataset("folder", inputs, tmp_path / "out", choices=PrepareOptions(name="mine"))


@pytest.mark.parametrize("is_minimal", [False, True])
@pytest.mark.parametrize(
    ("url", "frame"),
    [
        ("/data/upload/1/{prefix}-frame_{i}.jpg", "frame_{i}.jpg"),
        ("/data/upload/1/{prefix}-frame_{i}.jpg", "images/{prefix}-frame_{i}.jpg"),
        ("/data/local-files/?d=my%20cat%5Cframe_{i}.jpg", "frames/frame_{i}.jpg"),
        ("https://example.com/frame%20{i}.JPG?signature=a/b.png", "frame {i}.jpg"),
    ],
)
def test_brush_masks_are_matched_by_their_tasks(url, frame, is_minimal, tmp_path):
    fields = [{"i": i, "prefix": prefix} for i, prefix in enumerate(("9a9a80fd", "3ceb3ffd", "035efa25"))]
    data = {task: {"picture": url.format(**fields[i])} for task, i in ((1, 2), (2, 0), (3, 1))}
    tasks = [{"id": task, **(data[task] if is_minimal else {"data": data[task]})} for task in data]
    prepare_brush_masks(tasks, {frame.format(**field): photo(seed=field["i"]) for field in fields}, tmp_path)
    (clip,) = sequences(tmp_path / "out" / "mine")
    assert [frame.rgb.read_bytes() for frame in clip.frames] == [*FRAMES.values()]
    first, second, third = (frame.gt for frame in clip.frames)
    assert np.array_equal(read_binary_mask(first), BOTH), "the regions of a task are joined"
    assert second is None and np.array_equal(read_binary_mask(third), LEFT)


def test_tasks_with_a_missing_or_the_same_image(tmp_path):
    tasks = [{"id": 1, "image": "9a9a80fd-frame_0.jpg"}, {"id": 2, "image": "gone.jpg"}]
    assert len(prepare_brush_masks(tasks, FRAMES, tmp_path).parts[0].surplus) == 2
    tasks[1]["image"] = "3ceb3ffd-frame_0.jpg"
    with pytest.raises(GsanetError, match=r"are of different tasks, but both match cat/frame_0\.jpg"):
        prepare_brush_masks(tasks, FRAMES, tmp_path)
