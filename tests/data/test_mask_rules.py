"""Training, prepare and evaluation read every format of mask files in the same way."""

import logging
from pathlib import Path

import numpy as np
import pytest
from mask_forms import BINARY, BOTH, FIRST, FORMS, NOISE, SIZE, VOC, VOID, Form, as_rgb, grey, indexed, values
from PIL import Image

from gsanet.data import mask_rules
from gsanet.data.datasets import SaliencyDataset
from gsanet.data.layout import image_pairs
from gsanet.data.mask_file import read_raw
from gsanet.data.mask_rules import LABELS, SOFT, find_mask_problem, read_mask_annotation, to_binary, to_object_ids
from gsanet.data.sample import decode_frame
from gsanet.evaluation.protocols import ScoreSettings, protocol
from gsanet.evaluation.score_sequence import foreground
from gsanet.prepare import prepare_dataset
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import PALETTE

WITH_VOID, WITHOUT_VOID = (ScoreSettings(protocol(name)) for name in ("davis17-merged", "fbms"))


@pytest.fixture(scope="module")
def files(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """One clip with a frame for each format."""
    folder = tmp_path_factory.mktemp("forms") / "clip"
    (folder / "RGB").mkdir(parents=True)
    for name, form in FORMS.items():
        Image.fromarray(NOISE).save(folder / "RGB" / f"{name.replace('/', '-')}.png")
        form.save(folder / "GT", name.replace("/", "-"))
    return folder


@pytest.fixture(scope="module")
def prepared(files: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    root = tmp_path_factory.mktemp("prepared")
    report = prepare_dataset("folder", [files.parent], root, jobs=1)
    assert not report.parts[0].missing
    return root / report.parts[0].folder / "clip" / "GT"


def find_file(folder: Path, name: str) -> Path:
    return next(path for path in folder.iterdir() if path.stem == name.replace("/", "-"))


@pytest.mark.parametrize("name", FORMS)
def test_training_reads_every_format(name, files):
    _, mask = decode_frame((find_file(files / "RGB", name), find_file(files / "GT", name)), 1000)
    assert np.array_equal(mask, BOTH * np.uint8(255))


@pytest.mark.parametrize("name", FORMS)
def test_prepare_converts_every_format(name, prepared):
    with Image.open(find_file(prepared, name)) as image:
        assert image.mode == "1"
        assert np.array_equal(np.asarray(image), BOTH)


@pytest.mark.parametrize("name", FORMS)
def test_evaluation_reads_or_refuses_every_format(name, files):
    path, form = find_file(files / "GT", name), FORMS[name]
    if form.refused:
        with pytest.raises(GsanetError, match=form.refused):
            foreground(read_raw(path), path, WITH_VOID, truth=True)
        return
    annotation = foreground(read_raw(path), path, WITH_VOID, truth=True)
    assert np.array_equal(annotation.mask, BOTH)
    assert (annotation.void is not None) == form.void
    assert annotation.void is None or np.array_equal(annotation.void, VOID)


@pytest.mark.parametrize("name", [name for name, form in FORMS.items() if form.void])
def test_void_is_object_in_data_sets_without_void(name, files):
    path = find_file(files / "GT", name)
    annotation = to_binary(read_raw(path), path)
    assert annotation.void is None and np.array_equal(annotation.mask, BOTH | VOID)
    assert np.array_equal(foreground(read_raw(path), path, WITHOUT_VOID, truth=True).mask, BOTH | VOID)
    prediction = foreground(read_raw(path), path, WITH_VOID)
    assert prediction.void is None and np.array_equal(prediction.mask, BOTH | VOID), "predictions have no void"


def test_mask_with_only_void(tmp_path):
    """A mask with only the value 255 shows an object, unless the palette has the color of void."""
    for number, (image, void) in enumerate(
        [
            (grey(values(255, 255)), False),
            (indexed(values(255, 255), [*VOC[:3], *[9, 90, 9] * 255]), False),
            (indexed(values(255, 255), VOC), True),
        ]
    ):
        mask = read_mask_annotation(Form(image).save(tmp_path, f"{number}"))
        assert mask.any() != void, number


@pytest.mark.parametrize("mode", ["1", "L", "P", "RGB", "RGBA", "I;16", "LA", "F"])
def test_empty_masks_stay_empty(mode: str, tmp_path: Path) -> None:
    image = Image.new(mode, SIZE[::-1])
    if mode == "P":
        image.putpalette(VOC)
    assert not read_mask_annotation(Form(image, ".tif" if mode == "F" else ".png").save(tmp_path, "a")).any()


def test_low_values_are_noise_in_jpeg_and_labels_in_png(tmp_path):
    faint = NOISE[..., 0] % 12
    assert not read_mask_annotation(Form(grey(faint), ".jpg").save(tmp_path, "a")).any()
    assert read_mask_annotation(Form(grey(faint)).save(tmp_path, "b")).any(), "values this small are labels"


def test_antialiased_borders_are_thresholded_at_half(tmp_path):
    few_levels = np.array([[0, 60, 127, 128, 200, 255]], np.uint8)
    many_levels = np.tile(np.linspace(0, 255, 60).astype(np.uint8), (4, 1))
    for array in (few_levels, many_levels):
        for image in (grey(array), as_rgb(array), grey(array.astype(np.uint16) * np.uint16(257))):
            assert np.array_equal(read_mask_annotation(Form(image).save(tmp_path, "a")), array > 127)


@pytest.mark.parametrize("mode", ["P", "RGB", "L"])
def test_the_palette_of_davis_keeps_its_ids_in_other_modes(tmp_path, mode):
    ids = np.tile(np.repeat(np.arange(9, dtype=np.uint8), 20), (20, 1))
    image = Image.fromarray(ids)
    image.putpalette(PALETTE.astype(np.uint8).tobytes())
    image.convert(mode).save(tmp_path / "a.png")
    assert (to_object_ids(read_raw(tmp_path / "a.png"), "a") == ids).all()


def test_ambiguous_or_unreadable_mask_is_one_error(tmp_path):
    on_white = np.where(FIRST[..., None], np.array([200, 0, 0], np.uint8), np.uint8(255))
    cases = {
        "white background": Image.fromarray(on_white),
        "palette entry 0": indexed(1 - BINARY, [250, 200, 0, 20, 0, 0]),
    }
    for message, image in cases.items():
        path = Form(image).save(tmp_path, "odd")
        with pytest.raises(GsanetError, match=rf"odd\.png.*{message}") as caught:
            read_mask_annotation(path)
        assert "\n" not in str(caught.value)
    (tmp_path / "broken.png").write_bytes(b"\x89PNG\r\n\x1a\n junk")
    with pytest.raises(GsanetError, match=r"broken\.png cannot be read"):
        read_mask_annotation(tmp_path / "broken.png")
    with pytest.raises(GsanetError, match="no such file"):
        read_mask_annotation(tmp_path / "gone.png")


def test_each_assumption_is_logged_once(tmp_path, caplog, monkeypatch):
    monkeypatch.setattr(mask_rules, "_logged", {})
    with caplog.at_level(logging.INFO, "gsanet"):
        for name in ("a", "b"):
            read_mask_annotation(FORMS["grey labels 38/75"].save(tmp_path, name))
            read_mask_annotation(FORMS["antialiased"].save(tmp_path, f"{name}-soft"))
            read_mask_annotation(FORMS["grey 0/255"].save(tmp_path, f"{name}-plain"))
    messages = {record.message: record.levelno for record in caplog.records}
    assert messages == {
        f"{LABELS} (first seen in {tmp_path / 'a.png'})": logging.WARNING,
        f"{SOFT} (first seen in {tmp_path / 'a-soft.png'})": logging.INFO,
    }


def test_ground_truth_without_objects_logs_warning(tmp_path, caplog):
    for number in range(3):
        Form(grey(BINARY * 0)).save(tmp_path / "GT", f"{number}")
        Form(Image.fromarray(NOISE)).save(tmp_path / "RGB", f"{number}")
    SaliencyDataset(image_pairs(tmp_path), None)
    assert "no object in any of 3 masks" in caplog.text and str(tmp_path / "GT" / "0.png") in caplog.text
    caplog.clear()
    Form(grey(BINARY)).save(tmp_path / "GT", "2")
    SaliencyDataset(image_pairs(tmp_path), None)
    assert not caplog.text and find_mask_problem([]) == ""


@pytest.mark.parametrize("kind", ["inverted", "colored background"])
def test_masks_with_wrong_background_are_reported(kind, tmp_path):
    mask = np.zeros((40, 60), np.uint8)
    mask[10:20, 20:40] = 255
    if kind == "inverted":
        wrong_mask = 255 - mask
    else:
        wrong_mask = np.where(mask[..., None] > 0, np.uint8([200, 0, 0]), np.uint8([60, 60, 160])).astype(np.uint8)
    for folder, image in (("good", mask), ("bad", wrong_mask)):
        for i in range(4):
            (tmp_path / folder).mkdir(exist_ok=True)
            Image.fromarray(image).save(tmp_path / folder / f"{i}.png")
    assert find_mask_problem(sorted((tmp_path / "good").iterdir())) == ""
    problem = find_mask_problem(sorted((tmp_path / "bad").iterdir()))
    area = 92 if kind == "inverted" else 100
    assert f"objects cover {area} % of 4 masks, such as {tmp_path / 'bad' / '0.png'}" in problem
    # A single close-up gives no warning.
    mixed = [tmp_path / "bad" / "0.png", *sorted((tmp_path / "good").iterdir())]
    assert find_mask_problem(mixed) == ""


def discs(first, second):
    """(60,120) with two discs of these values on black."""
    rows, columns = np.mgrid[:60, :120]
    return sum(value * (np.hypot(rows - 30, columns - x) < 20) for value, x in ((first, 30), (second, 85))).astype("u1")


@pytest.mark.parametrize("labels", [(15, 15), (38, 38), (128, 128), (38, 113)])
@pytest.mark.parametrize(("mode", "name"), [("L", "a.jpg"), ("RGB", "a.jpg"), ("L", "a.webp")])
def test_dark_labels_survive_compression(labels, mode, name, tmp_path):
    Image.fromarray(discs(*labels)).convert(mode).save(tmp_path / name)
    mask, expected = read_mask_annotation(tmp_path / name), discs(1, 1) > 0
    assert (mask & expected).sum() / (mask | expected).sum() > 0.95


def test_dark_labels_survive_resizing(tmp_path):
    Image.fromarray(discs(38, 113)).resize((240, 120), Image.Resampling.BICUBIC).save(tmp_path / "a.png")
    assert read_mask_annotation(tmp_path / "a.png").mean() == pytest.approx(discs(1, 1).mean(), rel=0.06)


def test_faint_maps_and_noise_have_no_object(tmp_path):
    rows, columns = np.mgrid[:200, :300]
    blob = np.exp(-((rows - 100) ** 2 + (columns - 150) ** 2) / 1800)
    for pixels in (40 * blob, 120 * blob, np.random.default_rng(0).integers(0, 60, blob.shape)):
        assert not read_mask_annotation(Form(grey(pixels.astype(np.uint8)), ".jpg").save(tmp_path, "a")).any()
