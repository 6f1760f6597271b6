"""``gsanet correct`` as a function."""

import logging
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from gsanet.results.correct.folder import FolderOptions, correct_results, undo_correction
from gsanet.results.correct.sheet import ChangeSheet
from gsanet.results.render.two_passes import Progress
from gsanet.results.store.folder_transaction import OnCommit
from gsanet.segment.object_choice import prompt_text
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import GsanetError
from gsanet.utils.paths import find_path

log = logging.getLogger("gsanet")

type Places = str | Sequence[Any]


class CorrectionResult(NamedTuple):
    """What :func:`correct` has done. Frames have the names of their masks, such as ``00042``."""

    marked: list[str]
    """The frames that were painted, or that clicks have changed."""
    changed: list[str]
    """The frames that have got new masks."""
    sheet: Path | None = None
    """The image with changed frames, if there is one."""


def correct(
    folder: str | os.PathLike[str],
    *,
    keep: Places = (),
    remove: Places = (),
    frames: Sequence[str | int] = (),
    undo: bool = False,
    sheet: str | os.PathLike[str] | None = None,
    clip: str | os.PathLike[str] | None = None,
    background: str | os.PathLike[str] | None = None,
    behind: str | os.PathLike[str] | None = None,
    device: str = "auto",
    matting: str | os.PathLike[str] | None = None,
    progress: Progress | None = None,
    on_commit: OnCommit | None = None,
) -> CorrectionResult:
    """Carries clicks and painted masks through their shots, and writes all outputs of a result folder again.

    Only what continues such a change is replaced. Painted masks stay exactly as they are, also in later corrections. If
    the call fails or is stopped, the results stay as they were. The same call then continues after the finished frames.

    Args:
        folder: results of :func:`gsanet.segment_to_folder` with masks.
        keep, remove: points or boxes on parts to add, and on parts to remove. They are written like the option
            ``hint``: ``"320,180@1.5"``, ``(320, 180)`` in the first frame, or a list of these.
        frames: names or numbers of the frames whose masks were painted. Without any, the changed files are taken. Other
            painted masks stay as they are, and the next correction follows them.
        undo: returns to the masks before the last correction instead. Painted masks stay.
        sheet: a JPEG file for some of the changed frames, before and after. It replaces only an earlier sheet.
        clip: where the clip is now; None if it has not moved.
        background: where the background of a ``composite`` is now, or another one; None if it has not moved. Another
            one needs no correction.
        behind: the same for its layer behind the subject.
        device: as for :class:`gsanet.Segmenter`.
        matting: likewise; that of the results if None.
        progress: called with the number of finished frames and the number of all frames. Its exceptions end the call.
        on_commit: called as soon as the folder has its new files.

    Raises:
        GsanetError: the folder has no results with masks, there is nothing to correct or to undo, a frame has two
            changed masks, a click is wrong, the clip or the background is missing, or a mask has changed during the
            call.
    """
    folder, kept, removed = find_path(os.fspath(folder)), _as_texts(keep), _as_texts(remove)
    common: FolderOptions = {
        "clip": clip, "background": background, "behind": behind, "device": device, "matting": matting,
        "progress": progress, "on_commit": on_commit,
    }  # fmt: skip
    if undo:
        if kept or removed or frames:
            raise GsanetError("--undo takes no --keep, --remove or --frames: give these to the next command")
        return CorrectionResult([], undo_correction(folder, **common))
    drawn, changed, names = ChangeSheet(), [], [*map(str, [frames] if isinstance(frames, str) else frames)]

    def compare(before: FrameResult, after: FrameResult) -> None:
        if not np.array_equal(before.mask, after.mask):
            changed.append(after.name)
            if sheet is not None:
                drawn.add(before, after)

    marked = correct_results(folder, keep=kept, remove=removed, frames=names, on_change=compare, **common)
    if sheet is not None and changed:
        try:
            return CorrectionResult(marked, changed, drawn.save(Path(sheet).expanduser()))
        except (GsanetError, OSError) as error:  # after an error, the user would correct again
            log.warning("the correction is done, but its sheet is missing: %s", error)
    return CorrectionResult(marked, changed)


def _as_texts(places: Places) -> list[str]:
    return [str(prompt_text(places))] if len(places) else []
