"""A clip of a user dataset has the frames of one video, in their order."""

import json
from pathlib import PurePosixPath

import pytest
from downloads import SIZE, grey, photo, values
from prepared import prepare

from gsanet.data.layout import sequences
from gsanet.utils.errors import GsanetError

SPLITS = ("train", "valid", "train", "test", "train")

pytestmark = pytest.mark.parametrize("dataset", ["folder", "coco"])


def coco_json(names):
    images = [{"id": i, "file_name": name, "width": SIZE[0], "height": SIZE[1]} for i, name in enumerate(names)]
    annotations = [{"image_id": i, "segmentation": [[2, 1, 8, 1, 8, 5]]} for i in range(len(names))]
    return json.dumps({"images": images, "annotations": annotations}).encode()


def clips_of(dataset, paths, tmp_path, list_of=lambda folder: f"{folder}/_annotations.coco.json"):
    """Prepares images with these *paths*. Returns the frames of each clip as indices of *paths*, and the notes."""
    photos = [photo(seed=i) for i in range(len(paths))]
    files = {f"{path}.jpg": data for path, data in zip(paths, photos, strict=True)}
    if dataset == "folder":
        files |= {f"{path}_mask.png": grey(values(255)) for path in paths}
    else:
        listed = [*map(PurePosixPath, files)]
        for folder in {path.parent for path in listed}:
            files[list_of(folder)] = coco_json([path.name for path in listed if path.parent == folder])
    notes = prepare(dataset, files, "zip", tmp_path, "mine").notes
    clips = sequences(tmp_path / "out" / "mine", need_gt=True)
    return {clip.name: [photos.index(frame.rgb.read_bytes()) for frame in clip.frames] for clip in clips}, notes


@pytest.mark.parametrize(
    ("name", "ending"),
    [("{}_mp4-{}_jpg.rf.{:032x}", "_mp4"), ("{}_{:03d}_png.rf.Z{}q", ""), ("{}_{:05d}", ""), ("{}{:04d}", "")],
)
def test_videos_that_are_scattered_over_splits_are_joined(dataset, name, ending, tmp_path):
    frames = [(video, i, split) for video in ("cat", "dog") for i, split in enumerate(SPLITS, 8)]
    paths = [f"{split}/{name.format(video, i, 99 - i)}" for video, i, split in frames]
    clips, (note,) = clips_of(dataset, paths, tmp_path)
    assert clips == {f"cat{ending}": [0, 1, 2, 3, 4], f"dog{ending}": [5, 6, 7, 8, 9]}
    assert note.endswith(f"by their file names, not by their folders: cat{ending}, dog{ending}")


def test_one_video_from_roboflow(dataset, tmp_path):
    paths = [f"{split}/{i:04d}_jpg.rf.{9 - i}f" for i, split in enumerate(SPLITS)]
    assert clips_of(dataset, paths, tmp_path)[0] == {"mine": [0, 1, 2, 3, 4]}


def test_augmented_frames_give_a_note(dataset, tmp_path):
    clips, notes = clips_of(dataset, [f"train/cat_mp4-0_jpg.rf.{code}" for code in "ab"], tmp_path)
    assert clips == {"cat_mp4": [0, 1]} and "1 frames have several versions, such as cat_mp4/cat_mp4-0" in notes[1]


def test_equal_names_in_two_splits_are_different_videos(dataset, tmp_path):
    paths = [f"{split}/{video}_0" for split in ("test", "train") for video in "ab"]
    assert clips_of(dataset, paths, tmp_path)[0] == {"test_a": [0], "test_b": [1], "train_a": [2], "train_b": [3]}


@pytest.mark.parametrize("start", [0, 5])
def test_subsets_of_a_cvat_project_are_clips(dataset, start, tmp_path):
    subsets = (("Train", 0), ("Validation", start))
    paths = [f"images/{subset}/frame_{first + i:06d}" for subset, first in subsets for i in range(2)]
    clips, notes = clips_of(dataset, paths, tmp_path, lambda folder: f"annotations/instances_{folder.name}.json")
    assert (clips, notes) == ({"Train": [0, 1], "Validation": [2, 3]}, [])


def test_cvat_tasks_in_one_subset_are_an_error(dataset, tmp_path):
    with pytest.raises(GsanetError, match=r"mixes the videos of several CVAT tasks .*: export each task on its own"):
        clips_of(dataset, ["default/frame_000000", "default/frame_000001", "default/frame_000000_1"], tmp_path)


@pytest.mark.parametrize(
    "names",
    [
        ("9a9a80fd-cat_0", "3ceb3ffd-cat_1", "035efa25-cat_2"),
        ("12-00-58", "12-00-59", "12-01-00", "12-01-01"),
        ("bird1", "fish2", "horse3"),
    ],
)
def test_other_folders_stay_one_clip(dataset, names, tmp_path):
    assert clips_of(dataset, [f"cat/{name}" for name in names], tmp_path) == ({"cat": [*range(len(names))]}, [])
