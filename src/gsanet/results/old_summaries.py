"""Compares settings stored by an earlier release with the settings of this release.

Defaults and presets change between releases. A summary therefore stores what the user gave: the preset, and the changed
options. Results of two releases have the same settings if the user gave the same.
"""

import json
from collections.abc import Mapping
from dataclasses import fields
from typing import Any

from gsanet.flow.methods import parse_methods
from gsanet.segment.options import DEFAULT_QUALITY, QUALITY, Options, preset
from gsanet.utils.version import __version__
from gsanet.weights.packaged import FREE, packaged_weights

Presets = Mapping[str, Mapping[str, Any]]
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

_PRESETS: dict[str, Presets] = {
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


def _possible_choices(summary: Mapping[str, Any]) -> list[dict[str, Any]]:
    """What the user may have given for the results with this *summary*, most likely first.

    Early summaries have all options, and at most the nearest preset as ``request``. ``--refine lite`` and ``--quality
    best`` once gave the same options, for example.
    """
    if "given" in summary:
        return [summary["given"]]
    options, request = summary.get("options") or {}, summary.get("request")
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
    return [request or choices[0], choices[0], *others]


def settings_in_this_release(summary: Mapping[str, Any], settings: Mapping[str, Any]) -> dict[str, Any]:
    """Settings of a stored *summary* as this release writes them for the same choices of the user, on this machine.

    Args:
        settings: of this run. They replace the weights inside the package
            of an earlier release, and what depends on the machine: the runtime, and float32 or bfloat16.
    """
    choices = _possible_choices(summary)
    stored = {"clean": False, **(summary.get("options") or {})}  # early releases had no such option and kept all specks
    possible = [_options_in_this_release(choice, stored, settings["options"]) for choice in choices]
    same = [options for options in possible if options == settings["options"]]
    converted = {**summary, "options": (same or possible)[0], "given": choices[0]}
    converted["runtime"] = settings.get("runtime")
    if "int8" not in (summary.get("precision"), settings.get("precision")):
        converted["precision"] = settings.get("precision")
    if summary.get("model") in packaged_weights():
        converted["weights"] = settings.get("weights")
    return converted


def _options_in_this_release(
    choice: Mapping[str, Any], stored: Mapping[str, Any], current: Mapping[str, Any]
) -> dict[str, Any]:
    """Options of this release for a *choice* of the user.

    An option whose *stored* value is the *current* one counts as unchanged, also if presets have changed.
    """
    quality = choice.get("quality", DEFAULT_QUALITY)
    defaults = json.loads(json.dumps((preset(quality, {}) if quality in QUALITY else Options()).to_dict()))
    known = {field.name for field in fields(Options)}
    changed = {name: value for name, value in choice.items() if name in known}
    requested = {**_expected(defaults, {**defaults, **changed}), **changed}
    options: dict[str, Any] = {}
    for name in {**requested, **current}:
        same = current.get(name) in (requested.get(name), stored.get(name))
        value = current.get(name) if same else stored.get(name, requested.get(name))
        if value is not None or name in current:
            options[name] = value
    return options


def release_of(summary: Mapping[str, Any]) -> str:
    """Version of gsanet that wrote the summary."""
    return str((summary.get("versions") or {}).get("gsanet", __version__))


def _expected(defaults: Mapping[str, Any], options: Mapping[str, Any]) -> dict[str, Any]:
    """Options of a preset after a choice of size, flow or online (:func:`gsanet.segment.options.preset`)."""
    expected = dict(defaults)
    if options.get("size") is not None and "scales" in defaults:
        expected["scales"] = [scale / defaults["scales"][0] for scale in defaults["scales"]]
    if options.get("online") or not parse_methods(options.get("flow", defaults.get("flow", "none"))):
        expected["flow_directions"] = "forward"
    return expected


def may_lack_shots(summary: Mapping[str, Any]) -> bool:
    """Whether the clip may have cuts that its summary omits. Up to 0.4, a run with prompts listed only one shot."""
    has_prompts = not {"masks", "exclude", "hint"}.isdisjoint(summary.get("options") or ())
    return "shots" not in summary or (has_prompts and release_of(summary).startswith(("0.1.", "0.2.", "0.3.", "0.4.")))


def journal_in_this_release(stored: Mapping[str, Any], settings: Mapping[str, Any]) -> dict[str, Any]:
    """The *stored* settings of a journal. Up to 0388be68, ``free`` had no GSA-Net, and its name stood for the hash."""
    return {**stored, "weights": settings.get("weights")} if stored.get("weights") == FREE else dict(stored)


def predates_free_matting(summary: Mapping[str, Any]) -> bool:
    """Whether the cut-outs are of the model ``free`` up to ec5dfeec. It ran in PyTorch, and had no matting network."""
    return (summary.get("weights"), summary.get("runtime"), summary.get("matting")) == (FREE, "torch", "none")
