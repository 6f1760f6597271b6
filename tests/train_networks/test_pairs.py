"""The rendered pairs of frames for GSA-Net."""

from pathlib import Path

import numpy as np

from gsanet.data.layout import sequences
from gsanet.training.batches import samples_of_step
from gsanet.training.config import load_config
from gsanet.training.train_stage import TrainStage
from train_networks.clips.motion import Motion, transform
from train_networks.labels.records import read_records
from train_networks.pairs import dataset
from train_networks.pairs.action import draw_action
from train_networks.pool import Pool

SIZE, ORIGIN = (96, 128), np.zeros(2)


def moved(motion, point):
    return transform(motion.pose(1) @ np.linalg.inv(motion.pose(0)), np.array(point, float))


def test_the_near_ground_passes_faster():
    ground = Motion(ORIGIN, ORIGIN, velocity=np.array([2.0, 0]), parallax=0.1)
    np.testing.assert_allclose([moved(ground, (0, 0)), moved(ground, (0, 50))], [(2, 0), (7, 50)])


def test_spectators_stand_on_the_ground_and_stay_out_of_the_mask(library):
    spectators = 0
    for seed in range(10):
        clip = draw_action(np.random.default_rng(seed), library, library, SIZE)
        ids, ground = dataset.subject_ids(clip), clip.layers[0].motion
        assert ids == clip.subject_with_belongings and not clip.things[clip.subject].owner
        for layer in clip.layers:
            if layer.sprite.alphas:
                foot = transform(layer.motion.pose(0), layer.sprite.extent * (0.5, 1))
                is_spectator = layer.sprite.alphas.keys().isdisjoint(ids)
                assert np.allclose(moved(layer.motion, foot), moved(ground, foot)) == is_spectator
                spectators += is_spectator
    assert spectators > 5


def test_riders_and_vehicles_have_their_own_shares(data):
    training = read_records(data / "labels.jsonl")[0]
    person, held, other = training.things
    training = training._replace(things=[person, held._replace(category="bicycle"), other._replace(category="bicycle")])
    found = {
        share: [id for read in readers for id, thing in read().things.items() if thing.prominent]
        for share, readers in dataset.group_subjects(data, [training])
    }
    assert found == {dataset.SHARES["people"]: [1], dataset.SHARES["riders"]: [2], dataset.SHARES["vehicles"]: [3]}


def test_a_stopped_run_continues_with_the_same_files(free_data, tmp_path):
    def files(name, count):
        dataset.write_pairs(free_data, tmp_path / name, count, Pool(0), SIZE)
        return {file.name: file.read_bytes() for file in (tmp_path / name).glob("*/*")}

    files("stopped", 2)
    (tmp_path / "stopped/GT/pair000001_00001.png").unlink()
    assert files("stopped", 3) == files("whole", 3)
    assert [len(video.frames) for video in sequences(tmp_path / "whole", need_gt=True)] == [2, 2, 2]


def test_the_recipe_needs_no_other_data(free_data, tmp_path):
    dataset.write_pairs(free_data, tmp_path / "only/FREE_pairs", 3, Pool(0), SIZE)
    recipe = load_config(Path(dataset.__file__).with_name("recipe.toml"), options={"data": str(tmp_path / "only")})
    stage = TrainStage(recipe, tmp_path / "cache")
    samples = [stage.dataset[spec] for spec in samples_of_step(stage, 0)]
    assert recipe.backbone_weights == "" and recipe.model.free_weights and all(own.mask.any() for own in samples)
    assert sum(own.flow.float().std() > 0 for own in samples) >= 4, "the recipe blanks the flow of a few samples"
