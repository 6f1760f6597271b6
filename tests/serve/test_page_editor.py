"""Layout, downloads and playback on the page."""

import shutil
from pathlib import Path

import av
import numpy as np
import pytest
from page_helpers import (
    DONE,
    canvas_image,
    colors,
    download,
    drop,
    open_sample,
    seek,
    show,
    wait_for_colors,
    wait_until,
)
from PIL import Image

import gsanet

pytestmark = pytest.mark.process


def test_image_and_download_are_always_in_view(page):
    open_sample(page)
    for width, height in ((1366, 650), (1280, 720), (1440, 780), (390, 844)):
        page.set_viewport_size({"width": width, "height": height})
        page.locator("#maps").scroll_into_view_if_needed()
        page.mouse.wheel(0, 5000)
        for selector in ("#canvas", "#download"):
            box = page.locator(selector).bounding_box()
            assert box["x"] >= 0 and box["y"] >= 0, (selector, width)
            assert box["x"] + box["width"] <= width and box["y"] + box["height"] <= height, (selector, width)
        before = page.locator("#save").bounding_box()
        page.click("#correct")
        assert page.locator("#save").bounding_box() == before, f"nothing moves under the pointer at {width}"
        page.click("#discard")


@pytest.mark.parametrize(("shape", "aspect", "background"), [("9:16", 9 / 16, "blur"), ("1:1", 1, "sunset")])
def test_a_crop_for_social_media_is_what_the_page_shows(page, shape, aspect, background):
    open_sample(page)
    page.locator("#part-start").fill("10")
    page.locator("#part-end").fill("14")
    page.check(f"[value={background}]", force=True)
    page.check(f"[value='{shape}']", force=True)
    page.reload()
    wait_until(page, DONE)
    seek(page, 12)
    wait_until(
        page, f"(({{width, height}}) => Math.abs(width / height - {aspect}) < 0.01)(document.querySelector('#canvas'))"
    )
    points = [(x / 20, y / 20) for x in range(1, 20) for y in range(1, 20)]
    shown = np.array(colors(page, *points), float)
    with av.open(str(download(page, "mp4").path())) as video:
        frames = [frame.to_ndarray(format="rgb24") for frame in video.decode(video=0)]
    height, width = frames[2].shape[:2]
    assert (len(frames), width, height) == (75, 360, round(360 / aspect)), "the last of 5 frames stays until 3 s"
    assert np.abs(shown - [frames[2][int(y * height), int(x * width)] for x, y in points]).mean() < 8


def test_a_phone_shows_all_buttons(page, clip, tmp_path):
    page.set_viewport_size({"width": 390, "height": 844})
    drop(page, Path(shutil.copy(clip, tmp_path / f"{'holiday_' * 12}.mp4")))
    wait_until(page, DONE)
    page.evaluate("for (const id of ['sound', 'next-unsure']) document.getElementById(id).hidden = false")
    for selector in ("#transport label", "#jobs li > :last-child", "#redo"):
        box = page.locator(selector).bounding_box()
        assert box["x"] + box["width"] <= 390 - 12, selector


def test_a_double_click_downloads_once(page):
    open_sample(page)
    page.locator("#part-end").fill("2")
    page.select_option("#format", "gif")
    files = []
    page.on("download", lambda file: files.append(file))
    with page.expect_download():
        page.dblclick("#download")
    wait_until(page, "!document.querySelector('#download').disabled")
    assert [file.suggested_filename for file in files] == ["Big Buck Bunny-composite.gif"]


def test_a_lost_webgl_context_comes_back(page):
    """It is lost when the computer sleeps, or its graphics driver restarts."""
    open_sample(page)
    places = [(0.36, 0.5), (0.02, 0.02)]
    before = colors(page, *places)
    page.evaluate(
        """() => {
            const gl = document.querySelector('#canvas').getContext('webgl2');
            window.context = gl.getExtension('WEBGL_lose_context');
            window.context.loseContext();
        }"""
    )
    page.click("#next")
    page.click("#previous")
    page.evaluate("window.context.restoreContext()")
    wait_until(page, "!document.querySelector('#canvas').getContext('webgl2').isContextLost()")
    wait_for_colors(page, before, *places)


def test_sound_begins_inside_the_click(browser, address):
    """Safari refuses it anywhere else."""
    page = browser.new_context(reduced_motion="reduce").new_page()
    page.add_init_script(
        """window.played = [];
        HTMLMediaElement.prototype.play = function () {
            const type = window.event?.type;
            window.played.push(type);
            return type === 'click' ? Promise.resolve() : Promise.reject(new DOMException('', 'NotAllowedError'));
        };"""
    )
    page.goto(address)
    page.click("#sample")
    wait_until(page, DONE)
    page.evaluate("document.querySelector('#sound').hidden = false")
    page.click("#sound")
    assert page.evaluate("window.played") == ["click"]
    assert page.get_attribute("#sound", "aria-pressed") == "true"
    page.context.close()


def test_edge_and_backgrounds_are_in_view_on_a_small_laptop(page):
    page.set_viewport_size({"width": 1366, "height": 650})
    open_sample(page)
    assert page.evaluate("document.querySelector('#tools').scrollTop") == 0
    for selector in ("#correct", "#backgrounds", "#aspects", "#edge", "#feather", "#scale"):
        box = page.locator(selector).bounding_box()
        assert box["y"] + box["height"] <= page.locator("#save").bounding_box()["y"], selector


@pytest.mark.parametrize(
    ("sliders", "boxes"),
    [({"grow": 12, "feather": 6}, ["crop"]), ({"grow": -4}, ["invert"]), ({"scale": 60, "move-x": 20}, ["outline"])],
)
def test_edits_look_the_same_in_the_download(page, sliders, boxes):
    open_sample(page)
    page.select_option("#format", "png")
    before = canvas_image(page)
    for name, value in sliders.items():
        page.locator(f"#{name}").fill(str(value))
    for name in boxes:
        page.check(f"#{name}")
    saved = np.asarray(Image.open(download(page, "png").path()).convert("RGB"), float)
    wait_until(page, f"document.querySelector('#canvas').width === {saved.shape[1]}")
    shown = canvas_image(page)
    assert not np.array_equal(shown, before)
    assert np.abs(shown - saved).mean() < 3 and (np.abs(shown - saved).max(axis=2) > 60).mean() < 0.01


def test_placing_leaves_nothing_uncovered(page):
    open_sample(page)
    page.select_option("#format", "png")
    page.check("[value=blur]", force=True)
    unplaced, usual = canvas_image(page), None
    page.locator("#scale").fill("40")
    assert np.abs(canvas_image(page) - unplaced)[:, 500:].max() < 2, "the blurred background stays where it is"
    for background, blur in (("blur", 10), ("blur", 60), ("original", None), ("grayscale", None)):
        page.check(f"[value={background}]", force=True)
        if blur:
            page.locator("#blur").fill(str(blur))
        saved = np.asarray(Image.open(download(page, "png").path()).convert("RGB"), float)
        assert np.abs(canvas_image(page) - saved).mean() < 4, background
        assert saved[:100, 500:].mean() > 80, "sky, and no black"
        usual = usual or saved.std()
        assert blur != 60 or saved.std() < 0.9 * usual


def test_handles_and_a_pinch_scale_the_subject_and_can_be_undone(page):
    def handles():
        box = page.locator("#handles").bounding_box()
        return np.array([box["x"], box["y"], box["x"] + box["width"], box["y"] + box["height"]])

    def touch(kind, *points):
        points = [{"x": x, "y": y, "id": id} for id, (x, y) in enumerate(points)]
        device.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": points})

    open_sample(page)
    start = handles()
    page.mouse.move(*(start[:2] + 3))
    page.mouse.down()
    page.mouse.move(*(start[:2] + start[2:] + 3) / 2, steps=3)
    page.mouse.up()
    half = handles()
    assert page.input_value("#scale") == "50"
    assert half == pytest.approx([*(start[:2] + start[2:]) / 2, *start[2:]], abs=3), "the opposite corner stays"
    device, (x, y) = page.context.new_cdp_session(page), (half[:2] + half[2:]) / 2
    touch("touchStart", (x - 20, y), (x + 20, y))
    touch("touchMove", (x - 30, y), (x + 30, y))
    touch("touchEnd")
    wait_until(page, "document.querySelector('#scale').value === '75'")
    assert (handles()[:2] + handles()[2:]) / 2 == pytest.approx([x, y], abs=3), "it grows around the fingers"
    for button, box in (("#undo", half), ("#undo", start), ("#redo", half)):
        page.click(button)
        assert handles() == pytest.approx(box, abs=1)


def test_edits_of_revision_235186f8_stay_with_their_clip(page):
    open_sample(page)
    page.evaluate(
        """() => {
            const key = 'gsanet.clip.sample', edits = { scale: '60', crop: true };
            localStorage[key] = JSON.stringify({ ...JSON.parse(localStorage[key]), format: undefined, edits });
        }"""
    )
    page.reload()
    wait_until(page, DONE)
    assert page.input_value("#scale") == "60" and page.is_checked("#crop")


def test_a_drag_moves_the_subject_until_it_is_reset(page):
    def has_rabbit():
        return [color != [0, 0, 255] for color in colors(page, (0.36, 0.5), (0.76, 0.5))]

    open_sample(page)
    box = page.locator("#canvas").bounding_box()
    page.mouse.move(box["x"] + 0.36 * box["width"], box["y"] + box["height"] / 2)
    page.mouse.down()
    page.mouse.move(box["x"] + 0.76 * box["width"], box["y"] + box["height"] / 2)
    page.mouse.up()
    assert has_rabbit() == [False, True] and page.get_attribute("#play", "aria-label") == "Play", "it is no click"
    page.reload()
    show(page, 12)
    assert has_rabbit() == [False, True]
    page.click("#reset")
    assert has_rabbit() == [True, False]


def test_the_page_works_with_the_limits_of_safari(page):
    """It premultiplies every ImageBitmap. On iOS 16, it lacks a function of CSS."""
    open_sample(page)
    expected = canvas_image(page)
    page.add_init_script(
        """const create = createImageBitmap;
        window.createImageBitmap = (file, options) => create(file, { ...options, premultiplyAlpha: 'premultiply' });"""
    )
    page.locator("#edge").fill("90")
    loose = canvas_image(page)
    page.reload()
    show(page, 12)
    assert np.array_equal(canvas_image(page), loose) and not np.array_equal(loose, expected)
    static = Path(gsanet.__file__).parent / "serve" / "static"
    assert not [file for file in static.glob("*.*") if b"light-dark(" in file.read_bytes()]


def test_a_mask_of_revision_9f2fe005_keeps_its_opacity_in_alpha(page, tmp_path):
    Image.new("RGBA", (3, 2), (200, 1, 0, 128)).save(tmp_path / "mask.png")
    open_sample(page)
    read = """async bytes => {
        const mask = await (await import('/static/preview.js')).decodeMask(new Blob([new Uint8Array(bytes)]));
        const context = new OffscreenCanvas(1, 1).getContext('2d');
        context.drawImage(mask, 0, 0);
        return ['matte' in mask, context.getImageData(0, 0, 1, 1).data[3]];
    }"""
    assert page.evaluate(read, [*(tmp_path / "mask.png").read_bytes()]) == [False, 128]


def test_an_object_has_one_thumbnail_without_those_of_its_pieces(page):
    def thing(kind, object):
        outline = [[[200, 100], [260, 100], [260, 200]]]
        return {"kind": kind, "object": object, "time": 1.2, "point": [250, 120], "outline": outline}

    things = [thing("animal", 1), thing("other", 1), thing("person", 0)]
    page.route("**/things*", lambda route: route.fulfill(json=things))
    open_sample(page)
    page.wait_for_selector("#things button")
    names = page.locator("#choices button").evaluate_all("buttons => buttons.map(button => button.ariaLabel)")
    assert names == ["Object 1", "Person"]


def test_invert_strengthens_the_default_blur_and_leaves_a_chosen_one(page):
    open_sample(page)
    page.check("[value=blur]", force=True)
    page.check("#invert")
    assert page.input_value("#blur") == "40"
    page.uncheck("#invert")
    assert page.input_value("#blur") == "10"
    page.locator("#blur").fill("55")
    page.check("#invert")
    assert page.input_value("#blur") == "55"
