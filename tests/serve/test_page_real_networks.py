"""The page with the bundled networks."""

import pytest
from page_helpers import RABBIT, STONE, at, cut_out, open_job, point, run, show
from serve_client import start_server

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    process, url = start_server(temp=tmp_path_factory.mktemp("server"), fake_networks=False)
    yield url
    process.terminate()
    process.wait(60)


def thing_at(page, place):
    """Selector of the small image whose thing covers a place. The mouse stays on it."""
    covers = """([x, y]) => {
        const canvas = document.querySelector('#pointed');
        return canvas.getContext('2d').getImageData(x * canvas.width, y * canvas.height, 1, 1).data[3] > 0;
    }"""
    things = "#things [aria-pressed=false]"
    page.wait_for_selector(things)
    for number in range(page.locator(things).count()):
        page.hover(selector := f"{things} >> nth={number}")
        if page.evaluate(covers, place):
            return selector
    raise AssertionError(f"no thing at {place}")


def test_a_tap_adds_a_thing_to_the_whole_clip(page, rabbit_job):
    open_job(page, rabbit_job)
    show(page, 1)
    page.click("#replace")
    point(page, STONE)
    run(page, "#apply")
    assert cut_out(page) == (False, True)
    thing = thing_at(page, RABBIT)
    assert page.is_visible("#pointed")
    run(page, thing)
    assert cut_out(page) == (True, True) and page.locator("#objects [aria-pressed=true]").count() == 2
    run(page, "#undo")
    assert cut_out(page) == (False, True)
    run(page, "#redo")
    assert cut_out(page) == (True, True)

    run(page, "#undo")
    page.wait_for_selector(thing)
    with page.expect_request("**/corrections") as request:
        at(page, *RABBIT)  # the same in the image
    assert '"hint"' in request.value.post_data and '"whole":true' in request.value.post_data
