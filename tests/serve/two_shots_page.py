"""Helpers that use the page with the clip of two shots."""

import httpx
from page_helpers import DONE, download, point, wait_until
from two_shots import CUT, FRAMES, SIZE, boxes_in, center, read_masks

FIRST, SECOND = {"red", "green"}, {"blue", "yellow"}


def place(name, index=0):
    x, y = center(name, index)
    return x / SIZE[1], y / SIZE[0]


def downloaded(page):
    """The boxes in each downloaded mask, by the number of its frame."""
    masks = read_masks(download(page, "masks").path().read_bytes())
    return {index: boxes_in(mask, index) for index, mask in masks.items()}


def expected(first, second=SECOND, frames=range(FRAMES)):
    return {index: first if index < CUT else second for index in frames}


def thumbnail(page, name):
    """Of a box of the first shot."""
    preview = httpx.get(httpx.URL(page.url).join(f"/v1/jobs/{httpx.URL(page.url).fragment}/preview")).json()
    objects = zip(preview["frames"][0][4], preview["boxes"][0], strict=True)
    (id,) = (id for id, (x, _, width, _) in objects if x < center(name, 0)[0] < x + width)
    return page.locator(f"#objects [aria-label='Object {id}']")


def remove(page, name):
    thumbnail(page, name).click()


def mark(page, button, name):
    page.click(button)
    point(page, place(name))


def opens_another_job(page, action):
    before = page.evaluate("location.hash")
    action()
    wait_until(page, f"location.hash !== '{before}' && {DONE}")


def trim(page, first, last):
    """Moves both handles before a job starts."""
    script = """ends => ['part-start', 'part-end'].forEach((id, side) => {
        const handle = Object.assign(document.getElementById(id), { value: ends[side] });
        for (const type of ['input', 'change']) handle.dispatchEvent(new Event(type));
    })"""
    page.evaluate(script, [first, last])
