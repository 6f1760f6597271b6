"""The scenes, the samples and the training of the weights for subjects, on tiny data."""

import json
import shutil

import numpy as np
import pytest
import torch

from benchmarks.belongings import find_owners
from bundled_weights.second_network import Run
from bundled_weights.subjects import scenes, sources, train, views
from bundled_weights.subjects.network import MAPS, SubjectDecoder, export
from bundled_weights.subjects.samples import make_sample
from bundled_weights.subjects.styles import STYLES
from gsanet.runtime.onnx.session import new_session
from gsanet.runtime.torch_refiner import MaskDecoder, load_refiner
from gsanet.weights.packaged import find_refiner

pytestmark = pytest.mark.process

HOLDING = [scenes.hold_prop, scenes.hold_thing, scenes.hold_large_thing, scenes.wear_print]
SHRINKING = [scenes.stand_on_floor, scenes.record_screen]
OTHER_EDITS = sorted(
    {edit for style in STYLES for edit in style.lasting | style.passing} - {*HOLDING, *SHRINKING},
    key=lambda edit: edit.__name__,
)


def box(id, category, left, right):
    polygon = [left, 20, right, 20, right, 60, left, 60]
    return {"id": id, "image_id": 0, "category_id": category, "iscrowd": 0, "area": 1200, "segmentation": [polygon]}


@pytest.fixture(scope="module")
def images(world):
    """COCO has an empty room, and a person with one bicycle beside another one."""
    files = sorted(shutil.copytree(world / "DUTS_train" / "RGB", world / "COCO_small" / "images").iterdir())
    instances = {
        "categories": [{"id": 1, "name": "person"}, {"id": 2, "name": "bicycle"}],
        "images": [{"id": id, "file_name": files[id].name, "height": 72, "width": 104} for id in (0, 1)],
        "annotations": [box(0, 1, 10, 40), box(1, 2, 40, 60), box(2, 2, 80, 100)],
    }
    (world / "COCO_small" / "instances.json").write_text(json.dumps(instances))
    with pytest.MonkeyPatch.context() as patch:
        for classes in ("WITH_SUBJECTS", "PORTRAITS", "PORTABLE", "VEHICLES"):
            patch.setattr(sources, classes, ("",))
        patch.setattr(views, "SIZES", ((84, 112), (112, 84)))
        patch.setattr(views, "_FIRST_SIDES", (96,))
        yield sources.Sources(world)


def test_a_person_owns_only_the_bicycle_that_touches(images):
    scene = images.owner(np.random.default_rng(0))
    assert scene.mask[40, [25, 50, 90]].tolist() == [True, True, False]
    assert scene.belongings[40, [25, 50, 90]].tolist() == [False, True, False]


def test_scored_images_are_not_trained_on(shared):
    scored = {int(file.stem) for file, _ in find_owners(shared / "data/COCO_small")}
    assert scored and scored.isdisjoint(sources.Sources(shared / "data").coco_ids)


@pytest.mark.parametrize("edit", HOLDING)
def test_a_held_thing_joins_the_mask(images, edit):
    scene = images.photograph(0)
    edited = [edit(np.random.default_rng(seed), scene, images) for seed in range(8)]
    assert all(np.array_equal(own.mask, scene.mask | own.belongings) for own in edited)
    assert any((own.rgb != scene.rgb)[own.belongings].any() for own in edited)


@pytest.mark.parametrize("edit", OTHER_EDITS)
def test_other_things_stay_out_of_the_mask(images, edit):
    scene = images.photograph(0)
    edited = [edit(np.random.default_rng(seed), scene, images) for seed in range(8)]
    assert not any((own.mask & (own.confusable | ~scene.mask)).any() for own in edited)
    assert any((own.rgb != scene.rgb).any() for own in edited)


@pytest.mark.parametrize("edit", SHRINKING)
def test_the_mask_follows_a_subject_to_its_new_place(images, edit):
    scene = images.photograph(0)
    scene.rgb[scene.mask] = (255, 0, 255)
    moved = edit(np.random.default_rng(0), scene, images)
    assert not np.array_equal(moved.mask, scene.mask)
    np.testing.assert_allclose(np.median(moved.rgb[moved.mask], axis=0), (255, 0, 255), atol=25)


def test_the_recipe_trains_the_layers_for_evidence(images, world, tmp_path, monkeypatch):
    exported = {}
    monkeypatch.setattr(train, "export", lambda network, file: exported.update({file.name: network}))
    changes = ("refine.steps=2", "refine.batch=2", "refine.images=6", "refine.validate_frames=1")
    Run(world, tmp_path, changes=changes, pretrained=find_refiner("lite")).subjects()
    weight = exported["lite.refiner.subjects.onnx"].embed.weight
    assert weight.isfinite().all() and weight.any()

    pair = views.read_pair(views.Pair(0, 0).file(tmp_path / "views"))
    hidden = make_sample(np.random.default_rng(0), *pair, is_hidden=True)
    assert hidden.truth[0, 0].any() and not hidden.truth[0, 1].any()


def random_inputs(remembered):
    torch.manual_seed(0)
    rgb, mask = torch.randint(256, (1, 84, 112, 3), dtype=torch.uint8), torch.rand(1, 84, 112)
    memory = torch.randn(1, remembered, 384), torch.rand(1, remembered, 4)
    return rgb, mask, 0 * mask, torch.randn(1, 6, 8, 768), *memory, torch.rand(1, MAPS, 84, 112)


def test_training_starts_with_the_masks_of_the_decoder():
    decoder, inputs = load_refiner(find_refiner("lite")), random_inputs(5)
    expected = MaskDecoder(decoder)(*inputs[:-1])
    torch.testing.assert_close(SubjectDecoder(decoder)(*inputs), expected, atol=1e-4, rtol=0)


def test_the_average_keeps_a_share_of_the_changes():
    decoder, network = load_refiner(find_refiner("lite")), SubjectDecoder(load_refiner(find_refiner("lite")))
    for weight in network.parameters():
        weight.data += 1
    network.average_with(decoder, 0.75)
    torch.testing.assert_close(network.decoder.last.weight, decoder.last.weight + 0.75)
    assert (network.embed.weight == 0.75).all()


@pytest.mark.slow
def test_the_exported_file_gives_the_same_masks(tmp_path):
    network = SubjectDecoder(load_refiner(find_refiner("lite")))
    torch.nn.init.normal_(network.embed.weight, std=0.02)
    export(network, tmp_path / "subjects.onnx")
    session = new_session(str(tmp_path / "subjects.onnx"), "the weights for subjects")
    for inputs in map(random_inputs, (0, 5)):
        named = {own.name: value.numpy() for own, value in zip(session.get_inputs(), inputs, strict=True)}
        np.testing.assert_allclose(session.run(None, named)[0], network(*inputs)[0].detach(), atol=0.05)
