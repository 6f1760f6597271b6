"""The finished frames of ``gsanet correct``. They wait in a journal until all outputs are written."""

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryFile
from typing import BinaryIO

from gsanet.results.resume.journal import Journal, JournalHeader, all_records
from gsanet.results.resume.journal_records import Record, encode_record, read_records
from gsanet.results.store.folders import journal_path
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import Interrupted, RetryableError
from gsanet.video.clip import Clip, Frame


class CorrectionHeader(JournalHeader):
    """What decides the results of a correction."""

    summary: int
    """Checksum of ``summary.json``."""
    masks: dict[int, int]
    """Index of each corrected frame -> checksum of its object IDs."""


class FinishedFrames(Mapping[int, FrameResult]):
    """The results in the open *file* of a journal, by the index of their frame. They have no images."""

    def __init__(self, file: BinaryIO) -> None:
        self._file, self._starts = file, dict[int, int]()
        for record in all_records(file):
            self._starts[record.values["index"]] = record.start

    def add(self, result: FrameResult) -> None:
        """Stores a result. Frames may come in any order."""
        self._starts[result.index] = self._file.seek(0, os.SEEK_END)
        self._file.write(encode_record(result))
        self._file.flush()  # a killed process flushes nothing

    def read(self, frames: Iterable[Frame]) -> Iterator[FrameResult]:
        """The results of some *frames*, with their images."""
        return (self._record(frame.index).result(frame) for frame in frames)

    def _record(self, index: int) -> Record:
        return next(read_records(self._file, self._starts[index]))

    def __getitem__(self, index: int) -> FrameResult:
        return self._record(index).result()

    def __contains__(self, index: object) -> bool:
        return index in self._starts  # that of Mapping would decode the frame

    def __iter__(self) -> Iterator[int]:
        return iter(self._starts)

    def __len__(self) -> int:
        return len(self._starts)


@contextmanager
def finished_frames(folder: Path, header: CorrectionHeader, clip: Clip) -> Iterator[FinishedFrames]:
    """Opens the journal of a correction of the locked result *folder*. It stays only if the block can be continued.

    Args:
        clip: gets a warning if another file has the name of the journal. The frames then go to a temporary file.
    """
    path = journal_path(folder).with_suffix(".correct")
    journal, end = Journal(path, header), 0
    if journal.matches():
        with path.open("rb") as stopped:
            end = max((record.end for record in all_records(stopped)), default=0)
    elif os.path.lexists(path) and not journal.exists():
        clip.add_warning(f"{path} was not made by gsanet: move it away, so that a stopped correction can continue")
        with TemporaryFile() as temporary:
            yield FinishedFrames(temporary)
        return
    try:
        with journal.open(end) as file:
            yield FinishedFrames(file)
    except Exception as error:
        if not (end or isinstance(error, Interrupted | RetryableError | OSError)):  # the next run would fail, too
            journal.remove()
        raise
    journal.remove()
