"""The recipe of the paper has the settings of docs/method.md, section 8."""

from gsanet.training.batches import learning_rate
from gsanet.training.config import load_config
from gsanet.training.recipes import find_recipe
from gsanet.utils.config import diff_settings

RECIPE = load_config("paper-mit-b2")
WITH_YOUTUBE_VOS = load_config("paper-mit-b2-ytvos")


def test_schedule_and_batch():
    for stage in (RECIPE.pretrain, RECIPE.train):
        assert stage.batch == 12 and stage.weight_decay == 0 and stage.backbone_lr == 1
        assert {size[0] for size in stage.sizes} == {384, 416, 448, 480, 512}
        assert learning_rate(stage, 0) == 1e-4
        assert abs(learning_rate(stage, stage.steps - 1) - 1e-5) < 1e-12
        assert stage.augmentation.rotate == 15 and stage.augmentation.rotate_probability == 0.2
    # 200 epochs.
    assert RECIPE.pretrain.steps == 200 * 10553 // 12
    assert RECIPE.train.steps == 200 * (2079 - 356) // 12
    assert WITH_YOUTUBE_VOS.train.steps == 200 * 2 * (2079 - 356) // 12


def test_references_data_and_flow():
    train = RECIPE.train
    assert RECIPE.model.references == 4 and train.group == 5 and train.references == "own"
    assert train.sampler == "epoch" and [v.path for v in train.videos] == ["DAVIS_train"]
    assert [v.path for v in WITH_YOUTUBE_VOS.train.videos] == ["DAVIS_train", "YTVOS_train"]
    assert train.flow.gaps == () and train.synthetic == 0
    assert train.flow.require_folder


def test_the_second_recipe_differs_in_data_and_length_only():
    changes = diff_settings(RECIPE.to_dict(), WITH_YOUTUBE_VOS.to_dict())
    changed = {".".join(names) for names, _, _ in changes}
    assert changed == {"train.steps", "train.validate_every", "train.videos", "train.cache"}


def test_only_the_recipe_with_youtube_vos_is_called_published():
    assert "published" in find_recipe("paper-mit-b2-ytvos").summary
    assert "published" not in find_recipe("paper-mit-b2").summary
