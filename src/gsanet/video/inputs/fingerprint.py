"""Fingerprints of sources. A later run uses them to check that the source is unchanged."""

import hashlib
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from gsanet.video.images.io import SUFFIXES
from gsanet.video.inputs.clip_spec import ClipSpec, whole_path
from gsanet.video.inputs.file_kinds import files_in
from gsanet.video.inputs.image_sequence import RGB
from gsanet.video.inputs.public_url import public_url

_BLOCK = 1 << 16
_BLOCKS = 16
"""Size in bytes and number of the blocks that are hashed. They are spread evenly over a file, from its start to its
end."""

_MAX_HASHED_FILES = 16
"""Maximum number of images in a folder whose contents are hashed. For the others, only name and size count."""


def source_fingerprint(clip: ClipSpec) -> dict[str, Any]:
    """Fingerprint of a source; empty if it does not exist.

    Files have the keys ``path``, ``bytes``, ``modified`` (UTC) and ``hash``. Image sequences also have ``files``, their
    number. Streams have ``address``.

    The hash covers file sizes, blocks of the contents and the settings for reading. It takes milliseconds for a clip of
    any length. Copying or moving a file does not change it.
    """
    if clip.kind == "address":
        url = public_url(clip.address)
        return {"address": clip.display_name, "hash": hashlib.sha256(url.encode()).hexdigest()[:32]}
    if clip.is_stream or clip.path is None:
        return {"address": clip.display_name}
    try:
        files = _files(clip)
        sizes = [file.stat() for file in files]
        digest = hashlib.sha256(repr((clip.fps, clip.levels)).encode() if clip.fps or clip.levels else b"")
        for i, (file, size) in enumerate(zip(files, sizes, strict=True)):
            digest.update(f"{file.name if len(files) > 1 else ''}:{size.st_size}\0".encode("utf-8", "surrogateescape"))
            if i in _spread(len(files), _MAX_HASHED_FILES):
                _hash_blocks(file, size.st_size, digest)
    except OSError:
        return {}
    if not files:
        return {}
    latest = datetime.fromtimestamp(max(size.st_mtime for size in sizes), UTC)
    return {
        "path": str(whole_path(clip.path)),
        **({"files": len(files)} if len(files) > 1 else {}),
        "bytes": sum(size.st_size for size in sizes),
        "modified": latest.isoformat(timespec="seconds"),
        "hash": digest.hexdigest()[:32],
    }


def hash_files(files: list[Path]) -> str | None:
    """Hash of :func:`source_fingerprint` for files of one clip; None if a file is missing."""
    return source_fingerprint(ClipSpec.of_images("", files)).get("hash")


def same_source(before: Mapping[str, Any], now: Mapping[str, Any]) -> bool:
    """Whether two results of :func:`source_fingerprint` are of the same source. Pipes and cameras never match."""
    return "hash" in now and before.get("hash") == now["hash"]


def _files(clip: ClipSpec) -> Sequence[Path]:
    path = clip.path or Path()
    if clip.images:
        return clip.images
    if not path.is_dir():
        return [path]
    return sorted(files_in(path, SUFFIXES) + files_in(path / RGB, SUFFIXES))


def _hash_blocks(file: Path, size: int, digest: Any) -> None:
    with file.open("rb") as data:
        if size <= _BLOCK * _BLOCKS:
            digest.update(data.read())
            return
        for offset in _spread(size - _BLOCK + 1, _BLOCKS):
            data.seek(offset)
            digest.update(data.read(_BLOCK))


def _spread(length: int, count: int) -> list[int]:
    """*count* evenly spaced indices from 0 to *length* - 1, including both ends. They repeat if there are fewer."""
    return [i * (length - 1) // (count - 1) for i in range(count)]
