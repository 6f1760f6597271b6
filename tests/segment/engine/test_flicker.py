"""Loose pieces and holes that show for a few frames."""

import numpy as np
import pytest
from states import plan_for

from gsanet.segment.engine.cleaning import Cleaner
from gsanet.segment.motion.frames import FlowLink, FrameInfo, FrameState

SIZE, LENGTH, RADIUS = (60, 160), 20, 8
WALL = np.random.default_rng(0).integers(0, 120, (*SIZE, 3), np.uint8)


def box(left, top=20, side=8):
    y, x = np.indices(SIZE)
    return (x >= left) & (x < left + side) & (y >= top) & (y < top + side)


BODY, PIECE, HOLE = box(10, 10, 40), box(90), box(25)


def clip(masks, truths=(BODY,) * LENGTH, pan=0, **fields):
    """Frames in which the networks have found the *masks*. The subject is bright."""
    for time, (mask, truth) in enumerate(zip(masks, truths, strict=True)):
        image = np.where(truth[..., None], np.uint8(230), np.roll(WALL, pan * time, 1))
        link = FlowLink(np.full((*SIZE, 2), (-pan, 0), np.float32), np.ones(SIZE, np.float32)) if time else None
        info = FrameInfo(time, time / 25, "", SIZE)
        yield FrameState(info, None, link, reduced=image, probability=np.float32(mask), **fields)


def remove_flicker(frames):
    cleaner = Cleaner(plan_for(removes_specks=False, flicker_radius=RADIUS))
    for frame in frames:
        yield from cleaner.step(frame, is_last=frame.info.index == LENGTH - 1)


def cleaned(frames):
    return [frame.probability > 0.5 for frame in remove_flicker(frames)]


def flashing(piece, times):
    return [BODY ^ piece if time in times else BODY for time in range(LENGTH)]


@pytest.mark.parametrize("piece", [PIECE, box(152), HOLE], ids=["piece", "at the border", "hole"])
@pytest.mark.parametrize("times", [[0, 1], [8, 9, 10, 11], [19]], ids=["start", "middle", "end"])
def test_a_flash_is_removed(piece, times):
    np.testing.assert_array_equal(cleaned(clip(flashing(piece, times))), [BODY] * LENGTH)


def test_a_flash_is_removed_while_the_camera_pans():
    np.testing.assert_array_equal(cleaned(clip(flashing(PIECE, [9]), pan=2)), [BODY] * LENGTH)


def test_a_flash_is_removed_where_the_subject_drags_the_flow():
    frames = [*clip(flashing(PIECE, [9]))]
    for frame in frames[1:]:
        frame.link.backward_flow[box(80, 10, 30)] = 4
    np.testing.assert_array_equal(cleaned(frames), [BODY] * LENGTH)


def test_the_soft_rim_of_a_piece_goes_with_it():
    frames = [*clip(flashing(PIECE, [9]))]
    frames[9].probability[box(88, 18, 12) & ~PIECE] = 0.4
    np.testing.assert_array_equal([*remove_flicker(frames)][9].probability, BODY)


REAL = {
    "fast ball": [BODY | box(20 * time) for time in range(LENGTH)],
    "hand at the border": flashing(box(155), [9, 10]),
    "gap": flashing(HOLE, [9, 10]),
    "resting thing": flashing(PIECE, range(LENGTH)),
}


@pytest.mark.parametrize("masks", REAL.values(), ids=REAL)
def test_what_the_images_show_stays(masks):
    np.testing.assert_array_equal(cleaned(clip(masks, masks)), masks)


def test_the_masks_of_a_user_stay():
    masks = flashing(PIECE | HOLE, [9])
    np.testing.assert_array_equal(cleaned(clip(masks, from_user=True)), masks)


def test_a_piece_stays_without_frames_that_vote_against_it():
    masks = flashing(PIECE, [18, 19])
    np.testing.assert_array_equal(cleaned([*clip(masks)][18:]), masks[18:])


def test_only_a_frame_with_a_piece_waits():
    frames = iter([*clip(flashing(PIECE, [1]))])
    results = remove_flicker(frames)
    unread = [frames.__length_hint__() for _ in zip(range(2), results, strict=False)]
    assert unread == [LENGTH - 1, LENGTH - 2 - RADIUS]


def test_the_last_frame_releases_those_that_wait():
    assert len(cleaned(clip(flashing(PIECE, [18])))) == LENGTH
