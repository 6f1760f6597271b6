"""Edits of cut-outs, one file per object, and the colors of written files."""

import json
from dataclasses import fields
from pathlib import Path

import av
import numpy as np
import pytest
from PIL import Image
from video_pixels import rgba

import gsanet
from gsanet import GsanetError, open_clip, remove, segment_to_file, segment_to_folder
from gsanet.results.correct.folder import correct_results
from gsanet.results.render.edits import EditChanges, Edits
from gsanet.results.render.effects import edit_matte, with_alpha
from gsanet.results.render.framing import steady_box
from gsanet.results.store.file_names import FileName
from gsanet.video.color.layer import Layer

pytestmark = [pytest.mark.fake_networks, pytest.mark.usefixtures("known_masks")]

RADIUS = np.hypot(*np.mgrid[-80:81, -80:81])
DISK = np.where(RADIUS <= 40, 65535, 0).astype(np.uint16)


@pytest.mark.parametrize("grow", [-20, -3, 1, 7, 25])
def test_a_disk_stays_a_disk_with_another_radius(grow):
    matte = edit_matte(DISK, Edits(grow=grow))
    assert matte[38 + grow > RADIUS].min() == 65535 and not matte[42 + grow < RADIUS].any()
    assert np.sqrt(np.count_nonzero(matte) / np.pi) == pytest.approx(40 + grow, abs=0.7)


def test_feather_fades_on_both_sides_of_the_edge():
    row = edit_matte(DISK, Edits(feather=10))[80, 80:] / 65535
    assert row[[0, 30, 40, 50, 60]] == pytest.approx([1, 0.97, 0.48, 0.02, 0], abs=0.03)


@pytest.mark.parametrize("value", [0, 65535])
def test_the_border_of_the_frame_is_no_edge(value):
    assert (edit_matte(np.full((20, 30), value, np.uint16), Edits(grow=-5, feather=4)) == value).all()


def test_added_opacity_shows_the_image_and_the_rest_keeps_the_estimated_color():
    cutout = np.array([[(200, 0, 0, alpha) for alpha in (255, 128, 128, 0)]], np.uint8)
    edited = with_alpha(
        Layer(cutout[..., :3], cutout[..., 3]),
        np.full((1, 4, 3), 100, np.uint8),
        np.array([[90, 60, 255, 255]], np.uint8),
    )
    assert edited.packed()[0].tolist() == [[200, 0, 0, 90], [200, 0, 0, 60], [100, 100, 100, 255], [100, 100, 100, 255]]


def test_invert_leaves_nothing_of_the_subject(segmenter, clip):
    image = next(iter(open_clip(clip))).image
    plain, inverted = (remove(image, segmenter=segmenter, invert=invert) for invert in (False, True))
    np.testing.assert_allclose(inverted[..., 3], 255 - plain[..., 3], atol=1)
    assert not inverted[30, 24].any() and inverted[5, 80].tolist() == [*image[5, 80], 255]


def test_one_crop_holds_the_subject_of_all_frames(segmenter, clip, tmp_path):
    seen = []
    whole = rgba(segment_to_file(clip, tmp_path / "a.mov", segmenter=segmenter, grow=2))
    file = segment_to_file(
        clip, tmp_path / "b.mov", segmenter=segmenter, grow=2, crop=True, progress=lambda *done: seen.append(done)
    )
    np.testing.assert_array_equal(rgba(file)[..., 3] > 127, whole[:, 12:54, 8:88, 3] > 127)
    assert seen == sorted(seen) and seen[-1] == (4, 4)
    assert remove(Image.new("RGB", (96, 64)), segmenter=segmenter, crop=True).size == (28, 32)
    assert steady_box([], (64, 96), Edits()) == (0, 0, 96, 64)


def test_an_outline_has_its_color_and_width_and_fits_into_the_crop(segmenter, clip):
    image = np.full((64, 96, 3), 40, np.uint8)
    image[next(segmenter.stream(clip)).mask] = 200
    sticker = remove(image, segmenter=segmenter, outline="#0000ff", outline_width=6, crop=True)
    row, plain = sticker[len(sticker) // 2], remove(image, segmenter=segmenter)[30, :, 3]
    assert not sticker[[0, -1], :, 3].any() and (row[:, 3] > 127).sum() == (plain > 127).sum() + 12
    assert row[[6, 20]].tolist() == [[0, 0, 255, 255], [200, 200, 200, 255]]
    assert row[np.flatnonzero(row[:, 3])[0] : 20, 3].min() == 255, "no gap between the line and the subject"


def test_a_matte_includes_the_outline(segmenter, clip, tmp_path):
    folder = segment_to_folder(clip, tmp_path, segmenter=segmenter, save="matte,cutout", outline="red", outline_width=5)
    matte, cutout = (np.asarray(Image.open(folder / name / "00000.png")) for name in ("matte", "cutout"))
    assert matte[30, 9] == 65535 and np.array_equal(matte >> 8, cutout[..., 3])


def test_a_crop_gets_its_aspect_ratio_also_beyond_the_frame(segmenter, clip, tmp_path):
    options = {"segmenter": segmenter, "crop": True, "aspect": "1:1"}
    cutout = rgba(segment_to_file(clip, tmp_path / "a.mov", **options))
    assert cutout.shape == (4, 76, 76, 4) and np.count_nonzero(cutout[3, ..., 3] > 127) == pytest.approx(1272, rel=0.05)
    for background in ("blur", "grayscale"):
        top = rgba(segment_to_file(clip, tmp_path / f"{background}.mov", background=background, **options))[:, :20]
        assert top[..., :3].min() > 30 and top[..., :3].max() < 70, "the scene fills it, without bars or the subject"


def test_an_aspect_ratio_alone_follows_the_subject(segmenter, clip, tmp_path):
    segment_to_file(clip, tmp_path / "{id}.mov", segmenter=segmenter, aspect="13:32")
    alpha = rgba(tmp_path / "1.mov")[..., 3] > 127
    assert alpha.shape == (4, 64, 26) and alpha.sum((1, 2)) == pytest.approx([28 * 24] * 4, rel=0.05)


def test_a_stronger_blur_hides_more(segmenter, tmp_path):
    stripes = np.full((64, 96, 3), 30, np.uint8)  # black would be a bar
    stripes[:, np.arange(96) % 12 < 6] = 230
    Image.fromarray(stripes).save(tmp_path / "stripes.png")

    def contrast(name, **options):
        file = segment_to_file(tmp_path / "stripes.png", tmp_path / name, segmenter=segmenter, invert=True, **options)
        return int(np.ptp(np.asarray(Image.open(file))[30, 18:30, 0]))

    usual = contrast("usual.png", background="blur")
    assert contrast("weak.png", blur=2) > contrast("ten.png", blur=10) > 4 * contrast("strong.png", blur=60)
    assert usual == contrast("forty.png", blur=40)


def test_a_folder_keeps_its_edits_and_its_whole_masks(segmenter, clip, tmp_path):
    def run(save, **edits):
        return segment_to_folder(clip, tmp_path / "out", segmenter=segmenter, save=save, existing="resume", **edits)

    run(["masks"])
    folder = run(["masks", "matte", "composite"], crop=True, invert=True)
    correct_results(folder, background="red")
    summary = json.loads((folder / "summary.json").read_text())
    assert (summary["edits"], summary["crop_box"]) == ({"invert": True, "crop": True}, [10, 14, 76, 38])
    assert [open_clip(folder / name).width for name in ("masks", "matte", "composite.mp4")] == [96, 76, 76]
    assert rgba(folder / "composite.mp4")[0, 16, 14] == pytest.approx((255, 0, 0, 255), abs=20)
    run(["matte"], crop=True, invert=True)
    with pytest.raises(GsanetError, match=r"other settings \(.*invert True there, none now"):
        run(["matte"], crop=True)


def test_each_object_gets_a_file_with_all_frames(segmenter, clip, tmp_path):
    files = []
    first = segment_to_file(clip, tmp_path / "{name}{id}.mov", segmenter=segmenter, on_file=files.append)
    assert files == [first, tmp_path / "clip2.mov"]
    assert [rgba(file)[:, 30, [30, 74], 3].T.tolist() for file in files] == [
        [[255, 255, 255, 255], [0, 0, 0, 0]],
        [[0, 0, 0, 0], [0, 0, 255, 255]],
    ]
    with pytest.raises(GsanetError, match=r"clip1\.mov, .*clip2\.mov exist already"):
        segment_to_file(clip, tmp_path / "clip{id}.mov", segmenter=segmenter)
    segment_to_file(clip, tmp_path / "clip{id}.mov", segmenter=segmenter, overwrite=True, crop=True, background=clip)
    assert [rgba(file).shape[1:3] for file in files] == [(32, 40), (34, 24)]


def test_braces_that_are_no_placeholders(segmenter, tmp_path):
    (tmp_path / "{old}").mkdir()
    name = FileName.parse(tmp_path / "{old}" / "{{a}}{name}.png", "{id}")
    assert not name.has_id and Path(name) == tmp_path / "{old}" / "{a}{id}.png"
    Image.new("RGB", (96, 64)).save(tmp_path / "{x}.png")
    assert remove(tmp_path / "{x}.png", segmenter=segmenter) == tmp_path / "{x}-cutout.png"


@pytest.mark.parametrize(
    ("name", "is_typo"),
    [("Heat {imdb-tt0113277}.mov", False), ("{2024} trip.mov", False), ("{ID}.mov", True), ("{id:02}.mov", True)],
)
def test_other_braces_are_part_of_the_name(segmenter, clip, tmp_path, caplog, name, is_typo):
    assert segment_to_file(clip, tmp_path / name, segmenter=segmenter, end=0.1) == tmp_path / name
    assert (tmp_path / name).is_file() and ("the placeholders are {name} and {id}" in caplog.text) == is_typo


def test_the_file_system_decides_whether_letter_case_matters(tmp_path, monkeypatch):
    for name in ("Person1.mov", "person12.mov", "person02.mov", "person3.mp4"):
        (tmp_path / name).touch()
    names = {path.name for path in tmp_path.iterdir()}

    def existing(pattern):
        return [path.name for path in FileName.parse(tmp_path / pattern, "").existing()]

    monkeypatch.setattr("os.path.lexists", lambda path: path.name in names)
    assert existing("person{id}.mov") == existing("person{id}2.mov") == ["person12.mov"]
    monkeypatch.setattr("os.path.lexists", lambda path: path.name.lower() in map(str.lower, names))
    assert existing("person{id}.mov") == ["person1.mov", "person12.mov"]


def test_a_warning_names_files_of_an_earlier_run(segmenter, clip, tmp_path, caplog):
    for name in ("p1.mov", "p2.mov"):
        (tmp_path / name).write_text("old")
    segment_to_file(clip, tmp_path / "p{id}.mov", segmenter=segmenter, overwrite=True, end=0.1)
    assert f"no object for {tmp_path / 'p2.mov'}: the files of an earlier run stay" in caplog.text
    assert (tmp_path / "p2.mov").read_text() == "old" and len(rgba(tmp_path / "p1.mov")) == 2


@pytest.mark.parametrize(
    ("name", "options", "message"),
    [
        ("{id}.mov", {}, "clip has more than 1 objects"),
        ("clip.mp4/{id}.mov", {}, "cannot make the folder"),
        ("a.mov", {"grow": 1.5}, "grow should be a valid integer"),
        ("a.mov", {"feather": -1}, "feather should be greater than or equal to 0"),
        ("a.mov", {"aspect": "wide"}, "aspect must be like 1:1 or 9:16"),
        ("a.mov", {"aspect": "1:0"}, "aspect must be like"),
        ("a.mov", {"aspect": "nan:1"}, "aspect must be like"),
        ("a.mov", {"outline": "whte"}, "outline must be a color"),
        ("a.mov", {"outline_width": 3}, "outline_width needs the color"),
        ("a.mov", {"blur": 0}, "blur should be greater than or equal to 1"),
        ("a.mov", {"blur": 5, "background": "red"}, "blur is the strength of the background blur"),
        ("a.mp4", {"crop": True, "save": "overlay"}, "crop changes only cut-outs.* shows the overlay"),
    ],
)
def test_refusals_write_nothing(segmenter, clip, tmp_path, monkeypatch, name, options, message):
    monkeypatch.setattr("gsanet.results.render.two_passes.MAX_OBJECTS", 1)
    with pytest.raises(GsanetError, match=message):
        segment_to_file(clip, tmp_path / name, segmenter=segmenter, **options)
    assert [*tmp_path.iterdir()] == [clip]


def test_a_live_source_cannot_be_cropped(segmenter, tiny_frames, tmp_path):
    with pytest.raises(GsanetError, match="can be read only once"):
        segment_to_file(iter(tiny_frames), tmp_path / "a.mov", segmenter=segmenter, crop=True)


def test_prores_keeps_ten_bits(segmenter, tmp_path):
    levels = [600, 601, 602, 603, 604]  # two levels in 8 bits
    with av.open(str(tmp_path / "ten.mkv"), "w") as file:
        stream = file.add_stream("ffv1", rate=10, width=96, height=64, pix_fmt="yuv422p10le")
        for level in levels:
            frame = av.VideoFrame(96, 64, "yuv422p10le")
            for plane, value in zip(frame.planes, (level, 490, 541), strict=True):
                plane.update(np.full(plane.buffer_size // 2, value, "<u2"))
            file.mux(stream.encode(frame))
        file.mux(stream.encode(None))
    options = {"segmenter": segmenter, "start": 0.1, "grow": 10}
    folder = segment_to_folder(tmp_path / "ten.mkv", tmp_path, save=["prores"], **options)
    for path in (folder / "prores.mov", segment_to_file(tmp_path / "ten.mkv", tmp_path / "a.mov", **options)):
        with av.open(str(path)) as video:
            for frame, level in zip(video.decode(video=0), levels[1:], strict=True):
                values = [np.frombuffer(plane, "<u2").reshape(64, -1)[28, 28] / 4 for plane in frame.planes]
                assert values == pytest.approx([level, 490, 541, 1023.75], abs=0.5)  # decoded with 12 bits


def test_the_keyword_arguments_are_the_fields_of_the_edits():
    assert list(EditChanges.__annotations__) == [field.name for field in fields(Edits)]


@pytest.mark.parametrize(
    ("function", "arguments"),
    [
        ("remove", ["a.mp4"]),
        ("segment_to_file", ["a.mp4", "a.webm"]),
        ("segment_to_folder", ["a.mp4", "out"]),
        ("render", ["out"]),
    ],
)
def test_a_misspelled_keyword_names_the_right_one(function, arguments):
    with pytest.raises(GsanetError, match=r"^fether is not .* did you mean feather\?$"):
        getattr(gsanet, function)(*arguments, fether=2)


def test_remove_refuses_the_edits_of_composites():
    with pytest.raises(GsanetError, match="blur changes only a composite"):
        gsanet.remove(np.zeros((8, 8, 3), np.uint8), blur=3)
