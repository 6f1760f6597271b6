"""Segments a whole clip before its first frame is written. A crop and one file per object need this."""

from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager

from gsanet.results.render.edits import Box, Edits
from gsanet.results.render.framing import Crop, choose_crop
from gsanet.segment.result import FrameResult
from gsanet.segment.selection.result_buffer import ResultBuffer
from gsanet.utils.errors import GsanetError
from gsanet.utils.threads import heartbeat
from gsanet.video.clip import Clip

Results = Generator[FrameResult]
Progress = Callable[[int, int | None], None]

MAX_OBJECTS = 32
"""Most objects that get a file of their own. Each one has an open encoder."""


class ObjectBoxes:
    """The boxes of the chosen objects in each frame of a *clip*."""

    def __init__(self, clip: Clip) -> None:
        self._clip = clip
        self._frames: list[dict[int, Box]] = []
        self._shots: list[int] = []
        self.ids: set[int] = set()

    def __len__(self) -> int:
        return len(self._frames)

    def add(self, result: FrameResult) -> None:
        """Appends the next frame."""
        self._frames.append({item.id: item.box for item, _ in result.selected_objects()})
        self._shots.append(result.shot)
        self.ids.update(self._frames[-1])

    def crop(self, edits: Edits, id: int | None = None) -> Crop | None:
        """Crop around one object, or around all. None if the *edits* have no crop."""
        boxes = [[frame[own] for own in frame if id in (None, own)] for frame in self._frames]
        return choose_crop(boxes, self._shots, self._clip, edits)


class TwoPasses:
    """Stores the results of a clip on disk, and collects the boxes of its objects. Close it after use.

    Args:
        progress: called with the number of finished frames and that of all frames. Each pass counts half.

    Raises:
        GsanetError: the clip can be read only once.
    """

    def __init__(self, clip: Clip, progress: Progress | None = None) -> None:
        if clip.live:
            needs = "crop, aspect, resolution, margin or {id}"
            raise GsanetError(f"{clip.name} can be read only once: for {needs}, save it to a file first")
        self._clip, self._progress = clip, progress
        self._buffer, self._boxes = ResultBuffer(clip), ObjectBoxes(clip)

    def read(self, results: Results, *, per_object: bool = False) -> None:
        """The first pass, which closes *results*.

        Raises:
            GsanetError: the disk is full, or there are too many objects for a file *per_object*.
        """
        with closing(results), heartbeat(lambda: self.progress(0, self._clip.length)):
            for result in results:
                self._buffer.put(result)
                self._boxes.add(result)
                if per_object and len(self._boxes.ids) > MAX_OBJECTS:
                    raise GsanetError(
                        f"{self._clip.name} has more than {MAX_OBJECTS} objects: choose some, as in --object 1,2,3"
                    )
                self.progress(0, self._clip.length)

    @property
    def ids(self) -> list[int]:
        """IDs of the chosen objects."""
        return sorted(self._boxes.ids)

    def box(self, edits: Edits, id: int | None = None) -> Crop | None:
        """:meth:`ObjectBoxes.crop`."""
        return self._boxes.crop(edits, id)

    def results(self) -> Results:
        """The second pass."""
        yield from self._buffer.pop_all()

    def progress(self, done: int, total: int | None) -> None:
        """Reports that *done* frames of the second pass are written."""
        if self._progress is not None:
            self._progress((len(self._boxes) + done) // 2, total)

    def close(self) -> None:
        """Deletes the stored results."""
        self._buffer.close()


@contextmanager
def find_crop(
    results: Results, clip: Clip, edits: Edits, progress: Progress | None
) -> Iterator[tuple[Results, Crop | None, Progress | None]]:
    """Yields the results, their crop, and the function for the progress of writing. Only a crop takes two passes."""
    if not edits.reframes:
        yield results, None, progress
        return
    with closing(TwoPasses(clip, progress)) as passes:
        passes.read(results)
        yield passes.results(), passes.box(edits), passes.progress
