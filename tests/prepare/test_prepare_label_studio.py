"""Exports of Label Studio's own converter. ``label_studio/make_exports.py`` describes their frames."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from gsanet.data.layout import sequences
from gsanet.prepare import PrepareOptions, prepare_dataset
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import read_mask

pytestmark = pytest.mark.filterwarnings("ignore:__array__ implementation:DeprecationWarning")  # of pycocotools

CAT = [(10 * index, [2 * index, 2 * index + 1]) for index in range(6)]
DOG = [(100 + level, columns) for level, columns in CAT]
BRUSHED = [(0, [0, 1, 14, 15]), (10, None), (20, []), *CAT[3:]]
"""The gray level of each frame, and the columns of its mask."""


@pytest.fixture
def unpack(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return lambda name: shutil.unpack_archive(Path(__file__).with_name("label_studio") / f"{name}.zip")


def prepare(dataset, *inputs, **options):
    return prepare_dataset(dataset, inputs, "DATA", choices=PrepareOptions(name="mine", **options))


def read_clips():
    def read(frame):
        with Image.open(frame.rgb) as image:
            return image.getpixel((0, 0)), frame.gt and np.flatnonzero(read_mask(frame.gt).all(0)).tolist()

    return [[*map(read, clip.frames)] for clip in sequences(Path("DATA/mine"))]


@pytest.mark.parametrize("storage", ["upload", "cloud", "local"])
def test_frames_keep_their_order(unpack, storage):
    """The tasks have another order. An upload in cloud storage has two random prefixes."""
    unpack(storage)
    prepare("coco", "export")
    assert read_clips() == [CAT]


@pytest.mark.parametrize("storage", ["upload", "cloud", "local"])
def test_an_export_without_images_finds_the_original_frames(unpack, storage):
    unpack(f"{storage}_without_images")
    prepare("coco", "export/result.json", "frames/cat")
    assert read_clips() == [CAT]


@pytest.mark.parametrize("storage", ["upload", "cloud", "local"])
def test_videos_with_the_same_frame_names_become_two_clips(unpack, storage):
    unpack(f"{storage}_two_videos")
    (note,) = prepare("coco", "export").notes
    assert read_clips() == [CAT, DOG] and "is divided into 2 clips" in note


def test_the_frames_of_one_video_do_not_serve_for_two(unpack):
    unpack("upload_two_videos")
    with pytest.raises(GsanetError, match=r"lists several images called 00000\.png: export it with its images"):
        prepare("coco", "export/result.json", "frames/cat")


def test_shuffled_videos_need_a_folder_each(unpack):
    unpack("two_shuffled_videos")
    with pytest.raises(GsanetError, match=r"mixes several videos, .*: move the images of each video into a folder"):
        prepare("coco", "export")
    for file in [*Path("export/images").iterdir()]:
        folder = file.with_name("dog" if np.asarray(Image.open(file)).min() >= 100 else "cat")
        folder.mkdir(exist_ok=True)
        shutil.move(file, folder)
    prepare("coco", "export")
    assert read_clips() == [CAT, DOG]


def test_the_annotations_of_a_task_are_merged(unpack):
    unpack("two_annotations")
    prepare("coco", "export")
    assert read_clips() == [[*CAT[:2], (20, [4, 5, 14, 15]), *CAT[3:]]]


@pytest.mark.parametrize(("keep", "empty"), [(True, []), (False, None)])
def test_images_without_a_size_stay_in_the_clip(unpack, keep, empty):
    unpack("without_sizes")
    (part,) = prepare("coco", "export/result.json", "frames/cat", keep_empty=keep).parts
    assert read_clips() == [[(level, columns if level in (10, 30) else empty) for level, columns in CAT]]
    assert not part.missing and not part.outcome.resized


@pytest.mark.parametrize("tasks", ["json", "json_min"])
def test_brush_masks_are_matched_by_their_tasks(unpack, tasks):
    """An empty brush mask has been labeled."""
    unpack("brush")
    prepare("folder", "frames/cat", "export/brush_to_png", f"export/{tasks}/result.json")
    assert read_clips() == [BRUSHED]


def prepare_with_urls(change):
    """Prepares the brush masks, after a *change* of the URL of each task."""
    file = Path("export/json/result.json")
    tasks = json.loads(file.read_text())
    file.write_text(json.dumps([task | {"data": {"photo": change(task["data"]["image"])}} for task in tasks]))
    return prepare("folder", "frames/cat", "export/brush_to_png", file)


@pytest.mark.parametrize("url", ["/data/local-files/?d=my%20cat%5C{}.png", "https://example.com/{}.PNG?key=a/b.png"])
def test_brush_masks_of_other_storage(unpack, url):
    unpack("brush")
    prepare_with_urls(lambda upload: url.format(upload[-9:-4]))
    assert read_clips() == [BRUSHED]


def test_brush_masks_of_downloaded_images(unpack):
    unpack("brush")
    for number, task in enumerate(json.loads(Path("export/json/result.json").read_text())):
        upload = Path(task["data"]["image"]).name
        Path("frames/cat", upload[9:]).rename(f"frames/cat/abcdef0{number}__{upload}")
    prepare("folder", "frames/cat", "export/brush_to_png", "export/json/result.json")
    assert read_clips() == [BRUSHED]


def test_brush_masks_without_their_tasks_are_an_error(unpack):
    unpack("brush")
    with pytest.raises(GsanetError, match=r"no JSON file lists task \d+: export the project as JSON too"):
        prepare("folder", "frames/cat", "export/brush_to_png")
    assert not Path("DATA").exists()


def test_tasks_with_a_missing_or_the_same_image(unpack):
    unpack("brush")
    assert len(prepare_with_urls(lambda url: url.replace("00000", "gone")).parts[0].surplus) == 2
    unpack("brush")
    with pytest.raises(GsanetError, match=r"are of different tasks, but both match cat/00003\.png"):
        prepare_with_urls(lambda url: url.replace("00000", "00003"))
