"""Functions and modules of gsanet 0.1 still work."""

from __future__ import annotations

import pytest

from gsanet.weights.packaged import find_weights

pytestmark = pytest.mark.filterwarnings("ignore::DeprecationWarning")


@pytest.mark.fake_networks
def test_segment_clips_with_plans(short_clip, tiny_weights, tmp_path):
    from gsanet.errors import GsanetError

    from gsanet.segment import Plan, Segmenter, clip_name, find_clips, plan_clips, segment_clip

    segmenter = Segmenter.from_pretrained(tiny_weights, flow="none")
    sources = find_clips([str(short_clip.parent / "*.mp4")])
    assert sources == [short_clip]
    with pytest.raises(GsanetError, match="nothing matches"):
        find_clips([str(tmp_path / "*.mp4")])
    (plan,) = plan_clips(sources, tmp_path, segmenter, ("masks",))
    assert (plan.folder, plan.finished) == (tmp_path / clip_name(short_clip), False)
    assert segment_clip(segmenter, plan=plan, save=("masks",))["frames"] == 4
    (plan,) = plan_clips(sources, tmp_path, segmenter=segmenter, save=("masks",), existing="resume")
    assert plan.finished
    assert segment_clip(segmenter, Plan(short_clip, tmp_path / "other", False), save=("masks",))["frames"] == 4
    assert len(list((tmp_path / "other" / "masks").iterdir())) == 4


@pytest.mark.process
@pytest.mark.fake_networks
def test_export_a_model_to_a_folder(tiny_frames, tmp_path):
    from gsanet.export import Facts, export_onnx
    from gsanet.model.checkpoint import load_model

    from gsanet.segment import Segmenter

    with find_weights("lite") as file:
        files = export_onnx(load_model(file), tmp_path / "exported", (64, 96), facts=Facts("lite"), check=False)
    assert Segmenter.from_pretrained(files[0], flow="none", size=64).segment(tiny_frames[:2]).shape == (2, 64, 96)
