"""Warnings and notes about the results of a clip.

Folders, single files, :func:`gsanet.remove`, the server and ComfyUI all read their results through
:func:`with_warnings`. The clip logs each line, and keeps it in its ``warnings`` or ``notes``.
"""

import logging
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager

from gsanet.results.summary import UnsureTimes
from gsanet.results.two_passes import Results
from gsanet.segment.options import AUTO, NO_BACKDROP
from gsanet.segment.segmenter import Segmenter
from gsanet.video.clip import Clip

NOTHING_FOUND = "no object found in any frame. Show one with --hint X,Y, or try a larger --size for small objects"


def with_warnings(results: Results, clip: Clip, segmenter: Segmenter | None = None) -> Results:
    """Yields the *results* of a *clip*, and closes them. After the last one, the clip has their warnings and notes.

    Args:
        segmenter: the source of the results; None if they come from stored masks.
    """
    has_object, has_backdrop, unsure = False, False, UnsureTimes()
    with closing(results):
        for result in results:
            has_object = has_object or bool(result.mask.any())
            unsure.add(result)
            if result.backdrop is not None and not has_backdrop:
                has_backdrop = True
                clip.add_note(f"plain backdrop ({result.backdrop.name}): --backdrop none ignores it")
            yield result
    if has_object:
        warn_of_unsure_times(clip, unsure)
    else:
        clip.add_warning(NOTHING_FOUND)
    if segmenter is not None:
        options = segmenter.options
        if options.backdrop not in (AUTO, NO_BACKDROP) and not (has_backdrop or options.has_prompts):
            clip.add_warning(f"no backdrop of the color {options.backdrop} found: name another one, or leave it out")


def warn_of_unsure_times(clip: Clip, unsure: UnsureTimes) -> None:
    """Names the seconds of a *clip* whose masks are worth a look, if there are any."""
    if unsure.ranges:
        is_photo = clip.length == 1
        clip.add_warning("check its mask: it is unsure" if is_photo else f"check {unsure}: the masks there are unsure")


@contextmanager
def printed_notes() -> Iterator[None]:
    """Prints notes on stderr during the block. Without a logging setup, Python prints only warnings."""
    with ExitStack() as restore:
        for target in (logging.getLogger("gsanet"), logging.lastResort):
            if isinstance(target, logging.Logger | logging.Handler):
                restore.callback(target.setLevel, target.level)
                target.setLevel(logging.INFO)
        yield
