"""Passes the results of a clip to a writer in another thread."""

from collections.abc import Callable, Generator
from contextlib import closing

from gsanet.results.clip_warnings import with_warnings
from gsanet.segment.progress import with_progress
from gsanet.segment.result import FrameResult
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.threads import BackgroundWriter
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

    Args:
        progress, watch: as in :func:`gsanet.segment_to_folder`.
        segmenter: as in :func:`gsanet.results.clip_warnings.with_warnings`.
    """
    results = with_progress(with_warnings(results, clip, segmenter), clip.length, progress)

    @timed("write")
    def write_next(result: FrameResult) -> None:
        write(result)
        if watch is not None:
            watch(result)

    with closing(results), BackgroundWriter(write_next, queue_depth("results", clip)) as queue:
        for result in results:
            queue.put(result)
