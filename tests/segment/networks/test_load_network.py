"""Opening the tracker, and photos."""

import shutil
from types import SimpleNamespace

import numpy as np
import pytest

from gsanet.migrations.tracker import migrate_decoder
from gsanet.model.refiner_task import DETECTED_INPUT, TASK_INPUT, Task
from gsanet.segment.networks.dino_tracker import DinoTracker
from gsanet.segment.networks.tracker import FULL_FRAME, Click, EncodedCrop, FrameFeatures
from real_networks import LITE, open_refinement, open_tracker, tracker_files

MASK = np.full((28, 28), 0.25, np.float32)
CROP = EncodedCrop(FULL_FRAME, (28, 28), np.zeros((28, 28, 3), np.uint8), np.zeros((2, 2, 8), np.float32))


@pytest.fixture
def image_and_mask():
    image = np.full((84, 112, 3), 40, np.uint8)
    image[30:60, 40:80] = 200
    return image, np.full((84, 112), 0.5, np.float32)


def recording_session(given):
    return SimpleNamespace(run=lambda _, inputs: given.update(inputs) or [MASK[None]], optional_inputs=[])


def test_the_file_for_subjects_of_an_earlier_release_segments_subjects(tmp_path):
    for_objects, for_subjects, detected = {}, {}, np.eye(28, dtype=np.float32)
    (file := tmp_path / "own.subjects.onnx").touch()
    parts = {file: recording_session(for_subjects)}
    decoder = migrate_decoder(recording_session(for_objects), tmp_path / "own.onnx", parts.get)
    network = DinoTracker(decoder, None, LITE.tracker)
    network.segment(CROP, MASK)
    assert for_objects and not for_subjects
    network.segment(CROP._replace(detected=detected), MASK)
    np.testing.assert_array_equal(for_subjects["evidence"][0], [MASK, detected, *[0 * MASK] * 3])


@pytest.mark.process
def test_weights_for_clicks_replace_the_others_only_where_there_are_clicks(shared, image_and_mask, tmp_path):
    released = shared / "released/2815c0c9/refiner.onnx"
    alone = shutil.copy(released, tmp_path / "alone.onnx")
    shutil.copy(tracker_files(released).encoder, tmp_path / "alone.encoder.onnx")
    image, mask = image_and_mask
    with_clicks, without = (FrameFeatures(open_refinement(str(file)), image) for file in (released, alone))
    assert np.array_equal(with_clicks.refine(mask), without.refine(mask))
    clicked = [frame.refine(mask, [Click(60, 45)], box=FULL_FRAME) for frame in (with_clicks, without)]
    assert not np.array_equal(*clicked)


@pytest.mark.process
def test_the_packaged_decoder_finds_what_is_clicked(image_and_mask):
    image, mask = image_and_mask
    clicked = FrameFeatures(open_tracker(), image).refine(mask, [Click(60, 45)], box=FULL_FRAME)
    assert clicked[40, 50] > 0.5 > clicked[10, 10]


@pytest.mark.parametrize(
    ("clicks", "detected", "task"),
    [([], None, Task.OBJECT), ([], np.eye(28, dtype=np.float32), Task.SUBJECT), ([Click(9, 9)], None, Task.CLICKS)],
)
def test_a_single_decoder_is_told_its_task_and_the_map_of_the_head(clicks, detected, task):
    given = {}
    DinoTracker(recording_session(given), None, LITE.tracker).segment(CROP._replace(detected=detected), MASK, clicks)
    assert given[TASK_INPUT].tolist() == [task]
    np.testing.assert_array_equal(given.get(DETECTED_INPUT, [None])[0], detected)
