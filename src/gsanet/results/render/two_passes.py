"""Segments a whole clip before its first frame is written. Some edits and one file per object need this."""

from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager

from gsanet.results.render.analysis import NO_ANALYSIS, Analysis, Analyzer
from gsanet.results.render.edits import Edits
from gsanet.segment.result import FrameResult
from gsanet.segment.selection.result_buffer import ResultBuffer
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import heartbeat
from gsanet.video.clip import Clip

Results = Generator[FrameResult]
Progress = Callable[[int, int | None], None]

MAX_OBJECTS = 32
"""Most objects that get a file of their own. Each one has an open encoder."""


class TwoPasses:
    """Stores the results of a clip on disk, and gives them to an *analyzer*. Close it after use.

    Args:
        progress: called with the number of finished frames and that of all frames. Each pass counts half.

    Raises:
        GsanetError: the clip can be read only once.
    """

    def __init__(self, analyzer: Analyzer, progress: Progress | None = None) -> None:
        if (clip := analyzer.clip).live:
            needs = "crop, aspect, resolution, margin, fill_holes, match_light or {id}"
            raise GsanetError(f"{clip.name} can be read only once: for {needs}, save it to a file first")
        self._clip, self._progress = clip, progress
        self._buffer, self._analyzer = ResultBuffer(clip), analyzer

    def read(self, results: Results) -> None:
        """The first pass, which closes *results*.

        Raises:
            GsanetError: the disk is full, or there are too many objects for a file each.
        """
        with closing(results), heartbeat(lambda: self.progress(0, self._clip.length)):
            for result in results:
                self._buffer.put(result)
                self._analyzer.add(result)
                if self._analyzer.per_object and len(self._analyzer.ids) > MAX_OBJECTS:
                    raise GsanetError(
                        f"{self._clip.name} has more than {MAX_OBJECTS} objects: choose some, as in --object 1,2,3"
                    )
                self.progress(0, self._clip.length)

    def results(self) -> Results:
        """The second pass."""
        yield from self._buffer.pop_all()

    def progress(self, done: int, total: int | None) -> None:
        """Reports that *done* frames of the second pass are written."""
        if self._progress is not None:
            self._progress((len(self._analyzer) + done) // 2, total)

    def close(self) -> None:
        """Deletes the stored results."""
        self._buffer.close()


@contextmanager
def analyzed(
    results: Results, clip: Clip, edits: Edits, background: str, progress: Progress | None
) -> Iterator[tuple[Results, Analysis, Progress | None]]:
    """Yields the results, their analysis, and the function for the progress of writing. Most edits take one pass."""
    if not edits.needs_analysis:
        yield results, NO_ANALYSIS, progress
        return
    analyzer = Analyzer(clip, edits, background)
    with closing(TwoPasses(analyzer, progress)) as passes:
        passes.read(results)
        yield passes.results(), analyzer.analysis(), passes.progress
