"""The journal of a run that writes a single file, or one file for each object."""

from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from gsanet.results.resume.journal import Journal
from gsanet.results.resume.settings import run_header
from gsanet.results.store.file_names import FileName
from gsanet.results.store.folder_locks import lock_output_file
from gsanet.results.store.folder_names import journal_path
from gsanet.segment.segmenter import Segmenter
from gsanet.utils.errors import GsanetError, Interrupted, RetryableError
from gsanet.utils.files import make_folder
from gsanet.video.clip import Clip
from gsanet.video.inputs.clip_spec import ClipSpec
from gsanet.video.trim import TimeRange


@contextmanager
def locked_journal(
    segmenter: Segmenter, source: ClipSpec | None, clip: Clip, time_range: TimeRange, name: FileName
) -> Iterator[Journal | None]:
    """Yields the journal of the files with this *name*. It matches only while the existing files are unchanged.

    Photos, live clips and frames in memory (a *source* of None) have no journal.

    Raises:
        GsanetError: another run is writing these files, or their folder cannot be created.
    """
    if clip.live or clip.length == 1 or source is None:
        yield None
        return
    header = run_header(segmenter, source, time_range)
    header.replaces = [[status.st_size, status.st_mtime_ns] for status in map(Path.lstat, finished_files(name))]
    path = _locked_path(name)
    make_folder(name.folder)
    with lock_output_file(path), closing(Journal(journal_path(path), header)) as journal:
        is_new = not journal.exists()
        try:
            yield journal
        except GsanetError as error:
            if is_new and not isinstance(error, RetryableError | Interrupted):  # the next run would fail, too
                journal.remove()
            raise


def was_stopped(name: FileName) -> bool:
    """Whether the files with this *name* have a journal, and do not exist yet."""
    return journal_path(_locked_path(name)).exists() and not name.existing()


def _locked_path(name: FileName) -> Path:
    return name.folder / "-".join(Path(name).relative_to(name.folder).parts)  # {id} may name a folder


def finished_files(name: FileName) -> list[Path]:
    """The existing files with this *name*. A power failure can leave an empty one, which does not count."""
    return [path for path in name.existing() if path.lstat().st_size]
