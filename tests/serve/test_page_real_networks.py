"""The page with the bundled networks."""

import pytest
from page_helpers import (
    RABBIT,
    STONE,
    at,
    colors,
    cut_out,
    drop,
    open_job,
    open_sample,
    point,
    run,
    seek,
    show,
    wait_until,
)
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


def test_objects_and_things_keep_their_best_views(page):
    open_sample(page)
    page.wait_for_selector("#things button")
    listed = page.evaluate_handle("[...document.querySelectorAll('#choices canvas')]")
    seek(page, 40)
    page.click("#play")
    assert listed.evaluate("canvases => canvases.length > 1 && canvases.every(canvas => canvas.isConnected)")
    best = """async () => {
        const preview = new (await import('/static/preview.js')).Preview('sample');
        await preview.update();
        const areas = preview.areas.flat();
        return areas[preview.bestView(1)] === Math.max(...areas);
    }"""
    assert page.evaluate(best)


def test_a_cut_out_of_the_first_frame_comes_before_the_clip(page, longer_rabbit):
    """The first frame is segmented as a photo, while the clip is computed."""

    def without_frames(route):
        response = route.fetch()
        route.fulfill(response=response, json={**response.json(), "frames": []})

    page.route("**/preview?after=*", without_frames)
    drop(page, longer_rabbit)
    wait_until(page, "!document.querySelector('#canvas').hidden")
    checker, rabbit_color = colors(page, (0.6, 0.9), (0.36, 0.5))
    assert checker in ([204] * 3, [237] * 3) and rabbit_color not in ([204] * 3, [237] * 3)
    page.unroute_all(behavior="ignoreErrors")
