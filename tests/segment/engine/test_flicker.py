"""Loose pieces and holes that show for a few frames."""

from dataclasses import replace

import numpy as np
import pytest
from states import finished_frame

from gsanet.segment.engine.flicker import remove_flicker
from gsanet.segment.motion.frames import FlowLink
from gsanet.utils.errors import GsanetError

SIZE, LENGTH, RADIUS = (60, 160), 20, 8
WALL = np.random.default_rng(0).integers(0, 120, (*SIZE, 3), np.uint8)


def box(left, top=20, side=8):
    y, x = np.indices(SIZE)
    return (x >= left) & (x < left + side) & (y >= top) & (y < top + side)


BODY, PIECE, HOLE = box(10, 10, 40), box(90), box(25)


def clip(masks, truths=(BODY,) * LENGTH, pan=0):
    """Frames in which the networks have found the *masks*. The subject is bright."""
    for time, (mask, truth) in enumerate(zip(masks, truths, strict=True)):
        image = np.where(truth[..., None], np.uint8(230), np.roll(WALL, pan * time, 1))
        link = FlowLink(np.full((*SIZE, 2), (-pan, 0), np.float32), np.ones(SIZE, np.float32)) if time else None
        yield finished_frame(time, link, np.float32(mask), image)


def cleaned(frames):
    return [frame.probability > 0.5 for frame in remove_flicker(frames, RADIUS, 0.5)]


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
    np.testing.assert_array_equal([*remove_flicker(frames, RADIUS, 0.5)][9].probability, BODY)


REAL = {
    "fast ball": [BODY | box(20 * time) for time in range(LENGTH)],
    "hand at the border": flashing(box(155), [9, 10]),
    "gap": flashing(HOLE, [9, 10]),
    "resting thing": flashing(PIECE, range(LENGTH)),
}


@pytest.mark.parametrize("masks", REAL.values(), ids=REAL)
def test_what_the_images_show_stays(masks):
    np.testing.assert_array_equal(cleaned(clip(masks, masks)), masks)


def test_another_shot_does_not_vote():
    masks = flashing(PIECE, [18, 19])
    frames = [*clip(masks)]
    frames[18] = replace(frames[18], link=None)
    np.testing.assert_array_equal(cleaned(frames), masks)


def test_only_a_frame_with_a_piece_waits():
    frames = iter([*clip(flashing(PIECE, [1]))])
    results = remove_flicker(frames, RADIUS, 0.5)
    unread = [frames.__length_hint__() for _ in zip(range(2), results, strict=False)]
    assert unread == [LENGTH - 1, LENGTH - 2 - RADIUS]


def test_waiting_frames_come_before_an_error():
    def damaged():
        yield from clip(flashing(PIECE, [18]))
        raise GsanetError("damaged")

    frames = []
    with pytest.raises(GsanetError, match="damaged"):
        frames.extend(remove_flicker(damaged(), RADIUS, 0.5))
    assert len(frames) == LENGTH
