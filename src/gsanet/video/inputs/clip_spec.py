"""Parses the name of a clip: file, folder, image sequence, pipe, URL or camera.

No clip is opened here, so invalid names fail before any work is done.
"""

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from fractions import Fraction
from glob import escape, glob
from pathlib import Path, PurePosixPath
from typing import Literal, Self
from urllib.parse import unquote, urlsplit

from gsanet.utils.errors import GsanetError
from gsanet.utils.paths import find_path
from gsanet.video.images.io import SUFFIXES
from gsanet.video.inputs.frame_names import natural_key, sequence_name
from gsanet.video.inputs.image_sequence import expand_pattern, group_sequences, shorten_list

Kind = Literal["file", "images", "pipe", "address", "camera"]

STDIN = "-"

_SCHEME = re.compile(r"([A-Za-z][A-Za-z0-9+.-]*)://")


@dataclass(frozen=True)
class ClipSpec:
    """Name and kind of a clip that is not open yet. :func:`gsanet.open_clip` opens it."""

    display_name: str
    """Name in messages and summaries, as the user typed it but without passwords."""
    name: str
    """Name of the result folder."""
    kind: Kind
    path: Path | None = None
    """File, folder, pipe or device. For an image sequence, its folder."""
    images: tuple[Path, ...] = ()
    """Files of an image sequence in order."""
    address: str = ""
    """URL, ``-`` for standard input, or the number or device of a camera."""
    parent_names: tuple[str, ...] = ()
    """Names of the parent folders, the innermost last. They distinguish clips with the same name."""
    suffix: str = ""
    """File extension, such as ``.mp4``."""
    fps: Fraction | None = None
    """Frame rate for images, which have none of their own."""
    levels: tuple[float, float] | None = None
    """Black and white level for images with more than 8 bits."""
    keep_location: bool = False
    """Whether written files keep the place of the recording."""

    @property
    def is_image(self) -> bool:
        """Whether this is a single image file, by its extension."""
        return self.kind == "file" and self.suffix.lower() in SUFFIXES

    @property
    def is_stream(self) -> bool:
        """Whether frames can be read only once, so the clip cannot be inspected first."""
        return self.kind in ("pipe", "address", "camera")

    @property
    def missing_message(self) -> str | None:
        """Error message for a file or folder that does not exist; None if it exists, or for other kinds of clips."""
        if self.kind == "file" and self.path is not None and not _exists(self.path):
            return f"no such file or folder: {self.display_name}"
        return None

    @classmethod
    def of_path(cls, path: Path) -> Self:
        """Clip for a file or folder, which need not exist."""
        absolute_path = whole_path(path)
        if path.is_dir():
            absolute_path = path.resolve()
            return cls(str(path), absolute_path.name or "clip", "file", path, parent_names=absolute_path.parts[:-1])
        name = path.stem.rstrip(" .") or "clip"  # Windows and OneDrive refuse folders with such an end
        return cls(str(path), name, "file", path, parent_names=absolute_path.parts[:-1], suffix=path.suffix)

    @classmethod
    def of_images(cls, display_name: str, files: list[Path]) -> Self:
        """Clip for an image sequence. Its name is the common prefix of its files, or the name of their folder."""
        first, folder = files[0], files[0].parent.resolve()
        name, images = sequence_name(files) or folder.name or "clip", tuple(files)
        return cls(display_name, name, "images", first.parent, images, parent_names=folder.parts, suffix=first.suffix)


def parse_clip(source: str | os.PathLike[str]) -> ClipSpec:
    """Parses the name of a clip. An existing file or folder with exactly this name takes precedence over patterns and
    URLs.

    Raises:
        GsanetError: a pattern matches nothing or several clips, or a URL is invalid.
    """
    text = os.fspath(source)
    if not text:
        raise GsanetError("the name of a clip is empty")
    if "\0" in text:
        raise GsanetError(f"no file has the name {text!r}, because it contains a null character")
    text = find_path(text)
    path = Path(text)
    if text == STDIN:
        return ClipSpec("stdin", "stdin", "pipe", address=STDIN)
    if _exists(path):
        return _on_disk(path, text)
    if scheme := _SCHEME.match(text):
        return _address(text, scheme[1].lower())
    if text.isdecimal():
        return camera(int(text))
    if (files := expand_pattern(path)) is not None:
        if not files:
            raise GsanetError(f"no images match {text}")
        return ClipSpec.of_images(text, files)
    if is_pattern(text):
        return _one_row(text)
    return ClipSpec.of_path(path)


def camera(number: int) -> ClipSpec:
    """Camera with this index, counted from 0 by the operating system."""
    return ClipSpec(f"camera {number}", f"camera{number}", "camera", address=str(number))


def whole_path(path: Path) -> Path:
    """Absolute path without ``..``. Symbolic links are not resolved, because their targets may have other names."""
    return Path(os.path.abspath(path))  # noqa: PTH100 - resolve() follows symbolic links


def is_pattern(text: str) -> bool:
    """Whether a name has wildcards and no file with this exact name exists."""
    return any(wildcard in text for wildcard in "*?[") and not _exists(Path(text))


def matches(pattern: str) -> list[Path]:
    """Paths that match a pattern such as ``clips/*.mp4``, in natural order. ``**`` is supported.

    Existing folders and files may have brackets in their names, such as ``Trip [2024]/*.mp4``.

    Raises:
        GsanetError: nothing matches.
    """
    paths = _glob(_escape_existing(pattern)) or _glob(pattern.replace("[", "[[]"))
    if not paths:
        raise GsanetError(f"nothing matches {pattern}")
    return [Path(path) for path in sorted(paths, key=natural_key)]


def expand_patterns(names: Iterable[str | Path]) -> list[str]:
    """Replaces each pattern by its :func:`matches`. The shells of Windows leave that to the program."""
    return [str(path) for name in map(str, names) for path in (matches(name) if is_pattern(name) else [name])]


def _glob(pattern: str) -> list[str]:
    return glob(pattern, recursive=True)  # noqa: PTH207 - Path.glob rejects absolute patterns


def _escape_existing(pattern: str) -> str:
    """Escapes the leading folders of a pattern that exist."""
    parts = Path(pattern).parts
    existing = 0
    while existing < len(parts) - 1 and _exists(Path(*parts[: existing + 1])):
        existing += 1
    return str(Path(*map(escape, parts[:existing]), *parts[existing:]))


def _exists(path: Path) -> bool:
    try:
        path.stat()
    except PermissionError:
        return True
    except OSError, ValueError:
        return False
    return True


def _on_disk(path: Path, text: str) -> ClipSpec:
    with suppress(OSError):
        if path.is_fifo():
            return ClipSpec(text, path.stem, "pipe", path)
        if path.is_char_device():
            return ClipSpec(text, path.stem, "camera", path, address=str(path))
    return ClipSpec.of_path(path)


def _one_row(pattern: str) -> ClipSpec:
    files = matches(pattern)
    if len(files) == 1:
        return _on_disk(files[0], str(files[0]))
    sequences, others = group_sequences(files)
    if len(sequences) != 1 or others:
        names = shorten_list([file.name for file in files], 3)
        raise GsanetError(f"{pattern} matches more than one clip ({names}): open them one by one")
    return ClipSpec.of_images(pattern, sequences[0])


def _address(text: str, scheme: str) -> ClipSpec:
    try:
        url = urlsplit(text)
    except ValueError as error:
        raise GsanetError(f"{text} is no valid URL: {error}") from None
    if scheme == "file":
        return parse_clip(unquote(url.path))
    host = url.netloc.rpartition("@")[2]
    # The query of a URL often holds a key, and is not part of the name.
    display_name = f"{scheme}://{host}{url.path}"
    folders = [folder for folder in unquote(url.path).split("/") if folder]
    file_name = PurePosixPath(folders.pop()) if folders else PurePosixPath(host)
    name = valid_name(file_name.stem if folders or url.path.strip("/") else host)
    parent_names = tuple(valid_name(folder) for folder in (host, *folders))
    return ClipSpec(display_name, name, "address", address=text, parent_names=parent_names, suffix=file_name.suffix)


def valid_name(name: str) -> str:
    """Replaces characters that some file systems do not allow in names, and names that Windows reserves."""
    name = re.sub(r'[\x00-\x1f/\\:*?"<>|]+', "_", name).strip(" .") or "stream"
    return re.sub(r"^(con|prn|aux|nul|(?:com|lpt)\d)(?=\.|$)", r"\1_", name, flags=re.I)
