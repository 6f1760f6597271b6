"""Writes finished results again from their masks, with other edits, backgrounds and formats."""

import os
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

from gsanet.results.background import background_hash, check_background
from gsanet.results.clip_file import is_output_file
from gsanet.results.clip_folder import write_results, write_summary
from gsanet.results.correct import find_background, find_clip, find_results, matting_fields
from gsanet.results.edits import Edits
from gsanet.results.file_names import ID
from gsanet.results.file_writer import FileWriter
from gsanet.results.folders import atomic_folder, link_or_copy, lock_folders
from gsanet.results.jobs import input_files, matting_hash, read_summary
from gsanet.results.stored_masks import find_masks, missing_sources, read_results
from gsanet.results.two_passes import Progress, Results, find_crop
from gsanet.results.writer import CUTOUTS, ClipWriter, is_output, parse_outputs
from gsanet.segment.object_choice import prompt_text
from gsanet.utils.errors import GsanetError
from gsanet.utils.files import make_folder
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.masks import THRESHOLD
from gsanet.video.clip import Clip
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.inputs.file_kinds import SUMMARY
from gsanet.video.open_clip import open_clip
from gsanet.video.trim import TimeRange

_OF_CUTOUTS = ("background", "background_hash", "matting", "edits", "crop_box")
"""Keys of a summary that describe its cut-outs."""


@dataclass(frozen=True)
class _Stored:
    """Finished results, and their open clip."""

    folder: Path
    summary: Mapping[str, Any]
    source: ClipSpec
    clip: Clip
    edges: Mapping[str, Any]
    """From :func:`gsanet.results.correct.matting_fields`."""

    @classmethod
    def open(
        cls, path: Path, moved_clip: str | os.PathLike[str] | None, matting: str | os.PathLike[str] | None
    ) -> "_Stored":
        folder = find_results(path)
        summary = read_summary(folder)
        if summary is None or not find_masks(folder):
            raise GsanetError(f"{folder} has no masks of gsanet segment: save them with `--save masks`")
        source, time_range = find_clip(summary, folder, moved_clip), TimeRange(**summary.get("part", {}))
        fps = Fraction(summary["fps"] * time_range.every).limit_denominator(1001)  # for images, which have none
        clip = open_clip(source, fps=fps, **time_range.to_dict())
        return cls(folder, summary, source, clip, matting_fields(summary, matting))

    def results(self) -> Results:
        options = self.summary.get("options") or {}
        for result in read_results(self.clip, self.folder, options.get("threshold", THRESHOLD)):
            yield result.copy_with(**self.edges)


def render(
    folder: str | os.PathLike[str],
    out: str | os.PathLike[str] | None = None,
    *,
    save: str | Sequence[str] | None = None,
    background: str | os.PathLike[str] | Sequence[int] | None = None,
    clip: str | os.PathLike[str] | None = None,
    matting: str | os.PathLike[str] | None = None,
    overwrite: bool = False,
    progress: Callable[[int, int | None], None] | None = None,
    on_file: Callable[[Path], object] | None = None,
    **edits: Any,
) -> Path:
    """Writes finished results again from their masks, without segmenting the clip.

    Args:
        folder: results of :func:`gsanet.segment_to_folder` with masks, edited or not.
        out: a file as for :func:`gsanet.segment_to_file`, or a folder that gets the subfolder of the clip. If None,
            the results themselves get the outputs, and other edits change all their cut-outs.
        save: the contents of a file, or the outputs of a folder. A folder has those of the results if None.
        background: of a ``composite``. In a folder, that of the results if None.
        clip: where the clip is now; None if it has not moved.
        matting: the network for edges, as for :class:`gsanet.Segmenter`.
        overwrite: whether to replace existing files, results or cut-outs.
        progress: called with the number of finished frames and the number of all frames.
        on_file: called with the path of each finished file or folder.
        edits: fields of :class:`gsanet.results.edits.Edits`, such as ``feather=3``. They replace all earlier edits.

    Returns:
        The file or the folder; with ``{id}``, the file of the first object.

    Raises:
        GsanetError: the results have no masks, their clip is missing, an output needs the network, or it exists.
    """
    chosen, stored = Edits.from_python(**edits), _Stored.open(Path(folder), clip, matting)
    text = chosen.background_or_blur(None if background is None else str(prompt_text(background)))
    if out is not None and is_output_file(out):
        content = save if save is None or isinstance(save, str) else ",".join(save)
        writer = FileWriter(stored.clip, out, content, text, chosen, overwrite, stored.source.fps)
        if writer.name.has_id and not (stored.folder / "ids").is_dir():
            raise GsanetError(f"{stored.folder} has no objects for {ID}: segment the clip with `--save masks,ids`")
        with protect_inputs(input_files([stored.source], text, *find_masks(stored.folder).values())):
            written = writer.write(lambda images: stored.results(), progress)
    elif ID in str(out):
        raise GsanetError(f"{ID} needs a file as --out, such as 'person{ID}.mov', and {out} is not one")
    else:
        target = stored.folder if out is None else Path(out, stored.folder.resolve().name)
        _write_folder(stored, target, save, text, chosen, overwrite, progress)
        written = [target]
    if on_file is not None:
        for path in written:
            on_file(path)
    return written[0]


def _write_folder(
    stored: _Stored,
    target: Path,
    save: str | Sequence[str] | None,
    background: str | None,
    edits: Edits,
    overwrite: bool,
    progress: Progress | None,
) -> None:
    in_place = target.is_dir() and target.samefile(stored.folder)
    kinds = _choose_outputs(stored, save, background, edits, in_place)
    kept = {*stored.summary["saved"]} - {*kinds} if in_place else set()
    if in_place and not overwrite and (replaced := sorted({*kinds} & {*stored.summary["saved"]})):
        raise GsanetError(f"{target} has {', '.join(replaced)} already: --overwrite replaces them, or give an --out")
    if not in_place and target.exists() and not (overwrite and read_summary(target)):
        advice = "--overwrite replaces it" if read_summary(target) else "choose another --out"
        raise GsanetError(f"{target} exists already: {advice}")
    if background is None and "composite" in kinds:
        background = find_background(stored.summary, stored.folder, stored.source)
    background, clip = check_background(background), stored.clip
    with (
        protect_inputs(input_files([stored.source], background)),
        lock_folders([target]),
        atomic_folder(target) as new,
        find_crop(stored.results(), clip, edits, progress) as (results, box, progress),
    ):
        with ClipWriter(new, clip, kinds, background=background, fps=stored.source.fps, edits=edits, box=box) as writer:
            write_results(results, clip, writer.add, progress)
        _keep_files(target, new, kinds if in_place else None)
        keeps_cutouts = not CUTOUTS.isdisjoint(kept)
        summary = {key: value for key, value in stored.summary.items() if keeps_cutouts or key not in _OF_CUTOUTS}
        summary |= {"saved": sorted({*kinds, *kept})} | (background_hash(background) if "composite" in kinds else {})
        if not CUTOUTS.isdisjoint(kinds):
            matting = matting_hash(stored.edges["matting"], stored.edges["free_weights"])
            summary |= {"matting": matting, "edits": edits.given()}
        write_summary(new, summary | ({"crop_box": list(box)} if box else {}))


def _choose_outputs(
    stored: _Stored, save: str | Sequence[str] | None, background: str | None, edits: Edits, in_place: bool
) -> tuple[str, ...]:
    """The outputs to write. All cut-outs of a folder have the same edits, and its masks are never replaced."""
    saved = stored.summary["saved"]
    wanted = set() if save is None else {*parse_outputs(save)}
    if in_place:
        has_other_edits = edits.given() != stored.summary.get("edits", {})
        if save is None or (has_other_edits and not CUTOUTS.isdisjoint(wanted)):
            wanted |= CUTOUTS & {*saved}
        wanted -= {"masks", "ids"} & {*saved}
    elif save is None:
        wanted = {*saved} - missing_sources(saved, stored.folder, stored.summary).keys()
    if background is not None and save is None:
        wanted.add("composite")
    if not wanted:
        raise GsanetError(f"{stored.folder} has no cut-out to write again: name one, as in --save alpha, or an --out")
    for output, reason in missing_sources(wanted, stored.folder, stored.summary).items():
        raise GsanetError(f"{output} {reason}: `gsanet segment --overwrite` writes it")
    return parse_outputs(sorted(wanted), background, edits)


def _keep_files(old: Path, new: Path, replaced: Sequence[str] | None) -> None:
    """Copies the user's own files to the *new* results, and all outputs but those *replaced*. None replaces all."""
    for path in (file.relative_to(old) for file in old.rglob("*") if file.is_file()):
        is_replaced = replaced is None or path.name == SUMMARY or Path(path.parts[0]).stem in replaced
        if not (is_output(path) and is_replaced):
            make_folder((new / path).parent)
            link_or_copy(old / path, new / path)
