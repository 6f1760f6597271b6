"""Reports the progress of a run, and lets the report cancel it."""

from collections.abc import Callable, Generator
from contextlib import closing

from gsanet.segment.result import FrameResult
from gsanet.utils.threads import heartbeat


def with_progress(
    results: Generator[FrameResult], total: int | None, progress: Callable[[int, int | None], object] | None
) -> Generator[FrameResult]:
    """Yields the *results*, and closes them. *progress* gets the number of finished frames, and the *total*.

    While the next result takes long, it gets the last number again, at first 0. So its exceptions can always cancel.
    """
    done = 0

    def report() -> None:
        if progress is not None:
            progress(done, total)

    with closing(results):
        while True:
            with heartbeat(report):
                result = next(results, None)
            if result is None:
                return
            done = result.index + 1
            report()
            yield result
