"""The image of frames with their masks that ``prepare`` writes for a user dataset."""

import sys

import cv2
import numpy as np
import pytest
from downloads import encode, grey, photo, values
from PIL import Image
from prepared import prepare

from gsanet.prepare import FrameCounts
from gsanet.video.images.io import read_rgb


def test_the_preview_tints_the_masks_of_a_sample_of_frames(tmp_path):
    files = {f"RGB/{i}.png": encode(Image.new("RGB", (12, 8), (0, 0, 255)), "PNG") for i in range(40)}
    files |= {f"GT/{i}.png": grey(values(255 * (i < 30))) for i in range(35)}
    (part,) = prepare("folder", files, "folder", tmp_path, "mine", keep_empty=True).parts
    red, _, blue = np.moveaxis(read_rgb(tmp_path / "out" / part.preview), 2, 0)

    def boxes(pixels):
        return [box[:4] for box in cv2.connectedComponentsWithStats(pixels.view(np.uint8))[2][1:] if box[4] > 2000]

    tiles, tinted = boxes(blue > 100), boxes((red > 80) & (red < 160) & (blue > 100))
    assert (len(tiles), len(tinted)) == (20, 12), "4 frames with an empty mask and 4 without one have no tint"
    assert np.allclose(tinted[0], tiles[0] * [1, 1, 1 / 3, 1], atol=6)


def test_damaged_files_are_left_out_of_counts_and_preview(tmp_path):
    files = {f"RGB/{i}.jpg": photo(size=(96, 64)) for i in range(3)}
    files |= {f"GT/{i}.png": grey(values(255)) for i in range(3)}
    files |= {"RGB/1.jpg": files["RGB/1.jpg"][:-900], "GT/2.png": b"no image"}
    (part,) = prepare("folder", files, "folder", tmp_path, "mine").parts
    assert part.counts == FrameCounts(with_object=1, empty=0, without_mask=0) and len(part.missing) == 2
    assert (tmp_path / "out" / part.preview).is_file()


@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not allow these names")
@pytest.mark.parametrize("name", ["B\udce4r", "a\nb", "熊" * 80])
def test_any_name_fits_into_a_caption(name, tmp_path):
    files = {f"{name}/RGB/0.jpg": photo(), f"{name}/GT/0.png": grey(values(255))}
    assert (tmp_path / "out" / prepare("folder", files, "folder", tmp_path).parts[0].preview).is_file()
