"""The evaluation reads every format of mask file, or says how to fix it."""

from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from gsanet.data.mask_file import read_raw
from gsanet.evaluation.protocols import Protocol, ScoreSettings
from gsanet.evaluation.score_sequence import foreground
from gsanet.utils.errors import GsanetError

BOX = np.zeros((20, 30), bool)
BOX[5:12, 8:20] = True


def save(path: Path, values: np.ndarray, palette: list[int] | None = None) -> Path:
    image = Image.fromarray(values)
    if palette is not None:
        image.putpalette(palette)
    image.save(path)
    return path


def read(path, *, threshold=None, merge=True, void=False, truth=False):
    settings = ScoreSettings(Protocol("name", "title", merge=merge, void=void), threshold)
    return foreground(read_raw(path), path, settings, truth=truth)


def ramp():
    return np.tile(np.linspace(0, 255, 30).astype(np.uint8), (20, 1))


# PIL uses fewer bits per pixel for short palettes, and 255 would become 3. So this palette has all 256 entries.
DAVIS_PALETTE = [0, 0, 0, 128, 0, 0, 0, 128, 0, 128, 128, 0] + [224, 224, 192] * 252


@pytest.mark.parametrize("value", [1, 128, 255])
def test_mask_may_have_any_foreground_value(tmp_path, value):
    path = save(tmp_path / "m.png", BOX.astype(np.uint8) * value)
    assert np.array_equal(read(path, merge=False).mask, BOX)


def test_formats_of_binary_masks(tmp_path):
    Image.fromarray(BOX).save(tmp_path / "bit.png")
    save(tmp_path / "palette.png", BOX.astype(np.uint8), DAVIS_PALETTE)
    save(tmp_path / "sixteen.png", BOX.astype(np.uint16) * 65535)
    save(tmp_path / "rgb.png", np.repeat(BOX.astype(np.uint8)[..., None] * 255, 3, axis=2))
    # Some PNG optimizers make index 0 white. The colors of a gray palette count, not its indices.
    save(tmp_path / "swapped.png", (~BOX).astype(np.uint8), [255, 255, 255, 0, 0, 0])
    for path in sorted(tmp_path.iterdir()):
        if path.name == "swapped.png":
            raw = read_raw(path)
            assert raw.kind == "gray"
        assert np.array_equal(read(path, merge=False).mask, BOX), path.name


def test_objects_are_merged_only_with_merge(tmp_path):
    values = BOX.astype(np.uint8)
    values[15:18, 2:6] = 2
    path = save(tmp_path / "objects.png", values, DAVIS_PALETTE)
    assert np.array_equal(read(path).mask, values > 0)
    with pytest.raises(GsanetError, match=r"2 objects .*davis17-merged"):
        read(path, merge=False, truth=True)
    with pytest.raises(GsanetError, match=r"2 objects .*--merge"):
        read(path, merge=False)
    colors = np.zeros((20, 30, 3), np.uint8)
    colors[BOX] = (200, 0, 0)
    colors[15:18, 2:6] = (0, 90, 40)
    assert np.array_equal(read(save(tmp_path / "colours.png", colors)).mask, values > 0)


def test_only_palette_masks_have_void(tmp_path):
    values = BOX.astype(np.uint8)
    values[0:3] = 255
    annotation = read(save(tmp_path / "void.png", values, DAVIS_PALETTE), void=True, truth=True)
    assert annotation.void is not None
    assert np.array_equal(annotation.mask, BOX)
    assert np.array_equal(annotation.void, values == 255)
    gray = read(save(tmp_path / "grey.png", BOX.astype(np.uint8) * 255), void=True, truth=True)
    assert gray.void is None
    assert np.array_equal(gray.mask, BOX)


def test_soft_map_needs_a_threshold(tmp_path):
    path = save(tmp_path / "soft.png", ramp())
    with pytest.raises(GsanetError, match="--threshold"):
        read(path)
    assert np.array_equal(read(path, threshold=0.5).mask, ramp() > 127.5)
    assert np.array_equal(read(path, threshold=0.9).mask, ramp() > 229.5)
    sixteen = save(tmp_path / "soft16.png", ramp().astype(np.uint16) * 257)
    assert np.array_equal(read(sixteen, threshold=0.5).mask, ramp() > 127.5)


def test_soft_ground_truth_is_thresholded_at_half(tmp_path):
    annotation = read(save(tmp_path / "soft.png", ramp()), truth=True)
    assert np.array_equal(annotation.mask, ramp() > 127)
    assert "brighter than half" in annotation.assumed


def test_other_images_are_errors(tmp_path):
    photograph = np.random.default_rng(0).integers(0, 255, (20, 30, 3), dtype=np.uint8)
    with pytest.raises(GsanetError, match="color image"):
        read(save(tmp_path / "photo.png", photograph))
    cut_out = np.dstack([photograph, BOX.astype(np.uint8) * 255])
    with pytest.raises(GsanetError, match="cut-out"):
        read(save(tmp_path / "cutout.png", cut_out))
    with pytest.raises(GsanetError, match="no background"):
        read(save(tmp_path / "values.png", np.where(BOX, 255, 127).astype(np.uint8)))
    with pytest.raises(GsanetError, match="palette entry 0"):
        read(save(tmp_path / "reordered.png", (~BOX).astype(np.uint8), [250, 200, 0, 20, 0, 0]))
    (tmp_path / "broken.png").write_bytes(b"\x89PNG\r\n\x1a\n junk")
    with pytest.raises(GsanetError, match="cannot be read"):
        read(tmp_path / "broken.png")
