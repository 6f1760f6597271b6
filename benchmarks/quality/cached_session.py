"""Sessions of ONNX Runtime that store their outputs, so that a second run of `make quality` is quick.

Several runs may share a cache, so each of its files can vanish at any time.
"""

import hashlib
import os
import pickle
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime

from gsanet.utils.files import atomic_write

CACHE_BYTES = 16 * 10**9
"""Room for one run of all sets. Each trial with other weights adds some GB."""

_SHA1 = "[0-9a-f]" * 40
"""Pattern of the names of the folders and the outputs. Other files in the cache folder are the user's."""


class CachedSession(onnxruntime.InferenceSession):
    """Stores each output on disk, by the hash of the model and the input."""

    folder: Path
    """One for each GSA-Net: its weights are no part of its graph."""

    def __init__(self, source: str | bytes, *arguments: Any, **options: Any) -> None:
        super().__init__(source, *arguments, **options)
        self._hash = hashlib.sha1(source if isinstance(source, bytes) else Path(source).read_bytes())

    def run(self, names: list[str] | None, inputs: dict[str, Any]) -> Any:
        """As that of ONNX Runtime."""
        if inputs.keys() & {"image", "planes"}:  # networks that run on every frame would fill the disk
            return super().run(names, inputs)
        key = self._hash.copy()
        key.update(repr([names, *(value.shape for value in inputs.values())]).encode())
        for value in inputs.values():
            key.update(np.ascontiguousarray(value).data if value.size else b"")
        return cached(self.folder / key.hexdigest(), partial(super().run, names, inputs))


def cached(file: Path, compute: Callable[[], Any]) -> Any:
    """The value in a *file* of the cache. If the file is missing or cut off, the value is computed and stored."""
    with suppress(OSError, EOFError, pickle.UnpicklingError):
        os.utime(file)  # Path.touch() would create an empty file
        return pickle.loads(file.read_bytes())
    value = compute()
    with atomic_write(file, parents=True) as temporary:
        temporary.write_bytes(pickle.dumps(value))
    return value


def prune_cache(cache: Path) -> None:
    """Deletes the outputs that were used least recently, until the others fit into :data:`CACHE_BYTES`."""
    stats, total = {}, 0
    for file in cache.glob(f"{_SHA1}/{_SHA1}"):
        with suppress(FileNotFoundError):
            stats[file] = file.stat()
    for file in sorted(stats, key=lambda file: stats[file].st_mtime, reverse=True):
        total += stats[file].st_size
        if total > CACHE_BYTES:
            with suppress(FileNotFoundError, PermissionError):  # Windows cannot delete a file while it is read
                file.unlink()
