"""``gsanet segment`` on folders of images: ``--fps``, ``--levels`` and broken images."""

import json

import av
import cv2
import numpy as np
import pytest
from PIL import Image

from gsanet.video.images.io import write_rgb


@pytest.mark.fake_networks
def test_fps_and_levels(gsanet, tiny_frames, tiny_weights, tmp_path):
    folder = tmp_path / "thermal"
    folder.mkdir()
    for i, image in enumerate(tiny_frames[:5]):
        assert cv2.imwrite(str(folder / f"{i}.tiff"), 28000 + 10 * image[..., 0].astype(np.uint16))
    options = ("--fps", "10", "--levels", "28000,30550", "--save", "overlay")
    code, _, err = gsanet("segment", folder, "-o", tmp_path / "out", "--model", tiny_weights, *options)
    assert code == 0, err
    with av.open(str(tmp_path / "out" / "thermal" / "overlay.mp4")) as container:
        assert container.streams.video[0].average_rate == 10
    summary = json.loads((tmp_path / "out" / "thermal" / "summary.json").read_text())
    assert not any("is black" in line for line in summary.get("notes", []))

    for invalid in (("--levels", "5"), ("--levels", "9,5"), ("--fps", "0")):
        code, _, err = gsanet("segment", folder, "-o", tmp_path / "wrong", "--model", tiny_weights, *invalid)
        assert code == 1 and err.startswith("gsanet: ") and err.count("\n") == 1


@pytest.mark.fake_networks
def test_only_the_mask_of_a_broken_image_is_missing(gsanet, tiny_frames, tiny_weights, tmp_path):
    """Only decoding finds the damage, because the header is intact."""
    folder = tmp_path / "frames"
    folder.mkdir()
    for i, image in enumerate(tiny_frames[:6]):
        write_rgb(folder / f"{i}.png", image)
    content = bytearray((folder / "3.png").read_bytes())
    content[len(content) // 2 : len(content) // 2 + 40] = bytes(40)
    (folder / "3.png").write_bytes(content)
    code, _, err = gsanet("segment", folder, "-o", tmp_path / "out", "--model", tiny_weights, "--save", "masks")
    assert code == 0, err
    masks = sorted(file.stem for file in (tmp_path / "out" / "frames" / "masks").iterdir())
    assert masks == ["0", "1", "2", "4", "5"]
    summary = json.loads((tmp_path / "out" / "frames" / "summary.json").read_text())
    assert any("3.png" in line for line in summary["warnings"])


@pytest.mark.fake_networks
def test_results_of_a_photograph_have_its_date(gsanet, tiny_frames, tiny_weights, tmp_path):
    exif, place = Image.Exif(), {1: "N", 2: (52.0, 31.0, 12.0)}
    exif.get_ifd(0x8769)[0x9003] = "2024:05:31 12:30:45"
    exif.get_ifd(0x8825).update(place)
    Image.fromarray(tiny_frames[0]).save(tmp_path / "photo.jpg", exif=exif)
    for options, expected in ((), {}), (("--keep-location",), place):
        arguments = ("segment", tmp_path / "photo.jpg", "--model", tiny_weights, "--overwrite", *options)
        assert gsanet(*arguments, "-o", tmp_path / "out", "--save", "overlay,cutout")[0] == 0
        assert gsanet(*arguments, "-o", tmp_path / "out.jpg")[0] == 0
        for name in ("out/photo/overlay.png", "out/photo/cutout/photo.png", "out.jpg"):
            with Image.open(tmp_path / name) as image:
                written = image.getexif()
            assert written.get_ifd(0x8769) == {0x9003: "2024:05:31 12:30:45"}
            assert written.get_ifd(0x8825) == expected
