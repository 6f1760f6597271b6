"""Sessions of ONNX Runtime that store their outputs, so that a second run of quality.py is quick."""

import hashlib
import pickle
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime

from gsanet.utils.files import atomic_write

CACHE_BYTES = 12 * 10**9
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
        file = self.folder / key.hexdigest()
        if not file.is_file():
            with atomic_write(file, parents=True) as temporary:
                temporary.write_bytes(pickle.dumps(super().run(names, inputs)))
        file.touch()
        return pickle.loads(file.read_bytes())


def prune_cache(cache: Path) -> None:
    """Deletes the outputs that were used least recently, until the others fit into :data:`CACHE_BYTES`."""
    total = 0
    for file in sorted(cache.glob(f"{_SHA1}/{_SHA1}"), key=lambda file: file.stat().st_mtime, reverse=True):
        total += file.stat().st_size
        if total > CACHE_BYTES:
            file.unlink()
