"""One clip saved to one file."""

import threading
from fractions import Fraction
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image

from gsanet import GsanetError, open_clip, remove, render, segment_to_file, segment_to_folder
from gsanet.results.clip_file import is_output_file
from gsanet.results.store.file_writer import choose_content
from gsanet.utils.threads import checkpoint
from gsanet.video.writers.video_writer import VideoWriter

pytestmark = pytest.mark.fake_networks


@pytest.mark.parametrize(
    ("name", "codec", "pixels"),
    [
        ("a.webm", "vp9", "yuv420p"),
        ("a.mkv", "vp9", "yuv420p"),
        ("a.mov", "prores", "yuva444p12le"),
        ("a.MP4", "h264", "yuv420p"),
        ("a.m4v", "h264", "yuv420p"),
    ],
)
def test_video_has_the_format_of_its_suffix(segmenter, short_clip, tmp_path, name, codec, pixels):
    seen = []
    file = segment_to_file(
        short_clip, tmp_path / "new" / name, segmenter=segmenter, progress=lambda *done: seen.append(done)
    )
    assert [path.name for path in file.parent.iterdir()] == [name] and seen[-1] == (4, 4)
    with av.open(str(file)) as video:
        stream = video.streams.video[0]
        assert (stream.codec_context.name, stream.codec_context.width, stream.codec_context.height) == (codec, 96, 64)
        assert stream.codec_context.pix_fmt == pixels
        assert stream.metadata.get("alpha_mode", "1") == "1"
    assert open_clip(file).length == 4


@pytest.mark.parametrize("name", ["a.gif", "a.webp"])
def test_animation_with_transparency(segmenter, short_clip, tmp_path, name):
    with Image.open(segment_to_file(short_clip, tmp_path / name, segmenter=segmenter)) as animation:
        assert (animation.n_frames, animation.size, animation.info["loop"]) == (4, (96, 64), 0)
        times = []
        for result in segmenter.stream(short_clip):
            animation.seek(result.index)
            animation.load()
            times.append(animation.info["duration"])
            alpha, expected = np.asarray(animation.convert("RGBA"))[..., 3], result.cutout[..., 3]
            np.testing.assert_array_equal(alpha, np.where(expected >= 128, 255, 0) if name == "a.gif" else expected)
    assert sum(times) == (330 if name == "a.gif" else 333)  # 4 frames at 12 frames per second


def test_photo_gives_an_image(segmenter, tiny_frames, tmp_path):
    photo = tmp_path / "photo.jpg"
    Image.fromarray(tiny_frames[0]).save(photo)
    with Image.open(segment_to_file(photo, tmp_path / "a.png", segmenter=segmenter)) as image:
        assert (image.mode, image.size) == ("RGBA", (96, 64))
    with Image.open(segment_to_file(photo, tmp_path / "b.png", segmenter=segmenter, background=(0, 177, 64))) as image:
        assert image.mode == "RGB"
    for name, mode in (("c.webp", "RGBA"), ("d.jpg", "RGB")):
        with Image.open(segment_to_file(photo, tmp_path / name, segmenter=segmenter)) as image:
            assert (image.mode, image.size) == (mode, (96, 64))
    with pytest.raises(GsanetError, match=r"photo is a single image: choose \.png"):
        segment_to_file(photo, tmp_path / "a.webm", segmenter=segmenter)


@pytest.mark.parametrize("name", ["scan.jpg", "scan.png", "scan.tif"])
def test_a_photo_keeps_its_print_resolution(segmenter, tiny_frames, tmp_path, name):
    Image.fromarray(tiny_frames[0]).save(tmp_path / name, dpi=(300, 150))
    webp = segment_to_file(tmp_path / name, tmp_path / "a.webp", segmenter=segmenter)
    files = [segment_to_file(tmp_path / name, tmp_path / out, segmenter=segmenter) for out in ("a.png", "a.jpg")]
    files.append(segment_to_file(webp, tmp_path / "of_webp.png", segmenter=segmenter))
    folder = segment_to_folder(tmp_path / name, tmp_path / "out", segmenter=segmenter, save="cutout,overlay")
    for file in (*files, folder / "cutout" / "scan.png", folder / "overlay.png"):
        with Image.open(file) as image:
            assert image.info["dpi"] == pytest.approx((300, 150), abs=0.1), file


@pytest.mark.parametrize("suffix", [".mp4", ".m4v", ".jpg"])
def test_a_format_without_transparency_hides_the_room(segmenter, short_clip, tmp_path, monkeypatch, suffix):
    monkeypatch.chdir(tmp_path)
    part = {"segmenter": segmenter, "end": 0.01 if suffix == ".jpg" else None}

    def first_frame(file):
        return next(iter(open_clip(file))).image

    on_white = first_frame(segment_to_file(short_clip, f"a{suffix}", background="white", **part))
    Path("white").mkdir()  # it would be a background of this name
    np.testing.assert_array_equal(first_frame(segment_to_file(short_clip, f"b{suffix}", **part)), on_white)
    result = next(segmenter.stream(open_clip(short_clip, end=part["end"])))
    room = result.cutout[..., 3] == 0
    rendered = first_frame(render(segment_to_folder(short_clip, "out", **part), f"c{suffix}"))
    overlay = first_frame(segment_to_file(short_clip, f"d{suffix}", save="overlay", **part))
    assert np.median(on_white[room]) == np.median(rendered[room]) == 255 > np.median(overlay[room])
    assert np.median(np.abs(overlay - result.overlay.astype(int))) < 10


def test_a_tilde_is_the_home_folder(segmenter, tiny_frames, tmp_path, monkeypatch):
    (home := tmp_path / "home").mkdir()
    monkeypatch.chdir(tmp_path)
    for name in ("HOME", "USERPROFILE"):
        monkeypatch.setenv(name, str(home))
    Image.fromarray(tiny_frames[0]).save(home / "cat.png")
    written = [
        segment_to_file("~/cat.png", "~/cut/{name}.png", segmenter=segmenter),
        remove(Path("~/cat.png"), segmenter=segmenter),
        next(segmenter.stream("~/cat.png")).save("~/frame.png"),
    ]
    assert written == [home / "cut" / "cat.png", home / "cat-cutout.png", home / "frame.png"]
    assert all(file.is_file() for file in written) and [*tmp_path.iterdir()] == [home]


def test_existing_file_is_replaced_only_on_request(segmenter, short_clip, tmp_path):
    file = tmp_path / "a.mp4"
    file.write_text("my film")
    with pytest.raises(GsanetError, match="exists already: --overwrite"):
        segment_to_file(short_clip, file, segmenter=segmenter)
    assert file.read_text() == "my film"
    segment_to_file(short_clip, file, segmenter=segmenter, save="masks", overwrite=True, end=0.25)
    assert open_clip(file).length == 3


def test_matte_as_a_gray_video(segmenter, short_clip, tmp_path):
    """The matte of this network is noise, of which H.264 loses a lot. So a video of the same noise is compared."""
    with VideoWriter(tmp_path / "expected.mp4", Fraction(12)) as writer:
        for result in segmenter.stream(short_clip):
            writer.write(np.dstack([(result.matte >> 8).astype(np.uint8)] * 3))
    saved = open_clip(segment_to_file(short_clip, tmp_path / "a.mp4", segmenter=segmenter, save="matte"))
    for frame, expected in zip(saved, open_clip(tmp_path / "expected.mp4"), strict=True):
        np.testing.assert_array_equal(frame.image, expected.image)
        assert np.ptp(frame.image, axis=2).max() < 4


@pytest.mark.parametrize("edits", [{}, {"crop": True}])
def test_progress_cancels_before_the_first_result(segmenter, short_clip, tmp_path, monkeypatch, edits):
    def look_ahead_forever(*arguments):
        while True:
            checkpoint()

    def cancel(done, total):
        raise LookupError(f"{done} of {total}")

    monkeypatch.setattr("gsanet.utils.threads.HEARTBEAT", 0)
    monkeypatch.setattr("gsanet.segment.engine.shot.Shot.step", look_ahead_forever)
    threads = {*threading.enumerate()}
    with pytest.raises(LookupError, match="0 of 4"):
        segment_to_file(short_clip, tmp_path / "a.webm", segmenter=segmenter, progress=cancel, **edits)
    assert {*threading.enumerate()} <= threads and not [*tmp_path.iterdir()]


def test_interrupted_run_leaves_only_its_journal(segmenter, short_clip, tmp_path):
    def progress(done, total):
        if done:
            raise KeyboardInterrupt

    for name in ("a.webm", "a.gif"):
        with pytest.raises(KeyboardInterrupt):
            segment_to_file(short_clip, tmp_path / name, segmenter=segmenter, progress=progress)
    assert sorted(path.name for path in tmp_path.iterdir()) == [".a.gif.resume", ".a.webm.resume"]


@pytest.mark.parametrize(
    ("name", "save", "background", "content"),
    [
        ("a.webm", None, None, "cutout"),
        ("a.mp4", None, None, "composite"),
        ("a.mp4", "overlay", None, "overlay"),
        ("a.mp4", None, "green", "composite"),
        ("a.webm", None, "blur", "composite"),
        ("a.mov", "prores", None, "cutout"),
        ("a.gif", "masks", None, "masks"),
    ],
)
def test_default_content_of_each_format(name, save, background, content):
    assert choose_content(Path(name), save, background) == content


@pytest.mark.parametrize(
    ("name", "save", "background", "message"),
    [
        ("a.mp4", "cutout", None, r"\.mp4 has no transparency"),
        ("a.mp4", "composite", "transparent", r"\.mp4 has no transparency"),
        ("a.webm", "coco", None, "save the rest into a folder"),
        ("a.avi", None, None, "end its name with .webm, .webp"),
    ],
)
def test_content_that_a_format_cannot_hold(name, save, background, message):
    with pytest.raises(GsanetError, match=message):
        choose_content(Path(name), save, background)


def test_existing_folder_with_a_video_suffix_is_a_folder(tmp_path):
    (tmp_path / "old.mp4").mkdir()
    assert not is_output_file(tmp_path / "old.mp4") and not is_output_file("out.v2") and is_output_file("new.MP4")


@pytest.fixture
def odd_clip(tiny_frames, tmp_path):
    """Two frames of 95x63."""
    (tmp_path / "odd").mkdir()
    for index in range(2):
        Image.fromarray(tiny_frames[index, :63, :95]).save(tmp_path / "odd" / f"{index}.png")
    return tmp_path / "odd"


@pytest.mark.parametrize("save", ["matte", "masks"])
@pytest.mark.parametrize("name", ["a.mp4", "a.webm", "a.mov"])
def test_matte_has_the_odd_size_of_its_clip(segmenter, odd_clip, tmp_path, caplog, name, save):
    frame, _ = open_clip(segment_to_file(odd_clip, tmp_path / name, segmenter=segmenter, save=save))
    assert frame.image.shape == (63, 95, 3) and not caplog.records
    assert frame.image.min() < 5 and frame.image.max() > 250


def test_another_size_is_named(segmenter, odd_clip, tmp_path, caplog):
    assert open_clip(segment_to_file(odd_clip, tmp_path / "a.mp4", segmenter=segmenter, background="red")).width == 96
    assert "a.mp4 has 96x64 pixels" in caplog.text and ".webm keeps the size" in caplog.text


@pytest.mark.parametrize("background", ["blurr", "none", "blur:20"])
def test_a_mistyped_background_lists_the_choices(segmenter, short_clip, tmp_path, background):
    with pytest.raises(GsanetError, match=f"is a color .* blur, grayscale or transparent; of '{background}'"):
        segment_to_file(short_clip, tmp_path / "a.mp4", segmenter=segmenter, background=background)
    assert not list(tmp_path.iterdir())
