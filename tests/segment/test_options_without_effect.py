"""An accepted option without effect gives one warning."""

import pytest

from gsanet.segment.options import Options, warn_no_effect
from gsanet.segment.presets import preset
from gsanet.segment.segmenter import Segmenter


@pytest.fixture(autouse=True)
def _no_earlier_warnings():
    warn_no_effect.cache_clear()


@pytest.mark.parametrize(
    ("quality", "changes", "option"),
    [
        (None, {"smooth": False}, "--no-smooth"),
        (None, {"refine": "none", "refine_size": 224}, "--refine-size"),
        ("plain", {"keyframe_interval": 3}, "--keyframe-interval"),
        (None, {"keyframes": False, "keyframe_overlap": 0.5}, "--keyframe-overlap"),
        (None, {"flow": "none", "flow_directions": "both"}, "--flow-directions"),
        (None, {"mask_start": 0}, "--mask-start"),
        (None, {"flip": True}, "--flip"),
        (None, {"scales": (1, 1.5)}, "--scales"),
        (None, {"flow": "dis+dis-fast"}, "--flow"),
        (None, {"flow_directions": "both"}, "--flow-directions"),
        (None, {"refine": "none", "keyframe_interval": 3}, "--keyframe-interval"),
        (None, {"scales": (1,), "flip": False}, None),
        ("plain", {"smooth": True, "flip": True, "scales": (1, 1.5), "flow_directions": "both"}, None),
        ("plain", {"object": "all", "keyframe_interval": 3}, None),
        ("plain", {"hint": "3,4", "refine_size": 224}, None),
        *((quality, {}, None) for quality in ("fast", "balanced", "best", "plain")),
    ],
)
def test_only_given_options_without_effect_are_named(caplog, quality, changes, option):
    preset(quality, changes).warn_without_effect()
    assert [message.partition(" has no effect")[0] for message in caplog.messages] == ([option] if option else [])


def test_the_api_warns_once_for_all_clips(tiny_runtime, tiny_frames, caplog):
    segmenter = Segmenter(tiny_runtime, Options(mask_start=1))
    for _ in range(2):
        segmenter.segment(tiny_frames[0])
    assert caplog.messages == ["--mask-start has no effect without mask files: leave it out"]
    segmenter.live(keyframe_interval=3).close()
    assert caplog.messages[1:] == ["--keyframe-interval has no effect without key frames: leave it out"]
