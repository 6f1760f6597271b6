"""The switches for the rules of the engine, and the table of their gains."""

import builtins
import dis
import inspect
from collections import defaultdict
from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest

from benchmarks.quality.plan import SetPlan
from benchmarks.quality.scores import Score
from benchmarks.quality.sets import Clip
from benchmarks.rules import gains
from benchmarks.rules.places import RULES, SHORTCUTS
from benchmarks.rules.savings import saving
from benchmarks.rules.switches import Rule, find_function, switchable
from gsanet import GsanetError
from gsanet.segment.engine.cleaning import remove_specks

SPECKS = Rule("specks", "engine.cleaning:remove_specks", "_clean(", "probability[place]")


def stray_pixels(count):
    """The number of specks beside a square of 1,600 pixels that remain after the cleaning."""
    probability = np.zeros((64, 64), np.float32)
    probability[:40, :40] = probability[50, : 2 * count : 2] = 1
    return int(remove_specks(probability, 0.5).sum()) - 1600


def unknown_names(code, namespace):
    """The global names that a function and its inner functions read, and that do not exist."""
    names = {step.argval for step in dis.get_instructions(code) if step.opname == "LOAD_GLOBAL"}
    inner = (unknown_names(constant, namespace) for constant in code.co_consts if inspect.iscode(constant))
    return (names - namespace.keys() - vars(builtins).keys()).union(*inner)


def test_each_rule_is_still_in_the_code_and_its_switch_reads_only_what_exists():
    with switchable([*RULES, *SHORTCUTS]):
        assert stray_pixels(3) == 0
        for rule in (*RULES, *SHORTCUTS):
            function = find_function(rule.function)
            assert not unknown_names(function.__code__, function.__globals__), rule.name


@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.name)
def test_the_code_and_the_table_name_each_rule(rule):
    assert f'ule "{rule.name}"' in inspect.getsource(find_function(rule.function))
    assert f"| {rule.name} |" in Path(gains.__file__).with_name("README.md").read_text(encoding="utf-8")


def test_a_switch_records_the_effect_turns_the_rule_off_and_leaves_no_trace():
    with switchable([SPECKS]) as switches:
        switches.effects = defaultdict(float)
        assert stray_pixels(3) == 0 and switches.effects == {"specks": pytest.approx(3 / 1603)}
        switches.off = "specks"
        assert stray_pixels(3) == 3
    assert stray_pixels(3) == 0


@pytest.mark.parametrize("start", ["gone(", "probability"], ids=["missing", "ambiguous"])
def test_a_rule_needs_one_place(start):
    with pytest.raises(GsanetError, match="exactly once"), switchable([SPECKS._replace(start=start)]):
        pass


def test_only_the_most_affected_clips_run_again_and_a_second_run_repeats_none(tmp_path, monkeypatch):
    runs = []

    def clip(count):
        return Clip(str(count), lambda _: runs.append(count) or Score(100 - stray_pixels(count), 0))

    monkeypatch.setattr(gains, "RULES", [SPECKS])
    monkeypatch.setattr(gains, "open_segmenter", lambda *_: None)
    plans = [SetPlan("set", [*map(clip, (0, 5, 1, 2))])]
    for _ in range(2):
        gains.measure(gains.Records(tmp_path), plans, SimpleNamespace(rules=["specks"], most=2, cache=tmp_path))
    assert runs == [0, 5, 1, 2, 5, 2]
    assert gains.table_row(gains.Records(tmp_path), "specks") == "| specks | 2 of 3 | +7.0 | set/5 5.0, set/2 2.0 |  |"


def test_three_gains_do_not_hide_the_loss_of_a_further_clip():
    records = {name: gains.Record(90, {"specks": 1}, {"specks": 80}) for name in "ab"}
    records |= {name: gains.Record(90, {"specks": 0.5}) for name in "cde"}
    records["c"].without["specks"] = 89.5
    assert gains.next_clip(records, "specks", most=10) == "d"
    records["d"].without["specks"] = 89
    assert gains.next_clip(records, "specks", most=10) == "e"
    records["e"].without["specks"] = 120
    assert gains.next_clip(records, "specks", most=10) is None and "| -8.5 |" in gains.table_row(records, "specks")


def test_a_saving_is_a_share_of_the_run_without_the_shortcut():
    assert saving({"flow": 10, "write": 65}, {"flow": 35, "write": 65}, ["flow"]) == 0.25


def test_a_slower_machine_changes_no_saving():
    assert saving({"flow": 10, "write": 65}, {"flow": 70, "write": 130}, ["flow"]) == 0.25
