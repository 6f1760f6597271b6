"""The motion of the camera, and the background behind an object."""

import cv2
import numpy as np
import pytest

from gsanet.segment.motion.camera import CameraTracker
from gsanet.segment.propagation.background import MaskedImage, align_plate, update_plate

WALL = cv2.resize(np.random.default_rng(0).integers(0, 255, (16, 30, 3), np.uint8), (240, 128))


def frame(camera, place):
    """A black square at a *place* in the frame."""
    image, probability = WALL[:, camera : camera + 192].copy(), np.zeros((128, 192), np.float32)
    image[40:90, place : place + 50], probability[40:90, place : place + 50] = 0, 1
    return MaskedImage(image, probability)


def test_the_camera_moves_with_the_background_and_not_with_the_object():
    homography = CameraTracker(*frame(0, 20)).homography(frame(7, 30).image)
    np.testing.assert_allclose(cv2.perspectiveTransform(np.array([[[96.0, 64]]]), homography), [[[89, 64]]], atol=0.2)


@pytest.mark.parametrize("scale", [0.75, 2])
def test_one_tracker_serves_frames_of_any_size(scale):
    homography = CameraTracker(*frame(0, 20)).homography(cv2.resize(frame(8, 30).image, None, fx=scale, fy=scale))
    moved = cv2.perspectiveTransform(scale * np.array([[[96.0, 64]]]), homography)
    np.testing.assert_allclose(moved / scale, [[[88, 64]]], atol=0.3)


def test_a_plain_background_counts_as_still():
    plain = MaskedImage(np.zeros((32, 32, 3), np.uint8), np.zeros((32, 32), np.float32))
    np.testing.assert_array_equal(CameraTracker(*plain).homography(plain.image), np.eye(3))


def test_the_plate_shows_what_an_earlier_frame_had_behind_the_object():
    now = frame(6, 40)
    plate = update_plate(align_plate(frame(0, 20), CameraTracker(*now)), now)
    never_seen, seen = np.s_[45:85, 42:60], np.s_[45:85, 70:90]
    assert plate.probability[never_seen].all() and not plate.probability[seen].any()
    assert cv2.absdiff(plate.image[seen], WALL[:, 6:][seen]).mean() < 3
