"""Keeps the masks that a correction replaces, in the hidden folder ``.undo`` of the results.

Each correction has one ZIP file with these masks and the old summary. The new summary names the file. So does the old
summary for the correction before it.
"""

from collections.abc import Container, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from zipfile import BadZipFile, ZipFile
from zlib import crc32

from gsanet.data.mask_file import list_masks
from gsanet.results.store.folder_state import MASK_FOLDERS, read_state
from gsanet.results.store.hard_links import link_or_copy
from gsanet.results.store.stored_results import StoredResults
from gsanet.results.store.summary import MaskStatistics, read_summary
from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.files import make_folder
from gsanet.utils.temp_folder import TempFolder
from gsanet.video.inputs.file_kinds import SUMMARY

_FOLDER = ".undo"

OF_MASKS = (*sorted(MaskStatistics.model_fields), "corrected", "clicked", "mends", "undo")
"""The fields of a summary that an undo restores. Later outputs and edits stay."""


def keep_for_undo(stored: StoredResults, names: Container[str], new: Path) -> str:
    """Keeps the masks of the frames with these *names* in the *new* results. Returns their summary's ``undo``."""
    summary = (stored.folder / SUMMARY).read_bytes()
    name = f"{crc32(summary):08x}"
    make_folder(new / _FOLDER)
    with ZipFile(_file(new, name), "w", strict_timestamps=False) as archive:
        archive.writestr(SUMMARY, summary)
        for kind, frame, file in _mask_files(stored.folder):
            if frame in names:
                archive.write(file, f"{kind}/{frame}{file.suffix}")
    return name


def undo_file(stored: StoredResults) -> Path:
    """The file with the masks before the last correction.

    Raises:
        GsanetError: the results have no correction, or not that file.
    """
    if stored.summary.undo is None:
        raise GsanetError(f"{stored.folder} has no correction to undo")
    if not (file := _file(stored.folder, stored.summary.undo)).exists():
        raise GsanetError(
            f"{stored.folder} has no correction to undo: its hidden folder {_FOLDER} was deleted or not copied"
        )
    return file


@contextmanager
def results_before(stored: StoredResults, kept: Container[str]) -> Iterator[tuple[StoredResults, set[str]]]:
    """Yields the results before the last correction, in a temporary folder, and the names of the restored frames.

    Args:
        kept: names of the frames that keep their present masks.

    Raises:
        GsanetError: the results have no correction to undo, or its file is damaged.
    """
    file = undo_file(stored)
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
        summary = stored.summary.replace(**{name: getattr(summary, name) for name in OF_MASKS})
        yield replace(stored, folder=folder, state=read_state(folder), summary=summary), restored


def _file(folder: Path, name: str) -> Path:
    return folder / _FOLDER / f"{Path(name).name}.zip"


def _mask_files(folder: Path) -> Iterator[tuple[str, str, Path]]:
    """The kind, the name of the frame, and the file of each mask in the results *folder*."""
    for kind in MASK_FOLDERS:
        if (folder / kind).is_dir():
            yield from ((kind, frame, file) for frame, file in list_masks(folder / kind).items())
