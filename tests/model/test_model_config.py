"""Model configuration: validation, defaults and JSON."""

import json
import re
import subprocess
import sys
from dataclasses import FrozenInstanceError

import pytest

from gsanet.model.config import VARIANTS, GSANetConfig, variant
from gsanet.utils.errors import GsanetError


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"channels": 0}, "channels should be greater than or equal to 1, got 0"),
        ({"channels": 8.5}, "channels should be a valid integer, got 8.5"),
        ({"detail_channels": -1}, "detail_channels should be greater than or equal to 0, got -1"),
        ({"clusters": -2, "neighbours": 1}, "clusters should be greater than or equal to 1, got -2"),
        ({"iterations": 0}, "iterations should be greater than or equal to 1, got 0"),
        ({"kmeans_iterations": -1}, "kmeans_iterations should be greater than or equal to 0, got -1"),
        ({"references": True}, "references should be a valid integer, got True"),
        ({"size": 0}, "size should be greater than or equal to 1, got 0"),
        ({"slots": 1}, "slots should be greater than or equal to 2, got 1"),
        ({"neighbours": 65}, "neighbours must not exceed clusters (64), got 65"),
        ({"dropout": 1.5}, "dropout should be less than or equal to 1, got 1.5"),
        ({"dropout": float("nan")}, "dropout should be a finite number, got nan"),
        ({"std": (0.5, 0.0, 0.5)}, "std[1] should be greater than 0, got 0.0"),
        ({"dilations": (1, 2)}, "dilations[2] is missing"),
        ({"dilations": (1, 2, 3, 4)}, "dilations should have at most 3 items, got (1, 2, 3, 4)"),
        ({"backbone_norm_eps": -1e-5}, "backbone_norm_eps should be greater than or equal to 0, got -1e-05"),
        ({"backbone": ""}, "backbone should have at least 1 character, got ''"),
        ({"square": 1}, "square should be a valid boolean, got 1"),
        ({"pooling": "max"}, "pooling should be 'mean' or 'sum', got 'max'"),
        ({"slot_init": "learned"}, "slot_init should be 'guided' or 'random', got 'learned'"),
        ({"aggregation": "gru"}, "aggregation should be 'fat' or 'standard', got 'gru'"),
    ],
)
def test_invalid_values_are_errors(change, message):
    for create in (lambda: GSANetConfig(**change), lambda: variant("mit_b2", **change)):
        with pytest.raises(GsanetError) as caught:
            create()
        assert str(caught.value) == message
        assert isinstance(caught.value, ValueError)
    # JSON turns tuples into lists.
    with pytest.raises(ValueError, match=re.escape(message.replace("(1, 2", "[1, 2").removesuffix(")"))):
        GSANetConfig.from_dict(json.loads(json.dumps({**GSANetConfig().to_dict(), **change})))


def test_config_is_hashable_and_frozen():
    assert len({GSANetConfig(), variant("mit_b2"), variant("lite")}) == 2
    with pytest.raises(FrozenInstanceError):
        GSANetConfig().slots = 3


def test_config_does_not_import_torch():
    code = "import sys; from gsanet.model.config import variant; variant('lite'); print('torch' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True).stdout == "False\n"


def test_neighbours_may_exceed_clusters_without_the_knn_filter():
    assert GSANetConfig(clusters=4, knn_filter=False).neighbours == 16


def test_missing_fields_get_their_defaults():
    assert GSANetConfig.from_dict({"channels": 48}) == GSANetConfig(channels=48)


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("chanels", r"chanels is not a setting; did you mean channels\?"),
        ("zoom", "zoom is not a setting; there are ag"),
    ],
)
def test_unknown_field_is_an_error_that_names_known_fields(name, message):
    with pytest.raises(ValueError, match=message):
        GSANetConfig.from_dict({name: 3})
    with pytest.raises(ValueError, match=message):
        GSANetConfig(**{name: 3})


def test_unknown_variant_is_an_error():
    with pytest.raises(
        ValueError, match=r"unknown model variant 'mit_b9': choose one of lite, base, mit_b0, mit_b2, resnet101"
    ):
        variant("mit_b9")


CHANGED = GSANetConfig(
    backbone="resnet50", channels=96, slots=3, neighbours=8, dilations=(1, 2, 3), pooling="sum", square=False,
    slot_init="random", knn_filter=False, aggregation="standard", backbone_norm_eps=1e-5, std=(0.1, 0.2, 0.3),
)  # fmt: skip
SUMMING = [variant(name, pooling="sum", dilations=(1, 2, 3)) for name in VARIANTS]


@pytest.mark.parametrize("config", [*VARIANTS.values(), *SUMMING, CHANGED])
def test_json_round_trip(config):
    assert GSANetConfig.from_dict(json.loads(json.dumps(config.to_dict()))) == config
