"""One clip saved to a folder, completely or not at all."""

import json
import re
import shutil
from itertools import groupby
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from pycocotools import mask as coco

from fake_networks import SLOT_MAPS
from gsanet.results import clip_folder
from gsanet.results.clip_folder import segment_clip, segment_to_folder
from gsanet.results.resume.clip_jobs import plan_clips, skip_finished
from gsanet.results.store.folder_writer import KINDS, parse_outputs
from gsanet.results.store.summary import read_summary
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError
from gsanet.video import VideoFile
from gsanet.video.images.io import read_mask, write_rgb
from gsanet.video.trim import TimeRange

pytestmark = pytest.mark.fake_networks

EVERYTHING = KINDS


def save_all(segmenter, sources, out, existing="error", save=("masks",)):
    plans = skip_finished(plan_clips(sources, out, existing), segmenter, save)
    return [segment_clip(segmenter, plan, save=save) for plan in plans if not plan.finished]


def file_names(folder):
    return sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file())


@pytest.fixture(scope="module")
def all_outputs(tiny_runtime, short_clip, tmp_path_factory):
    """A folder with every output of the short clip. Do not change it; it is shared."""
    out = tmp_path_factory.mktemp("all")
    save_all(Segmenter(tiny_runtime, name="tiny"), [short_clip], out, save=EVERYTHING)
    return out


def test_a_background_adds_the_composite(segmenter, short_clip, tmp_path):
    folder = segment_to_folder(short_clip, tmp_path, segmenter=segmenter, background="blur")
    assert sorted(path.name for path in folder.iterdir()) == ["composite.mp4", "masks", "overlay.mp4", "summary.json"]


@pytest.mark.filterwarnings("ignore:__array__ implementation:DeprecationWarning")  # of pycocotools
def test_all_outputs(segmenter, short_clip, all_outputs):
    folder = all_outputs / "tiny"
    summary = json.loads((folder / "summary.json").read_text())
    assert sorted(path.name for path in all_outputs.iterdir()) == ["tiny"]
    frames = [f"{i:05d}.png" for i in range(4)]
    kinds = ["masks", "cutout", "matte", "panel", "flow", "probability", "ids", "frames", "yolo/images/train"]
    slots = [f"slots/{name}" for name in SLOT_MAPS]
    expected = [f"{subfolder}/{frame}" for subfolder in kinds + slots for frame in frames]
    expected += [f"exr/{i:05d}.exr" for i in range(4)]
    expected += [f"yolo/labels/train/{i:05d}.txt" for i in range(4)]
    expected += [f"yolo/{name}" for name in ("data.yaml", "train.txt", "val.txt")]
    videos = ["overlay.mp4", "alpha.webm", "prores.mov", "composite.mp4", "panel_video.mp4"]
    assert file_names(folder) == sorted([*expected, *videos, "rle.jsonl", "coco.json", "cvat.json", "summary.json"])

    results = list(segmenter.stream(short_clip, object="all"))  # as the output "ids" does
    for result in results:
        mask = cv2.imread(str(folder / "masks" / f"{result.name}.png"), cv2.IMREAD_UNCHANGED)
        assert mask.dtype == np.uint8 and mask.shape == (64, 96)
        np.testing.assert_array_equal(mask, result.mask * 255)
        cutout = cv2.imread(str(folder / "cutout" / f"{result.name}.png"), cv2.IMREAD_UNCHANGED)
        assert cutout.shape == (64, 96, 4)
        matte = cv2.imread(str(folder / "matte" / f"{result.name}.png"), cv2.IMREAD_UNCHANGED)
        assert matte.dtype == np.uint16
        np.testing.assert_array_equal(matte, result.matte)
        probability = cv2.imread(str(folder / "probability" / f"{result.name}.png"), cv2.IMREAD_UNCHANGED)
        np.testing.assert_allclose(probability, result.probability * 255, atol=0.51)
    lines = [json.loads(line) for line in (folder / "rle.jsonl").read_text().splitlines()]
    assert [line["frame"] for line in lines] == [result.name for result in results]
    for line, result in zip(lines, results, strict=True):
        np.testing.assert_array_equal(coco.decode(line), result.mask)
        assert line["time"] == pytest.approx(result.time, abs=1e-6)
    overlay = VideoFile(folder / "overlay.mp4")
    assert (overlay.length, overlay.width, overlay.height, overlay.fps) == (4, 96, 64, 12)
    assert VideoFile(folder / "panel_video.mp4").length == 4

    assert summary["clip"] == "tiny" and summary["frames"] == 4 and summary["model"] == "tiny"
    assert (summary["width"], summary["height"], summary["fps"]) == (96, 64, 12)
    assert summary["mean_mask_area"] == pytest.approx(np.mean([result.mask.mean() for result in results]), abs=1e-5)
    assert summary["seconds"] > 0 and summary["options"]["flow"] == "dis-sharp"
    assert set(summary["versions"]) == {"gsanet", "torch", "opencv", "python"}
    assert summary["runtime"] == "torch" and summary["format"] == 2
    assert summary["given"] == {"quality": "balanced"}
    assert summary["source"] == str(short_clip) and summary["source_facts"]["bytes"] == short_clip.stat().st_size
    assert set(summary["source_facts"]) == {"path", "bytes", "modified", "hash"}
    assert summary["part"] == {"start": 0.0, "end": None, "every": 1}


def test_masks_have_the_names_of_the_images(segmenter, tmp_path):
    folder = tmp_path / "holiday"
    folder.mkdir()
    images = np.random.default_rng(0).integers(0, 256, (2, 67, 91, 3), np.uint8)
    for name, image in zip(("IMG_9", "IMG_10"), images, strict=True):
        write_rgb(folder / f"{name}.png", image)
    save_all(segmenter, [folder], tmp_path / "out", save=("masks", "overlay"))
    assert file_names(tmp_path / "out" / "holiday" / "masks") == ["IMG_10.png", "IMG_9.png"]
    masks = segmenter.segment(folder)
    for name, mask in zip(("IMG_9", "IMG_10"), masks, strict=True):
        np.testing.assert_array_equal(read_mask(tmp_path / "out" / "holiday" / "masks" / f"{name}.png"), mask)


def test_progress_counts_saved_frames(segmenter, short_clip, tmp_path):
    calls = []
    (plan,) = plan_clips([short_clip], tmp_path)
    summary = segment_clip(segmenter, plan, save=("masks",), progress=lambda done, total: calls.append((done, total)))
    assert [call for call, _ in groupby(calls)] == [(done, 4) for done in range(5)]
    assert read_summary(tmp_path / "tiny") == summary


def test_existing_results_are_kept_or_replaced(segmenter, short_clip, tmp_path, tiny_runtime):
    assert len(save_all(segmenter, [short_clip], tmp_path)) == 1
    mask = tmp_path / "tiny" / "masks" / "00003.png"
    mask.write_bytes(b"corrected by hand")
    with pytest.raises(GsanetError, match="exists already: --resume keeps finished clips, --overwrite replaces them"):
        save_all(segmenter, [short_clip], tmp_path)
    assert save_all(segmenter, [short_clip], tmp_path, "resume") == []
    assert mask.read_bytes() == b"corrected by hand"
    # Flow cannot be made from masks.
    with pytest.raises(GsanetError, match=r"other settings .*without flow"):
        save_all(segmenter, [short_clip], tmp_path, "resume", ("masks", "flow"))
    other = Segmenter(tiny_runtime, name="tiny", flow="none")
    with pytest.raises(GsanetError, match=r"other settings \(flow dis-sharp there, none now\)"):
        save_all(other, [short_clip], tmp_path, "resume")
    own = {
        "notes.txt", "masks/00003.psd", "masks/old/00003.png", "cut/coco.json", "frames/00003.json",
        "yolo/runs/best.pt", "yolo/images/train/00003.json",
    }  # fmt: skip
    for name in own:
        (tmp_path / "tiny" / name).parent.mkdir(exist_ok=True, parents=True)
        (tmp_path / "tiny" / name).write_text("hours of work")
    for name in ("coco.json", "yolo/train.txt", "yolo/images/train/00003.JPG"):
        (tmp_path / "tiny" / name).write_text("old")
    summary = tmp_path / "tiny" / "summary.json"
    summary.write_text(json.dumps(json.loads(summary.read_text()) | {"saved": ["coco", "masks", "yolo"]}))
    assert len(save_all(segmenter, [short_clip], tmp_path, "overwrite")) == 1
    assert read_mask(mask).shape == (64, 96)
    names = {name for name in file_names(tmp_path / "tiny") if not re.fullmatch("masks/.....[.]png", name)}
    assert names == own | {"summary.json"}
    assert sorted(path.name for path in tmp_path.iterdir()) == ["tiny"]


def test_outputs_as_one_string(segmenter, short_clip, tmp_path):
    folder = segment_to_folder(short_clip, tmp_path, segmenter=segmenter, save="masks,rle")
    assert {path.name for path in folder.iterdir()} == {"masks", "rle.jsonl", "summary.json"}
    with pytest.raises(GsanetError, match="the name of a clip, not a ndarray"):
        segment_to_folder(np.zeros((2, 64, 96, 3), np.uint8), tmp_path, segmenter=segmenter)


def test_folders_not_made_by_gsanet_are_never_replaced(segmenter, tiny_clip, tiny_frames, tmp_path):
    (tmp_path / "tiny").mkdir()
    (tmp_path / "tiny" / "thesis.txt").write_text("years of work")
    for existing in ("error", "resume", "overwrite"):
        with pytest.raises(GsanetError, match="was not made by gsanet segment"):
            save_all(segmenter, [tiny_clip], tmp_path, existing)
    frames = tmp_path / "clips" / "frames"
    frames.mkdir(parents=True)
    write_rgb(frames / "0.png", tiny_frames[0])
    with pytest.raises(GsanetError, match="is an input of this command"):
        save_all(segmenter, [frames], tmp_path / "clips", "overwrite")
    assert file_names(tmp_path) == ["clips/frames/0.png", "tiny/thesis.txt"]


def test_part_of_a_clip(segmenter, tiny_clip, tmp_path):
    every = np.int64(2)  # NumPy integers are valid too
    (plan,) = plan_clips([tiny_clip], tmp_path, part=TimeRange(0.25, 0.75, every))
    summary = segment_clip(segmenter, plan, save=("masks", "overlay", "rle"))
    folder = tmp_path / "tiny"
    assert file_names(folder / "masks") == ["00003.png", "00005.png", "00007.png"]
    assert (summary.frames, summary.fps) == (3, 6) and summary.part == {"start": 0.25, "end": 0.75, "every": 2}
    lines = [json.loads(line) for line in (folder / "rle.jsonl").read_text().splitlines()]
    assert [(line["frame"], line["time"]) for line in lines] == [
        ("00003", pytest.approx(3 / 12, abs=1e-4)), ("00005", pytest.approx(5 / 12, abs=1e-4)),
        ("00007", pytest.approx(7 / 12, abs=1e-4)),
    ]  # fmt: skip
    assert [frame.time for frame in VideoFile(folder / "overlay.mp4")] == pytest.approx([0, 1 / 6, 2 / 6], abs=1e-3)
    with av.open(str(folder / "overlay.mp4")) as overlay:
        assert next(overlay.decode(video=0)).time == 0, "saved videos start at 0 s"
    # Only the same time range counts as finished.
    (job,) = skip_finished(plan_clips([tiny_clip], tmp_path, "resume", TimeRange(0.25, 0.75, 2)), segmenter, ("masks",))
    assert job.finished
    with pytest.raises(GsanetError, match=r"\(start 0.25 there, 0.0 now; end 0.75 there, none now; "):
        skip_finished(plan_clips([tiny_clip], tmp_path, "resume"), segmenter, ("masks",))


def test_warning_if_no_object_is_found(segmenter, short_clip, all_outputs, tmp_path, caplog, monkeypatch):
    assert "no object" not in str(json.loads((all_outputs / "tiny" / "summary.json").read_text())["warnings"])
    monkeypatch.setattr(
        "gsanet.segment.result.object_mask", lambda probability, threshold: np.zeros(probability.shape, bool)
    )
    (summary,) = save_all(segmenter, [short_clip], tmp_path)
    (line,) = summary.warnings
    assert re.search(r"tiny\.mp4: no object found in any frame\..*--hint.*--size", line)
    assert summary.mean_mask_area == 0 and [record.getMessage() for record in caplog.records] == [line]


@pytest.mark.parametrize("length", [250, 251])
def test_longest_file_names(segmenter, tiny_frames, tmp_path, length):
    """File names have at most 255 bytes, and temporary files have longer names than the final ones."""
    folder = tmp_path / ("ä" * (length // 2) + "x" * (length % 2))
    folder.mkdir()
    frames = ["f" * 229 + "1", "f" * 229 + "2"]
    for name, frame in zip(frames, tiny_frames, strict=False):
        write_rgb(folder / f"{name}.png", frame)
    (summary,) = save_all(segmenter, [folder], tmp_path / "out", save=("masks", "overlay"))
    (created,) = (tmp_path / "out").iterdir()
    assert file_names(created / "masks") == [f"{name}.png" for name in frames]
    assert created.name.startswith("ä" * 100) and summary.clip == folder.name
    assert save_all(segmenter, [folder], tmp_path / "out", "resume") == []


def test_colons_in_file_names(segmenter, short_clip, tmp_path, monkeypatch):
    """FFmpeg reads a relative path with a colon as a URL."""
    monkeypatch.chdir(tmp_path)
    shutil.copy(short_clip, "12:30:45.mp4")
    save_all(segmenter, [Path("12:30:45.mp4")], Path("run:1"), save=("masks", "overlay"))
    assert VideoFile(Path("run:1/12:30:45/overlay.mp4")).length == 4
    assert sorted(path.name for path in tmp_path.iterdir()) == ["12:30:45.mp4", "run:1"]


@pytest.mark.parametrize(
    ("stage", "error"), [("network", KeyboardInterrupt()), ("writer", OSError(28, "No space left on device"))]
)
def test_failed_run_keeps_the_old_results(segmenter, short_clip, all_outputs, tmp_path, monkeypatch, stage, error):
    shutil.copytree(all_outputs, tmp_path, dirs_exist_ok=True)
    before = {name: (tmp_path / name).read_bytes() for name in file_names(tmp_path)}

    def fail_at_frame_2(result):
        if result.index == 2:
            raise error

    if stage == "writer":
        add = clip_folder.ClipWriter.add
        monkeypatch.setattr(
            clip_folder.ClipWriter, "add", lambda self, result: (add(self, result), fail_at_frame_2(result))
        )
    else:
        stream = Segmenter.stream

        def interrupted_stream(self, *args, **kwargs):
            for result in stream(self, *args, **kwargs):
                fail_at_frame_2(result)
                yield result

        monkeypatch.setattr(Segmenter, "stream", interrupted_stream)
    expected_error = GsanetError if isinstance(error, OSError) else KeyboardInterrupt
    with pytest.raises(expected_error) as caught:
        save_all(segmenter, [short_clip], tmp_path, "overwrite", EVERYTHING)
    if expected_error is GsanetError:
        assert "No space left on device" in str(caught.value) and "tiny" in str(caught.value)
    assert {name: (tmp_path / name).read_bytes() for name in file_names(tmp_path)} == before
    assert sorted(path.name for path in tmp_path.iterdir()) == ["tiny"]


def test_error_in_a_callback_reaches_the_caller(segmenter, short_clip, tmp_path):
    with pytest.raises(FileNotFoundError, match=r"nowhere.*notes\.txt"):
        segment_to_folder(
            short_clip,
            tmp_path,
            segmenter=segmenter,
            save="masks",
            watch=lambda result: (tmp_path / "nowhere" / "notes.txt").touch(),
        )
    assert not any(tmp_path.iterdir())


def test_leftovers_of_a_killed_run_are_removed(segmenter, short_clip, tmp_path):
    leftovers = tmp_path / ".tiny.part"
    (leftovers / "masks").mkdir(parents=True)
    (leftovers / "masks" / "99999.png").touch()
    save_all(segmenter, [short_clip], tmp_path, "resume")
    assert len(file_names(tmp_path / "tiny" / "masks")) == 4
    assert not leftovers.exists() and [path.name for path in tmp_path.iterdir()] == ["tiny"]


def test_names_of_outputs():
    assert parse_outputs(" masks,overlay,masks ") == ("masks", "overlay")
    with pytest.raises(
        GsanetError, match="cannot save maskz: choose from alpha, coco, composite, cutout, cvat, exr, flow, frames"
    ):
        parse_outputs("masks,maskz")
    with pytest.raises(GsanetError, match="cannot save nothing"):
        parse_outputs(",")
