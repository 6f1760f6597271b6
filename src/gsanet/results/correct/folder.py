"""Corrects a result folder by painted masks and by clicks, and undoes such a correction."""

import os
from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from contextlib import AbstractContextManager, closing, contextmanager
from dataclasses import replace
from itertools import filterfalse
from pathlib import Path
from typing import TypedDict, Unpack

from gsanet.results.clip_warnings import is_about_masks, warn_of_doubts
from gsanet.results.correct.folder_store import FolderStore, OnChange
from gsanet.results.correct.journal import CorrectionJournal, open_journal
from gsanet.results.correct.networks import stored_networks
from gsanet.results.correct.painted_masks import (
    check_mask_files,
    edited_frames,
    given_frames,
    named_frames,
    still_edited,
)
from gsanet.results.correct.steps import StepRunner, checksum, plan_steps, read_clicks
from gsanet.results.correct.store import differ_visibly
from gsanet.results.correct.undo import OF_MASKS, keep_for_undo, results_before, undo_file
from gsanet.results.doubtful_frames import DoubtfulFrames, Run, contains
from gsanet.results.render.ground_truth import PANELS
from gsanet.results.render.two_passes import Progress, Results
from gsanet.results.store.annotations import encode_rle
from gsanet.results.store.clip_summary import matting_file
from gsanet.results.store.find_results import find_results
from gsanet.results.store.folder_locks import lock_folders
from gsanet.results.store.folder_transaction import OnCommit
from gsanet.results.store.stored_masks import FROM_OBJECTS, find_masks
from gsanet.results.store.stored_results import PendingResults, StoredResults
from gsanet.results.store.summary import Summary
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import heartbeat


class FolderOptions(TypedDict, total=False):
    """The arguments of :func:`gsanet.correct` that say how results are opened and written again."""

    clip: str | os.PathLike[str] | None
    background: str | os.PathLike[str] | None
    behind: str | os.PathLike[str] | None
    device: str
    matting: str | os.PathLike[str] | None
    progress: Progress | None
    on_commit: OnCommit | None


def correct_results(
    folder: str | os.PathLike[str],
    *,
    keep: Sequence[str] = (),
    remove: Sequence[str] = (),
    frames: Sequence[str] = (),
    on_change: OnChange = lambda old, new: None,
    **options: Unpack[FolderOptions],
) -> list[str]:
    """Applies the painted masks and the clicks, as :func:`gsanet.correct` describes.

    Returns:
        The names of the frames that were painted since the last run, or that clicks have changed.
    """
    with _locked_results(Path(folder), options) as stored:
        clicks, changed = read_clicks(stored.clip, keep, remove), edited_frames(stored)
        edited = named_frames(stored, frames) | (changed & clicks.keys()) if frames else changed
        changes_composite = _changes_composite(options)
        if not (edited or clicks or changes_composite):
            raise _nothing_to_correct(stored)
        outputs = _Outputs(stored, options)
        painted, waiting = edited | _painted_earlier(stored), changed - edited
        steps = plan_steps(stored, edited, clicks)
        tasks = _Progress(options.get("progress"), sum(len(step.frames) for step in steps), stored.clip.length or 0)
        with open_journal(stored.folder, checksum(stored, steps), stored.clip) as journal:
            if journal.object_ids:
                stored.clip.add_note(f"continues a stopped correction after {len(journal.object_ids)} changed frames")
            runner = StepRunner(stored, stored_networks(stored), journal, (painted | waiting) - clicks.keys())
            with heartbeat(tasks.report):
                runner.run(steps, tasks.follow)
            marked = edited | (clicks.keys() & journal.corrected.keys())
            if marked or changes_composite:
                summary = _with_corrections(stored, journal, painted, marked)
                with _write_corrected(outputs, runner.store, summary, painted | waiting, tasks.write, on_change) as new:
                    new.summary.mask_hashes = still_edited(stored, new.summary, waiting)
                    if marked:
                        new.summary.undo = keep_for_undo(stored, {*_names(stored, journal.object_ids)}, new.folder)
    return _names(stored, marked)


def undo_correction(folder: str | os.PathLike[str], **options: Unpack[FolderOptions]) -> list[str]:
    """Returns to the masks before the last correction, and writes all results again. Painted masks stay.

    Returns:
        The names of the frames whose masks are restored.

    Raises:
        GsanetError: the results have no correction to undo, the clip or the background is missing, or a mask has
            changed during the call.
    """
    with _locked_results(Path(folder), options) as stored:
        outputs, painted_since = _Outputs(stored, options), _names(stored, edited_frames(stored))
        with results_before(stored, painted_since) as (before, restored):
            protected = [file for name, file in stored.mask_files.values() if name not in restored]
            with (
                closing(before.read(stored.clip)) as results,
                outputs.write(results, protected, options.get("progress"), outdated=[undo_file(stored)]) as new,
            ):
                for name in OF_MASKS:
                    setattr(new.summary, name, getattr(before.summary, name))
                new.summary.warnings = _warnings(stored, new.summary)
    return sorted(restored)


@contextmanager
def _locked_results(path: Path, options: FolderOptions) -> Iterator[StoredResults]:
    """Locks the results at *path*, and only then opens them."""
    folder = find_results(path)
    with lock_folders([folder]):
        stored = StoredResults.open(folder, options.get("clip"), options.get("matting"), options.get("device", "auto"))
        check_mask_files(stored)
        yield stored


def _changes_composite(options: FolderOptions) -> bool:
    return options.get("background") is not None or options.get("behind") is not None


class _Outputs:
    """Writes the outputs of *stored* results again.

    Raises:
        GsanetError: the *options* have a background or a layer behind the subject for results without a composite.
    """

    def __init__(self, stored: StoredResults, options: FolderOptions) -> None:
        self.stored, self._kinds, self._on_commit = stored, _correctable_outputs(stored), options.get("on_commit")
        if _changes_composite(options) and "composite" not in self._kinds:
            raise GsanetError(f"{stored.folder} has no composite: `gsanet segment --resume --save composite` adds it")
        background, self._edits = options.get("background"), stored.find_edits(options.get("behind"))
        self._background = None if background is None else str(background)

    def write(
        self,
        results: Results,
        protected: Sequence[Path],
        progress: Progress | None,
        watch: Callable[[FrameResult], None] | None = None,
        outdated: Sequence[Path] = (),
    ) -> AbstractContextManager[PendingResults]:
        """As :meth:`StoredResults.rewrite`."""
        return self.stored.rewrite(
            results, self._kinds, self._background, self._edits, progress, watch, protected=protected,
            outdated=outdated, on_commit=self._on_commit,
        )  # fmt: skip


def _with_corrections(
    stored: StoredResults, journal: CorrectionJournal, painted: Set[int], marked: Set[int]
) -> Summary:
    """The summary with the newly *marked* frames."""
    old = stored.summary
    corrected = sorted({*old.corrected, *_names(stored, painted | marked)})
    return old.replace(
        corrected=corrected,
        clicked=sorted({*corrected} - {*_names(stored, painted)}),
        mends=old.mends | {str(index): encode_rle(frame.mend) for index, frame in journal.corrected.items()},
    )


@contextmanager
def _write_corrected(
    outputs: _Outputs, store: FolderStore, summary: Summary, painted: Set[int], progress: Progress, on_change: OnChange
) -> Iterator[PendingResults]:
    """Writes all results with the changes in a *store*. The *summary* names the corrected frames."""
    stored, doubtful, mended = outputs.stored, DoubtfulFrames(), set[int]()
    corrected = {stored.clip.index_of(name) for name in summary.corrected}

    def compare(old: FrameResult, new: FrameResult) -> None:
        on_change(old, new)
        if _old_doubt(summary, old) and differ_visibly(old.mask, new.mask):
            mended.add(old.index)

    def add_doubt(result: FrameResult) -> None:
        if result.index in corrected:
            return
        if result.is_unsure or not result.mask.any():
            doubtful.add(result)
        elif result.index not in mended and (run := _old_doubt(summary, result)):
            doubtful.add_unsure(result.index, result.name, result.time, run["lowest_predicted_iou"])

    protected = [stored.mask_files[index][1] for index in painted if not store.has_changed(index)]
    with (
        closing(store.with_changes(replace(stored, summary=summary).read(stored.clip), compare)) as results,
        outputs.write(results, protected, progress, add_doubt) as pending,
    ):
        _, new, written = pending
        if written.ids is not None:  # the masks do not show the objects that were not chosen
            others = [item for item in summary.ids or () if not item["picked"]]
            written.ids = sorted((*others, *written.ids), key=lambda item: item["id"])
        if not written.mean_mask_area and any(map(store.has_changed, stored.mask_files)):
            raise GsanetError("the correction leaves no object: also mark what should stay")
        written.unsure, written.empty, written.mean_predicted_iou = doubtful.unsure, doubtful.empty, None
        for name in OF_MASKS:
            value = getattr(written, name, None)
            setattr(new, name, getattr(summary, name) if value is None else value)
        new.matting_file = matting_file(stored.matting) or new.matting_file
        new.warnings = _warnings(stored, new)
        yield pending


def _old_doubt(summary: Summary, result: FrameResult) -> Run | None:
    return next((run for run in summary.unsure or () if contains(run, result.time)), None)


def _warnings(stored: StoredResults, new: Summary) -> list[str]:
    """The warnings of the old summary, with those about the *new* masks."""
    doubtful = DoubtfulFrames()
    doubtful.unsure, doubtful.empty = new.unsure or [], new.empty
    if new.mean_mask_area:
        warn_of_doubts(stored.clip, doubtful)
    return list(dict.fromkeys((*filterfalse(is_about_masks, stored.summary.warnings), *stored.clip.warnings)))


def _painted_earlier(stored: StoredResults) -> set[int]:
    """Indices of the frames whose masks the user has painted for earlier corrections, or given for the first run."""
    indices = {name: index for index, (name, _) in stored.mask_files.items()}
    if missing := {*stored.summary.corrected} - indices.keys():
        raise GsanetError(f"{stored.folder} has no mask {min(missing)}.png, which was corrected before: restore it")
    names = {*stored.summary.corrected} - {*stored.summary.clicked}
    return {indices[name] for name in names} | (given_frames(stored) & stored.mask_files.keys())


def _names(stored: StoredResults, indices: Iterable[int]) -> list[str]:
    return [stored.mask_files[index][0] for index in sorted(indices)]


def _nothing_to_correct(stored: StoredResults) -> GsanetError:
    if stored.summary.mask_hashes is None:
        return GsanetError(
            f"{stored.folder} does not record what its masks were: name the frames that you edited, as in "
            "--frames 42,57"
        )
    masks = next(iter(find_masks(stored.folder).values())).parent
    return GsanetError(
        f"no mask in {masks} was edited: paint over one, or click with --keep or --remove. Changed IDs need "
        "--frames 42,57"
    )


def _correctable_outputs(stored: StoredResults) -> list[str]:
    """The outputs that can be made from new masks. The clip gets a warning about those that keep the old ones."""
    has_ids = (stored.folder / "ids").is_dir() or sum(item["picked"] for item in stored.summary.ids or ()) < 2
    if unchanged := stored.saved & (PANELS if has_ids else PANELS | FROM_OBJECTS):
        names = ", ".join(sorted(unchanged))
        stored.clip.add_warning(f"{names} cannot be corrected: still with the masks of the first run")
    return sorted(stored.saved - unchanged - {"flow", "slots"})  # neither flow nor slot maps depend on the masks


class _Progress:
    """Reports two tasks as one pass through the clip: following *count* frames, and writing all frames."""

    def __init__(self, report: Progress | None, count: int, length: int) -> None:
        self._report, self._count, self._length = report, count, length
        self._followed = self._written = 0

    def follow(self, done: int) -> None:
        self._followed = done
        self.report()

    def write(self, done: int, total: int | None) -> None:
        self._written = done
        self.report()

    def report(self) -> None:
        if self._report:
            self._report((self._followed + self._written) * self._length // (self._count + self._length), self._length)
