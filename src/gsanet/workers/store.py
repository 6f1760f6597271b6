"""Results on remote storage: a URL that fsspec supports (``s3://``, ``gs://``, ``sftp://``).

On a disk, an output folder is renamed to its final name when it is complete. Object stores have no folders and cannot
rename. There, a clip is complete once it has its ``summary.json``, which is written last. Until then, a marker file
identifies the incomplete output.
"""

import json
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path, PurePath

from gsanet.migrations.upload_marker import migrate_marker
from gsanet.results.store.output_paths import is_output_of
from gsanet.results.store.summary import Summary, parse_summary
from gsanet.utils.errors import GsanetError, RetryableError, error_reason
from gsanet.utils.text_files import FileFormatError
from gsanet.video.inputs.file_kinds import SUMMARY

MARK = ".gsanet-upload"
"""Marker file during an upload. It lists the old and new outputs, and remains if the writer is killed."""

_NEW = ".gsanet-new"
"""Suffix of uploaded files while the results that they replace still exist."""

_TRIES = 4
PAUSE = 0.5
"""Seconds before the first retry. Each further pause is twice as long."""


class RemoteStore:
    """Remote folder, accessed with fsspec. Failed operations are retried with increasing pauses.

    Raises:
        GsanetError: no fsspec file system handles this URL, or its package is not installed.
    """

    def __init__(self, out: str) -> None:
        import fsspec

        try:
            self._files, root = fsspec.core.url_to_fs(out)
        except ImportError as error:  # fsspec knows what is missing
            raise GsanetError(f"writing to {out} needs another package: {error}") from None
        except ValueError as error:
            raise GsanetError(f"cannot write results to {out}: {error}") from None
        self.out, self._root = out.rstrip("/"), str(root).rstrip("/")
        # Object stores copy instead, and read [ and * in names as patterns. fsspec runs all of them asynchronously.
        inherits_mv = type(self._files).mv is fsspec.AbstractFileSystem.mv
        self._renames = not inherits_mv and not self._files.async_impl

    def names(self) -> set[str]:
        """Names of all files and folders in the storage."""
        return {path.rstrip("/").rpartition("/")[2] for path in self._paths(self._files.ls, self._root, detail=False)}

    def has(self, name: str) -> bool:
        """Whether a complete file exists."""
        return bool(self._try(self._files.exists, f"{self._root}/{name}"))

    def summaries(self, names: Iterable[str]) -> dict[str, Summary]:
        """Summaries of the folders that contain results."""
        folders = list(names)
        texts = self._try(self._read, [f"{self._root}/{name}/{SUMMARY}" for name in folders])
        summaries = dict(zip(folders, map(_finished_summary, texts), strict=True))
        return {name: summary for name, summary in summaries.items() if summary is not None}

    def put(self, folder: Path, name: str) -> None:
        """Upload all files of *folder* and replace the existing results. The user's own files stay.

        Existing results stay complete until all new files are on the storage. The old summary is then deleted first,
        and the new one is renamed last.

        Raises:
            GsanetError: the upload fails after all retries.
        """
        target = f"{self._root}/{name}"
        files = sorted(path for path in folder.rglob("*") if path.is_file())
        # File systems need folders before the files. Object stores would create a bucket with a mistyped name instead.
        subfolders = {Path(), *(file.parent.relative_to(folder) for file in files)} if self._renames else ()
        for subfolder in sorted(subfolders):
            self._try(self._files.makedirs, f"{target}/{subfolder.as_posix()}".removesuffix("/."), exist_ok=True)
        new = sorted((file.relative_to(folder).as_posix() for file in files), key=lambda path: path == SUMMARY)
        old = self._outputs(target)
        suffix = _NEW if SUMMARY in old else ""
        uploads = {path + suffix for path in new}
        self._upload(self._files.pipe_file, f"{target}/{MARK}", json.dumps(sorted({*old, *new, *uploads})).encode())
        outdated = [f"{target}/{path}" for path in sorted({*old} - uploads, key=lambda path: path != SUMMARY)]
        if not suffix:  # the files of an interrupted upload must be gone before the summary appears
            self._delete(*outdated)
        for path in new:
            self._upload(self._files.put_file, str(folder / path), f"{target}/{path}{suffix}")
        if suffix:
            self._delete(*outdated)
            for path in new:
                self._rename(f"{target}/{path}{suffix}", f"{target}/{path}")
        self._delete(f"{target}/{MARK}")

    def _rename(self, old: str, new: str) -> None:
        if self._renames:
            self._upload(self._files.mv, old, new)
        else:
            self._upload(self._files.cp_file, old, new)
            self._delete(old)

    def _outputs(self, target: str) -> list[str]:
        """Relative paths of the files in *target* that its summary or an interrupted upload accounts for."""
        paths = [path.removeprefix(f"{target}/") for path in self._paths(self._files.find, target)]
        if not paths:
            return []
        text, mark = self._try(self._read, [f"{target}/{SUMMARY}", f"{target}/{MARK}"])
        summary, listed = _finished_summary(text), {SUMMARY}
        with suppress(ValueError):  # the marker is missing or incomplete
            listed.update(json.loads(migrate_marker(mark)))
        return [path for path in paths if path in listed or (path and is_output_of(PurePath(path), summary))]

    def _upload(self, operation: Callable[..., object], *arguments: object) -> None:
        try:
            self._try(operation, *arguments)
        except FileNotFoundError:
            raise GsanetError(f"cannot write to {self.out}: this bucket or folder does not exist") from None

    def _delete(self, *paths: str) -> None:
        for path in paths:
            with suppress(FileNotFoundError):
                self._try(self._files.rm_file, path)

    def _paths(self, list_paths: Callable[..., list[str]], folder: str, **options: object) -> list[str]:
        """Paths in a folder; none if it does not exist."""
        self._files.invalidate_cache()  # some file systems cache them, but other processes write to the same folder
        try:
            return self._try(list_paths, folder, **options)
        except FileNotFoundError:
            return []

    def _read(self, paths: list[str]) -> list[bytes]:
        """Read the contents of files. Missing files are empty."""
        # cat() interprets [ and * in names as patterns.
        texts: list[bytes | Exception] = self._files.cat_ranges(paths, None, None)
        for text in texts:
            if isinstance(text, Exception) and not isinstance(text, FileNotFoundError | NotADirectoryError):
                raise text
        return [b"" if isinstance(text, Exception) else text for text in texts]

    def _try[Result](self, operation: Callable[..., Result], *arguments: object, **options: object) -> Result:
        """Call *operation* and retry it after temporary errors of the remote storage."""
        from tenacity import Retrying, retry_if_exception, stop_after_attempt, wait_exponential

        retrying = Retrying(
            retry=retry_if_exception(_may_be_temporary),
            wait=wait_exponential(PAUSE),
            stop=stop_after_attempt(_TRIES),
            reraise=True,
        )
        try:
            return retrying(operation, *arguments, **options)
        except FileNotFoundError:
            raise
        except Exception as error:  # each file system raises its own exceptions
            raise RetryableError(f"{self.out} cannot be read or written: {error_reason(error)}") from None


def _may_be_temporary(error: BaseException) -> bool:
    return isinstance(error, Exception) and not isinstance(error, FileNotFoundError | PermissionError)


def _finished_summary(text: bytes) -> Summary | None:
    """None also if its upload was interrupted."""
    try:
        return parse_summary(text, SUMMARY)
    except FileFormatError:
        return None
