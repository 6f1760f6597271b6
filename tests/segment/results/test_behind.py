"""The layer behind the subject, and the subject's size and place."""

import json
import logging
from fractions import Fraction

import av
import numpy as np
import pytest
from PIL import Image
from video_pixels import rgba

from gsanet import GsanetError, open_clip, remove, render, segment_to_file, segment_to_folder
from gsanet.results.correct.folder import correct_results
from gsanet.results.render.behind import open_behind
from gsanet.results.render.edits import Edits
from gsanet.video import VideoWriter
from gsanet.video.writers.formats import VP9_ALPHA

pytestmark = [pytest.mark.fake_networks, pytest.mark.usefixtures("known_masks")]

SUBJECT, BAR, FREE = (30, 24), (30, 54), (6, 54)
"""Row and column of places in the first frame."""


def write_bar(path, color=(0, 0, 255, 255)):
    image = np.full((64, 96, 4), (0, 255, 0, 0), np.uint8)
    image[22:38] = color
    Image.fromarray(image).save(path)
    return path


def composite(folder):
    return rgba(folder / "composite.mp4")[0, ..., :3].astype(int)


@pytest.fixture
def title(tmp_path):
    return write_bar(tmp_path / "title.png")


@pytest.fixture
def photo(clip, tmp_path):
    Image.fromarray(next(iter(open_clip(clip))).image).save(tmp_path / "photo.png")
    return tmp_path / "photo.png"


@pytest.mark.parametrize(
    ("background", "bar", "free"),
    [
        (None, (20, 20, 148, 255), (40, 40, 40, 255)),
        ("red", (127, 0, 128, 255), (255, 0, 0, 255)),
        ("transparent", (0, 0, 255, 128), (0, 0, 0, 0)),
    ],
)
def test_it_lies_between_subject_and_background(segmenter, clip, tmp_path, background, bar, free):
    veil = write_bar(tmp_path / "veil.png", (0, 0, 255, 128))
    frame = rgba(segment_to_file(clip, tmp_path / "a.mov", segmenter=segmenter, behind=veil, background=background))[0]
    np.testing.assert_allclose([frame[SUBJECT], frame[BAR], frame[FREE]], [(220, 90, 60, 255), bar, free], atol=4)


def test_the_rest_of_a_photo_stays_exactly(segmenter, photo, title, tmp_path):
    file = segment_to_file(photo, tmp_path / "a.png", segmenter=segmenter, behind=title)
    changed_rows = (rgba(file) != rgba(photo))[0].any(axis=(1, 2))
    assert np.flatnonzero(changed_rows).tolist() == [*range(22, 38)]


def test_it_fits_into_another_shape_without_a_fringe(title):
    colors, alpha = open_behind(Edits(behind=str(title))).at(0, (101, 40))
    rows = np.flatnonzero(alpha.all(axis=1))
    assert rows.mean() == pytest.approx(49, abs=1) and len(rows) <= 8
    assert np.abs(colors[alpha > 30].astype(int) - (0, 0, 255)).max() < 10


def test_a_video_keeps_its_alpha_and_repeats(tmp_path):
    with VideoWriter(tmp_path / "fade.webm", Fraction(2), format=VP9_ALPHA) as writer:
        for alpha in (60, 200):
            writer.write(np.full((32, 32, 4), alpha, np.uint8))
    layer = open_behind(Edits(behind=str(tmp_path / "fade.webm")))
    alphas = [layer.at(time, (8, 8)).alpha.mean() for time in (3, 3.25, 3.5, 4)]
    assert alphas == pytest.approx([60, 60, 200, 60], abs=4)


def test_a_folder_named_original_is_a_background_but_no_default(segmenter, photo, title, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "original").mkdir()
    Image.new("RGB", (96, 64), (255, 0, 255)).save(tmp_path / "original" / "0.png")
    segment_to_file(photo, "chosen.png", segmenter=segmenter, background="original")
    segment_to_file(photo, "default.png", segmenter=segmenter, behind=title)
    chosen, default, source = (
        Image.open(file).getpixel(FREE[::-1])[:3] for file in ("chosen.png", "default.png", photo)
    )
    assert (chosen, default) == ((255, 0, 255), source)


def test_resume_compares_its_content(segmenter, clip, title, tmp_path):
    options = {"segmenter": segmenter, "existing": "resume", "move": (0.1, 0)}
    segment_to_folder(clip, tmp_path / "out", segmenter=segmenter)
    folder = segment_to_folder(clip, tmp_path / "out", behind=title, **options)
    assert json.loads((folder / "summary.json").read_text())["background"] == "<clip>"
    moved = title.rename(tmp_path / "moved.png")
    segment_to_folder(clip, tmp_path / "out", behind=moved, **options)
    write_bar(moved, (255, 0, 0, 255)).rename(title)
    with pytest.raises(GsanetError, match=r"other settings \(behind_hash .*gsanet render"):
        segment_to_folder(clip, tmp_path / "out", behind=title, **options)


def test_render_and_correct_keep_the_other_layer(segmenter, clip, title, tmp_path):
    folder = segment_to_folder(clip, tmp_path / "out", segmenter=segmenter, background="red")
    render(folder, behind=title, overwrite=True)
    assert composite(folder)[FREE] == pytest.approx((255, 0, 0), abs=10)
    correct_results(folder, background="white")
    assert composite(folder)[BAR] == pytest.approx((0, 0, 255), abs=10)
    write_bar(title, (0, 0, 0, 255))
    with pytest.raises(GsanetError, match="has changed: --behind says where it is now"):
        correct_results(folder, background="red")
    correct_results(folder, behind=title)
    assert composite(folder)[BAR].max() < 10 and composite(folder)[FREE].min() > 245
    render(folder, overwrite=True)
    assert "behind_hash" not in json.loads((folder / "summary.json").read_text())


def test_no_output_replaces_it(segmenter, photo, title, tmp_path):
    folder = segment_to_folder(photo, tmp_path / "out", segmenter=segmenter, behind=title)
    with pytest.raises(GsanetError, match="input"):
        segment_to_file(photo, title, segmenter=segmenter, behind=title, overwrite=True)
    with pytest.raises(GsanetError, match="input"):
        render(folder, title, behind=title, overwrite=True)
    with pytest.raises(GsanetError, match="input"):
        render(folder, behind=folder / "composite.png", overwrite=True)
    with pytest.raises(GsanetError, match="input"):
        segment_to_folder(
            photo, folder.parent, segmenter=segmenter, behind=folder / "composite.png", existing="overwrite"
        )


@pytest.mark.parametrize("write", [segment_to_file, segment_to_folder])
def test_it_needs_a_file_and_a_composite(segmenter, clip, title, tmp_path, write):
    with pytest.raises(GsanetError, match="behind needs an image or a video"):
        write(clip, tmp_path / "a.mov", segmenter=segmenter, behind="My title")
    with pytest.raises(GsanetError, match=r"behind changes only .* composite"):
        write(clip, tmp_path / "a.mov", segmenter=segmenter, behind=title, save="cutout")


def test_a_background_with_alpha_names_the_option_once(segmenter, clip, title, tmp_path, caplog):
    with caplog.at_level(logging.INFO, "gsanet"):
        segment_to_file(clip, tmp_path / "{id}.mp4", segmenter=segmenter, background=title)
    (line,) = (line for line in caplog.messages if "white" in line)
    assert "--behind" in line


def test_a_note_names_dropped_sound(segmenter, clip, tmp_path):
    with av.open(str(tmp_path / "loud.mkv"), "w") as file:
        video, audio = file.add_stream("ffv1", 12, width=32, height=32), file.add_stream("pcm_s16le", 8000)
        samples = av.AudioFrame.from_ndarray(np.full((1, 2000), 999, np.int16))
        samples.sample_rate = 8000
        file.mux(audio.encode(samples))
        for frame in (av.VideoFrame(32, 32), av.VideoFrame(32, 32), None):
            file.mux(video.encode(frame))
    for background, count in ((tmp_path / "loud.mkv", 1), (clip, 0)):
        folder = segment_to_folder(clip, tmp_path / str(count), segmenter=segmenter, background=background)
        assert (folder / "summary.json").read_text().count("is dropped") == count


def test_scale_and_move_keep_the_size_of_the_result(segmenter, photo):
    alpha = remove(Image.open(photo), segmenter=segmenter, scale=0.5, move=[0.25, -0.5]).getchannel("A")
    assert alpha.size == (96, 64)
    assert alpha.point(lambda value: value > 127).getbbox() == pytest.approx((54, 8, 66, 22), abs=1)
