"""Converts the ``summary.json`` of earlier releases."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from gsanet.migrations.options import migrate_options

FORMAT = 2
"""Format 1 has no number in the file. Its keys grew with each release up to 0.8."""

_RETIRED_KEYS = ("backend", "request")

_CUTOUTS = frozenset({"cutout", "matte", "exr", "alpha", "prores", "composite"})

_Presets = Mapping[str, Mapping[str, Any]]
"""Name of a preset -> all its options. The first one is the default."""

_DEFAULTS_1: dict[str, Any] = {
    "size": None, "flow": "dis", "flow_weights": None, "flow_size": 448, "online": False, "flip": False,
    "scales": [1.0], "flow_directions": "forward", "smooth": True,
}  # fmt: skip
_DEFAULTS_2: dict[str, Any] = {
    **_DEFAULTS_1, "flow": "dis-sharp", "fovea": "instead", "keyframes": True, "keyframe_interval": 4,
    "keyframe_overlap": 0.85, "threshold": 0.5,
}  # fmt: skip
_DEFAULTS_3: dict[str, Any] = {**_DEFAULTS_2, "clean": True}
_FAST: dict[str, Any] = {"flow": "dis", "flow_size": 320, "keyframe_interval": 8}
_PLAIN: dict[str, Any] = {**_DEFAULTS_3, "fovea": "off", "keyframes": False, "smooth": False, "clean": False}
_SPARSE: dict[str, Any] = {"keyframe_interval": 8, "keyframe_overlap": 0.5, "refine": "lite"}

_PRESETS: dict[str, _Presets] = {
    "f62eafd": {
        "balanced": _DEFAULTS_1,
        "fast": {**_DEFAULTS_1, "scales": [6 / 7]},
        "best": {**_DEFAULTS_1, "scales": [8 / 7], "flip": True, "flow_directions": "both", "flow_size": 512},
    },
    "6fc2cfd": {
        "balanced": _DEFAULTS_2,
        "fast": {**_DEFAULTS_2, **_FAST, "scales": [6 / 7], "keyframe_overlap": 0.75},
        "best": {
            **_DEFAULTS_2, "scales": [8 / 7, 5 / 7], "flow": "dis-fine", "flow_directions": "both", "flow_size": 512,
            "fovea": "beside", "keyframes": False,
        },
    },
    "ed6623d": {
        "balanced": _DEFAULTS_3,
        "fast": {**_DEFAULTS_3, **_FAST, "scales": [6 / 7], "keyframe_overlap": 0.75},
        "best": {**_DEFAULTS_3, "refine": "lite"},
        "plain": _PLAIN,
    },
    "bc546ce0": {
        "balanced": {**_DEFAULTS_3, **_SPARSE, "scales": [6 / 7]},
        "fast": {**_DEFAULTS_3, **_FAST, **_SPARSE, "scales": [5 / 7], "refine_size": 224},
        "best": {**_DEFAULTS_3, "refine": "lite", "refine_size": 504},
        "plain": _PLAIN,
    },
}  # fmt: skip
"""Presets of the revisions whose summaries lack what the user gave. Later ones need no table here."""


@dataclass(frozen=True)
class EarlierRelease:
    """Keys that only a migrated summary has."""

    other_given: Sequence[Mapping[str, Any]] = ()
    """Other choices of the user that lead to the same options, if the run did not record ``given``."""
    has_all_shots: bool = True
    model_lacked_matting: bool = False
    """Whether ``matting`` is ``none`` because the model had no such network."""


def migrate_summary(stored: Mapping[str, Any]) -> dict[str, Any]:
    """The values of a summary in the current format."""
    if "format" in stored:
        return dict(stored)
    options = stored.get("options") or {}
    given, *other_given = map(migrate_options, _possible_choices(stored))
    added: dict[str, Any] = {
        "runtime": stored.get("backend"),
        "part": {"start": 0.0, "end": None, "every": 1},
        "free_weights": "free" in (stored.get("weights"), options.get("refine")),
        "refine_device": None,
        "shots": [],
        "empty": [],
        "notes": [],
    }
    if not _CUTOUTS.isdisjoint(stored.get("saved", ())):
        added |= {"matting": "lite", "edits": {}}
    # Up to ec5dfeec, the model `free` ran in PyTorch, and had no matting network.
    lacks_matting = (stored.get("weights"), stored.get("runtime"), stored.get("matting")) == ("free", "torch", "none")
    return {
        "format": FORMAT,
        **added,
        **{name: value for name, value in stored.items() if name not in _RETIRED_KEYS},
        "options": {"clean": False, **migrate_options(options)},  # the first releases kept all specks
        "given": given,
        "other_given": other_given,
        "has_all_shots": _has_all_shots(stored),
        "model_lacked_matting": lacks_matting,
    }


def _has_all_shots(stored: Mapping[str, Any]) -> bool:
    """Up to 0.4, a run with prompts listed only one shot. gsanet 0.1 listed none."""
    has_prompts = not {"masks", "exclude", "hint"}.isdisjoint(stored.get("options") or ())
    is_early = str(stored["versions"].get("gsanet")).startswith(("0.1.", "0.2.", "0.3.", "0.4."))
    return "shots" in stored and not (has_prompts and is_early)


def _possible_choices(stored: Mapping[str, Any]) -> list[dict[str, Any]]:
    """What the user may have given, the most likely first.

    Early summaries have all options, and at most the nearest preset as ``request``. ``--refine lite`` and ``--quality
    best`` once gave the same options, for example.
    """
    if "given" in stored:
        return [stored["given"]]
    options, request = stored.get("options") or {}, stored.get("request")
    release = "6fc2cfd" if "fovea" in options else "f62eafd"
    if request:
        changed = {name: value for name, value in request.items() if name != "quality"}
        expected = _expected(_PRESETS["ed6623d"].get(request["quality"], {}), options)
        release = "ed6623d" if {**expected, **changed} == options else "bc546ce0"
    choices = []
    for quality, defaults in _PRESETS[release].items():
        expected = _expected(defaults, options)
        names = [name for name in {**expected, **options} if options.get(name) != expected.get(name)]
        choices.append({"quality": quality, **{name: options.get(name) for name in names}})
    choices.sort(key=len)
    # Nobody chooses another preset and gives the defaults again.
    others = [choice for choice in choices[1:] if not any(_DEFAULTS_3.get(name) == choice[name] for name in choice)]
    return [request, choices[0], *others] if request else [choices[0], *others]


def _expected(defaults: Mapping[str, Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """The options of a preset after the user has chosen the size, the flow or online mode in *options*."""
    expected = dict(defaults)
    if options.get("size") is not None and "scales" in defaults:
        expected["scales"] = [scale / defaults["scales"][0] for scale in defaults["scales"]]
    computes_flow = str(options.get("flow", defaults.get("flow"))).startswith(("dis", "raft", "gmflow"))
    if options.get("online") or not computes_flow:
        expected["flow_directions"] = "forward"
    return expected
