"""Comparison of two runs: intervals, p-values and verdicts."""

import math
from itertools import product

import numpy as np
import pytest

from gsanet.evaluation.compare import bootstrap, compare, interval, sign_change_test
from gsanet.evaluation.result import Result, SequenceResult
from gsanet.utils.errors import GsanetError


def run(name, values, protocol="fbms"):
    sequences = [SequenceResult(k, ["0"], {"J": [v]}, {"J": v}, [0.1]) for k, v in values.items()]
    return Result(name, protocol, "J", [], sequences, {"J": float(np.mean(list(values.values())))})


def random_scores(count, mean, std, seed):
    rng = np.random.default_rng(seed)
    return {f"s{i}": float(v) for i, v in enumerate(rng.normal(mean, std, count))}


def test_constant_gain_is_significant():
    base = random_scores(20, 0.7, 0.15, 0)
    better = {k: v + 0.01 for k, v in base.items()}
    comparison = compare(run("a", base), run("b", better))
    assert comparison.difference.mean == pytest.approx(0.01)
    assert comparison.difference.low == pytest.approx(0.01)
    assert comparison.p < 0.001
    assert comparison.verdict == "significantly higher (higher on 20 of 20 sequences)"
    assert compare(run("b", better), run("a", base)).verdict.startswith("significantly lower")


def test_noise_is_not_significant():
    base, other = random_scores(20, 0.7, 0.1, 1), random_scores(20, 0.7, 0.1, 2)
    comparison = compare(run("a", base), run("b", other))
    assert comparison.difference.low < 0 < comparison.difference.high
    assert comparison.p > 0.05
    assert "no clear difference" in comparison.verdict


def test_bootstrap_interval_matches_the_normal_distribution():
    values = np.random.default_rng(3).normal(0.6, 0.2, 400)
    estimate = bootstrap(values)
    half_width = 1.96 * values.std(ddof=1) / math.sqrt(400)
    assert estimate.high - estimate.mean == pytest.approx(half_width, rel=0.1)
    assert estimate.mean - estimate.low == pytest.approx(half_width, rel=0.1)
    assert bootstrap(values) == estimate


def test_equal_runs_and_single_sequences():
    scores = random_scores(12, 0.5, 0.1, 4)
    comparison = compare(run("a", scores), run("b", scores))
    assert (comparison.difference.mean, comparison.p) == (0, 1)
    single = compare(run("a", {"x": 0.4}), run("b", {"x": 0.6}))
    assert math.isnan(single.p)
    assert single.verdict == "one sequence is too few to tell"
    assert math.isnan(interval(run("a", {"x": 0.4})).low)


def test_saved_run_equals_the_original(tmp_path):
    """The file stores six digits. Smaller differences are ignored."""
    result = run("a", dict.fromkeys(random_scores(12, 0.5, 0.1, 4), 1 / 13))
    result.save(tmp_path / "scores.json")
    for pair in ((result, Result.load(tmp_path / "scores.json")), (Result.load(tmp_path / "scores.json"), result)):
        comparison = compare(*pair)
        assert (comparison.difference.mean, comparison.p) == (0, 1)
        assert comparison.verdict == "no clear difference (higher on 0 of 12 sequences)"


def test_verdict_for_few_sequences():
    base = random_scores(20, 0.5, 0.1, 0)
    for count, verdict in (
        (2, "2 sequences are too few to tell, at least 6 are needed (higher on 2 of 2 sequences)"),
        (5, "5 sequences are too few to tell, at least 6 are needed (higher on 5 of 5 sequences)"),
        (6, "significantly higher (higher on 6 of 6 sequences); 6 sequences are few, so interpret with care"),
    ):
        scores = dict(list(base.items())[:count])
        comparison = compare(run("a", scores), run("b", {name: value + 0.1 for name, value in scores.items()}))
        assert comparison.p == pytest.approx(2 / 2**count)
        assert comparison.verdict == verdict


@pytest.mark.parametrize("count", [2, 3, 7, 12])
def test_sign_change_test_is_exact_for_few_sequences(count):
    differences = np.round(np.random.default_rng(count).normal(0.02, 0.05, count), 6)
    means = [abs(np.dot(signs, differences)) for signs in product((-1, 1), repeat=count)]
    expected = np.mean([mean >= abs(differences.sum()) - 1e-9 for mean in means])
    assert sign_change_test(differences) == pytest.approx(expected)
    assert sign_change_test(-differences) == pytest.approx(expected)


def test_sign_change_test_samples_many_sequences():
    differences = np.random.default_rng(0).normal(0.01, 0.05, 30)
    # Differences of zero change no mean, so they leave the p-value as it is.
    sampled = sign_change_test(np.concatenate((differences, np.zeros(5))))
    assert sampled == pytest.approx(sign_change_test(differences), abs=0.01)


def test_compare_uses_shared_sequences_of_one_protocol():
    comparison = compare(run("a", {"x": 0.1, "y": 0.5}), run("b", {"y": 0.6, "z": 0.9}))
    assert list(comparison.sequences) == ["y"]
    with pytest.raises(GsanetError, match="no sequence in common"):
        compare(run("a", {"x": 0.1}), run("b", {"y": 0.2}))
    with pytest.raises(GsanetError, match="compare runs with the same protocol"):
        compare(run("a", {"x": 0.1}), run("b", {"x": 0.1}, protocol="segtrack2"))


def test_different_frames_of_a_sequence_are_an_error():
    base, other = run("a", {"x": 0.1}), run("b", {"x": 0.1})
    other.sequences[0].frames.append("1")
    with pytest.raises(GsanetError, match="b was evaluated on 2 frames of x and a on 1"):
        compare(base, other)
