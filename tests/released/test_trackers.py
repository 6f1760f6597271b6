"""Exported trackers of earlier releases open with all their files, and predict as before."""

import shutil

import numpy as np
import pytest
from make_tracker_maps import CASES, HERE, IMAGE, SQUARE, WITH_PARTS, WITHOUT_MEMORY, predict

from gsanet import Segmenter
from gsanet.segment.networks.tracker import Click


@pytest.mark.parametrize("case", CASES)
def test_a_tracker_predicts_as_in_3eb7ed02(case):
    expected = np.load(HERE / "3eb7ed02" / "tracker_maps.npz")[case].astype(np.float32)
    assert np.ptp(expected) > 0.5
    np.testing.assert_allclose(CASES[case](), expected, atol=0.01)


def test_only_clicks_use_the_file_for_clicks(tmp_path):
    without = shutil.copytree(WITH_PARTS.parent, tmp_path / "tracker", ignore=shutil.ignore_patterns("*.clicks.onnx"))
    clicks = [Click(32, 22)]
    assert np.abs(predict(WITH_PARTS, clicks) - predict(without / "mine.onnx", clicks)).max() > 0.1
    assert np.array_equal(predict(WITH_PARTS), predict(without / "mine.onnx"))


@pytest.mark.process
@pytest.mark.parametrize("file", [WITHOUT_MEMORY, WITH_PARTS], ids=["without a memory", "with parts"])
def test_a_clip_is_segmented_with_the_tracker(file):
    masks = Segmenter.from_pretrained(refine=str(file), quality="fast").segment(np.stack([IMAGE] * 2))
    assert masks[:, SQUARE].mean() > masks[:, ~SQUARE].mean()
