"""Switches single rules of the engine off, and records how much each one changes. The package has no such switches.

A rule is an expression in a function. That function is compiled again with a choice between two expressions.
"""

import ast
import inspect
import pkgutil
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from types import CodeType, FunctionType
from typing import Any, NamedTuple

import numpy as np

from gsanet.evaluation import region_similarity
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import object_mask


class Rule(NamedTuple):
    """A place in the code, and what would stand there without the rule."""

    name: str
    function: str
    """As ``module:name``, below ``gsanet.segment``."""
    start: str
    """The rule is the shortest expression in the function that starts with this text."""
    without: str
    """An expression without side effects."""
    outcome: str = "value"
    """What follows from the ``value`` of either expression. The rule acts where the two outcomes differ."""


class Switches:
    """The state of all rules."""

    def __init__(self) -> None:
        self.off: str | None = None
        """Name of the rule that is switched off."""
        self.effects: defaultdict[str, float] | None = None
        """For each rule, the sum of its :func:`difference` over all calls. None: nothing is recorded."""

    def record(self, name: str, value: Any, without: Callable[[], Any], outcome: Callable[[Any], Any]) -> Any:
        """Returns the *value* of a rule, and adds to its effect."""
        if self.effects is not None and (effect := difference(outcome(value), outcome(without()))):
            self.effects[name] += effect
        return value


def difference(first: Any, second: Any) -> float:
    """From 0 to 1. That of two maps is one minus the IoU of their masks."""
    if isinstance(first, np.ndarray):
        return 1 - float(region_similarity(object_mask(first), object_mask(second)))
    return min(1, abs(float(first) - float(second)))


@contextmanager
def switchable(rules: Iterable[Rule]) -> Iterator[Switches]:
    """Adds a switch to each of the *rules*. Raises a GsanetError if one is no longer in its function."""
    switches, by_function = Switches(), defaultdict(list)
    for rule in rules:
        by_function[find_function(rule.function)].append(rule)
    originals = {function: function.__code__ for function in by_function}
    try:
        for function, its_rules in by_function.items():
            function.__code__ = _compile_with_switches(function, its_rules)
            function.__globals__["SWITCHES"] = switches
        yield switches
    finally:
        for function, code in originals.items():
            function.__code__ = code
            function.__globals__.pop("SWITCHES", None)


def find_function(name: str) -> FunctionType:
    """The function of a rule, by its :attr:`Rule.function`."""
    found = pkgutil.resolve_name(f"gsanet.segment.{name}")
    return inspect.unwrap(found.fget if isinstance(found, property) else found)


def _compile_with_switches(function: FunctionType, rules: Sequence[Rule]) -> CodeType:
    """The whole module is compiled, because ``super()`` needs the class around a method."""
    module, old = ast.parse(inspect.getsource(inspect.getmodule(function))), function.__code__
    lines, first = inspect.getsourcelines(function)
    expressions = [
        node for node in ast.walk(module) if isinstance(node, ast.expr) and first <= node.lineno < first + len(lines)
    ]
    module = _AddSwitches({_find_expression(expressions, rule): rule for rule in rules}).visit(module)
    codes = _nested_codes(compile(module, old.co_filename, "exec"))
    return next(code for code in codes if (code.co_name, code.co_firstlineno) == (old.co_name, old.co_firstlineno))


def _find_expression(expressions: Iterable[ast.expr], rule: Rule) -> ast.expr:
    matches = [node for node in expressions if ast.unparse(node).startswith(rule.start)]
    if len({node.lineno for node in matches}) != 1:
        raise GsanetError(f"{rule.function} must have {rule.start!r} exactly once: update the rule {rule.name!r}")
    return min(matches, key=lambda node: len(ast.unparse(node)))


def _nested_codes(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _nested_codes(constant)


class _AddSwitches(ast.NodeTransformer):
    def __init__(self, rules: dict[ast.AST, Rule]) -> None:
        self._rules = rules

    def visit(self, node: ast.AST) -> ast.AST:
        self.generic_visit(node)
        if (rule := self._rules.get(node)) is None:
            return node
        arguments = f"{rule.name!r}, {ast.unparse(node)}, lambda: {rule.without}, lambda value: {rule.outcome}"
        switch = f"({rule.without}) if SWITCHES.off == {rule.name!r} else SWITCHES.record({arguments})"
        return ast.increment_lineno(ast.parse(switch, mode="eval").body, node.lineno - 1)
