"""Keeps the masks that a correction replaces, in the hidden folder ``.undo`` of the results.

Each correction has one ZIP file with these masks and the old summary. The new summary names the file. So does the old
summary for the correction before it.
"""

from collections.abc import Container, Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from zipfile import BadZipFile, ZipFile
from zlib import crc32

from gsanet.data.mask_file import list_masks
from gsanet.results.store.hard_links import link_or_copy
from gsanet.results.store.stored_results import StoredResults
from gsanet.results.store.summary import MaskStatistics, read_summary
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.files import atomic_write, make_folder
from gsanet.utils.temp_folder import TempFolder
from gsanet.video.inputs.file_kinds import SUMMARY

_FOLDER = ".undo"

_KINDS = ("masks", "ids", "probability")
"""The outputs from which all others are written."""

OF_MASKS = (*sorted(MaskStatistics.model_fields.keys() - {"matting_file"}), "corrected", "clicked", "mends", "undo")
"""The fields of a summary that an undo restores. Later outputs and edits stay."""


@contextmanager
def keep_for_undo(stored: StoredResults, names: Container[str]) -> Iterator[str]:
    """Keeps the masks of the frames with these *names*, unless the block fails. Yields the summary's ``undo``."""
    summary = (stored.folder / SUMMARY).read_bytes()
    name = f"{crc32(summary):08x}"  # the next attempt replaces the file of a killed run
    make_folder(stored.folder / _FOLDER)
    try:
        with atomic_write(_file(stored.folder, name)) as new, ZipFile(new, "w", strict_timestamps=False) as archive:
            archive.writestr(SUMMARY, summary)
            for kind, frame, file in _mask_files(stored.folder):
                if frame in names:
                    archive.write(file, f"{kind}/{frame}{file.suffix}")
        yield name
    except BaseException:
        if (current := read_summary(stored.folder)) is None or current.undo != name:
            forget_undo(stored.folder, name)
        raise


@contextmanager
def results_before(stored: StoredResults, kept: Container[str]) -> Iterator[tuple[StoredResults, set[str]]]:
    """Yields the results before the last correction, in a temporary folder, and the names of the restored frames.

    Args:
        kept: names of the frames that keep their present masks.

    Raises:
        GsanetError: the results have no correction to undo, or its file is damaged.
    """
    if stored.summary.undo is None:
        raise GsanetError(f"{stored.folder} has no correction to undo")
    file = _file(stored.folder, stored.summary.undo)
    with closing(TempFolder("undo")) as temporary:
        folder = temporary.path / stored.folder.name
        try:
            with ZipFile(file) as archive:
                members = [name for name in archive.namelist() if name == SUMMARY or Path(name).stem not in kept]
                archive.extractall(folder, members)
        except (OSError, BadZipFile) as error:
            raise GsanetError(f"the last correction cannot be undone: {file}: {error_reason(error)}") from None
        restored = {frame for _, frame, _ in _mask_files(folder)}
        for kind, frame, present in _mask_files(stored.folder):
            if frame not in restored:
                make_folder(folder / kind)
                link_or_copy(present, folder / kind / f"{frame}{present.suffix}")
        if (summary := read_summary(folder)) is None:
            raise GsanetError(f"the last correction cannot be undone: {file} has no summary")
        of_masks = {name: getattr(summary, name) for name in OF_MASKS}
        yield replace(stored, folder=folder, summary=stored.summary.replace(**of_masks)), restored


def forget_undo(folder: Path, name: str) -> None:
    """Deletes the kept masks of one correction of the results in a *folder*."""
    with suppress(OSError):
        _file(folder, name).unlink(missing_ok=True)
        (folder / _FOLDER).rmdir()  # only removes an empty folder


def _file(folder: Path, name: str) -> Path:
    return folder / _FOLDER / f"{Path(name).name}.zip"


def _mask_files(folder: Path) -> Iterator[tuple[str, str, Path]]:
    """The kind, the name of the frame, and the file of each mask in the results *folder*."""
    for kind in _KINDS:
        if (folder / kind).is_dir():
            yield from ((kind, frame, file) for frame, file in list_masks(folder / kind).items())
