"""New labels join the committed ones, and their frames become videos."""

import numpy as np
import pytest

from gsanet import GsanetError
from train_networks.labels.clip_records import ClipRecord, read_clips
from train_networks.labels.merge import merge_labels
from train_networks.labels.records import Label, Record, encode_mask, read_records, write_records
from train_networks.labels.sources import FRAMES, PHOTOGRAPHS
from train_networks.labels.tracks import join_frames

SIZE = (60, 100)


def column(left, width):
    mask = np.zeros(SIZE, bool)
    mask[10:50, left : left + width] = True
    return encode_mask(mask)


def frame(index, *things):
    return Record(FRAMES, f"a/b/clip.mp4#{index}", SIZE, [*things], column(0, 0))


def walk(indices):
    """A person with a cup moves to the right, beside a smaller dog and a larger car."""
    others = Label("dog", column(90, 10)), Label("car", column(50, 40))
    return [frame(i, Label("person", column(i, 20)), Label("cup", column(i + 20, 4), 0), *others) for i in indices]


def test_a_track_follows_the_largest_subject_with_its_belongings_until_it_loses_a_part(add_credit):
    video, frames = add_credit("a/b/clip.mp4", frames="10:24:1"), walk(range(10, 24))
    frames[1] = frames[1]._replace(things=frames[1].things[:1])
    assert [*join_frames(video, frames)] == [ClipRecord("a/b", "clip.mp4", 12, [column(i, 24) for i in range(12, 24)])]
    frames[11] = frame(21)
    assert not [*join_frames(video, frames)]


def test_distant_frames_give_pairs_of_two_subjects(add_credit):
    dog, person = join_frames(add_credit("a/b/clip.mp4", frames="0:9:8"), walk([0, 8]))
    assert person == ClipRecord("a/b", "clip.mp4", 0, [column(0, 24), column(8, 24)], step=8)
    assert dog.masks == [column(90, 10)] * 2


@pytest.fixture
def committed(tmp_path):
    """The files of the labels and of the clips."""
    files = tmp_path / "labels.jsonl.xz", tmp_path / "clips.jsonl.xz"
    write_records(files[0], [frame(50), frame(0)._replace(source=PHOTOGRAPHS, name="a/b/kept.jpg")])
    write_records(files[1], [ClipRecord("a/b", path, 50, []) for path in ("clip.mp4", "kept.mp4")])
    return files


def test_new_labels_replace_the_old_ones_of_their_file(committed, add_credit):
    credits = [add_credit("a/b/clip.mp4", frames="0:14:1"), add_credit("a/b/new.jpg")]
    new = [*walk(range(12)), frame(12), frame(13), frame(0)._replace(source=PHOTOGRAPHS, name="a/b/new.jpg")]
    merge_labels(new, credits, *committed)
    names = [record.name.removeprefix("a/b/") for record in read_records(committed[0])]
    assert names == ["kept.jpg", "clip.mp4#0", "clip.mp4#6", "new.jpg"]
    assert [(clip.path, len(clip.masks)) for clip in read_clips(committed[1])] == [("kept.mp4", 0), ("clip.mp4", 12)]


@pytest.mark.parametrize(("name", "message"), [("clip", "clip.mp4#5 has no labels"), ("other", "no license for a/b/")])
def test_unfinished_or_uncredited_labels_change_nothing(committed, add_credit, name, message):
    before = [file.read_bytes() for file in committed]
    with pytest.raises(GsanetError, match=message):
        merge_labels(walk(range(5)), [add_credit(f"a/b/{name}.mp4", frames="0:14:1")], *committed)
    assert [file.read_bytes() for file in committed] == before
