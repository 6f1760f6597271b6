"""The edits fill_holes, harden and match_light."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays
from PIL import Image

from gsanet import GsanetError, Segmenter, open_clip, remove, render, segment_to_file, segment_to_folder
from gsanet.results.render.analysis import Analyzer
from gsanet.results.render.edits import Edits
from gsanet.results.render.effects import hardened
from gsanet.results.render.holes import HoleFinder, close_holes
from gsanet.segment.result import result_from_masks
from gsanet.video import VideoWriter
from gsanet.video.readers.memory import to_frames

pytestmark = pytest.mark.fake_networks

SKIN, WARM, COLD = (170, 125, 105), (250, 215, 170), (40, 55, 90)


def square(hole=0, left=20, slit=False):
    """A subject of 100x100 pixels with a square *hole* of this side. A *slit* opens it to the outside."""
    mask = np.zeros((140, 240), bool)
    mask[20:120, left : left + 100] = True
    mask[60 : 60 + hole, left + 40 : left + 40 + hole] = False
    mask[20:60, left + 40] = not slit
    return mask


def filled_frames(masks, size=0.01, shots=None):
    finder = HoleFinder(size, fps=10)
    for index, mask in enumerate(masks):
        finder.add(mask, index, shots[index] if shots else 0)
    return sorted(finder.holes())


@pytest.fixture
def holed(monkeypatch, tmp_path):
    """A clip of four frames. Its masks have a hole of 0.6 % in the subject."""

    def stream(self, source, **options):
        for frame in open_clip(to_frames(source)):
            yield result_from_masks(frame, square(8).astype(np.float32)).copy_with(backdrop_choice="none")

    monkeypatch.setattr(Segmenter, "stream", stream)
    with VideoWriter(tmp_path / "holed.mp4", Fraction(4), crf=0) as writer:
        for index in range(4):
            writer.write(np.where(square()[..., None], SKIN, 60 + 20 * index).astype(np.uint8))
    return tmp_path / "holed.mp4"


@pytest.fixture
def folder(holed, segmenter, tmp_path):
    return segment_to_folder(holed, tmp_path / "out", segmenter=segmenter, save="masks")


def images(path):
    return np.array([frame.image for frame in open_clip(path)], int)


def test_only_holes_up_to_the_size_are_filled():
    assert [filled_frames([square(side)]) for side in (0, 1, 9, 11)] == [[], [0], [0], []]


def test_a_hole_of_about_the_size_does_not_flicker_while_the_subject_moves():
    masks = [square(9 + 2 * (index % 2), left=20 + 8 * index) for index in range(6)]
    assert filled_frames(masks) == [] and filled_frames(masks, 0.013) == [*range(6)]


def test_each_shot_decides_on_its_own_holes():
    assert filled_frames([square(11), square(9), square(9)], shots=[0, 0, 1]) == [2]


def test_a_gap_that_closes_for_a_moment_stays_open():
    gap, hole = square(8, slit=True), square(8)
    assert filled_frames([gap, hole, hole, gap]) == []
    assert filled_frames([gap, *[hole] * 5, gap]) == [1, 2, 3, 4, 5]
    assert filled_frames([square(), hole, square()]) == [1]


@given(arrays(bool, (12, 14)))
def test_filling_closes_each_hole_and_adds_nothing_outside(cells):
    mask, finder = np.pad(cells, 1).repeat(4, 0).repeat(4, 1), HoleFinder(1, 25)
    finder.add(mask, 0, 0)
    _, labels = cv2.connectedComponents((~mask).view(np.uint8), connectivity=4)
    assert np.array_equal(close_holes(mask.view(np.uint8) * np.uint8(255), finder.holes().get(0, ())) > 0, labels != 1)


def test_a_filled_hole_is_opaque_and_shows_the_frame_in_each_output(holed, folder, segmenter, tmp_path):
    def cutout(**edits):
        return np.asarray(Image.open(render(folder, tmp_path / "a.png", at=0.5, overwrite=True, **edits)), int)

    plain, filled = cutout(fill_holes="0.5%"), cutout(fill_holes="1%")
    assert plain[64, 64, 3] < 128 and np.abs(filled[40:100, 40:100] - (*SKIN, 255)).max() <= 3
    assert np.array_equal(plain[:30], filled[:30]), "the outer edge stays"
    written = segment_to_folder(holed, tmp_path / "b", segmenter=segmenter, save="masks,matte", fill_holes=0.01)
    assert [Image.open(written / kind / "00002.png").getpixel((64, 64)) for kind in ("masks", "matte")] == [0, 65535]
    file = segment_to_file(holed, tmp_path / "object{id}.mov", segmenter=segmenter, fill_holes=0.01)
    assert {frame.alpha[64, 64] for frame in open_clip(file)} == {255}
    assert remove(images(holed).astype(np.uint8), segmenter=segmenter, fill_holes=0.01)[:, 64, 64, 3].min() == 255


@pytest.mark.parametrize("dtype", [np.uint8, np.uint16])
def test_harden_narrows_a_soft_edge_in_its_place_and_leaves_a_sharp_one(dtype):
    opaque = np.iinfo(dtype).max
    row = np.concatenate([np.zeros(5), np.linspace(0, 1, 22), np.ones(5), [0.3], np.zeros(5)])
    matte = np.tile(np.rint(row * opaque).astype(dtype), (5, 1))
    hard = hardened(matte)
    assert ((hard > 0) & (hard < opaque))[2, :30].sum() == 4 and np.array_equal(hard > opaque / 2, matte > opaque / 2)
    assert hard.dtype == dtype and np.array_equal(hard[:, 30:], matte[:, 30:])


def test_harden_changes_cutout_and_matte_alike(folder, tmp_path):
    written = [render(folder, tmp_path / str(hard), save="cutout,matte", harden=hard) for hard in (False, True)]
    soft, hard = (np.asarray(Image.open(own / "cutout/00000.png"), int)[..., 3] for own in written)
    assert np.abs(hard - 127).sum() > np.abs(soft - 127).sum()
    assert np.abs(np.asarray(Image.open(written[1] / "matte/00000.png")) / 257 - hard).max() < 8


def test_the_subject_follows_the_light_and_keeps_one_grade(folder, tmp_path):
    warm, cold = (
        images(render(folder, tmp_path / f"{color[0]}.mov", background=color, match_light=True))
        for color in (WARM, COLD)
    )
    assert np.ptp(warm[:, 100, 100], axis=0).max() <= 1, "although the frames get brighter"
    bright, dark = warm[0, 100, 100], cold[0, 100, 100]
    assert bright.sum() > 1.1 * sum(SKIN) > 1.2 * dark.sum()
    assert bright[0] / bright[2] > SKIN[0] / SKIN[2] > dark[0] / dark[2]
    assert warm[0, 100, 119, 1] > bright[1] + 5, "light on the rim"
    assert np.abs(warm[0, 5, 200] - WARM).max() <= 2
    one = images(render(folder, tmp_path / "a.png", at=0.75, background=WARM, match_light=True))
    assert np.abs(one[0, 100, 100] - bright).max() <= 2


def test_only_the_composite_of_a_folder_is_relit(holed, segmenter, tmp_path):
    arguments = {"save": "cutout,composite", "background": WARM, "match_light": True}
    written = segment_to_folder(holed, tmp_path / "b", segmenter=segmenter, **arguments)
    assert np.abs(images(written / "cutout")[0, 100, 100] - SKIN).max() <= 3
    assert images(written / "composite.mp4")[0, 100, 100].sum() > 1.1 * sum(SKIN)


@given(*[st.tuples(*[st.integers(0, 255)] * 3)] * 3)
def test_each_shot_has_a_grade_that_keeps_the_hue_of_skin(first, second, background):
    clip = open_clip(np.array([np.where(square()[..., None], SKIN, color) for color in (first, second)], np.uint8))
    analyzer = Analyzer(clip, Edits(match_light=True), "#{:02x}{:02x}{:02x}".format(*background))
    for frame in clip:
        analyzer.add(result_from_masks(frame, square().astype(np.float32)).copy_with(shot=frame.index))
    grades = analyzer.analysis().grades
    assert [grade.start for grade in grades] == [0, 1]
    for _, curves in grades:
        red, green, blue = (
            np.interp(value, np.linspace(0, 255, 33), own) for value, own in zip(SKIN, curves.T, strict=True)
        )
        assert red > green > blue and 10 < 60 * (green - blue) / (red - blue) < 30
        assert (np.diff(curves, axis=0) >= 0).all() and not curves[0].any()


def test_the_own_background_has_no_other_light(folder, tmp_path, caplog):
    lit, plain = (render(folder, tmp_path / f"{on}.png", at=0, blur=10, match_light=on) for on in (True, False))
    assert np.array_equal(images(lit), images(plain)) and "match_light has no effect" in caplog.text


@pytest.mark.parametrize(
    ("edits", "message"),
    [
        ({"fill_holes": "2"}, r"fill_holes must be like 1% or 0.01.*did you mean 2%\?"),
        ({"fill_holes": 1}, r"did you mean 1%\?"),
        ({"fill_holes": "-1%"}, "got -1%"),
        ({"match_light": True}, "match_light changes only a composite: give a --background"),
    ],
)
def test_a_likely_mistake_gets_its_remedy(clip, tmp_path, edits, message):
    with pytest.raises(GsanetError, match=message):
        segment_to_file(clip, tmp_path / "a.webm", **edits)
