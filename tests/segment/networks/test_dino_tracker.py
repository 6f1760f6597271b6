"""The network that corrects masks, on crops around the object. Its session is a fake one."""

import numpy as np

from gsanet.migrations.tracker import MaskCorrector
from gsanet.segment.motion.inputs import CropBox
from gsanet.segment.networks.dino_tracker import DinoTracker, crop_around_map
from gsanet.segment.networks.tracker import Click, EncodedCrop
from real_networks import LITE


class Session:
    """Predicts a map of ones, and records its inputs."""

    device = "cpu"

    def run(self, names, inputs):
        self.inputs = inputs
        return [np.ones(inputs["mask"].shape, np.float32)]


def test_only_the_crop_around_the_object_is_corrected():
    session = Session()
    probability = np.zeros((480, 854), np.float32)
    probability[200:280, 400:500] = 0.9
    corrected = MaskCorrector(session, crop_around_map)(np.zeros((480, 854, 3), np.uint8), probability)
    height, width = session.inputs["mask"].shape[1:]
    assert session.inputs["rgb"].shape == (1, height, width, 3)
    assert height % 28 == width % 28 == 0 and 0.7 < height * width / 364**2 < 1.4
    rows, columns = np.flatnonzero(corrected.any(1)), np.flatnonzero(corrected.any(0))
    assert rows[0] < 200 and rows[-1] > 280 and len(rows) < 240
    assert columns[0] < 400 and columns[-1] > 500 and len(columns) < 427
    assert probability.max() < 1  # the input is not changed


def test_large_objects_get_the_full_frame():
    session = Session()
    corrected = MaskCorrector(session, crop_around_map)(
        np.zeros((90, 160, 3), np.uint8), np.ones((90, 160), np.float32)
    )
    assert corrected.shape == (90, 160) and corrected.min() > 0.999


def crop_of(box, frame_size, size):
    features = np.ones((size[0] // 14, size[1] // 14, 4), np.float32)
    return EncodedCrop(box, frame_size, np.zeros((*size, 3), np.uint8), features)


def test_clicks_are_drawn_where_they_are_in_the_crop():
    crop = crop_of(CropBox(0.5, 1, 0, 0.5), (100, 200), (56, 112))
    drawn = crop.draw([Click(50, 75), Click(20, 60, on_object=False), Click(150, 75)])
    assert drawn[28, 56] == 1 and drawn[11, 22] == -1
    assert np.count_nonzero(drawn > 0) == np.count_nonzero(drawn < 0)  # the third one is outside


def test_the_memory_has_the_share_of_each_quarter_of_a_patch():
    mask = np.zeros((28, 28), np.float32)
    mask[:7, :14] = 1  # upper half of the first patch
    mask[21:, 21:] = 0.5  # last quarter of the last patch
    memory = DinoTracker(Session(), None, LITE.tracker).remember(crop_of(CropBox(0, 1, 0, 1), (28, 28), (28, 28)), mask)
    assert memory.masks.tolist() == [[1, 1, 0, 0], [0, 0, 0, 0], [0, 0, 0, 0], [0, 0, 0, 0.5]]
    assert memory.features.shape == (4, 2)
