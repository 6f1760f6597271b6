"""The labels of whole things."""

import json
from pathlib import Path

import numpy as np
import pytest
import torch

from gsanet.segment.networks.detector import Kind
from gsanet.utils.errors import GsanetError
from train_networks.labels import sources
from train_networks.labels.detr import mask_box
from train_networks.labels.free_files import list_free_jobs
from train_networks.labels.labeller import as_one_dish, assign_owners, ignore_lost_people
from train_networks.labels.photographs import Instance, Photograph, read_street, with_drawn_outline
from train_networks.labels.records import COMMITTED, Record, decode_mask, encode_mask, read_records, write_records
from train_networks.labels.sam import Sam, _without_specks
from train_networks.labels.subjects import with_subject

SIZE = (60, 100)


def rectangle(top, bottom, left, right):
    mask = np.zeros(SIZE, bool)
    mask[top:bottom, left:right] = True
    return mask


def test_worn_things_join_a_person_and_held_things_get_an_owner():
    first, second, tie = rectangle(0, 60, 0, 30), rectangle(10, 60, 50, 70), rectangle(10, 30, 12, 18)
    held, resting = rectangle(30, 40, 65, 75), rectangle(0, 10, 90, 100)
    named = [("cup", held), ("tie", tie), ("person", second), ("person", first & ~tie), ("bottle", resting)]
    labels = assign_owners(named)
    assert [label.category for label in labels[:2]] == ["person", "person"]
    assert {label.category: label.owner for label in labels[2:]} == {"cup": 1, "bottle": None}
    np.testing.assert_array_equal(decode_mask(labels[0].mask, SIZE), first)
    np.testing.assert_array_equal(decode_mask(labels[1].mask, SIZE), second & ~held)


def test_a_rider_is_not_labelled_as_a_motorcycle():
    rider = rectangle(0, 40, 20, 60)
    boxes = [sources.NamedBox("person", mask_box(rider)), sources.NamedBox("motorcycle", np.array([15, 5, 65, 60]))]
    labels = assign_owners([("motorcycle", rider), ("person", rider)])
    record = ignore_lost_people(Record("coco", "1", SIZE, labels, encode_mask(np.zeros(SIZE, bool))), boxes)
    assert not record.things and decode_mask(record.ignored, SIZE)[rider].all()


@pytest.mark.parametrize(("subject", "kept"), [("garment", ["cup"]), ("vehicle", ["person", "cup"])])
def test_a_person_in_the_box_of_the_subject_is_a_print_or_a_rider(subject, kept):
    inside, beside, whole = np.array([[20, 10, 40, 30], [80, 0, 100, 20], [0, 0, 60, 60]])
    boxes = [sources.NamedBox("person", inside), sources.NamedBox("cup", beside), sources.NamedBox("kite", whole + 1)]
    assert [box.category for box in with_subject(boxes, subject, lambda _: [whole])] == [subject, *kept]


def test_food_and_its_bowl_are_one_dish_without_holes():
    whole, spoon, far = rectangle(10, 50, 10, 50), rectangle(0, 5, 0, 30), rectangle(10, 30, 70, 90)
    things = [("food", rectangle(15, 30, 15, 45)), ("bowl", whole & ~rectangle(15, 45, 15, 45)), ("spoon", spoon)]
    (_, dish), *others = as_one_dish([*things, ("bowl", far)])
    np.testing.assert_array_equal(dish, whole)
    assert [category for category, _ in others] == ["spoon", "bowl"]


def test_the_drawn_outline_replaces_that_of_the_model():
    drawn, unexplained, bystander = rectangle(10, 50, 10, 40), rectangle(10, 30, 40, 60), rectangle(40, 60, 80, 100)
    ids = (rectangle(8, 48, 10, 40) + 2 * bystander).astype(np.uint8)
    photograph = Photograph(np.zeros((*SIZE, 3), np.uint8), ids, dict.fromkeys((1, 2), Instance(Kind.PERSON)))
    _, ids, things, _ = with_drawn_outline(photograph, drawn | unexplained, Kind.OTHER)
    np.testing.assert_array_equal(ids, drawn + 2 * bystander + 3 * unexplained)
    assert [(own.kind, own.prominent) for own in things.values()] == [(0, 1), (0, 0), (Kind.OTHER, 1)]
    assert things[3].owner == 1


@pytest.mark.parametrize("kinds", [(Kind.ANIMAL, Kind.OTHER), (Kind.PERSON, Kind.ANIMAL)])
def test_a_prominent_thing_belongs_to_an_animal_unless_a_person_touches_it(kinds):
    ids = (rectangle(10, 50, 10, 40) + 2 * rectangle(10, 50, 60, 90) + 3 * rectangle(20, 30, 40, 60)).astype(np.uint8)
    things = dict(enumerate(map(Instance, (*kinds, Kind.OTHER)), 1))
    photograph = with_drawn_outline(Photograph(np.zeros((*SIZE, 3), np.uint8), ids, things), ids > 0, Kind.OTHER)
    assert [thing.owner for thing in photograph.things.values()] == [0, 0, 1]


def test_a_stopped_run_keeps_its_finished_records(data, tmp_path):
    records = read_records(data / "labels.jsonl")
    (tmp_path / "cut.jsonl").write_bytes((data / "labels.jsonl").read_bytes()[:-5])
    assert read_records(tmp_path / "cut.jsonl") == records[:-1]
    write_records(tmp_path / "all.jsonl.xz", records)
    assert read_records(tmp_path / "all.jsonl.xz") == records


def test_street_photographs_for_scores_are_left_out(data):
    (file,) = sources.street_labels(data)
    _, ids, things, _ = read_street(file)
    assert file.stem == "0900" and things[ids[60, 100]].owner == ids[60, 70] == 1


def test_the_committed_labels_have_no_scored_image():
    records = read_records(COMMITTED)
    names = {record.name for record in records}
    excluded = set(Path(sources.__file__).with_name("excluded_images.txt").read_text().splitlines())
    assert len(names) == len(records) and "000000386912" in excluded and not names & excluded
    assert not {name.rpartition("_")[0] for name in names} & set(sources.HELD_OUT)
    assert sum(record.source == sources.COCO_VALIDATION for record in records) == sources.VALIDATION_IMAGES


def test_a_missing_image_is_named(data):
    with pytest.raises(GsanetError, match="val2017 lacks the image 3"):
        sources.image_file(data, sources.COCO, "3")


def test_a_label_keeps_a_gap_that_is_as_small_as_a_false_island():
    body = rectangle(0, 60, 0, 80) & ~rectangle(20, 28, 10, 12)
    island, pinhole = rectangle(20, 28, 90, 92), rectangle(40, 41, 40, 41)
    np.testing.assert_array_equal(_without_specks(body & ~pinhole | island), body)


@pytest.mark.parametrize("order", [[0, 1, 2], [2, 1, 0]])
def test_a_box_gives_the_stable_mask_rather_than_one_with_scraps(order):
    legs = rectangle(10, 50, 20, 35) | rectangle(10, 50, 65, 80) | rectangle(10, 20, 20, 80)
    stable, empty = np.where(legs, 8.0, -8.0), np.full(SIZE, -8.0)
    with_floor = np.where(rectangle(20, 50, 35, 65), 0.5, stable)
    logits = torch.from_numpy(np.stack([with_floor, stable, empty])[order])
    output = {"pred_masks": logits[None, None], "iou_scores": torch.full((1, 1, 3), 0.9)}
    sam = Sam.__new__(Sam)  # without the download
    sam._model, sam._features, sam._size, sam._scale = lambda **_: output, None, SIZE, torch.ones(2)
    np.testing.assert_array_equal(sam.outline(mask_box(legs)), legs)


def test_segments_are_the_largest_masks_beside_the_things():
    person, wall, floor = rectangle(0, 60, 0, 20), rectangle(0, 25, 19, 100), rectangle(40, 60, 30, 100)
    sam = Sam.__new__(Sam)  # without the download
    sam.masks_at = lambda _: [floor, rectangle(0, 10, 30, 50), wall, rectangle(30, 40, 10, 30), ~person]
    np.testing.assert_array_equal(sam.segments(person), [wall & ~person, floor])


def test_the_jobs_of_free_have_frames_segments_and_restored_boxes(tmp_path, add_credit):
    annotations = {
        "categories": [{"id": 1, "name": "person"}],
        "images": [{"id": 7, "width": 640, "height": 480}],
        "annotations": [{"image_id": 7, "category_id": 1, "bbox": [20, 40, 100, 200], "iscrowd": 0}],
    }
    (tmp_path / "coco/annotations").mkdir(parents=True)
    (tmp_path / "coco/annotations/instances_train2017.json").write_text(json.dumps(annotations))
    credits = [
        add_credit("a/b/000000000007.jpg", split="train2017", size="320x240"),
        add_credit("a/b/cat.jpg", subject="animal"),
        add_credit("a/b/pair.mp4", frames="0:3:2"),
        add_credit("a/b/track.mp4", frames="5:7:1"),
    ]
    squeezed, *others = list_free_jobs(tmp_path, credits)
    assert squeezed.size == (240, 320) and squeezed.boxes[0].box.tolist() == [10, 20, 60, 120] and squeezed.has_segments
    segments = {"cat.jpg": False, "pair.mp4#0": True, "pair.mp4#2": True, "track.mp4#5": False, "track.mp4#6": False}
    assert {job.name.removeprefix("a/b/"): job.has_segments for job in others} == segments
