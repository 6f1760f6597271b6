"""Follows tutorial.md in the real app with the real networks, and draws its screenshots:

    python docs/images/tutorial.py [FOLDER]

FOLDER keeps the download. The last image needs Debian's packages blender and xvfb.
The frame and the places of the correction were chosen by eye: look at the images after new weights.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from base64 import b64encode
from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO
from pathlib import Path

from app_window import app_window
from PIL import Image, ImageDraw, ImageFont
from playwright.sync_api import Locator, Page, expect

import gsanet

HERE = Path(__file__).parent
WINDOW = 1280, 720
BLUE = "#0b57d0"
RADIUS = 13

FRAMES = 125
PART = 25, 99
"""First and last frame between the handles."""
CORRECTED = 50
"""The frame of the correction."""
STONE, BESIDE_STONE = (80, 255), (60, 270)
STROKE = (88, 194), (86, 160), (88, 148), (98, 152)
"""Pixels of the clip, from the middle of the upper stone to the notch at its top."""

IN_BLENDER = [(8, 912, 1544, 953), (184, 855, 1544, 896), (1576, 556, 1810, 636)]
"""The background, the cut-out and its blend mode in Blender's window."""

Box = tuple[float, float, float, float]
"""Left, top, right and bottom, in pixels of the window."""


def save(name: str, image: Image.Image, boxes: list[Box]) -> None:
    """Writes a screenshot with numbered frames around the *boxes*."""
    scale = 3  # Pillow draws shapes without antialiasing
    layer = Image.new("RGBA", (scale * image.width, scale * image.height))
    draw, font = ImageDraw.Draw(layer), ImageFont.load_default(scale * 18)
    for left, top, right, bottom in boxes:
        corners = [scale * side for side in (left - 5, top - 3, right + 5, bottom + 3)]
        draw.rounded_rectangle(corners, scale * 8, outline=BLUE, width=scale * 3)
    for number, (left, top, _, _) in enumerate(boxes, 1):
        center = [scale * max(RADIUS, side - 9) for side in (left, top)]
        draw.circle(center, scale * RADIUS, BLUE, "white", scale * 2)
        draw.text(center, str(number), "white", font, "mm", stroke_width=1)
    marked = Image.alpha_composite(image.convert("RGBA"), layer.reduce(scale))
    marked.convert("RGB").save(HERE / f"tutorial-{name}.webp", quality=86, method=6)


def box_of(target: Locator) -> Box:
    """The place of an element."""
    box = target.bounding_box()
    assert box is not None
    return box["x"], box["y"], box["x"] + box["width"], box["y"] + box["height"]


def screenshot(page: Page, name: str, *targets: Locator | Box) -> None:
    """Writes the window, and numbers the *targets* as the text does."""
    page.mouse.move(0, 0)
    page.wait_for_timeout(1500)  # frames and thumbnails load after their controls
    boxes = [box_of(target) if isinstance(target, Locator) else target for target in targets]
    save(name, Image.open(BytesIO(page.screenshot(style=":focus-visible { outline: none !important }"))), boxes)
    print(name, *page.get_by_role("alert").all_inner_texts(), flush=True)


def button(page: Page, name: str) -> Locator:
    """The visible button with the *name* that the tutorial prints in bold."""
    return page.get_by_role("button", name=name, exact=True)


def label(parent: Page | Locator, name: str) -> Locator:
    """The switch, slider or choice with this *name*."""
    return parent.locator("label:visible", has_text=name)


def slider(page: Page, name: str) -> Locator:
    """A slider of the timeline, by its name for screen readers."""
    return page.get_by_role("slider", name=name, exact=True)


def thumb(control: Locator, frame: int | None = None) -> Box:
    """The place of the playhead or a handle, now or at another *frame*."""
    left, top, right, bottom = box_of(control)
    width = 19.2 if control.get_attribute("id") == "scrubber" else 14.4  # as in style.css
    left += (right - left - width) * (int(control.input_value()) if frame is None else frame) / (FRAMES - 1)
    return left, top, left + width, bottom


def drag(page: Page, *points: tuple[float, float]) -> None:
    """Drags the mouse through points of the window."""
    page.mouse.move(*points[0])
    page.mouse.down()
    for point in points[1:]:
        page.mouse.move(*point, steps=2)
    page.mouse.up()


def drag_to_frame(control: Locator, frame: int) -> None:
    """Drags the playhead or a handle."""
    boxes = thumb(control), thumb(control, frame)
    drag(control.page, *(((left + right) / 2, (top + bottom) / 2) for left, top, right, bottom in boxes))
    expect(control).to_have_value(str(frame))


def in_window(page: Page, x: float, y: float) -> tuple[float, float]:
    """The point of the window that shows a pixel of the clip."""
    left, top, right, bottom = box_of(page.get_by_role("img", name="Cut-out"))
    return left + x / 640 * (right - left), top + y / 360 * (bottom - top)


def around(page: Page, *pixels: tuple[float, float], margin: int = 30) -> Box:
    """A box of the window around pixels of the clip."""
    xs, ys = zip(*(in_window(page, *pixel) for pixel in pixels), strict=True)
    return min(xs) - margin, min(ys) - margin, max(xs) + margin, max(ys) + margin


@contextmanager
def new_job(page: Page) -> Iterator[None]:
    """Waits until the page shows the job that the block starts."""
    before = page.url
    yield
    expect(page).not_to_have_url(before)


def open_and_drop(page: Page) -> None:
    """Steps 1 and 2. The tutorial is no paid work, and answers so."""
    screenshot(page, "open", label(page, "For commercial use"), label(page, "Quality"))
    files = page.evaluate_handle(
        """text => {
            const data = new DataTransfer(), bytes = Uint8Array.from(atob(text), letter => letter.charCodeAt(0));
            data.items.add(new File([bytes], 'bunny.mp4', { type: 'video/mp4' }));
            return data;
        }""",
        b64encode(gsanet.sample_clip().read_bytes()).decode(),
    )
    page.dispatch_event("body", "drop", {"dataTransfer": files})
    button(page, "No, non-commercial").click()
    image = page.get_by_role("img", name="Cut-out")
    image.wait_for()
    screenshot(page, "drop", image, page.get_by_role("progressbar"), button(page, "bunny.mp4"))


def trim(page: Page) -> None:
    """Step 3."""
    start, end = slider(page, "First frame of the part"), slider(page, "Last frame of the part")
    playhead = slider(page, "Frame")
    for handle, frame in zip((start, end), PART, strict=True):
        with new_job(page):
            drag_to_frame(handle, frame)
    drag_to_frame(playhead, sum(PART) // 2)
    screenshot(page, "trim", thumb(start), thumb(end), thumb(playhead), page.get_by_text("to go"))


def stop_and_continue(page: Page) -> None:
    """Step 4."""
    page.get_by_role("status").filter(has_text=re.compile(r"Frame \d\d of 75")).wait_for()
    button(page, "Stop").click()
    button(page, "Continue").wait_for()
    drag_to_frame(slider(page, "Frame"), PART[0] + 8)
    screenshot(page, "stop", slider(page, "Frame"), button(page, "Continue"))
    with new_job(page):
        button(page, "Continue").click()
    expect(button(page, "Download")).to_be_enabled()


def correct(page: Page) -> None:
    """Step 5."""
    playhead, apply = slider(page, "Frame"), button(page, "Apply to the clip")
    drag_to_frame(playhead, CORRECTED)
    page.locator("#things button").first.wait_for()
    screenshot(page, "correct", thumb(playhead), button(page, "Correct"))
    button(page, "Correct").click()

    page.mouse.move(*in_window(page, *BESIDE_STONE))
    for _ in range(2):
        page.mouse.wheel(0, -200)
    button(page, "Keep").click()
    button(page, "Click").click()
    page.mouse.click(*in_window(page, *STONE))
    expect(apply).to_be_enabled()
    screenshot(page, "click", button(page, "Keep"), button(page, "Click"), around(page, STONE))

    button(page, "Brush").click()
    drag(page, *(in_window(page, *pixel) for pixel in STROKE))
    expect(apply).to_be_enabled()
    screenshot(page, "brush", button(page, "Brush"), around(page, *STROKE), apply)
    with new_job(page):
        apply.click()
    expect(button(page, "Download")).to_be_enabled()

    button(page, "Play").click()
    expect(playhead).not_to_have_value(str(CORRECTED))
    button(page, "Pause").click()
    drag_to_frame(playhead, PART[0] + 3)
    screenshot(page, "applied", around(page, STONE, *STROKE, margin=48))
    for close in button(page, "Close message").all():
        close.click()


def choose_background(page: Page) -> None:
    """Step 6."""
    backgrounds = page.get_by_role("group", name="Background")
    label(backgrounds, "Sunset").click()
    label(page, "Grow").get_by_role("slider").fill("-1")
    screenshot(page, "background", label(backgrounds, "Sunset"), label(page, "Grow"))


def download(page: Page, folder: Path) -> Path:
    """Step 7. Returns the file in *folder*."""
    none, kinds = label(page.get_by_role("group", name="Background"), "None"), page.get_by_label("Kind of download")
    none.click()
    kinds.select_option(label="Video editor: ProRes 4444")
    screenshot(page, "download", none, kinds, button(page, "Download"))
    with page.expect_download() as started:
        button(page, "Download").click()
    file = folder / started.value.suggested_filename
    started.value.save_as(file)
    button(page, "Quit").click()
    page.get_by_text("You can close this tab").wait_for()
    return file


def put_on_timeline(cutout: Path) -> None:
    """Step 8, in Blender on a virtual screen."""
    if not (shutil.which("blender") and shutil.which("xvfb-run")):
        sys.exit("all images but the last are drawn. It needs Blender: apt-get install blender xvfb")
    background = shutil.copy(Path(gsanet.__file__).parent / "serve/static/backgrounds/sunset.webp", cutout.parent)
    with tempfile.TemporaryDirectory() as temp:  # Blender would replace the user's recovery file in TMPDIR
        window = Path(temp, "window.png")
        screen = ["xvfb-run", "-a", "-s", "-screen 0 1280x720x24"]
        blender = ["blender", "--factory-startup", "-noaudio", "--app-template", "Video_Editing"]
        script = ["--python", HERE / "tutorial_blender.py", "--", background, cutout, window]
        subprocess.run([*screen, "timeout", "300", *blender, *script], env=os.environ | {"TMPDIR": temp}, check=True)
        image = Image.open(window)
        scale = WINDOW[0] / image.width
        image = image.resize((WINDOW[0], round(scale * image.height)), Image.Resampling.LANCZOS)
    save("timeline", image, [tuple(scale * side for side in box) for box in IN_BLENDER])


def main(folder: Path) -> None:
    """Follows all steps, and downloads into *folder*."""
    with app_window(*WINDOW) as page:
        for step in (open_and_drop, trim, stop_and_continue, correct, choose_background):
            step(page)
        cutout = download(page, folder)
    put_on_timeline(cutout)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(sys.argv[1] if len(sys.argv) > 1 else temporary).absolute())
