"""Correcting finished results. The network is a fake one that returns the expected mask."""

import json
import logging
import shutil
import sys
from dataclasses import asdict, replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from follow_network import SIZE, Network, moving_square, overlap, square_at
from PIL import Image

from gsanet import Segmenter, open_clip
from gsanet.cli.main import main
from gsanet.results.clip_folder import segment_clip
from gsanet.results.correct import directions
from gsanet.results.correct.folder import correct_results
from gsanet.results.correct.journal import CorrectionJournal
from gsanet.results.resume.clip_jobs import plan_clips
from gsanet.results.store.clip_summary import hash_mask
from gsanet.results.store.folder_writer import ClipWriter
from gsanet.segment.engine import pipeline
from gsanet.segment.engine.plan import make_plan
from gsanet.segment.result import FrameResult, TrackedObject, list_objects
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import eroded
from gsanet.video.images.io import read_mask, write_ids, write_mask, write_rgb
from gsanet.video.inputs.clip_spec import parse_clip
from gsanet.video.inputs.fingerprint import source_fingerprint
from real_networks import LITE
from summaries import summary_text

pytestmark = pytest.mark.fake_networks

WRONG = np.zeros(SIZE, np.float32)
WRONG[70:90, 100:150] = 1


@pytest.fixture(autouse=True)
def network(monkeypatch):
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: Network())


@pytest.fixture
def results(tmp_path):
    """Results of a clip with two shots. All masks show the wrong object."""
    return write_results(tmp_path)


def write_results(tmp_path, save=("masks", "coco"), **tracked):
    source, folder = tmp_path / "film", tmp_path / "out" / "film"
    source.mkdir()
    folder.mkdir(parents=True)
    frames = moving_square()
    for index, image in enumerate([*frames, *(255 - frames[:4])]):
        write_rgb(source / f"{index:05d}.png", image)
    clip = open_clip(source)
    with ClipWriter(folder, clip, save) as writer:
        for frame in clip:
            shot = int(frame.index >= len(frames))
            values = (frame.index, frame.time, frame.name, frame.image, WRONG, frame.image, {})
            writer.add(FrameResult(*values, shot=shot, **tracked))
    facts = source_fingerprint(parse_clip(source))
    summary = {"source": str(source), "source_facts": facts, "fps": 24.0, "saved": sorted(save)}
    (folder / "summary.json").write_text(summary_text(**summary, **dict(writer.summary.statistics()), given={}))
    return folder


def paint(folder, index):
    """Saves the right mask as image editors do, and returns the bytes of the file."""
    file = folder / "masks" / f"{index:05d}.png"
    white = square_at(index).astype(np.uint8) * 255
    Image.fromarray(np.dstack([white, white, white, np.full(SIZE, 255, np.uint8)])).save(file)
    return file.read_bytes()


def store_masks(folder, by_index):
    """Changes masks as if the first run had written them."""
    summary = json.loads((folder / "summary.json").read_text())
    hashes = summary["mask_hashes"].split()
    for index, mask in by_index.items():
        write_mask(folder / "masks" / f"{index:05d}.png", mask)
        hashes[index] = hash_mask(mask)
    (folder / "summary.json").write_text(json.dumps(summary | {"mask_hashes": " ".join(hashes)}))


def masks(folder):
    return [read_mask(file) for file in sorted((folder / "masks").glob("*.png"))]


def test_a_removed_object_does_not_return_in_other_frames(results, monkeypatch):
    class Greedy(Network):
        """Returns everything that may belong to the object."""

        def segment(self, crop, mask, clicks=(), memory=()):
            return super().segment(crop, mask + np.float32(0.1))

    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: Greedy())
    store_masks(results, {index: square_at(index) | np.roll(square_at(index), 32, 1) for index in range(9)})
    paint(results, 4)
    correct_results(results, frames=["4"])
    assert all(overlap(mask, square_at(index)) > 0.7 for index, mask in enumerate(masks(results)[:9]))


def test_the_shot_follows_an_edited_mask(tmp_path):
    results = write_results(tmp_path, ("masks", "cutout", "coco"))
    painted = paint(results, 4)
    (results / "masks" / "00004.kra").write_text("layers of the image editor")
    assert correct_results(results) == ["00004"]
    found = masks(results)
    assert all(overlap(mask, square_at(index)) > 0.7 for index, mask in enumerate(found[:9]))
    assert all((mask == (WRONG > 0)).all() for mask in found[9:])  # the other shot
    assert (results / "masks" / "00004.png").read_bytes() == painted
    assert (results / "masks" / "00004.kra").exists()
    boxes = [item["bbox"] for item in json.loads((results / "coco.json").read_text())["annotations"]]
    assert len(boxes) == 13 and abs(boxes[2][0] - 44) < 4
    assert overlap(np.array(Image.open(results / "cutout" / "00002.png"))[..., 3] > 127, square_at(2)) > 0.7
    write_rgb(results / "masks" / "new.png", np.zeros((9, 9, 3), np.uint8))
    with pytest.raises(GsanetError, match=r"no mask in .* was edited"):
        correct_results(results)
    paint(results, 8)
    assert correct_results(results) == ["00008"]
    assert (results / "masks" / "00004.png").read_bytes() == painted


@pytest.mark.parametrize(
    ("run", "remaining"),
    [
        pytest.param({"start": 0.417, "end": 0.459}, "10 to 11 (0:00.42)", id="exact"),
        pytest.param({"start": 0, "end": 1}, "9 to 11 (0:00.38)", id="whole seconds of earlier releases"),
    ],
)
def test_only_the_doubts_of_other_shots_stay(results, run, remaining):
    file, runs = results / "summary.json", [{"start": 0.125, "end": 0.209}, run]
    old = ["film: check 0:00 to 0:01: the masks there are unsure", "film: frame 2 is damaged"]
    unsure = [{**own, "lowest_predicted_iou": 0.5} for own in runs]
    store_masks(results, dict.fromkeys((3, 12), np.zeros(SIZE, bool)))
    file.write_text(json.dumps(json.loads(file.read_text()) | {"warnings": old, "unsure": unsure}))
    paint(results, 4)
    correct_results(results, frames=["4"])
    summary = json.loads(file.read_text())
    assert [line.rpartition("film: ")[2] for line in summary["warnings"]] == [
        "frame 2 is damaged",
        f"check frames {remaining}: the masks there are unsure",
        "check frame 12 (0:00.50): there is no object",
    ]
    assert [(own["last_frame"], own["lowest_predicted_iou"]) for own in summary["unsure"]] == [("00011", 0.5)]


def test_masks_of_no_frame_are_reported(results, caplog):
    for name in ("4.png", "00004_v2.png"):
        Image.fromarray(square_at(4)).save(results / "masks" / name)
    paint(results, 8)
    assert correct_results(results) == ["00008"]
    assert "no frame has this name: 4.png, 00004_v2.png in" in caplog.text


def test_objects_keep_their_ids(tmp_path):
    """Objects 2 and 3 were chosen, and object 1 was not."""
    ids = (WRONG > 0) * np.uint16(2)
    ids[:, 125:] += ids[:, 125:] // 2
    objects = (TrackedObject(1, 9, (0, 0, 3, 3), picked=False), *list_objects(ids))
    folder = write_results(tmp_path, ("masks", "coco"), ids=ids, objects=objects)
    Image.fromarray(np.zeros(SIZE, np.uint8)).save(folder / "masks" / "00004.png")
    correct_results(folder)
    paint(folder, 4)  # no object is near
    correct_results(folder)
    found = json.loads((folder / "summary.json").read_text())["ids"]
    assert [(item["id"], item["picked"], item["frames"]) for item in found] == [
        (1, False, 13),
        (2, True, 13),
        (3, True, 4),
    ]
    assert {item["track_id"] for item in json.loads((folder / "coco.json").read_text())["annotations"]} == {2, 3}


def test_edited_ids(tmp_path):
    """An image editor has saved the palette image with colors."""
    ids = (WRONG > 0) * np.uint16(1)
    folder = write_results(tmp_path, ("masks", "ids"), ids=ids, objects=list_objects(ids))
    Image.fromarray((ids[..., None] * np.array([0, 128, 0])).astype(np.uint8)).save(folder / "ids" / "00004.png")
    correct_results(folder, frames=["4"])
    shot = json.loads((folder / "summary.json").read_text())["ids"]
    assert [(item["id"], item["frames"]) for item in shot] == [(1, 4), (2, 9)]


def test_panels_cannot_be_corrected(tmp_path, caplog):
    folder = write_results(tmp_path, ("masks", "panel", "flow"))
    old = (folder / "panel" / "00004.png").read_bytes()
    paint(folder, 4)
    correct_results(folder)
    assert (folder / "panel" / "00004.png").read_bytes() == old
    assert "panel cannot be corrected" in caplog.text
    assert "panel cannot be corrected" in json.loads((folder / "summary.json").read_text())["warnings"][0]


def test_an_emptied_mask_changes_no_other_frame(results):
    Image.fromarray(np.zeros(SIZE, np.uint8)).save(results / "masks" / "00004.png")
    assert correct_results(results) == ["00004"]
    assert [int(mask.sum()) for mask in masks(results)] == [*[1000] * 4, 0, *[1000] * 8]


def test_a_mask_of_another_size(results):
    Image.fromarray(np.zeros((9, 9), np.uint8)).save(results / "masks" / "00004.png")
    with pytest.raises(GsanetError, match=rf"scale it to {SIZE[1]}x{SIZE[0]} pixels"):
        correct_results(results)


def test_the_command_names_the_edited_frames(results, monkeypatch, capsys):
    paint(results, 4)
    monkeypatch.setattr(sys, "argv", ["gsanet", "correct", str(results)])
    with pytest.raises(SystemExit) as ended:
        main()
    assert not ended.value.code
    assert "followed from 00004" in capsys.readouterr().out


def test_a_failure_changes_nothing(results, monkeypatch):
    paint(results, 4)
    before = {file: file.read_bytes() for file in results.rglob("*") if file.is_file()}
    monkeypatch.setattr(Network, "segment", lambda *_, **__: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        correct_results(results)
    assert {file: file.read_bytes() for file in results.parent.rglob("*") if file.is_file()} == before


def test_a_clip_that_has_moved(results, tmp_path):
    paint(results, 4)
    (tmp_path / "film").rename(tmp_path / "moved")
    with pytest.raises(GsanetError, match="--clip says where"):
        correct_results(results)
    assert correct_results(results, clip=tmp_path / "moved") == ["00004"]


def test_results_that_were_copied_with_their_clip(results, tmp_path):
    paint(results, 4)
    (tmp_path / "usb").mkdir()
    for folder in ("film", "out"):
        (tmp_path / folder).rename(tmp_path / "usb" / folder)
    assert correct_results(tmp_path / "usb" / "out" / "film") == ["00004"]


def test_the_masks_of_the_first_run_hold_too(results):
    paint(results, 0)
    paint(results, 8)
    summary = json.loads((results / "summary.json").read_text())
    (results / "summary.json").write_text(
        json.dumps({**summary, "options": {"masks": ["gone/00000.png", f"a@{1 / 6}"]}})
    )
    correct_results(results, frames=["8"])
    found = masks(results)
    assert (found[0] == square_at(0)).all() and (found[4] == (WRONG > 0)).all() and (found[8] == square_at(8)).all()


def test_videos_keep_their_constant_frame_rate(segmenter, short_clip, tmp_path):
    (job,) = plan_clips([replace(parse_clip(short_clip), fps=Fraction(24))], tmp_path)
    segment_clip(segmenter, job)
    Image.fromarray(np.eye(64, 96, dtype=np.uint8)).save(job.folder / "masks" / "00001.png")
    correct_results(job.folder)
    assert open_clip(job.folder / "overlay.mp4").length == 2 * 4


def test_results_of_earlier_releases_need_the_names_of_the_frames(results):
    paint(results, 4)
    summary = json.loads((results / "summary.json").read_text())
    del summary["mask_hashes"]
    (results / "summary.json").write_text(json.dumps(summary))
    with pytest.raises(GsanetError, match="--frames 42,57"):
        correct_results(results)
    assert correct_results(results, frames=["4"]) == ["00004"]


def test_a_relative_name_with_brackets_from_another_folder(results, monkeypatch):
    paint(results, 4)
    source = results.parents[1] / "film [2024]"
    (results.parents[1] / "film").rename(source)
    summary = json.loads((results / "summary.json").read_text())
    facts = source_fingerprint(parse_clip(source))
    (results / "summary.json").write_text(json.dumps({**summary, "source": source.name, "source_facts": facts}))
    assert correct_results(results) == ["00004"]


def test_a_relative_background_from_another_folder(segmenter, short_clip, tmp_path, monkeypatch):
    (tmp_path / "here").mkdir()
    monkeypatch.chdir(tmp_path)
    write_rgb(tmp_path / "beach.png", np.full((64, 96, 3), (0, 0, 200), np.uint8))
    (job,) = plan_clips([short_clip], tmp_path / "out")
    segment_clip(segmenter, job, save=("masks", "composite"), background="beach.png")
    Image.fromarray(np.eye(64, 96, dtype=np.uint8)).save(job.folder / "masks" / "00001.png")
    monkeypatch.chdir(tmp_path / "here")
    correct_results(job.folder)
    assert json.loads((job.folder / "summary.json").read_text())["background"] == "beach.png"
    Image.fromarray(np.eye(64, 96, dtype=np.uint8)).save(job.folder / "masks" / "00002.png")
    moved = (tmp_path / "beach.png").rename(tmp_path / "here" / "sea.png")
    with pytest.raises(
        GsanetError, match=r"beach\.png, the background of .*, is not there or has changed: --background"
    ):
        correct_results(job.folder)
    correct_results(job.folder, background=moved)
    assert json.loads((job.folder / "summary.json").read_text())["background"] == str(moved)


def test_another_background(segmenter, short_clip, tmp_path):
    (job,) = plan_clips([short_clip], tmp_path)
    segment_clip(segmenter, job, save=("masks", "composite"))
    before = masks(job.folder)
    assert correct_results(job.folder, background="#00ff00") == []
    assert np.array_equal(before, masks(job.folder))
    Image.fromarray(np.zeros((64, 96), np.uint8)).save(job.folder / "masks" / "00001.png")
    assert correct_results(job.folder, background="#0000ff") == ["00001"]
    frame = next(open_clip(job.folder / "composite.mp4").frames_at([1])).image
    assert np.abs(frame.astype(int) - (0, 0, 255)).max() < 9


@pytest.mark.parametrize("name", ["00004.tif", "00004.jpg", "00004.bmp", "00004 copy.tif", "00004-edited.webp"])
@pytest.mark.parametrize("is_beside", [True, False])
def test_a_mask_in_another_format(results, name, is_beside):
    if not is_beside:
        (results / "masks" / "00004.png").unlink()
    edited = results / "masks" / name
    Image.fromarray(square_at(4).astype(np.uint8) * 255).save(edited)
    before = edited.read_bytes()
    assert correct_results(results) == ["00004"]
    assert edited.read_bytes() == before and len(masks(results)) == 13
    assert all(overlap(mask, square_at(index)) > 0.7 for index, mask in enumerate(masks(results)[:9]))
    write_rgb(results / "masks" / "new.png", np.zeros((9, 9, 3), np.uint8))
    with pytest.raises(GsanetError, match=r"no mask in .* was edited"):
        correct_results(results)
    paint(results, 8)
    assert correct_results(results) == ["00008"]
    assert overlap(masks(results)[4], square_at(4)) > 0.95


def test_results_with_ids_only(tmp_path):
    ids = (WRONG > 0) * np.uint16(1)
    folder = write_results(tmp_path, ("ids", "overlay"), ids=ids, objects=list_objects(ids))
    write_ids(folder / "ids" / "00004.png", square_at(4).astype(np.uint16))
    assert correct_results(folder) == ["00004"]
    with Image.open(folder / "ids" / "00005.png") as image:
        assert overlap(np.asarray(image) > 0, square_at(5)) > 0.7
    assert not (folder / "masks").exists()


@pytest.mark.parametrize(
    ("inside", "name"), [(".", "."), ("masks", ".."), ("masks", "00004.png"), ("masks", "../../film")]
)
def test_inside_the_results(results, monkeypatch, inside, name):
    """The working directory of the user's shell is still the folder of the results."""
    paint(results, 4)
    monkeypatch.chdir(results / inside)
    assert correct_results(name, clip=results.parents[1] / "film") == ["00004"]
    assert Path.cwd().samefile(results / inside)
    assert all(overlap(mask, square_at(index)) > 0.7 for index, mask in enumerate(masks(results)[:9]))
    assert sorted(path.name for path in results.parent.iterdir()) == ["film"]
    assert correct_results(name, clip="../../../film" if inside == "masks" else "../../film", frames=["8"]) == ["00008"]


def test_the_folder_around_the_results(results):
    paint(results, 4)
    assert correct_results(results.parent) == ["00004"]
    paint(results, 5)
    assert correct_results(results / "masks") == ["00005"]
    (results.parent / "other").mkdir()
    (results.parent / "other" / "summary.json").write_text((results / "summary.json").read_text())
    with pytest.raises(GsanetError, match=r"results of 2 clips: correct one of them, such as .*film"):
        correct_results(results.parent)
    with pytest.raises(GsanetError, match="no such folder"):
        correct_results(results / "nothing")


def test_an_empty_mask_changes_only_its_frame_and_says_so(results, monkeypatch, capsys):
    write_mask(results / "masks" / "00004.png", np.zeros(SIZE, bool))
    monkeypatch.setattr(sys, "argv", ["gsanet", "correct", str(results)])
    with pytest.raises(SystemExit, match="0"):
        main()
    assert "emptied only 00004" in capsys.readouterr().out
    assert "an empty mask changes only its own frame" in (results / "summary.json").read_text()
    assert [mask.any() for mask in masks(results)[3:6]] == [True, False, True]


def test_the_options_and_the_network_of_the_first_run_hold(results, monkeypatch):
    file, names, used = results / "summary.json", set(), []
    tracker = shutil.copy(LITE.tracker.decoder, results / "own.onnx")
    options = {"clean": False, "keyframe_interval": 3, "refine": str(tracker)}
    file.write_text(json.dumps({**json.loads(file.read_text()), "options": options}))
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda own, _: names.add(own.decoder) or Network())
    follow = directions.follow_objects
    monkeypatch.setattr(
        directions, "follow_objects", lambda *args, **more: used.append(args[2].options) or follow(*args, **more)
    )
    paint(results, 4)
    correct_results(results)
    assert (names, used[0].clean, used[0].keyframe_interval) == ({tracker}, False, 3)


def test_the_warning_for_a_moved_tracker_names_the_license(results):
    file = results / "summary.json"
    file.write_text(json.dumps({**json.loads(file.read_text()), "options": {"refine": "moved.onnx"}}))
    paint(results, 4)
    correct_results(results)
    assert any("moved.onnx" in line and "non-commercial" in line for line in json.loads(file.read_text())["warnings"])


@pytest.mark.parametrize(("edited_again", "followed"), [(False, [7, 1, 8, 0]), (True, [5, 3, 6, 2, 7, 1, 0])])
def test_a_stopped_correction_continues_unless_the_masks_have_changed(results, monkeypatch, edited_again, followed):
    add, added = CorrectionJournal.add, []

    def add_and_stop(frames, result):
        add(frames, result)
        added.append(result.index)
        if len(added) == 5:
            raise KeyboardInterrupt

    paint(results, 4)
    before = masks(results)
    monkeypatch.setattr(CorrectionJournal, "add", add_and_stop)
    with pytest.raises(KeyboardInterrupt):
        correct_results(results)
    assert np.array_equal(masks(results), before)
    with (results.parent / ".film.correct").open("ab") as journal:
        journal.write(b"half a record")
    if edited_again:
        paint(results, 8)
    correct_results(results)
    assert added[5:][: len(followed)] == followed and [*results.parent.iterdir()] == [results]
    assert all(overlap(mask, square_at(index)) > 0.7 for index, mask in enumerate(masks(results)[:9]))


def test_the_command_says_that_it_continues(results, monkeypatch, capsys):
    def stop(done, total):
        if done > 1:
            raise KeyboardInterrupt

    paint(results, 4)
    with pytest.raises(KeyboardInterrupt):
        correct_results(results, progress=stop)
    for name, value in (("propagate", False), ("handlers", [])):  # as in a program without a logging setup
        monkeypatch.setattr(logging.getLogger("gsanet"), name, value)
    monkeypatch.setattr(sys, "argv", ["gsanet", "correct", str(results)])
    with pytest.raises(SystemExit):
        main()
    assert "continues a stopped correction after" in capsys.readouterr().err


def test_a_file_of_the_user_with_the_name_of_the_journal_stays(results):
    (file := results.parent / ".film.correct").write_text("mine")
    paint(results, 4)
    correct_results(results)
    assert file.read_text() == "mine" and overlap(masks(results)[0], square_at(0)) > 0.7


def test_a_filled_hole_stays_filled_in_a_later_correction(results, monkeypatch):
    follow = directions.follow_objects

    def holed(index):
        return square_at(index) & ~eroded(square_at(index), 11)

    def with_holes(clip, given, *arguments, **options):
        for result in follow(clip, given, *arguments, **options):
            yield result if result.index in given else result.copy_with(probability=holed(result.index) * np.float32(1))

    monkeypatch.setattr(directions, "follow_objects", with_holes)
    store_masks(results, {index: holed(index) for index in range(9)})
    for edited in (0, 5):
        paint(results, edited)
        correct_results(results, frames=[str(edited)])
        assert all((mask == square_at(index)).all() for index, mask in enumerate(masks(results)[:9]))


@pytest.mark.parametrize("quality", ["fast", "best"])
def test_a_correction_has_the_plan_of_the_first_run(short_clip, tmp_path, monkeypatch, quality):
    (job,), plans = plan_clips([short_clip], tmp_path), []
    stored = segment_clip(Segmenter.from_pretrained(quality=quality, size=64), job, save=("masks",)).plan
    monkeypatch.setattr(
        pipeline, "make_plan", lambda *args, **more: plans.append(make_plan(*args, **more)) or plans[-1]
    )
    write_mask(job.folder / "masks" / "00000.png", np.eye(64, 96, dtype=bool))
    correct_results(job.folder)
    used = json.loads(json.dumps(asdict(plans[0])))
    for name in ("view", "tracker_side", "propagation_sides", "interval", "max_doubt", "warps"):
        assert used[name] == stored[name]
