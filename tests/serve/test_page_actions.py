"""Quick clicks on the page: none is lost, and they take effect in their order."""

import pytest
from page_helpers import ANSWERED, DONE, at, drag, run, seek, wait_until
from two_shots import CUT, FPS, center
from two_shots_page import FIRST, SECOND, downloaded, expected, mark, place, thumbnail, trim

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def address(two_shots_address):
    return two_shots_address


@pytest.fixture
def things(page):
    """Offers the cyan box as a person, and the pink one as an animal."""

    def thing(kind, name, index):
        x, y = center(name, index)
        outline = [[[x - 16, y - 16], [x + 16, y - 16], [x + 16, y + 16]]]
        return {"kind": kind, "object": 0, "time": index / FPS, "point": [x, y], "outline": outline}

    listed = [thing("person", "cyan", 0), thing("animal", "pink", CUT)]
    page.route("**/things?time=*", lambda route: route.fulfill(json=listed))


class SlowRequest:
    """Keeps the next correction from the server until `send`."""

    def __init__(self, page):
        self._page, self._routes = page, []
        page.route("**/corrections", lambda route: self._routes.append(route), times=1)

    def send(self):
        while not self._routes:
            self._page.wait_for_timeout(20)
        self._routes[0].continue_()


def test_clicks_during_a_request_follow_it_and_the_download_waits(page, things, open_two_shots):
    open_two_shots()
    red, request = thumbnail(page, "red"), SlowRequest(page)
    page.click("#things [aria-label=Person]")
    assert page.inner_text("#progress-text") == "Starting your change" and not page.is_visible("#download")
    red.click()
    page.click("#things [aria-label=Animal]")
    request.send()
    assert downloaded(page) == expected({"green", "cyan"}, SECOND | {"pink"})
    run(page, "#undo")
    page.click("#undo")
    assert downloaded(page) == expected(FIRST | {"cyan"})


def test_the_thumbnails_stay_while_a_correction_starts_and_cancel_ends_the_waiting_clicks(
    page, things, open_two_shots, hold
):
    open_two_shots()
    hold(1)
    page.click("#things [aria-label=Person]")
    wait_until(page, "document.querySelector('#editor').dataset.state !== 'sending'")
    assert page.locator("#objects button").count() >= 4
    page.click("#things [aria-label=Animal]")
    assert page.inner_text("#progress-text").endswith("1 more change follows")
    page.click("#cancel")
    assert downloaded(page) == expected(FIRST) and page.is_disabled("#undo")


@pytest.mark.parametrize("was_removed", [False, True])
def test_an_object_that_is_clicked_during_the_request_of_a_new_run(page, open_two_shots, was_removed):
    open_two_shots()
    green, request = thumbnail(page, "green"), SlowRequest(page)
    if was_removed:
        green.click()
    page.click("#again")
    green.click()
    request.send()
    assert downloaded(page) == expected(FIRST if was_removed else {"red"})
    assert "Quality best" in page.inner_text("#jobs")


def test_undo_and_marks_wait_for_a_request(page, open_two_shots):
    open_two_shots()
    request = SlowRequest(page)
    page.click("#again")
    page.click("#undo")
    request.send()
    wait_until(page, f"{DONE} && !document.querySelector('#redo').disabled")
    assert page.is_visible("#again")

    mark(page, "#correct", "cyan")
    request = SlowRequest(page)
    page.click("#apply")
    page.click("#tool-remove")
    at(page, *place("red"))
    request.send()
    wait_until(page, f"{DONE} && {ANSWERED}")
    run(page, "#apply")
    assert downloaded(page) == expected({"green", "cyan"})


def test_a_removed_object_stays_off_after_a_stop(page, open_two_shots, hold):
    open_two_shots()
    green = thumbnail(page, "green")
    green.click()
    seek(page, CUT + 3)
    page.click("#correct")
    page.keyboard.press("b")
    drag(page, (0.1, 0.9), (0.2, 0.9))
    wait_until(page, ANSWERED)
    hold(1)
    page.click("#apply")
    page.click("#stop-correction")
    wait_until(page, DONE)
    hold(None)
    page.reload()
    assert downloaded(page) == expected({"red"}) and green.get_attribute("aria-pressed") == "false"
    run(page, "#continue")
    assert downloaded(page) == expected({"red"})


def test_a_wider_part_follows_a_running_correction(page, open_two_shots, hold):
    open_two_shots(3)
    mark(page, "#correct", "cyan")
    hold(1)
    page.click("#apply")
    page.wait_for_selector("#stop-correction")
    trim(page, 0, 4)
    page.locator("#progress-text", has_text="1 more change follows").wait_for()
    hold(None)
    assert downloaded(page) == expected(FIRST | {"cyan"}, frames=range(5))


def test_undo_in_a_text_field_leaves_the_edits(page, open_two_shots):
    open_two_shots(2)
    page.check("#outline")
    page.locator("#resolution").press("1")
    page.keyboard.press("Control+z")
    assert page.input_value("#resolution") == "" and page.is_checked("#outline")
