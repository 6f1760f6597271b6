"""Opens a finished result folder, and writes into it again: for ``--resume``, ``correct`` and ``render``."""

import os
from bisect import bisect_right
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cached_property
from itertools import pairwise, starmap
from pathlib import Path, PureWindowsPath
from typing import Any, NamedTuple

import numpy as np

from gsanet.model_files.models import DEFAULT_MODEL
from gsanet.results.render.background import DEFAULT_BACKGROUND, background_hash, check_background
from gsanet.results.render.behind import behind_hash
from gsanet.results.render.edits import Edits
from gsanet.results.render.looped_clip import source_hash
from gsanet.results.render.two_passes import Progress, Results, analyzed
from gsanet.results.store.clip_summary import hash_mask, is_matting_file, matting_file, matting_hash
from gsanet.results.store.find_results import no_masks_error
from gsanet.results.store.folder_replacement import copy_tree
from gsanet.results.store.folder_state import FolderState, changed_files, is_mask, read_state, refuse_changes
from gsanet.results.store.folder_transaction import OnCommit, folder_transaction
from gsanet.results.store.folder_writer import CUTOUTS, ClipWriter
from gsanet.results.store.output_paths import is_output_of, may_be_output_of
from gsanet.results.store.stored_masks import find_masks, read_results, read_stored_mask
from gsanet.results.store.summary import MaskStatistics, Summary, read_summary, source_mismatch, write_summary
from gsanet.results.store.write_loop import write_results
from gsanet.runtime.devices import CPU, Devices, choose_devices
from gsanet.segment.motion.flow_source import find_shots
from gsanet.segment.networks.choose import NamedMatting, choose_matting, find_named_matting
from gsanet.segment.options import NO_BACKDROP, Options
from gsanet.segment.result import CutoutFields, FrameResult
from gsanet.utils.config import parse_config
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.masks import THRESHOLD
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Clip, Frame
from gsanet.video.inputs.clip_spec import ClipSpec, parse_clip
from gsanet.video.inputs.fingerprint import hash_files, source_fingerprint
from gsanet.video.inputs.input_files import input_files
from gsanet.video.open_clip import open_clip
from gsanet.video.trim import TimeRange


class OtherClipError(GsanetError):
    """The user has given another file than the clip of the results."""


class PendingResults(NamedTuple):
    """New outputs, before they replace the old ones."""

    folder: Path
    """Hidden. It may get further files."""
    summary: Summary
    """Its values may still change."""
    statistics: MaskStatistics
    """Of the written frames."""


@dataclass(frozen=True)
class StoredResults:
    """Finished results, and their open clip."""

    folder: Path
    state: FolderState
    """Of the folder before any file was read. A command fails if its masks are no longer these."""
    summary: Summary
    source: ClipSpec
    clip: Clip
    named_matting: NamedMatting | None = None
    """Replaces the matting network of the results."""
    devices: Devices = CPU

    @classmethod
    def open(
        cls,
        folder: Path,
        moved_clip: str | os.PathLike[str] | None,
        matting: str | os.PathLike[str] | None,
        device: str = "auto",
    ) -> StoredResults:
        """Opens the results in a *folder*. A command that changes them locks it first.

        Raises:
            GsanetError: they have no masks or a damaged summary, or their clip is missing or has changed.
        """
        state, summary = read_state(folder), read_summary(folder)
        if summary is None or not find_masks(folder):
            raise no_masks_error(folder)
        _require_own_masks(folder, summary)
        source = find_clip(summary, folder, moved_clip)
        named = find_named_matting(matting, summary.free_weights)
        return cls(folder, state, summary, source, open_part(source, summary), named, choose_devices(device))

    @property
    def saved(self) -> frozenset[str]:
        """The outputs in the folder."""
        return frozenset(self.summary.saved)

    @property
    def options(self) -> Mapping[str, Any]:
        """Of the run that made the masks."""
        return self.summary.options

    @cached_property
    def matting(self) -> NamedMatting | None:
        """The network for new cut-outs. The stored one holds until the user names another.

        None if that is a file of the user that is missing or has changed. The file may have moved.
        """
        if self.named_matting:
            return self.named_matting
        stored = self.summary.matting or DEFAULT_MODEL
        if not is_matting_file(stored):
            return NamedMatting(choose_matting(None if stored == DEFAULT_MODEL else stored, self.summary.free_weights))
        files = [Path(self.summary.matting_file or "")]
        for folder in self._nearby_folders:
            with suppress(OSError):
                files += folder.glob("*.onnx")
        # Path.is_file() raises an error in a folder of another user.
        found = (file for file in filter(os.path.isfile, files) if hash_files([file]) == stored)
        return next(map(NamedMatting, found), None)

    @property
    def _nearby_folders(self) -> list[Path]:
        """The working directory, and all folders around the results and the clip."""
        return [Path(), *self.folder.absolute().parents, *(self.source.path or self.folder).absolute().parents]

    def require_matting(self) -> None:
        """Raises a GsanetError if the packaged matting network would silently replace a file of the user."""
        if self.matting is None:
            raise GsanetError(f"the cut-outs of {self.folder} were made with another --matting: give it again")

    @property
    def cutout_fields(self) -> CutoutFields:
        """The fields of a :class:`FrameResult` that give its cut-out the edges of these results."""
        may_have_backdrop = self.summary.backdrop or self._has_prompts or "hint" in self.options
        return {
            "matting": self.matting.file if self.matting else None,
            "device": self.devices.onnx,
            "backdrop_choice": self.options.get("backdrop", NO_BACKDROP) if may_have_backdrop else NO_BACKDROP,
        }

    def read(self, frames: Iterable[Frame]) -> Results:
        """The stored results of some *frames* of the clip.

        Raises:
            GsanetError: after the last frame, if a mask has changed since the results were opened.
        """
        _require_own_masks(self.folder, self.summary)
        hashes = dict(enumerate((self.summary.mask_hashes or "").split()))
        corrected_shots = {self._shot_at(self.clip.index_of(name) or 0) for name in self.summary.corrected}
        for result in read_results(frames, self.folder, self.options.get("threshold", THRESHOLD)):
            shot, is_edited = self._shot_at(result.index), hash_mask(result.mask) != hashes.get(result.index)
            from_user = is_edited or shot in corrected_shots or self._has_prompts
            yield result.copy_with(shot=shot, from_user=from_user, **self.cutout_fields)
        refuse_changes(self.folder, filter(is_mask, changed_files(self.state, read_state(self.folder))))

    @cached_property
    def mask_files(self) -> dict[int, tuple[str, Path]]:
        """Index of each frame with a mask -> the name of this mask, and its file. ``00005`` wins over ``5``."""
        files = sorted(find_masks(self.folder).items(), key=lambda item: len(item[0]))
        return {index: (name, file) for name, file in files if (index := self.clip.index_of(name)) is not None}

    def probability(self, index: int) -> ProbMap | None:
        """The mask (H,W) of a frame as a map, if it has one."""
        return read_stored_mask(self.mask_files[index][1]).astype(np.float32) if index in self.mask_files else None

    @property
    def _has_prompts(self) -> bool:
        return not self.options.keys().isdisjoint({"masks", "exclude"})

    @cached_property
    def cuts(self) -> list[int]:
        """Index of the first frame of each shot after the first one."""
        if not self.summary.earlier_release.has_all_shots:
            return [shot.start for shot in find_shots(self.clip, Options().flow_size) if shot.start]
        indices = (self.clip.index_of(shot["first_frame"]) for shot in self.summary.shots[1:])
        return [index for index in indices if index]

    @property
    def shots(self) -> list[range]:
        """The frame indices of each shot."""
        return [*starmap(range, pairwise([0, *self.cuts, self.clip.length or 0]))]

    def _shot_at(self, index: int) -> int:
        return bisect_right(self.cuts, index)

    def find_background(self) -> str:
        """The background of the last run. A relative path may begin in any folder around the clip or the results.

        Raises:
            GsanetError: it is not there or has changed.
        """
        text = self.summary.background or DEFAULT_BACKGROUND
        return self._find_file("background", text, self.summary.background_hash, "the background")

    def find_edits(self, behind: str | os.PathLike[str] | None = None) -> Edits:
        """The edits of the last run. Their file is found as in :meth:`find_background`, unless *behind* replaces it."""
        values = self.summary.edits or {}
        if behind is None and "behind" in values:
            behind = self._find_file(
                "behind", values["behind"], self.summary.behind_hash, "the layer behind the subject"
            )
        return parse_config(Edits, {**values, "behind": behind})

    def _find_file(self, option: str, text: str, stored_hash: str | None, description: str) -> str:
        if not stored_hash:  # only files have a hash
            return text
        for folder in self._nearby_folders:
            if source_hash(path := str(folder / text)) == stored_hash:
                return path
        raise GsanetError(
            f"{text}, {description} of {self.folder}, is not there or has changed: --{option} says where it is now, "
            "or names another one"
        )

    @contextmanager
    def rewrite(
        self,
        results: Results,
        kinds: Sequence[str],
        background: str | None,
        edits: Edits,
        progress: Progress | None,
        watch: Callable[[FrameResult], None] | None = None,
        *,
        protected: Collection[Path] = (),
        outdated: Collection[Path] = (),
        overwrite: bool = False,
        on_commit: OnCommit | None = None,
    ) -> Iterator[PendingResults]:
        """Writes the outputs *kinds* into the locked folder, in one transaction. All other files stay.

        Args:
            background: of a composite; the stored one if None.
            protected: masks in the folder that stay as they are.
            outdated: files in the folder to delete.
            overwrite: whether an output may replace a file of the user that has its name.

        Raises:
            GsanetError: a file of the user is in the way or has changed, or the background or the matting network is
                missing.
        """
        summary = self._summary_with(kinds, background, edits)
        if not overwrite:
            self._require_free_names(summary)
        if background is None:
            background = self.find_background() if "composite" in kinds else DEFAULT_BACKGROUND
        clip, fps = self.clip, self.source.fps

        def is_outdated(path: Path) -> bool:
            # A composite with another background may have another suffix.
            return self.folder / path in outdated or _is_only_in(self.summary, summary, path)

        with (
            protect_inputs(input_files([self.source], background, edits.behind)),
            folder_transaction(self.folder, self.state, is_outdated, on_commit) as new,
            analyzed(results, clip, edits, background, progress) as (results, analysis, progress),
        ):
            with ClipWriter(new, clip, kinds, background=background, fps=fps, edits=edits, analysis=analysis) as writer:
                write_results(results, clip, writer.add, progress, watch)
                for file in protected:
                    (new / file.relative_to(self.folder)).unlink(missing_ok=True)
                if {"frames", "yolo"} & {*kinds}:  # the writer needs both, to link the frames into yolo/
                    for kind in {"frames", "yolo"} - {*kinds}:
                        copy_tree(self.folder / kind, new / kind)
            summary.crop_box = list(analysis.crop) if analysis.crop else summary.crop_box
            yield PendingResults(new, summary, writer.summary.statistics())
            write_summary(new, summary)

    def _summary_with(self, kinds: Sequence[str], background: str | None, edits: Edits) -> Summary:
        summary = self.summary.replace(saved=sorted({*self.saved, *kinds}))
        if "composite" in kinds and (background is not None or summary.background is None):
            summary = summary.replace(**background_hash(check_background(background)))
        if "composite" in kinds:
            summary = summary.replace(behind_hash=behind_hash(edits).get("behind_hash"))
        if not CUTOUTS.isdisjoint(kinds):
            self.require_matting()
            summary = summary.replace(
                crop_box=None,
                matting=matting_hash(self.cutout_fields["matting"]),
                matting_file=matting_file(self.matting) or summary.matting_file,
                edits=edits.given(),
            )
        return summary

    def _require_free_names(self, summary: Summary) -> None:
        """Checks that no file of the user has the name of an output that only the new *summary* lists."""
        for file in self.folder.rglob("*"):
            path = file.relative_to(self.folder)
            if may_be_output_of(path, summary) and not may_be_output_of(path, self.summary):
                raise GsanetError(f"{file} exists already: rename it, or replace it with `gsanet render --overwrite`")


def open_part(source: ClipSpec, summary: Summary) -> Clip:
    """The frames of a *source* that the run with this *summary* has segmented."""
    time_range = TimeRange(**summary.part)
    fps = Fraction(summary.fps * time_range.every).limit_denominator(1001)  # for images, which have none
    return open_clip(source, fps=fps, **time_range.to_dict())


def _is_only_in(summary: Summary, other: Summary, path: Path) -> bool:
    return is_output_of(path, summary) and not is_output_of(path, other)


def _require_own_masks(folder: Path, summary: Summary) -> None:
    for kind in summary.of_other_clip:
        if (folder / kind).is_dir():
            raise GsanetError(f"{folder / kind} belongs to another clip than {summary.source}: move it away")


def find_clip(summary: Summary, out: Path, moved: str | os.PathLike[str] | None) -> ClipSpec:
    """The clip of the results in *out*, with the settings of the first run."""
    stored, settings = summary.source_facts or {}, {**(summary.clip_options or {})}
    settings["fps"] = Fraction(settings["fps"]) if settings.get("fps") else None
    settings["levels"] = tuple(settings["levels"]) if settings.get("levels") else None
    names: list[Any] = [moved] if moved is not None else [summary.source, stored.get("path", summary.source)]
    if moved is None and "bytes" in stored:  # results and clip may have been copied together
        names += [folder / PureWindowsPath(names[1]).name for folder in out.absolute().parents]
    for name in names:
        with suppress(GsanetError):  # read as a pattern, such as "Trip [2024].mp4", if it is not here
            spec = replace(parse_clip(name), **settings)
            if stored and summary.clip_options is not None:
                is_same = source_mismatch(spec, str(out), summary) is None
            else:  # the hash covers settings that are unknown here
                is_same = stored.get("bytes") in (None, source_fingerprint(spec).get("bytes"))
            if is_same and not spec.is_stream and not spec.missing_message:
                return spec
    if moved is not None:
        if missing := parse_clip(moved).missing_message:
            raise GsanetError(missing)
        raise OtherClipError(f"{moved} is not the clip of {out}, or has changed")
    raise GsanetError(f"{names[0]}, the clip of {out}, is not there or has changed: --clip says where it is now")
