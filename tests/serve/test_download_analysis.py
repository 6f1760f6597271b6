"""The holes that the app finds in a preview."""

import numpy as np

from gsanet import open_clip
from gsanet.preview.download.analysis import analyze
from gsanet.preview.download.options import ExportOptions
from gsanet.preview.frames import PREVIEW, write_frame
from gsanet.segment.result import result_from_masks
from gsanet.video.resize import resize


def test_a_hole_is_tracked_through_maps_of_several_sizes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    clip, subject = open_clip(np.zeros((3, 720, 1280, 3), np.uint8)), np.zeros((720, 1280), np.float32)
    subject[100:, 300:900] = 1
    subject[670:700, 600:630] = 0
    maps = [resize(subject, size) for size in ((576, 1024), (360, 640), (576, 1024))]
    with (tmp_path / PREVIEW).open("wb") as file:
        views = [write_frame(file, result_from_masks(*pair), 3) for pair in zip(clip, maps, strict=True)]
    holes = analyze(views, ExportOptions(format="png", fill_holes=0.01), "white", clip, lambda *_: None).holes
    assert [len(holes[index]) for index in range(3)] == [1, 1, 1]
    assert len({holes[index][0].size for index in range(3)}) == 1
