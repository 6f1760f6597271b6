"""Warnings and notes about the results of a clip.

Folders, single files, :func:`gsanet.remove`, the server and ComfyUI all read their results through
:func:`with_warnings`. The clip logs each line, and keeps it in its ``warnings`` or ``notes``.
"""

import logging
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager

from gsanet.results.doubtful_frames import DoubtfulFrames, Run
from gsanet.results.render.two_passes import Results
from gsanet.segment.options import AUTO, NO_BACKDROP
from gsanet.segment.segmenter import Segmenter
from gsanet.video.clip import Clip
from gsanet.video.inputs.image_sequence import shorten_list

NOTHING_FOUND = "no object found in any frame. Show one with --hint X,Y, or try a larger --size for small objects"

_UNSURE_PHOTO = "check its mask: it is unsure"
_UNSURE = "the masks there are unsure"
_EMPTY = "there is no object"

_NAMED_RUNS = 8
"""Maximum number of runs of frames in a warning. The summary has all."""


def with_warnings(results: Results, clip: Clip, segmenter: Segmenter | None = None) -> Results:
    """Yields the *results* of a *clip*, and closes them. After the last one, the clip has their warnings and notes.

    Args:
        segmenter: the source of the results; None if they come from stored masks, whose run has named its frames.
    """
    has_object, has_backdrop, doubtful = False, False, DoubtfulFrames()
    with closing(results):
        for result in results:
            has_object = has_object or bool(result.mask.any())
            doubtful.add(result)
            if result.backdrop is not None and not has_backdrop:
                has_backdrop = True
                clip.add_note(f"plain backdrop ({result.backdrop.name}): --backdrop none ignores it")
            yield result
    if not has_object:
        clip.add_warning(NOTHING_FOUND)
    elif segmenter is not None:
        warn_of_doubts(clip, doubtful)
    if segmenter is not None:
        options = segmenter.options
        if options.backdrop not in (AUTO, NO_BACKDROP) and not (has_backdrop or options.has_prompts):
            clip.add_warning(f"no backdrop of the color {options.backdrop} found: name another one, or leave it out")


def warn_of_doubts(clip: Clip, frames: DoubtfulFrames) -> None:
    """Names the *frames* of a *clip* that are worth a look, if there are any."""
    if frames.unsure:
        clip.add_warning(_UNSURE_PHOTO if clip.length == 1 else f"check {_name_frames(frames.unsure)}: {_UNSURE}")
    if frames.empty:
        clip.add_warning(f"check {_name_frames(frames.empty)}: {_EMPTY}")


def says_nothing_found(warning: str) -> bool:
    """Whether a *warning* says that all masks of its clip are empty."""
    return warning.endswith(NOTHING_FOUND)


def is_about_masks(warning: str) -> bool:
    """Whether a stored *warning* describes masks. A correction makes it outdated."""
    return warning.endswith((NOTHING_FOUND, _UNSURE_PHOTO, _UNSURE, _EMPTY))


def _name_frames(runs: Sequence[Run]) -> str:
    """Such as ``frames 18 (0:00.60), 26 to 29 (0:00.87)``. Photographs have their names, and no times."""
    texts = []
    for run in runs:
        names = dict.fromkeys((run["first_frame"], run["last_frame"]))
        text = " to ".join(str(int(name)) if name.isdecimal() else name for name in names)
        minutes, seconds = divmod(round(run["start"], 2), 60)
        texts.append(f"{text} ({minutes:.0f}:{seconds:05.2f})" if run["first_frame"].isdecimal() else text)
    is_single = runs[0]["first_frame"] == runs[-1]["last_frame"]
    return f"{'frame' if is_single else 'frames'} {shorten_list(texts, _NAMED_RUNS)}"


@contextmanager
def printed_notes() -> Iterator[None]:
    """Prints notes on stderr during the block. Without a logging setup, Python prints only warnings."""
    with ExitStack() as restore:
        for target in (logging.getLogger("gsanet"), logging.lastResort):
            if isinstance(target, logging.Logger | logging.Handler):
                restore.callback(target.setLevel, target.level)
                target.setLevel(logging.INFO)
        yield
