"""``gsanet correct`` changes only what continues the user's change, takes clicks, and can be undone."""

import json
import os
import sys
from types import SimpleNamespace
from zlib import crc32

import numpy as np
import pytest
from PIL import Image
from still_results import ADDED, FRAMES, IDS, LARGE, OTHER, SMALL, ClickNetwork, point, shown, write_still_results

from gsanet import open_clip
from gsanet.cli.main import main
from gsanet.results.correct import directions
from gsanet.results.correct.folder import correct_results, undo_correction
from gsanet.results.correct.journal import CorrectionJournal
from gsanet.results.correct.local_correction import LocalCorrection, marked_changes
from gsanet.results.correct.mends import Mend
from gsanet.results.correct.options import Correction
from gsanet.results.correct.store import FrameMaps
from gsanet.results.resume.journal_records import encode_record
from gsanet.segment.result import result_from_masks
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Frame
from gsanet.video.images.io import write_ids, write_mask

pytestmark = pytest.mark.fake_networks


@pytest.fixture
def results(tmp_path, tiny_frames, monkeypatch):
    """Results with two objects. Nothing moves."""
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: ClickNetwork())
    return write_still_results(tmp_path, tiny_frames[0])


def paint(folder, name, place=ADDED):
    mask = IDS > 0
    mask[place[1] - 6 : place[1] + 6, place[0] - 6 : place[0] + 6] = True
    write_mask(file := folder / "masks" / name, mask)
    return file


def outputs(folder):
    """The content of all files but the hidden ones and the summary."""
    files = (file for file in folder.glob("[!.]*/*") if file.is_file())
    return {file: np.asarray(Image.open(file)).tobytes() for file in files} | {"": (folder / "coco.json").read_text()}


def test_errors_of_the_tracker_elsewhere_are_not_taken(results, monkeypatch):
    follow = directions.follow_objects

    def with_errors(*arguments, **options):
        for result in follow(*arguments, **options):
            ids = result.ids.copy()
            if result.index:  # a similar thing appears, and an object gets lost
                ids[44:60, 70:90], ids[48:62, 4:24] = 1, 0
            yield result.copy_with(ids=ids, probability=(ids > 0).astype(np.float32))

    monkeypatch.setattr(directions, "follow_objects", with_errors)
    before = np.asarray(Image.open(results / "probability" / "00000.png"))
    paint(results, "00002.png")
    correct_results(results)
    assert shown(results) == [{ADDED, LARGE, SMALL}] * FRAMES
    assert np.array_equal(np.asarray(Image.open(results / "probability" / "00000.png"))[20:], before[20:])


def test_both_directions_share_the_features_of_the_marked_frame(results, monkeypatch):
    remember, remembered = ClickNetwork.remember, []
    monkeypatch.setattr(ClickNetwork, "remember_given", lambda *own: remembered.append(own[1]) or remember(*own))
    paint(results, "00002.png")
    correct_results(results)
    assert len(remembered) > 1 and len({*map(id, remembered)}) == 1


@pytest.mark.parametrize(("missing", "ends"), [(1, True), (8, False)])
def test_a_correction_ends_when_only_the_outline_differs(missing, ends):
    """After the marked frame, the stored masks lack some rows of the corrected part."""
    whole, marked, later = (np.zeros((64, 96), np.uint16) for _ in range(3))
    whole[10:50, 30:60], marked[20:50, 30:60], later[10 + missing : 50, 30:60] = 1, 1, 1
    store = SimpleNamespace(maps=lambda index: FrameMaps(np.float32(later if index else marked), whole))
    mends = SimpleNamespace(at=lambda index, size: Mend(whole > marked, np.zeros(size, bool)))
    changes = marked_changes(Correction(), marked, whole)
    local = LocalCorrection(store, Correction(), changes, lambda index: None, range(9))
    for index in range(4):
        frame = Frame(index, float(index), str(index), np.zeros((64, 96, 3), np.uint8))
        assert local.apply(result_from_masks(frame, np.float32(whole), whole), mends) is not None
    assert local.is_finished == ends


def test_clicks_of_several_frames_and_commands_all_hold(results):
    assert correct_results(results, keep=[point(ADDED, 1)], remove=[point(SMALL, 4)]) == ["00001", "00004"]
    assert shown(results) == [{ADDED, LARGE}] * FRAMES
    correct_results(results, keep=[point(OTHER, 2)])
    assert shown(results) == [{ADDED, OTHER, LARGE}] * FRAMES
    assert [item["id"] for item in json.loads((results / "summary.json").read_text())["ids"]] == [1, 3, 4]


def test_only_its_own_click_changes_a_painted_mask(results):
    painted = paint(results, "00002.png").read_bytes()
    correct_results(results, remove=[point(SMALL, 4)])
    assert (results / "masks" / "00002.png").read_bytes() == painted
    assert [SMALL in places for places in shown(results)] == [False, False, True, False, False, False]
    correct_results(results, remove=[point(SMALL, 2)])
    assert shown(results) == [{ADDED, LARGE}] * FRAMES


def test_a_part_that_gets_another_id_has_it_in_all_frames(results):
    ids = IDS.copy()
    ids[20:40, 30:42] = 2
    write_ids(results / "ids" / "00002.png", ids)
    correct_results(results, frames=["2"])
    assert all(np.asarray(Image.open(file))[30, [34, 55]].tolist() == [2, 1] for file in results.glob("ids/*"))


@pytest.mark.parametrize(("option", "place"), [("keep", LARGE), ("remove", OTHER)])
def test_a_click_that_changes_nothing_gives_a_warning(results, caplog, option, place):
    before = (results / "summary.json").read_bytes()
    assert correct_results(results, **{option: [point(place)]}) == []
    assert f"--{option} {place[0]},{place[1]} has changed nothing in frame 00000" in caplog.text
    assert (results / "summary.json").read_bytes() == before and [*results.parent.iterdir()] == [results]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("5", "takes x,y"),
        ("5,5,9", "takes x,y"),
        ("5,5,0,9", "takes x,y"),
        ("96,5", "outside the frame"),
        ("5,64", "outside the frame"),
        ("5,5@3", "ends before 3 s"),
    ],
)
def test_wrong_clicks(results, text, message):
    with pytest.raises(GsanetError, match=message):
        correct_results(results, keep=[text])


@pytest.mark.parametrize("stop", [1, 4, 7])
def test_stopped_clicks_continue(results, monkeypatch, stop):
    add, added = CorrectionJournal.add, []

    def add_and_stop(journal, result):
        add(journal, result)
        added.append(result.index)
        if len(added) == stop:
            raise KeyboardInterrupt

    monkeypatch.setattr(CorrectionJournal, "add", add_and_stop)
    clicks = {"keep": [point(ADDED, 1)], "remove": [point(SMALL, 4)]}
    with pytest.raises(KeyboardInterrupt):
        correct_results(results, **clicks)
    assert correct_results(results, **clicks) == ["00001", "00004"]
    assert shown(results) == [{ADDED, LARGE}] * FRAMES and len(added) == 2 * FRAMES + 1


def test_a_stopped_correction_of_0388be68_keeps_its_frames_and_finishes(results):
    """Its header has checksums of the masks, and its records are only frames."""
    summary = crc32(json.dumps(json.loads((results / "summary.json").read_text())).encode())
    header = json.dumps({"summary": summary, "masks": {"2": 1}, "format": 1}).encode()
    ids, (frame,) = IDS * (IDS == 1), open_clip(results.parents[1] / "film").frames_at([0])
    record = encode_record(result_from_masks(frame, (ids > 0).astype(np.float32), ids))
    (journal := results.parent / ".film.correct").write_bytes(b"gsanet journal\n" + header + b"\n" + record)
    paint(results, "00002.png")
    correct_results(results)
    assert shown(results) == [{ADDED, LARGE}, *[{ADDED, LARGE, SMALL}] * (FRAMES - 1)] and not journal.exists()


def test_each_undo_takes_back_one_correction(results):
    states = []
    for place in (ADDED, OTHER):
        states.append((outputs(results), json.loads((results / "summary.json").read_text())["ids"]))
        correct_results(results, keep=[point(place)])
    for state in reversed(states):
        assert len(undo_correction(results)) == FRAMES
        assert (outputs(results), json.loads((results / "summary.json").read_text())["ids"]) == state
    assert not (results / ".undo").exists()
    with pytest.raises(GsanetError, match="no correction to undo"):
        undo_correction(results)


def test_an_undo_keeps_painted_masks_for_the_next_correction(results):
    paint(results, "00002.png")
    correct_results(results)
    paint(results, "00004.png", OTHER)
    undo_correction(results)
    assert [places - {LARGE, SMALL} for places in shown(results)] == [set(), set(), {ADDED}, set(), {OTHER}, set()]
    assert correct_results(results) == ["00002", "00004"]


def test_a_damaged_file_of_an_undo_changes_nothing(results):
    correct_results(results, keep=[point(ADDED)])
    next(results.glob(".undo/*")).write_text("damaged")
    with pytest.raises(GsanetError, match="cannot be undone"):
        undo_correction(results)
    assert shown(results) == [{ADDED, LARGE, SMALL}] * FRAMES


@pytest.mark.parametrize("copy_is_changed", [True, False])
def test_a_conflict_copy_never_hides_a_painted_mask(results, copy_is_changed):
    own, copy = paint(results, "00002.png"), results / "masks" / "00002 (conflicted copy 2027-01-05).png"
    paint(results, copy.name, OTHER if copy_is_changed else LARGE)
    for seconds, file in enumerate((own, copy), 1):
        os.utime(file, ((results / "summary.json").stat().st_mtime + seconds,) * 2)
    with pytest.raises(GsanetError, match=r"00002\.png and .*conflicted copy.* are different masks of one frame"):
        correct_results(results)


def test_the_command_clicks_and_undoes(results, monkeypatch, capsys):
    def run(*options):
        monkeypatch.setattr(sys, "argv", ["gsanet", "correct", str(results), *options])
        with pytest.raises(SystemExit):
            main()
        return "".join(capsys.readouterr())

    assert "followed from 00000" in run("--keep", "80,10", "--keep", "80,50")
    assert shown(results) == [{ADDED, OTHER, LARGE, SMALL}] * FRAMES
    assert "--undo takes no --keep" in run("--undo", "--keep", "80,10")
    assert "masks of before" in run("--undo") and shown(results) == [{LARGE, SMALL}] * FRAMES
