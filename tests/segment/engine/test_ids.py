"""The IDs of tracked objects."""

from __future__ import annotations

import numpy as np
import pytest
from movers import SIZE, draw, linked, with_ids

from gsanet.segment.networks.mask_network import MaskNetwork
from gsanet.segment.networks.things import Kind, Thing

RIGHT = lambda t: (30 + 3.5 * t, 40)  # noqa: E731
LEFT = lambda t: (165 - 3.5 * t, 70)  # noqa: E731


def track_discs(count, centers, post=None):
    """For each frame and disc: ID -> number of its pixels with this ID."""
    frames, label_maps = draw(count, centers, post)
    tracked = []
    for result, labels in zip(with_ids(linked(frames, [labels > 0 for labels in label_maps])), label_maps, strict=True):
        ids = result.ids
        assert ((ids > 0) == result.mask).all()  # the objects cover exactly the mask
        objects = []
        for disc in range(len(centers)):
            disc_ids, pixels = np.unique(ids[labels == disc + 1], return_counts=True)
            objects.append(dict(zip(disc_ids.tolist(), pixels.tolist(), strict=True)))
        tracked.append(objects)
    return tracked


def last_ids(frames, masks):
    """ID of each pixel of the last frame."""
    return [item.ids for item in with_ids(linked(frames, masks))][-1]


def main_id(pixels):
    """The ID of most pixels, or None if too few are visible."""
    return max(pixels, key=lambda id: pixels[id]) if sum(pixels.values()) > 60 else None


def test_object_keeps_its_id_behind_a_post():
    seen = [main_id(first) for (first,) in track_discs(56, [lambda t: (20 + 3 * t, 54)], (70, 125))]
    hidden = [t for t, id in enumerate(seen) if id is None]
    assert len(hidden) >= 8
    assert seen[0] == seen[-1] == 1 and set(seen) == {1, None}


@pytest.mark.parametrize(("returning", "id"), [(0, 1), (1, 2)])
def test_object_that_returns_after_two_seconds_keeps_its_id_and_another_one_gets_a_new_one(returning, id):
    centers = [
        lambda t, k=k: (30 if t < 5 and not k else 150 if t >= 55 and k == returning else -40, 54) for k in (0, 1)
    ]
    seen = track_discs(60, centers)
    assert (main_id(seen[0][0]), main_id(seen[-1][returning])) == (1, id)


def test_other_object_at_the_place_of_a_lost_one_gets_a_new_id():
    seen = track_discs(19, [lambda t: (60 if t < 6 else -40, 54), lambda t: (60 if t > 12 else -40, 54)])
    assert [main_id(first) for first, _ in seen] == [1] * 6 + [None] * 13
    assert [main_id(second) for _, second in seen] == [None] * 13 + [2] * 6


@pytest.mark.parametrize("post", [None, (75, 120)])
def test_crossing_objects_keep_their_ids(post):
    seen = track_discs(40, [lambda t: (30 + 3.5 * t, 48), lambda t: (165 - 3.5 * t, 62)], post)
    assert [main_id(item) for item in seen[0]] == [1, 2] == [main_id(item) for item in seen[-1]]
    assert all(main_id(first) in (1, None) and main_id(second) in (2, None) for first, second in seen)


@pytest.mark.parametrize("side", [1, -1])
def test_objects_that_cross_at_once_keep_their_ids(side):
    center = SIZE[1] // 2
    seen = track_discs(30, [lambda t: (center - side * (40 - 4 * t), 48), lambda t: (center + side * (40 - 4 * t), 62)])
    assert {main_id(item) for item in seen[0]} == {1, 2}
    for disc in (0, 1):
        assert {main_id(item[disc]) for item in seen} <= {main_id(seen[0][disc]), None}


@pytest.mark.parametrize("speed", [5, -5])
def test_object_keeps_its_id_behind_a_wide_post(speed):
    start = 20 if speed > 0 else 172
    seen = [main_id(disc) for (disc,) in track_discs(32, [lambda t: (start + speed * t, 54)], (48, 146))]
    assert seen.count(None) >= 12 and set(seen) == {1, None} and seen[-1] == 1


def test_touching_objects_get_two_ids_when_they_separate():
    seen = track_discs(60, [lambda t: (80 + max(0.0, 2.5 * (t - 15)), 54), lambda t: (56, 54)])
    assert [main_id(item) for item in seen[0]] == [1, 1]
    first, second = (main_id(item) for item in seen[-1])
    assert {first, second} == {1, 2}


def test_fragments_that_grow_together_get_the_id_of_the_largest():
    frames, _ = draw(2, [lambda t: (60, 54)])
    apart, joined = np.zeros((2, *SIZE), np.bool_)
    apart[10:25, 30:60] = apart[40:100, 30:90] = True
    joined[10:100, 30:60] = joined[40:100, 30:90] = True
    first = last_ids(frames[:1], [apart])
    assert set(np.unique(last_ids(frames, [apart, joined]))) == {0, first[70, 60]}


def test_fragment_that_is_shared_by_two_objects():
    frames, _ = draw(2, [lambda t: (60, 54)])
    apart, joined = np.zeros((2, *SIZE), np.bool_)
    apart[5:105, 10:60] = apart[40:60, 80:110] = apart[10:100, 130:180] = True
    joined[5:105, 10:60] = joined[40:42, 60:80] = joined[40:60, 80:94] = True
    joined[40:60, 96:130] = joined[10:100, 130:180] = True
    ids = last_ids(frames, [apart, joined])
    assert set(np.unique(ids).tolist()) == {0, 1, 2} and ids[50, 85] == ids[50, 30] and ids[50, 105] == ids[50, 150]


def test_object_divided_by_a_post_keeps_one_id():
    seen = [first for (first,) in track_discs(50, [lambda t: (40 + 2.5 * t, 54)], (90, 102))]
    assert all(set(pixels) == {1} for pixels in seen if sum(pixels.values()) > 60)


def test_object_that_returns_keeps_its_id():
    seen = track_discs(50, [lambda t: (90 + 16 * t if t < 10 else 220 - 6 * max(0, t - 25), 54), lambda t: (40, 54)])
    assert [main_id(item) for item in seen[0]] == [2, 1] == [main_id(item) for item in seen[-1]]


def test_separated_objects_have_no_pixels_of_each_other():
    frames, label_maps = draw(40, [lambda t: (70, 54), lambda t: (90 + 3 * abs(t - 20), 54)])
    for frame, labels in zip(frames[16:], label_maps[16:], strict=True):
        recolored = labels == 1
        recolored[:, :70] = False
        # While the discs touch, part of one gets the colors of the other.
        frame[recolored] = frame[recolored][:, [1, 0, 2]]
    ids = last_ids(frames, [labels > 0 for labels in label_maps])
    assert [set(np.unique(ids[label_maps[-1] == disc]).tolist()) for disc in (1, 2)] == [{1}, {2}]


def test_missed_object_keeps_its_id_beside_another():
    frames, label_maps = draw(30, [lambda t: (40 + 3 * min(t, 16), 54), lambda t: (118, 54)])
    masks = [labels > 0 for labels in label_maps]
    for t in range(11, 18):
        masks[t][label_maps[t] == 1] = False
    ids = last_ids(frames, masks)
    assert [np.bincount(ids[label_maps[-1] == disc]).argmax() for disc in (1, 2)] == [1, 2]


def test_new_shot_has_new_ids():
    frames, label_maps = draw(4, [RIGHT, LEFT])
    second_frames, second_labels = draw(4, [RIGHT], seed=7)
    links = linked(
        frames + [255 - frame for frame in second_frames], [labels > 0 for labels in label_maps + second_labels]
    )
    assert [first.shot for first, _ in links] == [0] * 4 + [1] * 4
    ids = [item.ids for item in with_ids(links)]
    assert set(np.unique(ids[3]).tolist()) == {0, 1, 2} and set(np.unique(ids[4]).tolist()) == {0, 3}


def test_specks_belong_to_the_nearest_object():
    frames, label_maps = draw(3, [RIGHT, LEFT])
    masks = [labels > 0 for labels in label_maps]
    masks[1][5:7, 5:7] = True
    ids = [item.ids for item in with_ids(linked(frames, masks))]
    assert set(np.unique(ids[1][5:7, 5:7]).tolist()) == {1}
    assert ids[2].max() == 2


def test_things_that_touch_from_the_start_get_their_own_ids(monkeypatch):
    frames, label_maps = draw(1, [lambda t: (80, 54), lambda t: (56, 54)])
    things = [Thing((label_maps[0] == disc).astype(np.float32), Kind.ANIMAL, 0.9, 0) for disc in (1, 2)]
    monkeypatch.setattr(MaskNetwork, "find_things", lambda self, image: things)
    ids = last_ids(frames, [label_maps[0] > 0])
    assert sorted(np.unique(ids[label_maps[0] == disc]).tolist() for disc in (1, 2)) == [[1], [2]]


@pytest.mark.parametrize(
    ("at_first", "later", "expected"),
    [([], [(1, 2)], [1]), ([], [(1,), (2,)], [1, 2]), ([(1,), (2,)], [(1, 2)], [1, 2])],
    ids=["one person", "two people", "two people who look like one later"],
)
def test_new_pieces_share_an_id_if_they_are_one_person(monkeypatch, at_first, later, expected):
    frames, label_maps = draw(3, [lambda t: (50 + 3 * t, 54), lambda t: (120 + 3 * t, 54)])
    label_maps[0][:] = 0  # the pieces appear in the second frame
    things = (
        [Thing(np.isin(labels, discs).astype(np.float32), Kind.PERSON, 0.9, 0) for discs in people]
        for labels, people in zip(label_maps[1:], (at_first, later), strict=True)
    )
    monkeypatch.setattr(MaskNetwork, "find_things", lambda self, image: next(things))
    ids = last_ids(frames, [labels > 0 for labels in label_maps])
    assert np.unique(ids[ids > 0]).tolist() == expected
