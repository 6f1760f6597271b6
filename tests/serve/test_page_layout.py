"""The page in small windows, and with large text."""

import pytest
from page_helpers import DONE, open_job, wait_until

pytestmark = pytest.mark.process

COVERED_TEXTS = """() => {
    const walker = document.createTreeWalker(document.querySelector('#tools'), NodeFilter.SHOW_TEXT), texts = [];
    while (walker.nextNode()) {
        const node = walker.currentNode, range = new Range();
        range.selectNode(node);
        const isShown = node.data.trim() && node.parentElement.checkVisibility();
        if (isShown) texts.push(...[...range.getClientRects()].map(box => ({ name: node.data, box })));
    }
    const overlap = (a, b, low, high) => Math.min(a[high], b[high]) - Math.max(a[low], b[low]) > 3;
    const covers = (a, b) => overlap(a.box, b.box, 'left', 'right') && overlap(a.box, b.box, 'top', 'bottom');
    return texts.filter(text => texts.some(other => other !== text && covers(text, other))).map(({ name }) => name);
}"""


@pytest.fixture
def upright(page, rabbit_job):
    """The page with a result at 9:16, and all optional tools."""
    open_job(page, rabbit_job)
    wait_until(page, DONE)
    page.fill("#title-text", "Hare")
    for selector in ("[value='9:16']", "[value=blur]", "#outline", "#center"):
        page.locator(selector).dispatch_event("click")
    wait_until(page, "(({width, height}) => width < height)(document.querySelector('#canvas'))")
    return page


def test_image_tools_and_download_are_in_view_in_small_windows(upright):
    for width, height in ((640, 650), (700, 900), (390, 740)):
        upright.set_viewport_size({"width": width, "height": height})
        for selector, least in (("#canvas", 150), ("#tools", 110), ("#download", 40)):
            box = upright.locator(selector).bounding_box()
            assert box["height"] >= least and box["y"] >= 0, (selector, width)
            assert box["x"] + box["width"] <= width and box["y"] + box["height"] <= height, (selector, width)


def test_large_text_covers_no_other_text(upright):
    upright.context.new_cdp_session(upright).send("Page.setFontSizes", {"fontSizes": {"standard": 24}})
    assert upright.evaluate("getComputedStyle(document.body).fontSize") == "24px"
    for width, height in ((1920, 1080), (1366, 768), (640, 650)):
        upright.set_viewport_size({"width": width, "height": height})
        assert upright.evaluate(COVERED_TEXTS) == [], width
        assert upright.locator("#tools").evaluate("tools => tools.scrollWidth <= tools.clientWidth"), width
        upright.click("#download", trial=True)
