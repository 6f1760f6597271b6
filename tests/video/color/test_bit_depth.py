"""Black and white levels of images with more than eight bits."""

import av
import cv2
import numpy as np
import pytest

from gsanet.utils.errors import GsanetError
from gsanet.video.open_clip import open_clip

GRADIENT = np.linspace(0, 1, 96 * 64).reshape(64, 96)


def write_folder(folder, frames):
    folder.mkdir()
    for i, values in enumerate(frames):
        assert cv2.imwrite(str(folder / f"{i:04d}.tiff"), values)
    return folder


@pytest.mark.parametrize(
    ("low", "high", "dtype"),
    [(28300, 30700, np.uint16), (100, 900, np.uint16), (293.5, 309.0, np.float32), (0.4, 0.45, np.float32)],
)
def test_a_narrow_band_of_values_uses_all_gray_levels(tmp_path, low, high, dtype):
    values = (low + GRADIENT * (high - low)).astype(dtype)
    hot = values.copy()
    hot[10, 10] = 65535
    clip = open_clip(write_folder(tmp_path / "thermal", [values, hot, values]))
    for frame in clip:
        assert frame.image[0, 0, 0] <= 2 and frame.image[-1, -1, 0] >= 253
        assert len(np.unique(frame.image)) > 200
    assert "is black" in clip.notes[0]


def test_all_frames_have_the_same_levels(tmp_path):
    """A frame with fewer warm pixels does not become brighter."""
    warm = (29000 + GRADIENT * 2000).astype(np.uint16)
    cold = np.minimum(warm, 29500).astype(np.uint16)
    first, second, blank = open_clip(write_folder(tmp_path / "thermal", [warm, cold, np.zeros_like(warm)]))
    np.testing.assert_array_equal(first.image[:10], second.image[:10])
    assert second.image.max() == pytest.approx(255 * 500 / 2000, abs=2) and not blank.image.any()


def test_ordinary_16_bit_images_keep_their_brightness(tmp_path):
    dark = (GRADIENT * 0.4 * 65535).astype(np.uint16)
    (frame,) = open_clip(write_folder(tmp_path / "photo", [dark]))
    np.testing.assert_array_equal(frame.image[..., 0], np.rint(dark / 257).astype(np.uint8))


def test_levels_can_be_set(tmp_path):
    folder = write_folder(tmp_path / "thermal", [(28000 + GRADIENT * 4000).astype(np.uint16)])
    (frame,) = open_clip(folder, levels=(28000, 36000))
    assert frame.image.min() == 0 and frame.image.max() == pytest.approx(128, abs=1)
    with pytest.raises(GsanetError, match="darkest value first"):
        open_clip(folder, levels=(2, 1))


def test_a_16_bit_video_with_a_narrow_band(tmp_path):
    path = tmp_path / "thermal.mkv"
    with av.open(str(path), "w") as container:
        stream = container.add_stream("ffv1", rate=25)
        stream.codec_context.width, stream.codec_context.height, stream.codec_context.pix_fmt = 96, 64, "gray16le"
        for _ in range(3):
            values = (29000 + GRADIENT * 2000).astype(np.uint16)
            container.mux(stream.encode(av.VideoFrame.from_ndarray(values, format="gray16le")))
        container.mux(stream.encode(None))
    for frame in open_clip(path):
        assert frame.image.min() <= 2 and frame.image.max() >= 253
    assert next(iter(open_clip(path, levels=(0, 65535)))).image.mean() == pytest.approx(30000 / 257, abs=1)
