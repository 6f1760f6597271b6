"""The things of a shot, from those of single frames."""

import numpy as np
import pytest

from gsanet.preview.frames import PREVIEW, write_frame
from gsanet.preview.shot_things import shot_things
from gsanet.segment.result import result_from_masks
from gsanet.serve.jobs.job import ServedJob
from gsanet.video.clip import Frame


def square(kind, left, side=10):
    corners = [[left, 20], [left + side, 20], [left + side, 20 + side], [left, 20 + side]]
    return {"kind": kind, "point": [left + 2, 22], "object": 0, "outline": [corners]}


@pytest.fixture
def job(tmp_path):
    """A shot of 30 frames, and one of a single frame. The left half of each frame is red."""
    job = ServedJob("a", tmp_path)
    image = np.zeros((64, 96, 3), np.uint8)
    image[:, :48, 0] = 255
    with (tmp_path / PREVIEW).open("wb") as file:
        for index in range(31):
            result = result_from_masks(Frame(index, index, "", image), np.zeros((64, 96), np.float32))
            job.preview.views.append(write_frame(file, result.copy_with(shot=index // 30), 31))
    return job


def test_a_moving_thing_and_its_equal_neighbor_are_each_listed_once_with_their_largest_view(job):
    def things_of(frame):
        return [square("other", frame.time, 14 if frame.time == 15 else 10), square("other", 52), square("other", 70)]

    assert [(thing["point"][0], thing["time"]) for thing in shot_things(job.folder, job.preview, 96, 0, things_of)] == [
        (17, 15),
        (54, 3),
        (72, 3),
    ]


def test_scraps_are_left_out_and_a_passing_person_is_not(job):
    def corner(kind, left, width):
        """The shape of an L whose arms have this width."""
        points = [(0, 0), (20, 0), (20, width), (width, width), (width, 20), (0, 20)]
        return {**square(kind, left), "outline": [[[left + x, 20 + y] for x, y in points]]}

    def things_of(frame):
        once = [corner("person", 0, 2), corner("other", 24, 10)] if frame.time == 9 else []
        return [*once, corner("other", 50, 2), corner("other", 74, 10)]

    assert [thing["point"][0] for thing in shot_things(job.folder, job.preview, 96, 0, things_of)] == [2, 76]


def test_other_shots_have_their_own_things(job):
    assert [
        thing["time"] for thing in shot_things(job.folder, job.preview, 96, 1, lambda frame: [square("other", 5)])
    ] == [30]


def test_an_object_that_marks_have_added_is_not_listed_again_in_pieces(job):
    job.preview.parts, pieces = {2: 0}, [square("other", 5) | {"object": 1}, square("other", 60) | {"object": 2}]
    assert [thing["object"] for thing in shot_things(job.folder, job.preview, 96, 0, lambda frame: pieces)] == [1]
