"""A result folder changes in one transaction, whatever the user or a second command does meanwhile."""

import errno
import json
import shutil
import signal
from itertools import count
from pathlib import Path

import numpy as np
import pytest
from PIL import Image
from still_results import (
    ADDED,
    FRAMES,
    LARGE,
    OTHER,
    SMALL,
    ClickNetwork,
    point,
    read_masks,
    run_command,
    shown,
    write_still_results,
)  # fmt: skip

from gsanet import GsanetError, render, segment_to_folder
from gsanet.results.clip_folder import segment_clip
from gsanet.results.correct.folder import correct_results, undo_correction
from gsanet.results.correct.journal import CorrectionJournal
from gsanet.results.render.renderer import Renderer
from gsanet.results.resume.clip_jobs import plan_clips
from gsanet.results.store import folder_locks, folder_replacement

pytestmark = pytest.mark.fake_networks

FRAME, LOCK, RENAME = (Renderer, "__call__"), (folder_locks, "_lock_names"), (folder_replacement, "move")


@pytest.fixture
def results(tmp_path, tiny_frames, monkeypatch):
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: ClickNetwork())
    return write_still_results(tmp_path, tiny_frames[0])


@pytest.fixture(params=["outside", "inside"])
def _working_directory(request, results, monkeypatch):
    monkeypatch.chdir(results if request.param == "inside" else results.parent)


@pytest.fixture
def before(monkeypatch):
    """Runs an action before one call of a function.

    The action stands for another process, which protects no inputs. A signal does not: the main thread would end its
    protection of the inputs while they are hidden, and they would stay protected in later tests.
    """

    def patch(place, action, number=0, *, is_signal=False):
        function, calls = getattr(*place), count()

        def patched(*arguments, **options):
            if next(calls) == number:
                with monkeypatch.context() as other_process:
                    if not is_signal:
                        other_process.setattr("gsanet.utils.input_files._protected", [])
                    action()
            return function(*arguments, **options)

        monkeypatch.setattr(*place, patched)

    return patch


def paint(folder, name, place=OTHER):
    mask = np.array(Image.open(folder / "masks" / f"{name[:5]}.png").convert("L"))
    mask[place[1] - 6 : place[1] + 6, place[0] - 6 : place[0] + 6] = 255
    Image.fromarray(mask).save(folder / "masks" / name)


def contents(folder):
    return {file.relative_to(folder): file.is_file() and file.read_bytes() for file in folder.rglob("*")}


@pytest.mark.usefixtures("_working_directory")
@pytest.mark.parametrize("name", ["00001.png", "00001.tif"])
@pytest.mark.parametrize("moment", [(FRAME, FRAMES - 1), (RENAME, 0)], ids=["frame", "rename"])
def test_paint_during_a_correction_stays(results, before, moment, name):
    paint(results, "00002.png", ADDED)
    before(moment[0], lambda: paint(results, name), moment[1])
    try:
        correct_results(results)
    except GsanetError as error:
        assert f"{name} has changed while the command ran" in str(error) and ADDED not in shown(results)[3]
    assert np.asarray(Image.open(results / "masks" / name))[OTHER[::-1]]
    assert "00001" in correct_results(results)


def test_paint_during_an_overwriting_run_stays(results, before, tmp_path):
    before(FRAME, lambda: paint(results, "00001.png"))
    with pytest.raises(GsanetError, match=r"00001\.png has changed while"):
        segment_to_folder(tmp_path / "film", results.parent, save="masks", existing="overwrite")
    assert OTHER in shown(results)[1]


@pytest.mark.parametrize("moment", [FRAME, RENAME], ids=["frame", "rename"])
def test_other_files_may_change_during_a_correction(results, before, moment):
    def save():
        (results / "new.txt").write_text("saved later")
        (results / "new.txt").replace(results / "masks" / "00001.kra")
        (results / "notes.txt").rename(results / "renamed.txt")

    for name in ("masks/00001.kra", "notes.txt"):
        (results / name).write_text("first")
    before(moment, save)
    correct_results(results, keep=[point(ADDED)])
    assert (results / "masks" / "00001.kra").read_text() == "saved later"
    assert [file.name for file in results.glob("*.txt")] == ["renamed.txt"]


@pytest.mark.parametrize(
    "command",
    [lambda folder: correct_results(folder, keep=[point(ADDED)]), lambda folder: render(folder, save="frames")],
    ids=["correct", "render"],
)
def test_a_command_sees_what_others_wrote_before_its_lock(results, before, command):
    before(LOCK, lambda: (render(results, save="rle"), correct_results(results, remove=[point(SMALL, 5)])))
    command(results)
    summary = json.loads((results / "summary.json").read_text())
    assert "rle" in summary["saved"] and "00005" in summary["corrected"] and SMALL not in shown(results)[0]


def test_a_planned_run_replaces_no_results_that_are_newer_than_its_plan(segmenter, short_clip, tmp_path):
    (job,) = plan_clips([short_clip], tmp_path)
    written = contents(segment_to_folder(short_clip, tmp_path, save="masks"))
    with pytest.raises(GsanetError, match="has changed while"):
        segment_clip(segmenter, job)
    assert contents(job.folder) == written


@pytest.mark.parametrize("name", ["a.mp4", "copy"])
def test_a_render_never_mixes_two_states(results, before, tmp_path, name):
    correct_results(results, keep=[point(ADDED)])
    before((Image, "open"), lambda: undo_correction(results), 4)
    with pytest.raises(GsanetError, match="has changed while"):
        render(results, tmp_path / name, save="masks")
    assert not (tmp_path / name).exists()


def test_files_render_in_parallel_and_beside_a_new_output(results, before, tmp_path):
    before(FRAME, lambda: (render(results, tmp_path / "b.gif"), render(results, save="rle")))
    assert render(results, tmp_path / "a.gif").read_bytes() == (tmp_path / "b.gif").read_bytes()


@pytest.mark.usefixtures("_working_directory", "ctrl_c")
@pytest.mark.parametrize(
    ("moment", "is_done"), [((FRAME, 0), False), ((RENAME, 1), True), (((shutil, "rmtree"), 2), True)]
)
def test_a_stopped_undo_says_what_has_happened(results, before, moment, is_done):
    for place in (ADDED, OTHER):
        correct_results(results, keep=[point(place)])
    before(moment[0], lambda: signal.raise_signal(signal.SIGINT), moment[1], is_signal=True)
    code, output = run_command("correct", results, "--undo")
    assert (code, "is as it was" in output) == ((0, False) if is_done else (130, True)), output
    assert shown(results) == [{ADDED, LARGE, SMALL} | (set() if is_done else {OTHER})] * FRAMES


@pytest.mark.usefixtures("ctrl_c")
def test_a_stop_that_a_library_turns_into_an_error_says_the_same(results, before):
    def stop():
        try:
            signal.raise_signal(signal.SIGINT)
        except KeyboardInterrupt:
            raise RuntimeError("cannot release un-acquired lock") from None

    correct_results(results, keep=[point(ADDED)])
    before(LOCK, stop, is_signal=True)
    code, output = run_command("correct", results, "--undo")
    assert code == 130 and "is as it was" in output


@pytest.mark.usefixtures("_working_directory", "ctrl_c")
def test_python_gets_its_ctrl_c_after_the_whole_replacement(results, before):
    before(RENAME, lambda: signal.raise_signal(signal.SIGINT), 1, is_signal=True)
    with pytest.raises(KeyboardInterrupt):
        correct_results(results, keep=[point(ADDED)])
    assert shown(results) == [{ADDED, LARGE, SMALL}] * FRAMES


@pytest.mark.parametrize(("is_inside", "renames"), [(False, 1), (True, 9), (True, 30)])
def test_the_next_command_restores_the_folder_of_a_killed_one(results, before, monkeypatch, is_inside, renames):
    old, remains = contents(results), results.parents[1] / "remains" / "film"
    monkeypatch.chdir(results if is_inside else results.parent)
    before(RENAME, lambda: shutil.copytree(results.parent, remains.parent), renames)
    correct_results(results, keep=[point(ADDED)])
    assert contents(remains) != old
    if is_inside:  # the user paints before the next command
        Image.new("L", (96, 64), 255).save(painted := remains / "masks" / "00001.png")
        old[Path("masks/00001.png")] = painted.read_bytes()
    render(remains, remains.parent / "a.gif")
    assert contents(remains) == old and not [*remains.parent.glob(".film.[op]*")]


def test_a_file_that_cannot_be_replaced_leaves_all_old_files(results, before, monkeypatch):
    def refuse():
        raise OSError(errno.EBUSY, "In use")

    old = contents(results)
    monkeypatch.chdir(results)
    before(RENAME, refuse, 30)
    with pytest.raises(GsanetError, match="the new results are in") as caught:
        correct_results(results, keep=[point(ADDED)])
    assert contents(results) == old
    assert shown(Path(str(caught.value).rpartition(" in ")[2])) == [{ADDED, LARGE, SMALL}] * FRAMES


def test_frames_leaves_other_painted_masks_for_the_next_correction(results):
    paint(results, "00001.png", ADDED)
    paint(results, "00004.png")
    waiting = read_masks(results)[4]
    assert correct_results(results, frames=["1"]) == ["00001"]
    assert np.array_equal(read_masks(results)[4], waiting) and OTHER not in shown(results)[5]
    assert correct_results(results) == ["00004"] and OTHER in shown(results)[5]


def test_a_full_disk_gives_one_line_and_the_correction_continues(results, before, caplog):
    def fail():
        raise OSError(errno.ENOSPC, "No space left on device")

    before((CorrectionJournal, "_append"), fail, 6)
    code, output = run_command("correct", results, "--keep", point(ADDED))
    assert code == 1 and output.endswith(".film.correct: No space left on device\n")
    with caplog.at_level("INFO", "gsanet"):
        assert correct_results(results, keep=[point(ADDED)]) == ["00000"]
    assert "continues a stopped correction" in caplog.text


def test_a_copy_and_a_folder_without_old_masks_have_nothing_to_undo(results, tmp_path):
    correct_results(results, keep=[point(ADDED)])
    with pytest.raises(GsanetError, match=r"has no correction to undo$"):
        undo_correction(render(results, tmp_path / "copy"))
    shutil.rmtree(results / ".undo")
    with pytest.raises(GsanetError, match=r"\.undo was deleted or not copied"):
        undo_correction(results)


def test_a_tilde_is_the_home_folder(short_clip, tmp_path, monkeypatch):
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    assert segment_to_folder(short_clip, "~/out", save="masks") == tmp_path / "home" / "out" / "tiny"
    assert render("~/out/tiny", "~/again") == tmp_path / "home" / "again" / "tiny"
    assert [path.name for path in tmp_path.iterdir()] == ["home"]
