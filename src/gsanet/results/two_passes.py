"""Segments a whole clip before its first frame is written. A steady crop and one file per object need this."""

from collections import defaultdict
from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager

from gsanet.results.edits import Box, Edits, steady_box
from gsanet.segment.result import FrameResult
from gsanet.segment.tracking.result_buffer import ResultBuffer
from gsanet.utils.errors import GsanetError
from gsanet.video.clip import Clip

Results = Generator[FrameResult, None, None]
Progress = Callable[[int, int | None], None]

MAX_OBJECTS = 32
"""Most objects that get a file of their own. Each one has an open encoder."""


class TwoPasses:
    """Stores the results of a clip on disk, and collects the boxes of its objects. Close it after use.

    Args:
        progress: called with the number of finished frames and that of all frames. Each pass counts half.

    Raises:
        GsanetError: the clip can be read only once.
    """

    def __init__(self, clip: Clip, progress: Progress | None = None) -> None:
        if clip.live:
            raise GsanetError(f"{clip.name} can be read only once: for crop or {{id}}, save it to a file first")
        self._clip, self._progress, self._count = clip, progress, 0
        self._buffer = ResultBuffer(clip)
        self._boxes: dict[int, list[Box]] = defaultdict(list)

    def read(self, results: Results, *, per_object: bool = False) -> None:
        """The first pass, which closes *results*.

        Raises:
            GsanetError: the disk is full, or there are too many objects for a file *per_object*.
        """
        with closing(results):
            for result in results:
                self._buffer.put(result)
                for item, _ in result.selected_objects():
                    self._boxes[item.id].append(item.box)
                if per_object and len(self._boxes) > MAX_OBJECTS:
                    raise GsanetError(
                        f"{self._clip.name} has more than {MAX_OBJECTS} objects: choose some, as in --object 1,2,3"
                    )
                self._count += 1
                self.progress(0, self._clip.length)

    @property
    def ids(self) -> list[int]:
        """IDs of the chosen objects."""
        return sorted(self._boxes)

    def box(self, edits: Edits, id: int | None = None) -> Box | None:
        """Crop around one object, or around all. None if the *edits* have no crop."""
        boxes = (box for own in self.ids if id in (None, own) for box in self._boxes[own])
        return steady_box(boxes, (self._clip.height, self._clip.width), edits) if edits.crop else None

    def results(self) -> Results:
        """The second pass."""
        yield from self._buffer.pop_all()

    def progress(self, done: int, total: int | None) -> None:
        """Reports that *done* frames of the second pass are written."""
        if self._progress is not None:
            self._progress((self._count + done) // 2, total)

    def close(self) -> None:
        """Deletes the stored results."""
        self._buffer.close()


@contextmanager
def find_crop(
    results: Results, clip: Clip, edits: Edits, progress: Progress | None
) -> Iterator[tuple[Results, Box | None, Progress | None]]:
    """Yields the results, their crop, and the function for the progress of writing. Only a crop takes two passes."""
    if not edits.crop:
        yield results, None, progress
        return
    with closing(TwoPasses(clip, progress)) as passes:
        passes.read(results)
        yield passes.results(), passes.box(edits), passes.progress
