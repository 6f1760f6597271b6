"""Lists and reads the files of an official download: archives, which are unpacked first, or folders."""

import lzma
import os
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path
from unicodedata import normalize

from gsanet.utils.errors import GsanetError, error_reason
from gsanet.utils.limits import MAX_ANNOTATION_BYTES, MAX_IMAGE_BYTES
from gsanet.utils.temp_folder import TempFolder
from gsanet.video.images.io import SUFFIXES
from gsanet.video.inputs.file_kinds import SYSTEM_FOLDERS

ENDINGS = (".zip", ".tar", ".tar.gz", ".tgz", ".tar.bz2", ".tbz2", ".tar.xz", ".txz")
"""File extensions of archives, in lower case."""

_IS_UTF_8 = 0x800
"""Flag of a file in a ZIP archive whose name is UTF-8, and not in the code page 437."""

# Exceptions of zipfile, tarfile and their decompressors for truncated or damaged files.
_DAMAGE = (zipfile.BadZipFile, tarfile.TarError, lzma.LZMAError, zlib.error, EOFError, OSError, ValueError)


@dataclass(frozen=True, slots=True)
class Entry:
    """One file of the download."""

    parts: tuple[str, ...]
    """Path components. The first is the name of the archive or folder, without extension. Some archives name their
    split only there."""
    path: Path
    source: Path
    """Archive or folder that contains it."""
    render: Callable[[], bytes] | None = None
    """Creates the content, for a mask that *path* only describes."""

    @property
    def name(self) -> str:
        return self.parts[-1]

    @property
    def stem(self) -> str:
        return self.name.rpartition(".")[0] or self.name

    @property
    def suffix(self) -> str:
        """File extension in lower case, such as ``.png``."""
        return Path(self.name).suffix.lower()

    @property
    def size(self) -> int:
        """Size in bytes."""
        return 0 if self.render else self.path.stat().st_size

    @property
    def is_image(self) -> bool:
        return self.suffix in SUFFIXES

    def __str__(self) -> str:
        return "/".join(self.parts)

    def read(self) -> bytes:
        """Content of the file.

        Raises:
            GsanetError: the file is damaged, unreadable or too large.
        """
        limit = MAX_IMAGE_BYTES if self.is_image else MAX_ANNOTATION_BYTES
        if self.size > limit:
            raise GsanetError(f"{self} has {self.size / 1e6:,.0f} MB; the limit is {limit / 1e6:,.0f} MB")
        try:
            return self.render() if self.render else self.path.read_bytes()
        except (OSError, ValueError) as error:
            raise GsanetError(f"{self} cannot be read ({error_reason(error)}): download it again") from None


Tree = Mapping[tuple[str, ...], list[Entry]]
"""Files by their parent folders."""


@dataclass(frozen=True)
class Archive:
    """All files of one or several archives and folders."""

    label: str
    """Paths as given, for messages."""
    entries: list[Entry]

    def files_under(self, *anchor: str) -> Tree:
        """Files below the nested folders *anchor*, grouped by the folders in between. Case is ignored.

        ``files_under("JPEGImages", "480p")`` has the key ``("bear",)``, whatever is above ``JPEGImages``.
        """
        names = tuple(part.lower() for part in anchor)
        files: dict[tuple[str, ...], list[Entry]] = {}
        for folders, entries in groupby(self.entries, lambda entry: entry.parts[:-1]):
            lower = tuple(folder.lower() for folder in folders)
            ends = range(len(names), len(folders) + 1)
            end = next((end for end in ends if lower[end - len(names) : end] == names), None)
            if end is not None:
                files.setdefault(folders[end:], []).extend(entries)
        return files

    def files_in(self, name: str) -> Tree:
        """Files in each folder called *name*, by the folders above it. *name* is in lower case, and case is ignored."""
        by_folder = self.files_under().items()
        return {path[:-1]: files for path, files in by_folder if len(path) > 1 and path[-1].lower() == name}


@contextmanager
def open_archives(paths: Sequence[Path], scratch: Path | None = None) -> Iterator[Archive]:
    """Lists archives and folders together. Any thread can read the entries inside the ``with`` block.

    Args:
        scratch: existing folder in which archives are unpacked; by default that of the system.

    Raises:
        GsanetError: a path is missing, or an archive is damaged, encrypted or has paths that point outside it.
    """
    entries: list[Entry] = []
    with ExitStack() as stack:
        for path in paths:
            if path.is_dir():
                entries += _list_files(path, path)
            elif not path.exists():
                raise GsanetError(f"no such file or folder: {path}")
            elif path.suffix.lower() == ".json":
                entries.append(Entry((path.resolve().parent.name, path.name), path, path))
            else:
                folder = stack.enter_context(closing(TempFolder("archive", scratch))).path / "files"
                _unpack(path, folder)
                entries += _list_files(folder, path)
        yield Archive(", ".join(map(str, paths)), entries)


def _unpack(path: Path, folder: Path) -> None:
    """Unpacks an archive into *folder*. Damaged files of a ZIP archive become empty."""
    folder.mkdir()
    is_archive = path.name.lower().endswith(ENDINGS)
    try:
        if zipfile.is_zipfile(path):
            _unpack_zip(path, folder)
        elif is_archive or tarfile.is_tarfile(path):
            with tarfile.open(path) as archive:
                archive.extractall(folder, filter="data")
        else:
            raise GsanetError(f"{path} is neither a folder nor an archive (zip, tar, tar.gz)")
    except tarfile.FilterError as error:
        raise GsanetError(f"{path} is not an official download: {error_reason(error)}") from None
    except _DAMAGE as error:
        if isinstance(error, OSError) and error.strerror:  # no space, or no permission
            raise GsanetError(f"cannot unpack {path} in {folder.parent.parent}: {error.strerror}") from None
        raise GsanetError(f"{path} is damaged or incomplete ({error_reason(error)}): download it again") from None


def _unpack_zip(path: Path, folder: Path) -> None:
    with zipfile.ZipFile(path) as archive:
        for member in archive.infolist():
            member.filename = member.filename.replace("\\", "/")  # from some tools on Windows
            if not member.flag_bits & _IS_UTF_8:  # macOS writes UTF-8 without saying so
                with suppress(UnicodeError):
                    member.filename = member.filename.encode("cp437").decode()
            if member.file_size > MAX_ANNOTATION_BYTES:  # zipfile may need memory for the whole file
                raise GsanetError(
                    f"{path}: {member.filename} is larger than {MAX_ANNOTATION_BYTES >> 30} GB: remove it"
                )
            try:
                archive.extract(member, folder)
            except zipfile.BadZipFile:
                damaged = folder / member.filename
                if not damaged.resolve().is_relative_to(folder.resolve()):
                    raise
                damaged.write_bytes(b"")  # an error of this file only, when it is decoded
            except (RuntimeError, NotImplementedError) as error:  # encrypted, or an unknown compression
                raise GsanetError(f"{path}: {error_reason(error)}. Unpack it and pass the folder") from None


def _base_name(path: Path) -> str:
    name = path.resolve().name
    ending = next((ending for ending in ENDINGS if name.lower().endswith(ending)), "")
    return name[: len(name) - len(ending)] or name


def _list_files(root: Path, source: Path) -> Iterator[Entry]:
    """Files below *root*, which holds the content of *source*, without hidden files."""
    seen: set[str] = set()

    def fail(error: OSError) -> None:
        raise GsanetError(f"cannot read {error.filename} ({error.strerror})")

    # Datasets may be assembled from symbolic links. Each folder is visited only once, so cycles end.
    for folder, children, files in os.walk(root, followlinks=True, onerror=fail):
        real_path = os.path.realpath(folder)
        if real_path in seen:
            children.clear()
            continue
        seen.add(real_path)
        children[:] = sorted(child for child in children if child[0] != "." and child not in SYSTEM_FOLDERS)
        for file in sorted(files):
            path = Path(folder) / file
            if file[0] != "." and path.is_file():
                parts = (_base_name(source), *path.relative_to(root).parts)
                # macOS decomposes umlauts in file names, and annotation files have them composed.
                yield Entry(tuple(normalize("NFC", part) for part in parts), path, source)
