"""Passes the results of a clip to a writer in another thread."""

from collections.abc import Callable, Generator
from contextlib import closing

from gsanet.results.clip_warnings import with_warnings
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.threads import BackgroundWriter, heartbeat
from gsanet.utils.timing import timed
from gsanet.video.clip import Clip
from gsanet.video.queues import queue_depth


def write_results(
    results: Generator[FrameResult],
    clip: Clip,
    write: Callable[[FrameResult], None],
    progress: Callable[[int, int | None], None] | None = None,
    watch: Callable[[FrameResult], None] | None = None,
    segmenter: Segmenter | None = None,
) -> None:
    """Calls *write* with each result in another thread, and closes *results*. The *clip* gets their warnings.

    While the next result takes long, *progress* gets the last number again, at first 0. So it can always cancel.

    Args:
        progress, watch: as in :func:`gsanet.segment_to_folder`.
        segmenter: as in :func:`gsanet.results.clip_warnings.with_warnings`.
    """
    total, done, results = clip.length, 0, with_warnings(results, clip, segmenter)

    @timed("write")
    def write_next(result: FrameResult) -> None:
        nonlocal done
        write(result)
        if watch is not None:
            watch(result)
        done = result.index + 1
        if progress is not None:
            progress(done, total)

    def repeat_progress() -> None:
        if queue.is_idle() and progress is not None:  # so two threads never call it at once
            progress(done, total)

    depth = queue_depth("results", clip)
    with closing(results), BackgroundWriter(write_next, depth) as queue, heartbeat(repeat_progress):
        for result in results:
            queue.put(result)
