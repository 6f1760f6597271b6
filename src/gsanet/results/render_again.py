"""Writes finished results again from their masks, with other edits, backgrounds and formats."""

import logging
import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Unpack

from gsanet.results.clip_file import is_output_file
from gsanet.results.render.analysis import Analysis, Analyzer
from gsanet.results.render.edits import EditChanges, Edits
from gsanet.results.render.two_passes import Progress
from gsanet.results.resume.provenance import Provenance, hash_source
from gsanet.results.store.file_names import ID
from gsanet.results.store.file_writer import FileWriter, is_image_file
from gsanet.results.store.find_results import find_results
from gsanet.results.store.folder_locks import lock_folders
from gsanet.results.store.folder_state import MASK_FOLDERS, read_state
from gsanet.results.store.folder_transaction import OnCommit
from gsanet.results.store.folder_writer import CUTOUTS, parse_outputs
from gsanet.results.store.other_size import ResizedResults, open_at_any_size
from gsanet.results.store.stored_masks import find_masks, missing_sources
from gsanet.results.store.stored_results import StoredResults
from gsanet.results.store.summary import Summary, read_summary, source_mismatch
from gsanet.segment.networks.choose import NamedMatting
from gsanet.segment.object_choice import prompt_text
from gsanet.segment.prompts.mask_frames import frame_index
from gsanet.utils.errors import GsanetError
from gsanet.utils.input_files import protect_inputs
from gsanet.utils.paths import find_path
from gsanet.video.clip import Clip, Frame
from gsanet.video.inputs.input_files import input_files
from gsanet.video.trim import TimeRange, TrimmedClip, parse_time
from gsanet.video.writers.photo import IMAGE_FORMATS

log = logging.getLogger("gsanet")

_OF_CUTOUTS = ("background", "background_hash", "behind_hash", "matting", "matting_file", "edits", "crop_box")
"""Fields of a summary that describe its cut-outs."""


def render(
    folder: str | os.PathLike[str],
    out: str | os.PathLike[str] | None = None,
    *,
    save: str | Sequence[str] | None = None,
    background: str | os.PathLike[str] | Sequence[int] | None = None,
    at: float | str | None = None,
    clip: str | os.PathLike[str] | None = None,
    matting: str | os.PathLike[str] | None = None,
    device: str = "auto",
    overwrite: bool = False,
    progress: Callable[[int, int | None], None] | None = None,
    on_file: Callable[[Path], object] | None = None,
    on_commit: OnCommit | None = None,
    **edits: Unpack[EditChanges],
) -> Path:
    """Writes finished results again from their masks, without segmenting the clip.

    Args:
        folder: results of :func:`gsanet.segment_to_folder` with masks, edited or not.
        out: a file as for :func:`gsanet.segment_to_file`, or a folder that gets the subfolder of the clip. If None,
            the results themselves get the outputs, and other edits change all their cut-outs.
        save: the contents of a file, or the outputs of a folder. A folder has those of the results if None.
        background: of a ``composite``. In a folder, that of the results if None.
        at: a time of the clip, in seconds or as ``1:02.5``. The image *out* shows the first frame from then on, with
            the crop, the light and the background of a video with the same edits.
        clip: where the clip is now; None if it has not moved. With an *out*, also the same footage in another size.
        matting: as for :class:`gsanet.Segmenter`; that of the results if None. If their file is missing or has
            changed, no network is used, with a warning.
        device: as for :class:`gsanet.Segmenter`.
        overwrite: whether to replace existing files. Other files in a folder always stay.
        progress: called with the number of finished frames and the number of all frames.
        on_file: called with the path of each finished file or folder.
        on_commit: called as soon as a folder has its new files, also if Ctrl-C arrives at that moment.
        edits: fields of :class:`Edits`, such as ``feather=3``. They replace all earlier edits.

    Returns:
        The file or the folder; with ``{id}``, the file of the first object.

    Raises:
        GsanetError: the results have no masks, their clip is missing, an output needs the network, or it exists.
            A mask has changed during the call.
    """
    chosen, source = Edits.from_python(**edits), find_results(Path(find_path(os.fspath(folder))))
    out = None if out is None else find_path(os.fspath(out))
    text = None if background is None else str(prompt_text(background))
    if at is not None and (out is None or Path(out).suffix.lower() not in IMAGE_FORMATS or not is_output_file(out)):
        raise GsanetError(f"--at writes one image: give an --out that ends with {', '.join(IMAGE_FORMATS)}")
    if out is not None and is_output_file(out):
        stored = open_at_any_size(source, clip, matting, device)  # without a lock, so files may render in parallel
        content = save if save is None or isinstance(save, str) else ",".join(save)
        frame = _chosen_frame(stored.clip, out, at)
        shown = stored.clip if frame is None else TrimmedClip(stored.clip, TimeRange(frame.time, frame.time + 0.001))
        writer = FileWriter(shown, out, content, text, chosen, overwrite, stored.source.fps)
        if writer.name.has_id and not (stored.folder / "ids").is_dir():
            raise GsanetError(f"{stored.folder} has no objects for {ID}: segment the clip with `--save masks,ids`")
        if writer.content in CUTOUTS:
            stored = _with_matting(stored)
        with protect_inputs(input_files([stored.source], text, chosen.behind, *find_masks(stored.folder).values())):
            provenance = Provenance(hash_source(stored.source))
            if frame is None:
                written = writer.write(lambda images: stored.read(stored.clip), provenance, progress)
            else:
                analyses = _analyses_of_video(stored, frame, chosen, writer, progress)
                (first,) = stored.clip.frames_at([0])
                written = writer.write(
                    lambda images: stored.read([frame]), provenance, None, analyses=analyses, loop_start=first.time
                )
    elif ID in str(out):
        raise GsanetError(f"{ID} needs a file as --out, such as 'person{ID}.mov', and {out} is not one")
    else:
        target = source if out is None else Path(out, source.resolve().name)
        with lock_folders([target]):
            stored = open_at_any_size(source, clip, matting, device)
            _write_folder(stored, target, save, text, chosen, overwrite, progress, on_commit)
        written = [target]
    if on_file is not None:
        for path in written:
            on_file(path)
    return written[0]


def _chosen_frame(clip: Clip, file: str | os.PathLike[str], at: float | str | None) -> Frame | None:
    """The one frame that a *file* shows; None for all frames of the *clip*."""
    if at is None:
        if clip.length != 1 and is_image_file(file):
            raise GsanetError(f"{file} is a single image, and {clip.name} has more frames: choose one, as in --at 1.5")
        return None
    time = TimeRange(parse_time(at)).start
    if (frame := next(clip.frames_at([frame_index(clip, time)]), None)) is None:
        raise GsanetError(f"the frame of {clip.name} at {time:g} s cannot be read: choose another time")
    return frame


def _analyses_of_video(
    stored: StoredResults, frame: Frame, edits: Edits, writer: FileWriter, progress: Progress | None
) -> dict[int | None, Analysis]:
    """The analysis that a video has of each object in a *frame*, or under the key None that of all objects."""
    analyzer = Analyzer(stored.clip, edits, writer.background, per_object=writer.name.has_id)
    for result in stored.read(stored.clip if edits.needs_analysis else ()):
        analyzer.add(result)
        if progress is not None:
            progress(len(analyzer), stored.clip.length)
    if not analyzer.per_object:
        return {None: analyzer.analysis()}
    (result,) = stored.read([frame])
    return {item.id: analyzer.analysis(item.id) for item, _ in result.selected_objects()}


def _with_matting(stored: StoredResults) -> StoredResults:
    """Chooses the matting network. The packaged one never replaces a file of the user, because of its license."""
    if stored.matting is not None:
        return stored
    problem = f"the matting network of {stored.folder} is not there or has changed"
    log.warning("%s, so edges are made without a network: --matting says where it is now", problem)
    return replace(stored, named_matting=NamedMatting(None))


def _write_folder(
    stored: StoredResults,
    folder: Path,
    save: str | Sequence[str] | None,
    background: str | None,
    edits: Edits,
    overwrite: bool,
    progress: Progress | None,
    on_commit: OnCommit | None,
) -> None:
    in_place = folder.is_dir() and folder.samefile(stored.folder)
    if in_place and isinstance(stored, ResizedResults):
        raise GsanetError(f"{stored.source.display_name} needs a folder of its own: give another --out than {folder}")
    existing = stored.summary if in_place else read_summary(folder)
    if not in_place and folder.exists() and not (overwrite and existing):
        advice = "--overwrite replaces its outputs" if existing else "choose another --out"
        raise GsanetError(f"{folder} exists already: {advice}")
    is_other_clip = not in_place and existing is not None and not _is_same_clip(stored, folder, existing)
    if existing is None or is_other_clip:  # the outputs of another clip stay like files of the user
        others = [*MASK_FOLDERS] if is_other_clip else []
        existing = stored.summary.replace(**dict.fromkeys(_OF_CUTOUTS), saved=[], of_other_clip=others)
    if background is None and edits.behind and edits.blur is None and "composite" in stored.saved:
        background = stored.find_background()  # the clip is the default only for results without a background
    background = edits.choose_background(background)
    kinds = _choose_outputs(stored, existing, save, background, edits, in_place)
    if not overwrite and (replaced := sorted({*kinds} & {*existing.saved})):
        raise GsanetError(f"{folder} has {', '.join(replaced)} already: --overwrite replaces them, or give an --out")
    if background is None and "composite" in kinds:
        background = stored.find_background()
    if not CUTOUTS.isdisjoint(kinds):
        stored = _with_matting(stored)
    target = stored if in_place else _other_folder(stored, folder, existing, kinds)
    results = stored.read(stored.clip)
    with target.rewrite(results, kinds, background, edits, progress, overwrite=overwrite, on_commit=on_commit) as new:
        if isinstance(stored, ResizedResults) and new.summary.mask_hashes is None:  # else those of the first run stay
            for name, value in new.statistics:
                setattr(new.summary, name, value)
    if is_other_clip:
        log.warning("%s held the results of another clip or time range: its files stay unless replaced", folder)


def _is_same_clip(stored: StoredResults, folder: Path, existing: Summary) -> bool:
    is_same_part = existing.part == stored.summary.part
    return is_same_part and not source_mismatch(stored.source, str(folder), existing)


def _other_folder(stored: StoredResults, folder: Path, existing: Summary, kinds: Sequence[str]) -> StoredResults:
    """The *folder* that gets the outputs *kinds* of other results. It has the summary *existing*."""
    keeps_masks = find_masks(folder) and "masks" not in kinds and not existing.of_other_clip
    summary = (existing if keeps_masks else stored.summary).replace(
        **{name: getattr(existing, name) for name in _OF_CUTOUTS},
        saved=existing.saved,
        undo=existing.undo if keeps_masks else None,  # the old masks stay in the first folder
        of_other_clip=[kind for kind in existing.of_other_clip if kind not in kinds and (folder / kind).is_dir()],
    )
    if not CUTOUTS.isdisjoint(kinds):
        summary.matting = stored.summary.matting
    # The file of the matting network may be near only the first folder.
    return replace(stored, folder=folder, state=read_state(folder), summary=summary, named_matting=stored.matting)


def _choose_outputs(
    stored: StoredResults,
    existing: Summary,
    save: str | Sequence[str] | None,
    background: str | None,
    edits: Edits,
    in_place: bool,
) -> tuple[str, ...]:
    """The outputs to write into the folder with the summary *existing*. All its cut-outs get the same edits."""
    if save is not None:
        wanted = {*parse_outputs(save)}
    elif in_place:
        wanted = {*CUTOUTS & stored.saved}
    else:
        wanted = {*stored.saved} - missing_sources(stored.saved, stored.folder, stored.options).keys()
    if background is not None and save is None:
        wanted.add("composite")
    if edits.given() != (existing.edits or {}) and not CUTOUTS.isdisjoint(wanted):
        wanted |= CUTOUTS & {*existing.saved}
    if in_place:
        wanted -= {kind for kind in MASK_FOLDERS if (stored.folder / kind).is_dir()}
    if not wanted:
        raise GsanetError(f"{stored.folder} has no cut-out to write again: name one, as in --save alpha, or an --out")
    for output, reason in missing_sources(wanted, stored.folder, stored.options).items():
        raise GsanetError(f"{output} {reason}: `gsanet segment --overwrite` writes it")
    return parse_outputs(sorted(wanted), background, edits)
