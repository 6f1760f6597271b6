"""`gsanet.correct`, and the sheet of the changed frames."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from PIL import Image
from still_results import (
    ADDED,
    FRAMES,
    LARGE,
    OTHER,
    SMALL,
    ClickNetwork,
    point,
    run_command,
    shown,
    write_still_results,
)

import gsanet
from gsanet.results.correct import sheet
from gsanet.results.correct.sheet import ChangeSheet
from gsanet.segment.result import FrameResult

pytestmark = pytest.mark.fake_networks

NAMES = [f"{index:05d}" for index in range(FRAMES)]


@pytest.fixture
def results(tmp_path, tiny_frames, monkeypatch):
    monkeypatch.setattr("gsanet.segment.networks.load.load_tracker", lambda *_: ClickNetwork())
    return write_still_results(tmp_path, tiny_frames[0])


@pytest.mark.parametrize("keep", [[ADDED, OTHER], [point(ADDED), OTHER], f"{point(ADDED)} {point(OTHER)}"])
def test_a_program_clicks_and_undoes(results, keep):
    assert gsanet.correct(results, keep=keep, remove=SMALL) == (NAMES[:1], NAMES, None)
    assert shown(results) == [{ADDED, OTHER, LARGE}] * FRAMES and [*results.parent.iterdir()] == [results]
    assert gsanet.correct(results, undo=True).changed == NAMES
    assert shown(results) == [{LARGE, SMALL}] * FRAMES


def test_the_command_names_the_changed_frames_and_replaces_only_its_own_sheet(results):
    file = results.with_name("film-correction.jpg")
    assert (
        f"changed 6 frame(s): 00000 to 00005; see {file}" in run_command("correct", results, "--keep", point(ADDED))[1]
    )
    first = file.read_bytes()
    run_command("correct", results, "--keep", point(OTHER))
    assert file.read_bytes() != first
    Image.new("RGB", (8, 8)).save(file)
    assert "film-correction-2.jpg" in run_command("correct", results, "--remove", point(SMALL))[1]
    assert Image.open(file).size == (8, 8)


def test_a_sheet_that_cannot_be_written_does_not_fail_the_correction(results, caplog):
    done = gsanet.correct(results, keep=ADDED, sheet=results / "summary.json" / "sheet.jpg")
    assert done == (NAMES[:1], NAMES, None) and "its sheet is missing" in caplog.text


@given(st.lists(st.booleans(), max_size=100))
def test_a_sheet_counts_all_changes_and_keeps_few_images_from_the_whole_clip(changes):
    image, empty = np.zeros((4, 4, 3), np.uint8), np.zeros((4, 4), np.float32)
    collected = ChangeSheet()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sheet, "_draw", lambda result, caption: result.name)
        patch.setattr(sheet, "_join", lambda rows: rows[0][0])
        for index, differs in enumerate(changes):
            collected.add(*(FrameResult(index, 0, str(index), image, empty + own, image, {}) for own in (0, differs)))
    assert collected.names == [str(index) for index in np.flatnonzero(changes)]
    assert collected._pairs == collected.names[:: collected._step]
    assert min(8, len(collected.names)) <= len(collected._pairs) <= 16


def test_boxes_add_and_remove_their_things(results):
    gsanet.correct(results, keep=(70, 2, 20, 16), remove=(2, 46, 24, 99))
    assert shown(results) == [{ADDED, LARGE}] * FRAMES


def test_a_box_that_changes_nothing_is_named_as_it_was_given(results, caplog):
    assert gsanet.correct(results, remove="70,2,20,16").changed == []
    assert "--remove 70,2,20,16 has changed nothing in frame 00000: this place is removed already" in caplog.text
