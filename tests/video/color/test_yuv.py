"""Decoded frames have the colors of their YUV values."""

import av
import numpy as np
import pytest

from gsanet.video.color.frame_to_rgb import DisplayInfo, RgbConverter


@pytest.mark.parametrize("pixels", ["yuv420p", "yuv422p", "yuv444p", "yuv420p10le", "yuv422p10le"])
@pytest.mark.parametrize("size", [(64, 150), (63, 47)])
def test_frames_are_neither_darker_nor_brighter(pixels, size):
    convert, errors = RgbConverter(DisplayInfo(1, 1, 1)), []
    for values in np.random.default_rng(0).integers((70, 110, 110), (190, 146, 146), (100, 3)):
        frame = av.VideoFrame(*size, pixels)
        stored = (4 * values).astype("<u2") if "10" in pixels else values.astype(np.uint8)
        for plane, value in zip(frame.planes, stored, strict=True):
            plane.update(np.full(plane.buffer_size // stored.itemsize, value))
        y, u, v = (values - (16, 128, 128)) * 255 / (219, 224, 224)
        errors.append(convert(frame).mean((0, 1)) - (y + 1.5748 * v, y - 0.1873 * u - 0.4681 * v, y + 1.8556 * u))
    assert np.abs(np.mean(errors, 0)).max() < 0.2 and np.abs(errors).max() < 0.75
