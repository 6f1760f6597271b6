"""``--every`` decodes only the images that it selects."""

import numpy as np

from gsanet import open_clip
from gsanet.video.images.io import write_rgb
from gsanet.video.readers.image_folder import ImageFolder


def test_other_images_are_not_decoded(tmp_path, monkeypatch):
    for number in range(12):
        write_rgb(tmp_path / f"{number:05d}.png", np.full((32, 32, 3), number, np.uint8))
    clip = open_clip(tmp_path, every=5)
    read = []
    original = ImageFolder._read

    def count(self, page):
        read.append(page.file.stem)
        return original(self, page)

    monkeypatch.setattr(ImageFolder, "_read", count)
    assert [frame.name for frame in clip] == ["00000", "00005", "00010"]
    assert read == ["00000", "00005", "00010"]
