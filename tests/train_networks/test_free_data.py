"""The training data of the model free."""

import numpy as np
import pytest
from PIL import Image

from gsanet import GsanetError
from gsanet.segment.networks.detector import Kind
from train_networks.labels.free_images import read_credits
from train_networks.labels.photographs import Instance, Photograph
from train_networks.labels.prominence import with_prominence
from train_networks.labels.records import write_records
from train_networks.labels.sources import FOLDERS, PHOTOGRAPHS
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
    with pytest.raises(GsanetError, match="no license for the image 1 "):
        _ = FreeData(data, data / "labels.jsonl").library


def test_a_photograph_of_one_subject_is_never_a_backdrop(free_data):
    credit = next(credit for credit in read_credits() if credit.subject == "product")
    scene, file = free_data.records[0], free_data.folder / FOLDERS[PHOTOGRAPHS] / credit.name
    file.parent.mkdir(parents=True)
    Image.new("RGB", scene.size[::-1]).save(file, "PNG")
    product = scene._replace(source=PHOTOGRAPHS, name=credit.name, things=scene.things[2:])
    write_records(free_data.labels, [*free_data.records, product])
    library, rng = FreeData(free_data.folder, free_data.labels).library, np.random.default_rng(0)
    assert not all(library.photograph(rng).rgb.any() for _ in range(40))
    assert all(draw(rng).rgb.any() for draw in (library.backdrop, library.room) for _ in range(40))


def test_the_tracker_has_the_videos_with_their_own_masks(free_data, free_video):
    library = free_data.for_tracker()
    (video,) = library.videos
    frames = [read() for read in video]
    np.testing.assert_array_equal([frame.ids for frame in frames], free_video)
    np.testing.assert_array_equal([frame.rgb[..., 0] > 127 for frame in frames], free_video)
