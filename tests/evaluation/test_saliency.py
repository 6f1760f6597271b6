"""Saliency measures equal those of pysodmetrics, averaged over frames, then over sequences."""

import warnings
from pathlib import Path

import numpy as np
import pytest
from discs import LENGTHS, SIZE, truth_masks
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra.numpy import array_shapes, arrays
from PIL import Image

from gsanet.evaluation import evaluate
from gsanet.evaluation.saliency_measures import measure_saliency
from gsanet.utils.errors import GsanetError

sod = pytest.importorskip("py_sod_metrics.sod_metrics", reason="pysodmetrics is not installed")


def saliency_maps(name):
    rng = np.random.default_rng(len(name))
    return [
        np.where(mask, rng.integers(90, 256, SIZE), rng.integers(0, 140, SIZE)).astype(np.uint8)
        for mask in truth_masks(name)
    ]


@pytest.fixture
def soft(tmp_path: Path) -> Path:
    for name in LENGTHS:
        (tmp_path / "soft" / name).mkdir(parents=True)
        for i, values in enumerate(saliency_maps(name)):
            Image.fromarray(values).save(tmp_path / "soft" / name / f"{i:05d}.png")
    return tmp_path / "soft"


def expected_scores():
    scores = {}
    curves = {"F": [], "E": []}
    for name in LENGTHS:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")
            measures = [sod.MAE(), sod.Smeasure(), sod.Fmeasure(), sod.Emeasure()]
        for values, mask in list(zip(saliency_maps(name), truth_masks(name), strict=True))[1:-1]:
            for measure in measures:
                measure.step(values, mask.astype(np.uint8) * 255)
        mae, s_measure, f_measure, e_measure = (m.get_results() for m in measures)
        measured = {
            "MAE": mae["mae"],
            "S": s_measure["sm"],
            "F_adaptive": f_measure["fm"]["adp"],
            "E_adaptive": e_measure["em"]["adp"],
        }
        for key, value in measured.items():
            scores.setdefault(key, []).append(float(value))
        curves["F"].append(f_measure["fm"]["curve"])
        curves["E"].append(e_measure["em"]["curve"])
    result = {key: float(np.mean(values)) for key, values in scores.items()}
    for key, curve in curves.items():
        result[f"{key}_max"] = float(np.mean(curve, axis=0).max())
        result[f"{key}_mean"] = float(np.mean(curve))
    return result


def test_scores_agree_with_pysodmetrics(gt, soft):
    overall = evaluate(soft, gt, protocol_name="vsod").result.overall
    for key, value in expected_scores().items():
        assert overall[key] == pytest.approx(value, abs=1e-6), key


@pytest.mark.filterwarnings("ignore")
@given(data=st.data(), shape=array_shapes(min_dims=2, max_dims=2, min_side=2, max_side=9), stretch=st.booleans())
def test_each_frame_agrees_with_pysodmetrics(data, shape, stretch):
    saliency, truth = data.draw(arrays(np.uint8, shape)), data.draw(arrays(bool, shape))
    mae, s, f, e = sod.MAE(), sod.Smeasure(), sod.Fmeasure(), sod.Emeasure()
    for measure in (mae, s, f, e):
        measure.step(*((saliency, truth * 255) if stretch else (saliency / 255, truth)), normalize=stretch)
    scores, curves = measure_saliency(saliency, truth, stretch=stretch)
    expected = {"S": s.sms[0], "MAE": mae.maes[0], "F_adaptive": f.adaptive_fms[0], "E_adaptive": e.adaptive_ems[0]}
    if np.isnan(expected["S"]):  # it averages an empty quadrant if the object lies in the last row or column
        assert 0 <= scores.pop("S") <= 1
        del expected["S"]
    assert scores == pytest.approx(expected, abs=1e-9)
    assert np.allclose(curves["F"], f.changeable_fms[0]) and np.allclose(curves["E"], e.changeable_ems[0])


def test_maps_without_stretching_keep_their_values(gt, tmp_path):
    for name in LENGTHS:
        (tmp_path / "pale" / name).mkdir(parents=True)
        for i, mask in enumerate(truth_masks(name)):
            Image.fromarray(mask.astype(np.uint8) * 51).save(tmp_path / "pale" / name / f"{i:05d}.png")
    stretched = evaluate(tmp_path / "pale", gt, protocol_name="vsod").result
    plain = evaluate(tmp_path / "pale", gt, protocol_name="vsod", stretch=False).result
    assert stretched.overall["MAE"] == 0
    fraction = np.mean([np.mean([m.mean() for m in truth_masks(n)[1:-1]]) for n in LENGTHS])
    assert plain.overall["MAE"] == pytest.approx(0.8 * fraction)
    assert "Maps are not stretched." in plain.choices


def test_object_labels_are_not_a_saliency_map(gt, soft):
    labels = truth_masks("duck")[2].astype(np.uint8)
    labels[:5] = 2
    image = Image.fromarray(labels)
    image.putpalette([0, 0, 0, 128, 0, 0, 0, 128, 0])
    image.save(soft / "duck" / "00002.png")
    with pytest.raises(GsanetError, match="2 objects"):
        evaluate(soft, gt, protocol_name="vsod")
