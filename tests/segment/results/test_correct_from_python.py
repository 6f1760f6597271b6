"""`gsanet.correct`, and the sheet of the changed frames."""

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


@given(st.integers(0, 100))
def test_a_sheet_keeps_few_images_from_the_whole_clip(count):
    collected = ChangeSheet()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sheet, "_draw", lambda result, caption: result)
        patch.setattr(sheet, "_join", lambda rows: rows[0][0])
        for index in range(count):
            collected.add(index, index)
    assert collected._pairs == [*range(0, count, collected._step)]
    assert min(8, count) <= len(collected._pairs) <= 16


def test_no_image_is_drawn_without_a_sheet(results, monkeypatch):
    monkeypatch.delattr(sheet, "_draw")
    assert gsanet.correct(results, keep=ADDED).changed == NAMES


def test_boxes_add_and_remove_their_things(results):
    gsanet.correct(results, keep=(70, 2, 20, 16), remove=(2, 46, 24, 99))
    assert shown(results) == [{ADDED, LARGE}] * FRAMES


def test_a_box_that_changes_nothing_is_named_as_it_was_given(results, caplog):
    assert gsanet.correct(results, remove="70,2,20,16").changed == []
    assert "--remove 70,2,20,16 has changed nothing in frame 00000: this place is removed already" in caplog.text
