"""The page with a clip of two shots: what each action keeps, and what the line beside Download says."""

import av
import numpy as np
import pytest
from page_helpers import (
    ANSWERED,
    DONE,
    OVERVIEW_DRAWN,
    colors,
    download,
    drag,
    drop,
    point,
    run,
    seek,
    wait_for_colors,
    wait_until,
)
from PIL import Image
from serve_client import write_square_clip
from two_shots import CUT
from two_shots_page import FIRST, downloaded, expected, mark, opens_another_job, place, remove, trim

pytestmark = pytest.mark.process

CORNER = 0.02, 0.02


@pytest.fixture(scope="module")
def address(two_shots_address):
    return two_shots_address


def test_each_new_run_keeps_the_removal_and_the_other_shot(page, open_two_shots):
    open_two_shots()
    remove(page, "green")
    for action in (lambda: page.click("#separate"), lambda: page.click("#again")):
        opens_another_job(page, action)
        assert downloaded(page) == expected({"red"})
        run(page, "#undo")
    mark(page, "#correct", "cyan")
    run(page, "#apply")
    opens_another_job(page, lambda: page.select_option("#backdrop", "none"))
    assert downloaded(page) == expected({"red", "cyan"})


def test_something_else_replaces_only_its_shot_also_after_a_stop(page, open_two_shots, hold):
    open_two_shots()
    mark(page, "#replace", "red")
    run(page, "#apply")
    assert downloaded(page) == expected({"red"})

    mark(page, "#replace", "cyan")
    hold(1)
    page.click("#apply")
    page.click("#stop-correction")
    wait_until(page, DONE)
    hold(None)
    page.click("#overview-toggle")
    wait_until(page, OVERVIEW_DRAWN)
    assert page.locator("#grid .unfinished").count() == CUT - 1 and page.is_visible("#continue")
    page.click("#overview-toggle")
    page.locator("#objects button").nth(2).click()  # the IDs of the second shot are lower
    run(page, "#continue")
    assert downloaded(page) == expected({"cyan"})


def test_cancel_keeps_the_edits_and_returns_to_the_marks(page, open_two_shots, hold):
    open_two_shots()
    mark(page, "#correct", "cyan")
    hold(2)
    page.click("#apply")
    page.wait_for_selector("#stop-correction")
    page.locator("#objects button").nth(1).click()
    page.fill("#title-text", "Boxes")
    page.check("#outline")
    page.locator("#part-end").fill("9")
    page.click("#cancel")
    wait_until(page, f"{DONE} && document.querySelector('#clicks').innerText === '+'")
    page.click("#discard")
    assert page.input_value("#title-text") == "Boxes" and page.is_checked("#outline")
    assert downloaded(page) in [expected({name}, frames=range(10)) for name in FIRST]
    for _ in range(3):
        page.click("#undo")
    assert page.input_value("#title-text") == "Boxes" and not page.is_checked("#outline")
    for _ in range(3):  # the title, the removed object and the click
        page.click("#undo")
    assert page.is_disabled("#undo"), "the canceled job leaves no step"


def test_corrections_hold_in_wider_and_in_distant_parts(page, open_two_shots):
    open_two_shots(2)
    remove(page, "green")
    mark(page, "#correct", "cyan")
    run(page, "#apply")
    for first, last in ((4, 5), (11, 13), (0, 13)):
        opens_another_job(page, lambda: trim(page, first, last))  # noqa: B023
        assert downloaded(page) == expected({"red", "cyan"}, frames=range(first, last + 1))


def test_the_line_names_missing_and_empty_frames_and_the_license(page, open_two_shots, hold):
    open_two_shots(4)
    assert (
        page.inner_text("#faults") == ""
        and page.inner_text("#file-license") == "For non-commercial use only (CC BY-NC 4.0)."
    )
    hold(2)
    page.locator("#part-end").fill("13")
    page.locator("#progress-text", has_text="Frame 6 of 14").wait_for()
    page.click("#cancel")
    wait_until(page, DONE)
    assert page.inner_text("#contents").startswith("Frames 6 to 13 are missing") and max(downloaded(page)) == 5
    page.locator("#scrubber").fill("12")
    page.click("#correct")
    page.locator("#scrubber").fill("11")
    assert page.input_value("#scrubber") == "5"
    page.wait_for_selector("#source", state="hidden")
    page.click("#discard")
    hold(None)
    run(page, "#continue")
    remove(page, "red")
    remove(page, "green")
    assert page.inner_text("#contents").startswith("Frames 0 to 6 are empty.")
    run(page, "#again")
    assert downloaded(page) == expected(set()) and "0 to 6 are empty" in page.inner_text("#contents")


def test_a_failed_correction_returns_to_its_marks(page, open_two_shots):
    open_two_shots(3)
    remove(page, "green")
    page.click("#correct")
    page.click("#tool-remove")
    point(page, place("red"))
    page.click("#apply")
    page.locator(".notice", has_text="leaves no object").wait_for()
    wait_until(page, f"{DONE} && document.querySelector('#clicks').innerText === '−'")
    page.click("#discard")
    assert downloaded(page) == expected({"red"}, frames=range(3)) and not page.is_visible(".notice")


def test_a_clip_that_is_cut_off_says_so_after_a_correction_too(page, tmp_path):
    with (
        av.open(str(write_square_clip(tmp_path / "whole.mp4", 40))) as whole,
        av.open(str(tmp_path / "cut.mp4"), "w", options={"movflags": "faststart"}) as copy,  # its index comes first
    ):
        stream = copy.add_stream_from_template(whole.streams.video[0])
        for packet in filter(lambda packet: packet.size, whole.demux()):
            packet.stream = stream
            copy.mux(packet)
    with av.open(str(tmp_path / "cut.mp4")) as copy:
        end = [packet.pos + packet.size // 8 for packet in copy.demux() if packet.size][8]
    (tmp_path / "cut.mp4").write_bytes((tmp_path / "cut.mp4").read_bytes()[:end])
    drop(page, tmp_path / "cut.mp4")
    wait_until(page, DONE)
    assert "cut off: 8 of 40 frames" in page.inner_text("#contents") and "--" not in page.inner_text("#notices")
    assert page.get_attribute("#scrubber", "max") == "7"
    page.click("#correct")
    page.keyboard.press("b")
    drag(page, (0.1, 0.1), (0.3, 0.1))
    wait_until(page, ANSWERED)
    run(page, "#apply")
    assert "cut off: 8 of 40 frames" in page.inner_text("#contents")


def test_an_animated_background_moves_as_in_the_download(page, open_two_shots, tmp_path):
    red, blue = (Image.new("RGB", (32, 20), color) for color in ("#ff0000", "#0000ff"))
    red.save(tmp_path / "bg.gif", save_all=True, append_images=[blue], duration=200, loop=0)
    open_two_shots(6)
    page.set_input_files("#background-file", tmp_path / "bg.gif")
    wait_for_colors(page, [[255, 0, 0]], CORNER)
    with av.open(str(download(page, "full").path())) as video:
        saved = [frame.to_ndarray(format="rgb24")[1, 1] for frame in video.decode(video=0)]
    assert [color.argmax() for color in saved] == [0, 0, 2, 2, 0, 0]
    for index in (1, 2, 4, 3):
        seek(page, index)
        wait_for_colors(page, [(255 * (saved[index] > 128)).tolist()], CORNER)
    assert Image.open(download(page, "png").path()).getpixel((1, 1))[:3] == tuple(*colors(page, CORNER))


def test_defaults_follow_the_clip_and_its_title(page, open_two_shots, tmp_path):
    open_two_shots(2)
    page.fill("#title-text", "Boxes")
    assert page.is_checked("[value=original]")
    page.check("#tint")
    page.select_option("#format", "prores")
    assert "With a title, the file is opaque" in page.inner_text("#faults")
    page.fill("#title-text", "")
    assert page.is_checked("[value=transparent]")
    with av.open(str(download(page, "prores").path())) as video:
        assert next(video.decode(video=0)).to_ndarray(format="rgba")[1, 1, 3] == 0

    Image.fromarray(np.zeros((32, 32, 3), np.uint8)).save(tmp_path / "photo.png")
    opens_another_job(page, lambda: drop(page, tmp_path / "photo.png"))
    assert "Cut out something else" in page.inner_text("#notices") and "--" not in page.inner_text("#notices")
    page.select_option("#format", "png")
    opens_another_job(page, page.go_back)
    assert page.input_value("#format") == "prores"


def test_back_leaves_a_deleted_clip_deleted(page, open_two_shots):
    open_two_shots(2)
    page.click("#jobs [aria-label^=Delete]")
    page.wait_for_selector("#welcome")
    with page.expect_navigation():
        page.evaluate("history.back()")
    wait_until(page, "!location.hash")
    assert page.is_visible("#welcome") and "Deleted" in page.inner_text("#jobs")
