"""Data folders of earlier releases open with all their frames, masks and flow."""

import shutil
from pathlib import Path

import numpy as np
from make_prepared import CLIPS, FRAMES, square
from typer.testing import CliRunner

from gsanet.cli.app import app
from gsanet.data.flow_info import method_of
from gsanet.data.layout import FLOW, sequences
from gsanet.video.images.io import read_mask, read_rgb

DATASET = Path(__file__).parent / "3eb7ed02" / "data" / "mine"


def test_every_frame_has_its_image_mask_and_flow():
    videos = sequences(DATASET, need_gt=True, need_flow=True)
    assert [(video.name, len(video.frames)) for video in videos] == [(clip, FRAMES) for clip in CLIPS]
    for video in videos:
        assert method_of(video.folder / FLOW) == "dis-fast"
        for number, frame in enumerate(video.frames):
            assert np.array_equal(read_mask(frame.gt), square(video.name, number))
            assert np.array_equal(read_rgb(frame.rgb)[..., 0] > 100, square(video.name, number))
            assert read_rgb(frame.flow).shape == (64, 64, 3)


def test_the_stored_flow_is_kept(tmp_path):
    result = CliRunner().invoke(app, ["flow", str(shutil.copytree(DATASET, tmp_path / "mine")), "--method", "dis-fast"])
    assert result.exit_code == 0 and "0 flow images written, 6 kept" in result.output
