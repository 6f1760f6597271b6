"""The settings of a run, as its summary and its journal store them. Compares them with those of stored results.

Presets and packaged weights change between releases. Results have the same settings if the user gave the same.
"""

import json
import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import fields
from pathlib import Path
from typing import Any, Self

from gsanet.migrations.tracker import task_file
from gsanet.model_files.models import DEFAULT_MODEL, is_model_name, packaged_models
from gsanet.results.render.background import background_hash
from gsanet.results.render.behind import behind_hash
from gsanet.results.render.edits import Edits
from gsanet.results.render.ground_truth import PANELS, find_ground_truth
from gsanet.results.resume.journal import Differences, JournalHeader
from gsanet.results.store.clip_summary import matting_hash
from gsanet.results.store.folder_writer import CUTOUTS
from gsanet.results.store.summary import MaskSettings, ResultSettings, Summary
from gsanet.segment.matting.network import NONE
from gsanet.segment.motion.flow_source import flow_files
from gsanet.segment.networks.choose import ChosenNetworks
from gsanet.segment.options import Options
from gsanet.segment.presets import DEFAULT_QUALITY, QUALITY, preset
from gsanet.segment.prompts.mask_sources import hash_masks
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.config import diff_settings
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.fingerprint import hash_files, source_fingerprint
from gsanet.video.trim import TimeRange

_FILES = ("masks", "refine", "flow", "flow_weights")
"""Options that may name files. These files may have moved, because their contents have hashes in the summary."""

_OPTIONAL = ("weights", "flow_hash", "background_hash", "behind_hash", "matting", "edits")
"""Settings that are compared only if the summary has them."""


class RunHeader(JournalHeader, MaskSettings):
    """What decides the results in the journal of a run."""

    source: str | None
    """Hash of the clip."""
    has_ids: bool
    replaces: list[Any] | None = None
    """Identifies the existing outputs that the user has agreed to replace."""
    given: dict[str, Any] | None = None
    """:attr:`gsanet.Options.given`."""

    def differences(self, stored: Self) -> Differences:
        """As for finished results, another machine, and the presets and weights of another release, do not count."""
        same = {"given", *_same_networks(stored, self)}
        if stored.given is not None and stored.given == self.given:
            same.add("options")
        if not self.replaces:  # the user has deleted them
            same.add("replaces")
        differences = super().differences(stored.model_copy(update={name: getattr(self, name) for name in same}))
        before, now = ((header.given or {}).get("quality") for header in (stored, self))
        if differences.keys() & self.options.keys() and None not in (before, now) and before != now:
            return {"quality": (before, now)}  # not each option that it changes
        return differences


def _same_networks(stored: MaskSettings, wanted: MaskSettings) -> set[str]:
    """The settings of the networks that count as equal. The name of a packaged model stands for all its releases."""
    same = {"runtime"}
    if "int8" not in (stored.precision, wanted.precision):  # the machine chooses between the others
        same.add("precision")
    if is_model_name(stored.model):
        same.add("weights")
    return same


def as_json(values: Mapping[str, Any]) -> dict[str, Any]:
    """The *values* as they are after writing and reading JSON."""
    return json.loads(json.dumps(values))


def stream_options(segmenter: Segmenter, clip: ClipSpec) -> Options:
    """The options with which a *clip* is segmented. Streams are always segmented online."""
    return segmenter.options.change({"online": True}) if clip.is_stream else segmenter.options


def mask_settings(segmenter: Segmenter, clip: ClipSpec, time_range: TimeRange) -> MaskSettings:
    """The settings that decide the masks of a *clip*."""
    options, runtime = stream_options(segmenter, clip), segmenter.runtime
    settings = MaskSettings(
        model=segmenter.name,
        weights=runtime.weights,
        options=as_json(options.to_dict()),
        precision=runtime.precision,
        runtime=runtime.name,
        part=time_range.to_dict(),
    )
    if options.flow_weights is not None:
        settings.flow_hash = hash_files([Path(options.flow_weights)])
    elif not options.methods and options.flow != "none":
        with suppress(GsanetError):  # segmentation reports missing files
            settings.flow_hash = hash_files([*flow_files(Path(options.flow), clip.name)[0].values()])
    if files := _own_files(segmenter.networks.chosen):
        settings.refine_hash = hash_files(files)
    if options.masks:
        settings.masks_hash = hash_masks(options.masks)
    return settings


def _own_files(networks: ChosenNetworks) -> list[Path]:
    """The files of the user's network for images, or of the user's tracker."""
    tracker = networks.model.tracker
    if networks.image_network:
        return [networks.image_network]
    if not networks.refines or networks.sam2 or any(tracker == model.tracker for model in packaged_models().values()):
        return []
    clicks, subjects = task_file(tracker.decoder, "clicks"), task_file(tracker.decoder, "subjects")
    return [
        file
        for file in (tracker.decoder, clicks, tracker.detector, subjects, tracker.choice)
        if file and file.is_file()
    ]


def run_header(segmenter: Segmenter, clip: ClipSpec, time_range: TimeRange, save: Sequence[str] = ()) -> RunHeader:
    """The header of the journal of a run with the outputs *save*."""
    settings = mask_settings(segmenter, clip, time_range)
    settings.options = without_folders(settings.options)
    has_ids = "ids" in save or segmenter.options.choice is not None
    given = without_folders(as_json(stream_options(segmenter, clip).given))
    return RunHeader(**dict(settings), source=source_fingerprint(clip).get("hash"), has_ids=has_ids, given=given)


def result_settings(
    segmenter: Segmenter,
    clip: ClipSpec,
    time_range: TimeRange,
    save: Sequence[str],
    background: str,
    edits: Edits,
    truth: str | os.PathLike[str] | None,
) -> ResultSettings:
    """The settings that decide the outputs *save* of a *clip*.

    Raises:
        GsanetError: the folder *truth* has no ground truth for the clip.
    """
    values = mask_settings(segmenter, clip, time_range).model_dump(exclude_unset=True)
    if "composite" in save:
        values |= background_hash(background) | behind_hash(edits)
    if not CUTOUTS.isdisjoint(save):
        values["matting"] = matting_hash(segmenter.networks.chosen.model.matting)
        values["edits"] = edits.given()
    if not PANELS.isdisjoint(save):
        files = [] if truth is None else [*find_ground_truth(Path(truth), clip.name).values()]
        values["truth_hash"] = hash_files(files) if files else None
    return ResultSettings(**values, given=as_json(stream_options(segmenter, clip).given))


def without_folders(options: Mapping[str, Any]) -> dict[str, Any]:
    """The *options* with the names of files instead of their paths."""
    names = dict(options)
    for name in options.keys() & {*_FILES}:
        value = options[name]
        names[name] = [Path(file).name for file in value] if isinstance(value, list) else value and Path(value).name
    return names


def other_settings(stored: Summary, wanted: ResultSettings, names_matting: bool = False) -> dict[str, tuple[Any, Any]]:
    """The settings in which *stored* results differ from the *wanted* ones, each with both values.

    Args:
        names_matting: whether an option has chosen the wanted matting network.
    """
    there = _as_in_this_run(stored, wanted, names_matting).model_dump()
    here = wanted.model_dump(exclude_unset=True, exclude={"given"}) | {"options": without_folders(wanted.options)}
    before, now = stored.given.get("quality"), wanted.given["quality"]
    if there["options"] != here["options"] and None not in (before, now) and before != now:
        there["options"], here["options"] = {"quality": before}, {"quality": now}  # not each option that it changes
    differences = {names[-1]: (old, new) for names, old, new in diff_settings(there, here)}
    for name in differences.keys() & {"background", "behind"}:
        differences.pop(f"{name}_hash", None)
    return differences


def has_other_defaults(stored: Summary, wanted: ResultSettings) -> bool:
    """Whether another release made the *stored* results with other presets or packaged weights."""
    has_other_options = without_folders(stored.options) != without_folders(wanted.options)
    return has_other_options or stored.weights not in (None, wanted.weights)


def _as_in_this_run(stored: Summary, wanted: ResultSettings, names_matting: bool) -> Summary:
    """The *stored* summary, with the *wanted* value of each setting whose difference does not matter."""
    same = {*_same_networks(stored, wanted), *(name for name in _OPTIONAL if getattr(stored, name) is None)}
    has_same_file = bool(stored.background_hash) and stored.background_hash == wanted.background_hash
    if has_same_file or "composite" not in stored.saved:
        same |= {"background", "background_hash"}
    is_left_out_by_preset = (stored.matting, wanted.matting) == (DEFAULT_MODEL, NONE)
    is_new_in_model = stored.earlier_release.model_lacked_matting and is_model_name(wanted.matting or NONE)
    if (is_left_out_by_preset or is_new_in_model) and not names_matting:
        same.add("matting")
    current = without_folders(wanted.options)
    choices = (stored.given, *stored.earlier_release.other_given)
    possible = [_options_for(given, stored.options, current) for given in choices]
    converted = stored.replace(
        **{name: getattr(wanted, name) for name in same}, options=current if current in possible else possible[0]
    )
    if wanted.behind_hash and wanted.behind_hash == stored.behind_hash and converted.edits and wanted.edits:
        converted.edits = converted.edits | {"behind": wanted.edits["behind"]}  # the file may have moved
    return converted


def _options_for(given: Mapping[str, Any], stored: Mapping[str, Any], current: Mapping[str, Any]) -> dict[str, Any]:
    """The options that this release has for what the user has *given*.

    An option whose *stored* value is the *current* one counts as unchanged, also if presets have changed.
    """
    quality, stored = given.get("quality", DEFAULT_QUALITY), without_folders(stored)
    changed = {field.name: given[field.name] for field in fields(Options) if field.name in given}
    defaults = preset(quality, {"size": changed.get("size")}) if quality in QUALITY else Options()
    requested = as_json(defaults.to_dict()) | changed
    options: dict[str, Any] = {}
    for name in {**requested, **current}:
        is_same = current.get(name) in (requested.get(name), stored.get(name))
        value = current.get(name) if is_same else stored.get(name, requested.get(name))
        if value is not None or name in current:
            options[name] = value
    return options
