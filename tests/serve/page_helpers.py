"""Helpers that use the page like a person."""

import time
from base64 import b64decode, b64encode
from io import BytesIO

import numpy as np
from PIL import Image

DONE = "document.querySelector('#editor').dataset.state === 'done' && !document.querySelector('#canvas').hidden"

BLUE = [0, 0, 255]

RABBIT, HEAD, STONE, GRASS = (0.36, 0.5), (0.36, 0.22), (0.14, 0.7), (0.6, 0.9)
"""Places in the sample and in the clip of the rabbit."""

ANSWERED = "!document.querySelector('#clicks .asked') && !document.querySelector('#apply').disabled"

OVERVIEW_DRAWN = "document.querySelector('#grid div') && !document.querySelector('#grid [aria-busy=true]')"

SAMPLE_START = 30
"""Number of the first frame of the sample."""

CHOOSE_COLOR = """(input, color) => {
    document.querySelector('[name=background][value=color]').checked = true;
    input.value = color;
    input.dispatchEvent(new Event('input', { bubbles: true }));
}"""
"""Sets both controls at once. Each change draws the frame, which is slow without a GPU."""


def wait_until(page, condition, seconds=200):
    """Wait for a condition in JavaScript. Playwright's own function needs `eval`, which the page forbids."""
    poll = f"""async seconds => {{
        const end = Date.now() + 1000 * seconds;
        while (!await ({condition})) {{
            if (Date.now() > end) return false;
            await new Promise(resolve => setTimeout(resolve, 20));
        }}
        return true;
    }}"""
    assert page.evaluate(poll, seconds), f"not true: {condition}\n{page.inner_text('body')}"


def drop(page, *files):
    """Drop files on the page. The first time, answer that they are not for paid work."""
    drop_on(page, "body", *files)
    if page.evaluate("!JSON.parse(localStorage['gsanet.settings'] ?? '{}').answered"):
        page.click("#paid-work [value=no]")


def drop_on(page, selector, *files):
    """Drop files on an element, as a file manager does."""
    page.set_input_files("#files", [])
    contents = [{"name": file.name, "data": b64encode(file.read_bytes()).decode()} for file in files]
    page.locator(selector).evaluate(
        """(target, files) => {
            const data = new DataTransfer();
            for (const { name, data: text } of files) {
                const type = name.endsWith('.mp4') ? 'video/mp4' : '';
                data.items.add(new File([Uint8Array.from(atob(text), c => c.charCodeAt(0))], name, { type }));
            }
            target.dispatchEvent(new DragEvent('drop', { dataTransfer: data, bubbles: true }));
        }""",
        contents,
    )


def colors(page, *points):
    """Colors of the canvas at points (x, y). Both coordinates are from 0 to 1."""
    script = """points => {
        const canvas = document.querySelector('#canvas'), gl = canvas.getContext('webgl2'), pixel = new Uint8Array(4);
        return points.map(([x, y]) => {
            gl.readPixels(x * canvas.width, (1 - y) * canvas.height, 1, 1, gl.RGBA, gl.UNSIGNED_BYTE, pixel);
            return [...pixel.slice(0, 3)];
        });
    }"""
    return list(page.evaluate(script, points))


def canvas_image(page):
    """All pixels of the canvas, RGB (H,W,3)."""
    url = page.evaluate("document.querySelector('#canvas').toDataURL()")
    return np.asarray(Image.open(BytesIO(b64decode(url.partition(",")[2]))).convert("RGB"), float)


def wait_for_colors(page, expected, *points):
    """Wait until the canvas has the *expected* colors at points. A frame is drawn when it is loaded."""
    end = time.monotonic() + 60
    while (found := colors(page, *points)) != expected:
        assert time.monotonic() < end, (found, expected)
        page.wait_for_timeout(50)


def show(page, index, background="#0000ff"):
    """Wait for the result, and show a frame of it on a color."""
    wait_until(page, DONE)
    page.locator("#color").evaluate(CHOOSE_COLOR, background)
    seek(page, index)


def seek(page, index):
    page.locator("#scrubber").fill(str(index))
    number = index + SAMPLE_START * page.title().startswith("Big Buck Bunny")
    wait_until(page, f"document.querySelector('#scrubber').ariaValueText?.startsWith('Frame {number},')")


def open_sample(page, background="#0000ff"):
    page.click("#sample")
    show(page, 12, background)


def open_job(page, id):
    """Open the link to a result."""
    page.goto(f"{page.url}?#{id}")


def download(page, kind):
    page.select_option("#format", kind)
    with page.expect_download() as file:
        page.click("#download")
    return file.value


def position(page, x, y):
    """Pixels of the window at a place of the canvas, from 0 to 1 in both directions."""
    box = page.locator("#canvas").bounding_box()
    return box["x"] + x * box["width"], box["y"] + y * box["height"]


def at(page, x, y):
    """Click the canvas at a place."""
    page.mouse.click(*position(page, x, y))


def drag(page, *places, button="left"):
    """Drag the mouse through places of the canvas."""
    first, *others = [position(page, *place) for place in places]
    page.mouse.move(*first)
    page.mouse.down(button=button)
    for other in others:
        page.mouse.move(*other, steps=4)
    page.mouse.up(button=button)


def point(page, *places):
    for place in places:
        at(page, *place)
        wait_until(page, ANSWERED)


def run(page, button):
    """Click a button that opens another job, and wait for its result."""
    before = page.evaluate("location.hash")
    page.click(button)
    wait_until(page, f"location.hash !== '{before}' && {DONE}")


def cut_out(page):
    """Whether the rabbit and the stone are in the cut-out. It must be the same in all three frames."""
    found = set()
    for index in (2, 0, 1):
        show(page, index)
        found.add(tuple(color != BLUE for color in colors(page, RABBIT, STONE)))
    (both,) = found
    return both
