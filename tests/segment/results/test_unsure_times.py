"""The times that a user should check."""

import numpy as np

from gsanet import open_clip
from gsanet.results.clip_folder import write_results
from gsanet.results.summary import ClipSummary
from gsanet.segment import FrameResult


def results(ious):
    image, probability = np.zeros((8, 8, 3), np.uint8), np.ones((8, 8), np.float32)
    for index, (time, iou) in enumerate(ious.items()):
        yield FrameResult(index, time, f"{index:05d}", image, probability, image, {}, predicted_iou=iou)


def test_a_warning_and_the_summary_name_unsure_times(tiny_clip):
    clip, summary = open_clip(tiny_clip), ClipSummary()
    write_results(results({0: 0.99, 3.2: 0.5, 4.9: 0.3, 5.5: 0.99, 61: 0.6}), clip, summary.add)
    assert clip.warnings == [f"{tiny_clip}: check 0:03 to 0:05, 1:01 to 1:02: the masks there are unsure"]
    assert summary.to_dict()["mean_predicted_iou"] == 0.676
    assert summary.to_dict()["unsure"] == [
        {"start": 3, "end": 5, "lowest_predicted_iou": 0.3},
        {"start": 61, "end": 62, "lowest_predicted_iou": 0.6},
    ]


def test_masks_without_a_predicted_iou_are_not_unsure(tiny_clip):
    clip, summary = open_clip(tiny_clip), ClipSummary()
    write_results(results({0: None, 1: None}), clip, summary.add)
    assert not clip.warnings and "unsure" not in summary.to_dict()


def test_the_same_predicted_iou_is_unsure_for_a_compact_object_but_not_for_a_slender_one():
    image, (body, bird) = np.zeros((200, 200, 3), np.uint8), np.zeros((2, 200, 200), np.float32)
    body[50:150, 50:150] = bird[95:105, 10:190] = bird[10:190, 95:105] = 1
    masks = (body, bird)
    assert [FrameResult(0, 0, "", image, own, image, {}, predicted_iou=0.88).is_unsure for own in masks] == [
        True,
        False,
    ]
