"""The journal of ``gsanet correct``. The changed frames wait in it until all outputs are written.

It has three kinds of records: a changed frame, a frame that the user has corrected, and the progress. Each progress
record confirms the records before it.
"""

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from io import BytesIO
from pathlib import Path
from tempfile import TemporaryFile
from typing import Any, BinaryIO
from zlib import crc32

from pydantic import TypeAdapter

from gsanet.results.correct.corrected_masks import read_corrected, save_corrected
from gsanet.results.correct.directions import Directions
from gsanet.results.correct.mends import CorrectedFrame
from gsanet.results.resume.journal import Journal, JournalHeader, all_records
from gsanet.results.resume.journal_records import Record, encode_record, encode_values, read_records
from gsanet.results.store.folder_names import journal_path
from gsanet.segment.result import FrameResult
from gsanet.utils.errors import Interrupted, RetryableError
from gsanet.utils.text_files import read_json
from gsanet.video.clip import Clip
from gsanet.video.inputs.file_kinds import SUMMARY


class CorrectionHeader(JournalHeader):
    """The results that a correction changes."""

    summary: int
    """Checksum of ``summary.json``."""


@dataclass(frozen=True)
class StepProgress:
    """How far a correction is."""

    request: int
    """Checksum of its painted masks and clicks. Only a run with the same ones continues."""
    step: int
    """Number of finished steps. Each step has one painted or clicked frame."""
    directions: Directions
    """Of the next step. Empty if it has not begun."""


_PROGRESS = TypeAdapter(StepProgress)


class CorrectionJournal:
    """The records in the open *file* of a journal, for the correction with the checksum *request*.

    Attributes:
        corrected: the frames that the user has corrected.
        object_ids: the IDs of the objects in each changed frame, by its index.
    """

    def __init__(self, file: BinaryIO, request: int) -> None:
        self._file, self._starts = file, dict[int, int]()
        self.corrected: dict[int, CorrectedFrame] = {}
        self.object_ids: dict[int, set[int]] = {}
        self.progress, has_progress = StepProgress(request, 0, {}), False
        for record in all_records(file):
            if "progress" in record.values:
                self.progress, has_progress = _PROGRESS.validate_python(record.values["progress"]), True
            elif "corrected" in record.values:
                self.corrected |= read_corrected(BytesIO(record.data))
            else:
                self._starts[record.values["index"]] = record.start
                self.object_ids[record.values["index"]] = {item.id for item in record.objects if item.picked}
        if not has_progress:
            self.add_progress(0, {})

    def add(self, result: FrameResult) -> None:
        """Stores a changed frame. Frames may come in any order, and several times."""
        self._starts[result.index] = self._append(encode_record(result))
        self.object_ids[result.index] = {item.id for item in result.objects}

    def add_corrected(self, index: int) -> None:
        """Stores a frame of :attr:`corrected`."""
        save_corrected(data := BytesIO(), {index: self.corrected[index]})
        self._append(encode_values({"corrected": index}, data.getvalue()))

    def add_progress(self, step: int, directions: Directions) -> None:
        """Sets :attr:`progress`. A stopped run continues from here."""
        self.progress = StepProgress(self.progress.request, step, directions)
        self._append(encode_values({"progress": _PROGRESS.dump_python(self.progress, mode="json")}))

    def read(self, index: int) -> FrameResult:
        """The result of a changed frame, without its image."""
        return next(read_records(self._file, self._starts[index])).result()

    def _append(self, record: bytes) -> int:
        start = self._file.seek(0, os.SEEK_END)
        self._file.write(record)
        self._file.flush()  # a killed process flushes nothing
        return start


@contextmanager
def open_journal(folder: Path, request: int, clip: Clip) -> Iterator[CorrectionJournal]:
    """Opens the journal of a correction of the locked result *folder*. It stays only if the block can be continued.

    Args:
        request: as in :class:`StepProgress`.
        clip: gets a warning if another file has the name of the journal. The frames then go to a temporary file.
    """
    path = journal_path(folder).with_suffix(".correct")
    summary = json.dumps(read_json(folder / SUMMARY, dict[str, Any]))
    journal, end = Journal(path, CorrectionHeader(summary=crc32(summary.encode()))), 0
    if journal.matches():
        with path.open("rb") as stopped:
            end = _confirmed_end(all_records(stopped), request)
    elif os.path.lexists(path) and not journal.exists():
        clip.add_warning(f"{path} was not made by gsanet: move it away, so that a stopped correction can continue")
        with TemporaryFile() as temporary:
            yield CorrectionJournal(temporary, request)
        return
    try:
        with journal.open(end) as file:
            yield CorrectionJournal(file, request)
    except Exception as error:
        if not (end or isinstance(error, Interrupted | RetryableError | OSError)):  # the next run would fail, too
            journal.remove()
        raise
    journal.remove()


def _confirmed_end(records: Iterator[Record], request: int) -> int:
    """End of the last progress record, or of all records without one. 0 if they are of another *request*."""
    end = confirmed = 0
    for record in records:
        end = record.end
        if "progress" in record.values:
            if record.values["progress"]["request"] != request:
                return 0
            confirmed = end
    return confirmed or end
