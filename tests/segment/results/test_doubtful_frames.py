"""The frames that a user should check."""

import numpy as np

from gsanet import open_clip
from gsanet.results.clip_folder import write_results
from gsanet.results.store.clip_summary import ClipSummary
from gsanet.segment.result import FrameResult

EMPTY = 0
"""In place of the predicted IoU of a frame without an object."""


def check(file, segmenter, ious, name="{:05d}"):
    """Warnings and summary of results at 25 frames a second. *ious* has the predicted IoU by index."""

    def results():
        image = np.zeros((8, 8, 3), np.uint8)
        for index, iou in ious.items():
            probability = np.full((8, 8), iou != EMPTY, np.float32)
            yield FrameResult(index, index / 25, name.format(index), image, probability, image, {}, predicted_iou=iou)

    clip, summary = open_clip(file), ClipSummary()
    write_results(results(), clip, summary.add, segmenter=segmenter)
    return [line.removeprefix(f"{file}: ") for line in clip.warnings], summary.statistics().model_dump(
        exclude_defaults=True
    )


def test_a_warning_and_the_summary_name_unsure_frames(tiny_clip, segmenter):
    warnings, summary = check(tiny_clip, segmenter, {0: 0.99, 80: 0.5, 81: 0.3, 82: 0.99, 1525: 0.6})
    assert warnings == ["check frames 80 to 81 (0:03.20), 1525 (1:01.00): the masks there are unsure"]
    assert summary["mean_predicted_iou"] == 0.676
    assert summary["unsure"] == [
        {"first_frame": "00080", "last_frame": "00081", "start": 3.2, "end": 3.241, "lowest_predicted_iou": 0.3},
        {"first_frame": "01525", "last_frame": "01525", "start": 61, "end": 61.001, "lowest_predicted_iou": 0.6},
    ]


def test_empty_frames_are_named_once(tiny_clip, segmenter):
    warnings, summary = check(tiny_clip, segmenter, {0: EMPTY, 1: EMPTY, 2: 0.5, 3: EMPTY, 4: 0.99})
    assert warnings == [
        "check frame 2 (0:00.08): the masks there are unsure",
        "check frames 0 to 1 (0:00.00), 3 (0:00.12): there is no object",
    ]
    assert [(run["first_frame"], run["last_frame"]) for run in summary["empty"]] == [("00000", "00001"), ("00003",) * 2]


def test_photographs_have_their_names_and_a_long_list_is_shortened(tiny_clip, segmenter):
    (warning,), summary = check(tiny_clip, segmenter, dict.fromkeys(range(0, 20, 2), 0.5), "IMG_{}")
    assert warning.startswith("check frames IMG_0, IMG_2, ") and "IMG_14 and 2 more: " in warning
    assert len(summary["unsure"]) == 10


def test_stored_masks_give_no_second_warning(tiny_clip):
    assert not check(tiny_clip, None, {0: EMPTY, 1: None})[0]


def test_masks_without_a_predicted_iou_are_not_unsure(tiny_clip, segmenter):
    warnings, summary = check(tiny_clip, segmenter, {0: None, 1: None})
    assert not warnings and "unsure" not in summary


def test_the_same_predicted_iou_is_unsure_for_a_compact_object_but_not_for_a_slender_one():
    image, (body, bird) = np.zeros((200, 200, 3), np.uint8), np.zeros((2, 200, 200), np.float32)
    body[50:150, 50:150] = bird[95:105, 10:190] = bird[10:190, 95:105] = 1
    masks = (body, bird)
    assert [FrameResult(0, 0, "", image, own, image, {}, predicted_iou=0.88).is_unsure for own in masks] == [
        True,
        False,
    ]
