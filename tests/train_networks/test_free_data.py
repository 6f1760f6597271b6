"""The training data of the model free."""

from pathlib import Path

import numpy as np
import pytest
from PIL import ExifTags, Image

from gsanet import GsanetError
from gsanet.segment.networks.detector import Kind
from train_networks.clips.free_library import SCENE, SHARES, SMALL, VIDEO
from train_networks.labels.free_videos import mask_video
from train_networks.labels.photographs import Instance, Photograph, read_labelled
from train_networks.labels.prominence import with_prominence
from train_networks.labels.records import Label, encode_mask, write_records
from train_networks.labels.sources import FOLDERS, FRAMES, PHOTOGRAPHS, file_name
from train_networks.training_data import FreeData


def prominence_of(*squares):
    ids = np.zeros((100, 200), np.uint8)
    for id, (top, left, side, _) in enumerate(squares, 1):
        ids[top : top + side, left : left + side] = id
    things = {id: square[-1] for id, square in enumerate(squares, 1)}
    return [own.prominent for own in with_prominence(Photograph(None, ids, things)).things.values()]


def test_subjects_are_large_and_central():
    person, other = Instance(Kind.PERSON), Instance(Kind.OTHER)
    talker, dog, table = (0, 80, 40, person), (0, 44, 36, Instance(Kind.ANIMAL)), (40, 70, 60, other)
    far, aside, cup = (0, 130, 10, person), (0, 0, 40, person), (20, 120, 5, other._replace(owner=1))
    assert prominence_of(talker, dog, cup, table, far, aside) == [1, 1, 1, 0, 0, 0]
    assert prominence_of(far, table) == [0, 1]


def test_only_photographs_without_people_are_rooms(free_data):
    (rooms,) = free_data.library.rooms
    assert [read().things for read in rooms] == [{}]


def test_an_image_without_a_license_is_refused(data):
    with pytest.raises(GsanetError, match="no license for the file 1 "):
        _ = FreeData(data, data / "labels.jsonl").library


def add_photograph(data, credit, image, **options):
    """Gives the *image* the labels of the person."""
    file = data.folder / FOLDERS[PHOTOGRAPHS] / credit.name
    file.parent.mkdir(parents=True)
    image.save(file, **options)
    data.records.append(data.records[0]._replace(source=PHOTOGRAPHS, name=credit.name))


def with_credits(data):
    """The *data* with the records and credits that a test has added."""
    write_records(data.labels, data.records)
    return FreeData(data.folder, data.labels)


@pytest.mark.parametrize("fields", [{"subject": "product"}, {"size": "160x120"}])
def test_a_photograph_of_one_subject_or_a_small_copy_is_never_a_backdrop(free_data, add_credit, fields):
    add_photograph(free_data, add_credit("owner/name/black.png", **fields), Image.new("RGB", (64, 64)))
    library, rng = with_credits(free_data).library, np.random.default_rng(0)
    assert not all(library.photograph(rng).rgb.any() for _ in range(40))
    assert all(draw(rng).rgb.any() for draw in (library.backdrop, library.room) for _ in range(40))


def test_each_kind_of_image_has_its_own_share(free_data, free_video, add_credit):
    add_photograph(free_data, add_credit("owner/name/small.png", size="160x120"), Image.new("RGB", (64, 64)))
    frame = free_data.records[0]._replace(source=FRAMES, name="owner/name/track.mp4#5")
    free_data.records.append(frame._replace(things=[Label("person", encode_mask(free_video[5]))]))
    library = with_credits(free_data).library
    shares, groups = zip(*library.photographs, strict=True)
    assert shares == (SHARES[SCENE]["close-ups"], SHARES[SMALL]["close-ups"], SHARES[VIDEO]["people"])
    (scene,), (small,), (frame,) = ([read() for read in readers] for readers in groups)
    assert small.rgb.shape == scene.rgb.shape and len(library.scenes) == 2
    np.testing.assert_array_equal(frame.rgb[..., 0] > 127, frame.ids)


def test_a_photograph_is_turned_upright(free_data, add_credit):
    upright, exif = read_labelled(free_data.folder, free_data.records[0]).rgb, Image.Exif()
    exif[ExifTags.Base.Orientation] = 6
    add_photograph(free_data, add_credit("owner/name/turned.png"), Image.fromarray(np.rot90(upright)), exif=exif)
    np.testing.assert_array_equal(read_labelled(free_data.folder, free_data.records[-1]).rgb, upright)


@pytest.mark.usefixtures("free_video")
def test_a_frame_after_the_end_is_named(free_data):
    with pytest.raises(GsanetError, match=r"track\.mp4 has no frame 12"):
        read_labelled(free_data.folder, free_data.records[0]._replace(source=FRAMES, name="owner/name/track.mp4#12"))


def test_the_tracker_has_all_videos_and_propagation_those_with_consecutive_frames(free_data, free_video):
    videos = [*free_data.for_tracker().videos, *free_data.for_propagation().videos]
    for video, masks in zip(videos, (free_video, free_video[2:], free_video[1:4:2], free_video[2:]), strict=True):
        np.testing.assert_array_equal([read().ids for read in video], masks)
        np.testing.assert_array_equal([read().rgb[..., 0] > 127 for read in video], masks)


def test_the_committed_labels_match_their_credits_and_have_no_scored_clip():
    data, quality = FreeData(Path()), Path(__file__).parents[2] / "benchmarks/quality"
    assert len({record.name for record in data.records}) == len(data.records)
    assert all(data.credits[file_name(record.name)].source == record.source for record in data.records)
    for clip in data.clips:
        indices = data.credits[clip.name].indices
        assert clip.step == indices.step and {clip.start, clip.start + clip.step * (len(clip.masks) - 1)} <= {*indices}
    used = {file_name(record.name) for record in (*data.records, *data.clips)}
    assert all(own.name in used or mask_video(own) for own in data.credits.values() if own.repository)
    scored = "".join((quality / name).read_text(encoding="utf-8") for name in ("blind_clips.tsv", "labels/sources.tsv"))
    assert not [own.name for own in data.credits.values() if own.frames and own.repository in scored]
