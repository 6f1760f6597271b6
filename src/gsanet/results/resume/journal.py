"""Journal of a run: an append-only file with its finished results, from which a stopped run continues.

The next run yields these results again, and then those of the engine. So every writer gets the whole clip.
The file has a signature, one line of JSON with its header, and records
(:mod:`gsanet.results.resume.journal_records`).
"""

import json
import logging
import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager, suppress
from io import DEFAULT_BUFFER_SIZE
from itertools import islice
from pathlib import Path
from typing import Any, BinaryIO, Self, cast

from pydantic import BaseModel, ConfigDict

from gsanet.migrations.journal import FORMAT, migrate_header
from gsanet.results.render.two_passes import Results
from gsanet.results.resume.journal_records import Record, encode_record, read_records
from gsanet.segment.motion.large_frames import clip_changed_error
from gsanet.segment.result import FrameResult
from gsanet.segment.resume_point import ResumePoint, Sighting, resume_after
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.config import diff_settings
from gsanet.utils.errors import GsanetError, RetryableError
from gsanet.utils.files import DISK_ERRORS, atomic_write
from gsanet.video.clip import Clip, Frame

log = logging.getLogger("gsanet")


_SIGNATURE = b"gsanet journal\n"

Differences = Mapping[str, tuple[Any, Any]]
"""Name of a setting -> its stored value, and that of this run."""


class JournalHeader(BaseModel):
    """The settings that decide the results in a journal. Only a run without differences continues."""

    model_config = ConfigDict(extra="forbid")

    format: int = FORMAT

    def differences(self, stored: Self) -> Differences:
        """The settings in which the *stored* header of a stopped run differs from this one."""
        return {names[-1]: (old, new) for names, old, new in diff_settings(stored.model_dump(), self.model_dump())}


def describe_differences(differences: Differences) -> list[str]:
    """Such as ``end none there, 0.5 now``, for each setting."""
    texts = {name: ["none" if value is None else value for value in values] for name, values in differences.items()}
    return [f"{name} {there} there, {here} now" for name, (there, here) in texts.items()]


class Journal:
    """The journal of one clip. The caller locks its folder, and calls :meth:`remove` when all outputs are on disk."""

    def __init__(self, path: Path, header: JournalHeader) -> None:
        self._path, self._header = path, header
        self._is_new = self._is_cancelled = False

    def exists(self) -> bool:
        """Whether the file is a journal. No other file is replaced or deleted.

        After a power failure, a journal may be empty, or have only zeros.
        """
        with suppress(OSError):
            if self._path.is_file() and not self._path.is_symlink():
                with self._path.open("rb") as file:
                    start = file.read(DEFAULT_BUFFER_SIZE)
                return start.startswith(_SIGNATURE) or not any(start)
        return False

    def matches(self) -> bool:
        """Whether the file is a journal that a run with this header continues."""
        return self._differences() == {}

    def _differences(self) -> Differences | None:
        """None without a journal, or if this release cannot read its header."""
        with suppress(OSError, ValueError):
            if self.exists():
                with self._path.open("rb") as file:
                    stored = migrate_header(json.loads(_read_header(file)))
                return self._header.differences(self._header.model_validate(stored))
        return None

    def has_frames(self) -> bool:
        """Whether the file is a journal with a finished frame, whatever its settings are."""
        if not self.exists():
            return False
        with self._path.open("rb") as file:
            return next(all_records(file), None) is not None

    def require_match(self) -> None:
        """Raises a GsanetError if a run with this header would discard the frames of a stopped one."""
        if (differences := self._differences()) == {} or not self.has_frames():
            return
        if differences is None or "format" in differences:
            problem = "of a newer gsanet: update gsanet to continue it"
        elif "source" in differences:
            problem = "of another clip, or the clip has changed: choose another --out"
        elif "replaces" in differences:
            problem = "that was to replace other results: choose another --out"
        else:
            changes = "; ".join(describe_differences(differences))
            problem = f"with other settings ({changes}): repeat its command to continue it, choose another --out"
        raise GsanetError(f"{self._path} has a stopped run {problem}, or start again with --overwrite")

    def remove(self) -> None:
        """Deletes the journal, whatever its settings are."""
        if self.exists():
            with suppress(OSError):
                self._path.unlink()

    def cancelling[Callback: Callable[..., None] | None](self, callback: Callback) -> Callback:
        """Wraps a *callback* of a program. Its exceptions cancel the run, but Ctrl-C only stops it."""
        if callback is None:
            return callback

        def call(*arguments: Any) -> None:
            try:
                callback(*arguments)
            except Exception:
                self._is_cancelled = True
                raise

        return cast(Callback, call)

    def close(self) -> None:
        """Deletes the journal of a cancelled run. That of an earlier run stays."""
        if self._is_cancelled and self._is_new:
            self.remove()

    def stream(self, segmenter: Segmenter, clip: Clip, *, resumes: bool = True, **arguments: Any) -> Results:
        """All results of a *clip*. Each new one is stored before it is yielded. Photos and live clips get no journal.

        Args:
            resumes: whether stored results are used. Otherwise, the first new result replaces them.
            arguments: of :meth:`gsanet.Segmenter.stream`.

        Raises:
            GsanetError: the clip cannot be segmented, or the journal cannot be written. The run *resumes*, and the
                stored results have other settings.
        """
        if clip.live or clip.length == 1:
            return segmenter.stream(clip, **arguments)
        if os.path.lexists(self._path) and not self.exists():
            clip.add_warning(f"{self._path} was not made by gsanet: move it away, so that a stopped run can continue")
            return segmenter.stream(clip, **arguments)
        if resumes:
            self.require_match()
        point, end = self._resume_point(clip) if resumes and self.matches() else (None, 0)
        if point is None:
            if self.has_frames():
                log.info("%s: starts at frame 0, because the stopped run is replaced", clip.path or clip.name)
            return self._record(segmenter.stream(clip, **arguments), clip, end)
        count = point.last.index + 1
        clip.add_note(f"continues a stopped run after {count} of {clip.length} frames")
        rest = self._record(segmenter.stream(clip, resume=point, **arguments), clip, end)
        return self._replay(clip, count, segmenter.networks.matting_fields, rest)

    def _resume_point(self, clip: Clip) -> tuple[ResumePoint | None, int]:
        """The state after the last valid record, and the position of its end. The *clip* gets the stored warnings."""
        starts, end, sightings = [], 0, []
        with self._path.open("rb") as file:
            for index, record in enumerate(all_records(file)):
                for warning in record.values["warnings"]:
                    clip.add_warning(warning)
                sightings += [Sighting(index, item.id, item.area, item.picked) for item in record.objects]
                starts.append(record.start)
                end = record.end

        def stored(frame: Frame) -> FrameResult:
            with self._path.open("rb") as file:
                return next(read_records(file, starts[frame.index])).result(frame)

        return resume_after(clip, len(starts), sightings, stored) if starts else None, end

    def _replay(self, clip: Clip, count: int, fields: Mapping[str, Any], rest: Results) -> Results:
        """Yields *count* stored results with these *fields*, and then the *rest*."""
        done = 0
        with self._path.open("rb") as file:
            for frame, record in zip(islice(clip, count), all_records(file), strict=False):
                yield record.result(frame).copy_with(**fields)
                done += 1
        if done < count:
            raise clip_changed_error(clip, done)
        yield from rest

    def _record(self, results: Results, clip: Clip, end: int) -> Results:
        """Yields the *results*, and stores them from the position *end*. 0 starts a new file."""
        file, stored_warnings = None, 0
        try:
            with closing(results), ExitStack() as stack:
                for result in results:
                    new = [line.removeprefix(f"{clip.path or clip.name}: ") for line in clip.warnings[stored_warnings:]]
                    stored_warnings += len(new)
                    file = file or stack.enter_context(self.open(end))
                    file.write(encode_record(result, new))
                    file.flush()  # a killed process flushes nothing
                    yield result
        except GsanetError as error:
            if file and not end and not isinstance(error, RetryableError):  # the next run would fail, too
                self.remove()
            raise

    @contextmanager
    def open(self, end: int) -> Iterator[BinaryIO]:
        """Opens the file to read records, and to append some from the position *end*. 0 starts a new file.

        Raises:
            RetryableError: the disk is full.
        """
        if end:
            os.truncate(self._path, end)
        else:
            header = json.dumps(self._header.model_dump())
            with atomic_write(self._path, durable=True) as new:
                new.write_bytes(_SIGNATURE + header.encode() + b"\n")
            self._is_new = True
        try:
            with self._path.open("a+b") as file:
                yield file
        except OSError as error:
            if error.filename is None and error.errno in DISK_ERRORS:
                raise RetryableError(f"cannot write {self._path}: {error.strerror}") from error
            raise


def _read_header(file: BinaryIO) -> bytes:
    file.seek(len(_SIGNATURE))
    return file.readline()


def all_records(file: BinaryIO) -> Iterator[Record]:
    """Yields the valid records in the *file* of a journal."""
    return read_records(file, len(_SIGNATURE) + len(_read_header(file)))
