"""The fit of the weights that choose subjects, and its labels."""

from pathlib import Path

import numpy as np
import pytest

from fake_networks import FakeTracker
from gsanet import Segmenter
from gsanet.segment.networks.detector import Detection, Kind
from train_networks.choice.fit import Examples, describe_errors, find_examples, fit_weights
from train_networks.choice.real_clips import ClipWithBoxes, read_choices


def test_no_source_video_is_on_both_sides_of_the_split():
    clips = [clip for clip in read_choices() if "fairy" not in clip.repository]
    fitted, held_out = ({Path(own.path).stem[:11] for own in clips if own.is_held_out == side} for side in (0, 1))
    assert not fitted & held_out and 0.25 < len(held_out) / len(fitted | held_out) < 0.4


@pytest.mark.fake_networks
def test_boxes_label_the_detections_and_the_fit_separates_them(tiny_model, tiny_clip, tmp_path, monkeypatch):
    maps = np.zeros((3, 10, 10), np.float32)
    maps[0, 3:7, 3:7] = maps[1, :2, :2] = maps[2, 8:, 8:] = 1
    monkeypatch.setattr(FakeTracker, "detect", lambda *_: [Detection(own, Kind.PERSON, 0.9, 0) for own in maps])
    keep, drop = {"0": [[300, 300, 700, 720]], "8": [[300, 300, 700, 700]]}, {"8": [[0, 0, 200, 200]]}
    clip = ClipWithBoxes("owner/name", str(tiny_clip), 1, False, keep, drop)
    parts = [find_examples(Segmenter(tiny_model), own, tmp_path) for own in (clip._replace(keep={}, drop={}), clip)]
    examples = Examples.join(parts)
    assert examples.is_subject.tolist() == [True, True, False]
    assert describe_errors(examples, {"bias": -1}).startswith("2 of 2 subjects are missed, and 0 of 1")
    assert describe_errors(examples, fit_weights(examples)).startswith("0 of 2 subjects are missed, and 0 of 1")
