"""The room stays out of a private session. Maps are warped along a flow of zero, so they lag behind each movement."""

from types import SimpleNamespace

import numpy as np
import pytest

from gsanet.flow.warping import AccumulatedFlow
from gsanet.segment.engine.private_propagator import PrivatePropagator, Room
from gsanet.segment.propagation.background import MaskedImage
from gsanet.segment.propagation.live_propagator import LateKeyframe

SIZE = (40, 100)
ROOM = np.random.default_rng(0).integers(80, 200, (*SIZE, 3), np.uint8)
STILL = AccumulatedFlow(np.zeros((*SIZE, 2), np.float32), np.ones(SIZE, np.float32))


def band(start, stop, probability=0.999):
    return np.tile(np.float32(probability) * ((np.arange(100) >= start) & (np.arange(100) < stop)), (SIZE[0], 1))


def scene(start, stop, room=ROOM, color=(250, 20, 20)):
    return np.where(band(start, stop)[..., None] > 0, np.uint8(color), room)


def columns(probability):
    return np.flatnonzero((probability > 0.5).all(0)).tolist()


def frame(image, *, is_cut=False, time=0):
    link = None if is_cut else SimpleNamespace(backward=STILL)
    return SimpleNamespace(link=link, info=SimpleNamespace(index=0, time=time), reduced=image)


def add_keyframe(propagator, probability, *, confirms=False):
    propagator.start_keyframe()
    propagator.renew(LateKeyframe(probability, confirms=confirms), STILL)


@pytest.fixture
def propagator():
    """It has seen the subject in the columns 10 to 30, and then in 40 to 60."""
    propagator = PrivatePropagator(None, 30, 0.5)
    for start in (10, 40):
        propagator.step(frame(scene(start, start + 20), is_cut=start == 10))
        add_keyframe(propagator, band(start, start + 20))
    return propagator


@pytest.mark.parametrize("exposure", [1, 0.8])
def test_the_room_that_a_movement_uncovers_stays_hidden(propagator, exposure):
    image = np.uint8(exposure * scene(50, 70))
    assert columns(propagator.step(frame(image))) == [*range(49, 60)]


def test_a_cut_forgets_the_room(propagator):
    propagator.step(frame(scene(40, 60), is_cut=True))
    add_keyframe(propagator, band(40, 60))
    assert columns(propagator.step(frame(scene(50, 70)))) == [*range(40, 60)]


def test_a_doubtful_pixel_shows_only_if_it_differs_from_the_known_room():
    room = Room(MaskedImage(scene(40, 60), band(40, 60)))
    assert columns(room.hide(scene(20, 60), band(20, 60, 0.7))) == [*range(20, 40)]
    assert columns(room.hide(scene(20, 60), band(20, 60, 0.95))) == [*range(20, 60)]


def test_a_subject_that_has_rested_before_it_was_chosen_is_whole():
    room = Room(MaskedImage(scene(40, 60), band(0, 0)))
    room.add(MaskedImage(scene(42, 62), band(42, 62)))
    assert columns(room.hide(scene(42, 62), band(42, 62))) == [*range(42, 62)]


def test_dark_clothes_before_a_dark_wall_stay():
    wall = np.full_like(ROOM, 15)
    room = Room(MaskedImage(wall, band(0, 0)))
    assert columns(room.hide(scene(20, 60, wall, (16, 16, 16)), band(20, 60, 0.95))) == [*range(20, 60)]


def test_a_key_frame_that_confirms_the_mask_still_removes_a_patch(propagator):
    propagator.step(frame(scene(40, 60)))
    add_keyframe(propagator, band(42, 60), confirms=True)
    assert columns(propagator.step(frame(scene(40, 60, color=(20, 250, 20))))) == [*range(42, 60)]


def test_a_movement_asks_for_a_key_frame(propagator):
    propagator.step(frame(scene(40, 60)))
    add_keyframe(propagator, band(40, 60), confirms=True)
    propagator.step(frame(scene(40, 60), time=1))
    assert propagator.doubt == 0
    moved = frame(scene(44, 64), time=1.1)
    moved.link.backward = STILL._replace(flow=STILL.flow - np.float32([4, 0]))
    propagator.step(moved)
    assert propagator.doubt == 1
