"""Recipes: valid and invalid settings."""

import re
from dataclasses import replace
from operator import attrgetter

import pytest

from gsanet.model.config import IMAGENET_MEAN, IMAGENET_STD
from gsanet.training.batches import learning_rate
from gsanet.training.config import StageConfig, TrainingConfig, keep_normalization, load_config
from gsanet.utils.errors import GsanetError


def test_file_and_changes_are_merged(tmp_path):
    file = tmp_path / "recipe.toml"
    file.write_text('seed = 7\n[model]\nvariant = "lite"\nclusters = 32\n[train]\nlr = 2e-4\nheld_out = ["bear"]\n')
    recipe = load_config(file, ["train.lr=5e-4", "train.augmentation.flip=0", "data=somewhere", "train.steps=9"])
    assert recipe.seed == 7
    assert recipe.model.clusters == 32 and recipe.model.backbone == "tf_efficientnet_lite2"
    assert recipe.train.lr == 5e-4 and recipe.train.augmentation.flip == 0.0
    assert recipe.train.held_out == ("bear",) and recipe.train.steps == 9
    assert recipe.data == "somewhere"


def test_variants_have_published_names():
    recipe = load_config(None, ["model.variant=gsanet-mit-b2", "model.backbone_norm_eps=1e-5"])
    assert recipe.model.backbone == "mit_b2" and recipe.model.backbone_norm_eps == 1e-5


def test_normalization_follows_the_encoder(tmp_path):
    lite = load_config(None).model
    for backbone in ("resnet50", "vit_small_patch14_dinov2", "mit_b0"):
        model = load_config(None, [f"model.backbone={backbone}"]).model
        assert (model.mean, model.std) == (IMAGENET_MEAN, IMAGENET_STD)
    assert load_config(None, ["model.backbone=vit_base_patch16_224"]).model.mean == (0.5, 0.5, 0.5)
    chosen = load_config(None, ["model.backbone=resnet50", "model.mean=[0.1,0.1,0.1]"])
    assert chosen.model.mean == (0.1, 0.1, 0.1)
    # Earlier versions trained every encoder with the values of `lite`. Their runs and weights keep them.
    recipe = load_config(None, ["model.backbone=resnet50"])
    earlier = replace(recipe.model, mean=lite.mean, std=lite.std)
    assert keep_normalization(recipe, tmp_path, None) == recipe
    assert keep_normalization(recipe, tmp_path, earlier).model == earlier
    assert keep_normalization(chosen, tmp_path, earlier) == chosen
    (tmp_path / "recipe.toml").write_text('[model]\nbackbone="resnet50"\nmean=[0.5,0.5,0.5]\nstd=[0.5,0.5,0.5]\n')
    assert keep_normalization(recipe, tmp_path, None).model == earlier


INVALID = [
    ("train.steps=-5", "train.steps should be greater than or equal to 0, got -5"),
    ("train.steps=2.5", "train.steps should be a valid integer, got 2.5"),
    ('train.steps="9"', "train.steps should be a valid integer, got '9'"),
    ("train.steps=true", "train.steps should be a valid integer, got True"),
    ("train.batch=0", "train.batch should be greater than or equal to 1, got 0"),
    ("train.batch=7", "train.batch must be a multiple of group (4), got 7"),
    ("train.accumulate=0", "train.accumulate should be greater than or equal to 1, got 0"),
    ("train.group=-2", "train.group should be greater than or equal to 1, got -2"),
    ('train.references="none"', "train.references should be 'shared' or 'own', got 'none'"),
    ("train.sizes=[]", "train.sizes should have at least 1 item, got []"),
    ("train.sizes=[64,64]", "train.sizes[0] should be a valid array, got 64"),
    ("train.sizes=[[64]]", "train.sizes[0][1] is missing"),
    ("train.sizes=[[64,64],[64,64,64]]", "train.sizes[1] should have at most 2 items, got [64, 64, 64]"),
    ("train.sizes=[[63,64]]", "train.sizes[0][0] should be greater than or equal to 64, got 63"),
    ("train.sizes=[[64,65]]", "train.sizes must be divisible by loss_stride (2), got 64x65"),
    ("train.lr=-1", "train.lr should be greater than or equal to 0, got -1"),
    ("train.lr=nan", "train.lr should be a finite number, got nan"),
    ("train.lr=inf", "train.lr should be a finite number, got inf"),
    ("train.lr_end=-1e-9", "train.lr_end should be greater than or equal to 0, got -1e-09"),
    ("train.warmup=-1", "train.warmup should be greater than or equal to 0, got -1"),
    ("train.backbone_lr=-0.1", "train.backbone_lr should be greater than or equal to 0, got -0.1"),
    ("train.weight_decay=-1", "train.weight_decay should be greater than or equal to 0, got -1"),
    ("train.clip=-1.0", "train.clip should be greater than or equal to 0, got -1.0"),
    ("train.ema=-0.1", "train.ema should be greater than or equal to 0, got -0.1"),
    ("train.loss_stride=0", "train.loss_stride should be greater than or equal to 1, got 0"),
    ("train.outline=-1", "train.outline should be greater than or equal to 0, got -1"),
    ("train.synthetic=1.5", "train.synthetic should be less than or equal to 1, got 1.5"),
    ("train.distractor=-0.5", "train.distractor should be greater than or equal to 0, got -0.5"),
    ('train.sampler="random"', "train.sampler should be 'weighted' or 'epoch', got 'random'"),
    ('train.held_out="bear"', "train.held_out should be a valid array, got 'bear'"),
    (
        "train.held_out=[1,2]",
        "train.held_out[0] should be a valid string, got 1; train.held_out[1] should be a valid string, got 2",
    ),
    ("train.validate_every=0", "train.validate_every should be greater than or equal to 1, got 0"),
    ("train.validate_frames=-1", "train.validate_frames should be greater than or equal to 0, got -1"),
    ("train.long_side=0", "train.long_side should be greater than or equal to 1, got 0"),
    ("train.cache=1", "train.cache should be a valid boolean, got 1"),
    ("train.videos=[]", "train.videos should have at least 1 item, got []"),
    ('train.videos="a"', "train.videos should be a valid array, got 'a'"),
    ("train.videos=[1]", "train.videos[0] should be an object, got 1"),
    ("train.videos=[{weight=1.0}]", "train.videos[0].path is missing"),
    ('train.videos=[{path=""}]', "train.videos[0].path should have at least 1 character, got ''"),
    ('train.videos=[{path="a"}, {path="b", weight=0.0}]', "train.videos[1].weight should be greater than 0, got 0.0"),
    ('train.videos=[{path="a", wieght=1.0}]', "train.videos[0].wieght is not a setting; did you mean weight?"),
    ("train.augmentation=3", "train.augmentation should be an object, got 3"),
    ("train.augmentation.flip=2", "train.augmentation.flip should be less than or equal to 1, got 2"),
    ("train.augmentation.crop=0.0", "train.augmentation.crop should be greater than 0, got 0.0"),
    ("train.augmentation.crop=1.1", "train.augmentation.crop should be less than or equal to 1, got 1.1"),
    ("train.augmentation.rotate=-15", "train.augmentation.rotate should be greater than or equal to 0, got -15"),
    ("train.augmentation.jitter=1.5", "train.augmentation.jitter should be less than or equal to 1, got 1.5"),
    (
        'train.flow.dis=["finest"]',
        "train.flow.dis must list presets of DIS (ultrafast, fast, medium, sharp, link, fine), got ('finest',)",
    ),
    ("train.flow.gaps=[1,0]", "train.flow.gaps must not hold 0, the frame itself, got (1, 0)"),
    ("train.flow.gaps=[0.5]", "train.flow.gaps[0] should be a valid integer, got 0.5"),
    ("train.flow.global_motion=-1", "train.flow.global_motion should be greater than or equal to 0, got -1"),
    ("train.flow.blank=2", "train.flow.blank should be less than or equal to 1, got 2"),
    ("train.motion.still=-1", "train.motion.still should be greater than or equal to 0, got -1"),
    ("train.motion.near=-1", "train.motion.near should be greater than or equal to 0, got -1"),
    ("train.motion.camera=-0.1", "train.motion.camera should be greater than or equal to 0, got -0.1"),
    ("train.speed=3", "train.speed is not a setting; there are accumulate, augmentation, "),
    ("train.stesp=3", "train.stesp is not a setting; did you mean steps?"),
    ("tarin.steps=3", "tarin is not a setting; did you mean train?"),
    ("train=3", "train should be an object, got 3"),
    ("model=3", "model should be an object, got 3"),
    ("model.slots=1", "model.slots should be greater than or equal to 2, got 1"),
    ("model.channels=48.5", "model.channels should be a valid integer, got 48.5"),
    ("model.neighbours=65", "model.neighbours must not exceed clusters (64), got 65"),
    ("model.detail_channels=-1", "model.detail_channels should be greater than or equal to 0, got -1"),
    ('model.variant="huge"', "model.variant must be one of lite, base, mit_b0, mit_b2, resnet101, got 'huge'"),
    ("model.variant=3", "model.variant must be one of lite, base, mit_b0, mit_b2, resnet101, got 3"),
    ("seed=-1", "seed should be greater than or equal to 0, got -1"),
    ("seed=17592186044416", "seed should be less than 17592186044416, got 17592186044416"),
    ('precision="int8"', "precision should be 'auto', 'float32', 'bfloat16' or 'float16', got 'int8'"),
    ('accelerator="tpu"', "accelerator should be 'auto', 'cpu', 'cuda' or 'mps', got 'tpu'"),
    ("devices=2", "devices should be a valid string, got 2"),
    ("nodes=0", "nodes should be greater than or equal to 1, got 0"),
    ('norm="layer"', "norm should be 'batch', 'synchronised' or 'frozen', got 'layer'"),
    ("threads=-1", "threads should be greater than or equal to 0, got -1"),
    ("workers=-1", "workers should be greater than or equal to 0, got -1"),
    ("log_every=0", "log_every should be greater than or equal to 1, got 0"),
    ("checkpoint_minutes=-1", "checkpoint_minutes should be greater than or equal to 0, got -1"),
    ("log_every=2026-01-01", "log_every should be a valid integer, got '2026-01-01'"),
]


@pytest.mark.parametrize(
    ("name", "text", "value"),
    [
        ("train.steps", "0", 0),
        ("train.lr", "0", 0.0),
        ("train.ema", "1", 1.0),
        ("train.clip", "inf", float("inf")),
        ("train.long_side", "48", 48),
        ("train.validate_frames", "0", 0),
        ("pretrain.validate_frames", "0", 0),
        ("checkpoint_minutes", "inf", float("inf")),
        ("seed", "4294967296", 2**32),
        ("data", '""', ""),
        ("model.dropout", "1", 1.0),
        ("model.backbone_norm_eps", "0", 0.0),
    ],
)
def test_limits_of_earlier_versions_are_accepted(name, text, value):
    assert attrgetter(name)(load_config(None, [f"{name}={text}"])) == value


@pytest.mark.parametrize(("change", "message"), INVALID, ids=[change for change, _ in INVALID])
def test_a_wrong_value_is_one_line_with_its_source(change, message, tmp_path):
    file = tmp_path / "recipe.toml"
    file.write_text(change)
    for recipe, changes, source in ((file, [], file), (None, [change], "--set")):
        with pytest.raises(GsanetError) as caught:
            load_config(recipe, changes)
        assert str(caught.value).startswith(f"{source}: {message}")
        assert "\n" not in str(caught.value)


def test_errors_of_several_sources_are_listed_together(tmp_path):
    file = tmp_path / "recipe.toml"
    file.write_text("nodes = 0\n[train]\nsteps = -5\n")
    with pytest.raises(GsanetError) as caught:
        load_config(file, ["train.ema=-7"], {"nodes": 0})
    assert str(caught.value) == (
        f"--nodes: nodes should be greater than or equal to 1, got 0; "
        f"{file}: train.steps should be greater than or equal to 0, got -5; "
        "--set: train.ema should be greater than or equal to 0, got -7"
    )


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ("steps", "--set takes key=value, got 'steps'"),
        ("=3", "--set takes key=value, got '=3'"),
        ("train.steps.x=3", "--set train.steps.x=3: steps is not a table of settings"),
        ("train.steps=many", "--set: train.steps should be a valid integer, got 'many'"),
        (
            "train.held_out=[bear",
            "--set train.held_out=[bear: cannot read this list or table. Check its brackets, or write names without "
            "them, as in --set train.videos=mine --set train.held_out=bear,walk",
        ),
    ],
)
def test_invalid_set_options(change, message):
    with pytest.raises(GsanetError, match=f"^{re.escape(message)}$"):
        load_config("lite", [change])


@pytest.mark.parametrize(
    ("text", "paths"),
    [
        ("mine", ["mine"]),
        ("mine, my clips,2024", ["mine", "my clips", "2024"]),
        ('["mine"]', ["mine"]),
        ("[{path=mine}]", ["mine"]),  # as it arrives from Windows PowerShell
        ("[a, {path = my clips , weight=0.5, optional=true}]", ["a", "my clips"]),
        ('[{path="a,[b]=c"}, {path=\'d, e\'}, "\\u00e9\\"f"]', ["a,[b]=c", "d, e", 'é"f']),
        (r"C:\data\mine", [r"C:\data\mine"]),
        (r"[{path=C:\data\mine}]", [r"C:\data\mine"]),
        (r'[{path="C:\data\mine"}, "C:\temp\new", "C:\\temp"]', [r"C:\data\mine", r"C:\temp\new", r"C:\temp"]),
    ],
)
def test_datasets_need_no_quotes(text, paths):
    assert [video.path for video in load_config(None, [f"train.videos={text}"]).train.videos] == paths


@pytest.mark.parametrize(
    ("change", "names"),
    [
        ("train.held_out=bear", ("bear",)),
        ("train.held_out=007,2024,true", ("007", "2024", "true")),
        ("train.held_out=[bear, car-turn]", ("bear", "car-turn")),
        ("train.held_out=", ()),
        ("train.flow.dis=sharp,fast", ("sharp", "fast")),
        ("model.frozen_encoders=dinov2-small", ("dinov2-small",)),
    ],
)
def test_lists_of_names_need_no_quotes(change, names):
    assert attrgetter(change.partition("=")[0])(load_config("lite", [change])) == names


@pytest.mark.parametrize(
    ("name", "value"), [("pretrain.synthetic", "0.5"), ("pretrain.flow.blank", "0.5"), ("pretrain.held_out", '["a"]')]
)
def test_a_setting_that_its_stage_ignores_gives_a_warning(name, value, tmp_path, caplog):
    (file := tmp_path / "recipe.toml").write_text(f"{name} = {value}")
    load_config(file)
    load_config(None, [f"{name}={value}"])
    assert caplog.messages == [f"{name} has no effect: this setting works only in [train]"] * 2


def test_options_override_set_and_whole_numbers_become_floats():
    recipe = load_config("lite", ["train.lr=1", "nodes=3"], {"nodes": 2, "devices": "0,1"})
    assert recipe.train.lr == 1.0 and type(recipe.train.lr) is float
    assert recipe.nodes == 2 and recipe.devices == "0,1"


def test_python_gives_the_same_errors():
    for create in (lambda: StageConfig(steps=-5), lambda: replace(TrainingConfig().train, steps=-5)):
        with pytest.raises(GsanetError, match=r"^steps should be greater than or equal to 0, got -5$"):
            create()


def test_invalid_toml_is_an_error_with_the_file_name(tmp_path):
    file = tmp_path / "bad.toml"
    file.write_text("lr == 3")
    with pytest.raises(GsanetError, match=r"bad\.toml is not TOML"):
        load_config(file)
    file.write_bytes(b"data = '\xff'")
    with pytest.raises(GsanetError, match=r"cannot read the recipe .*bad\.toml: it is not UTF-8 text"):
        load_config(file)


def test_learning_rate_rises_and_falls_along_a_cosine():
    config = StageConfig(steps=101, warmup=1, lr=1.0, lr_end=0.1)
    assert learning_rate(config, 0) == 1.0
    assert learning_rate(config, 100) == pytest.approx(0.1)
    middle = learning_rate(config, 50)
    assert 0.54 < middle < 0.57
    warm = StageConfig(steps=100, warmup=10, lr=1.0)
    assert learning_rate(warm, 0) == pytest.approx(0.1)
