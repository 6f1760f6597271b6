"""Cache of decoded images on disk, so that training does not decode them in every epoch.

A cache is one binary file and a small index. The file is memory-mapped, so loader processes share its memory. A new
cache replaces an outdated one.
"""

import hashlib
import json
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from gsanet.utils.files import atomic_write, remove_leftovers, write_text
from gsanet.utils.processes import Progress, cpu_count
from gsanet.utils.threads import parallel_map

Arrays = tuple[NDArray[np.uint8], ...]

_INDEX = "index.json"


class UncachedArrays:
    """Replacement for :class:`ArrayCache` without a file. Decodes an item at each access."""

    def __init__(self, items: Sequence[Any], load: Callable[[Any], Arrays]) -> None:
        self._items, self._load = items, load

    def __getitem__(self, number: int) -> Arrays:
        return self._load(self._items[number])


class ArrayCache:
    """Cache of tuples of uint8 arrays, from :func:`open_cache`."""

    def __init__(self, folder: Path) -> None:
        index = json.loads((folder / _INDEX).read_text())
        self._shapes: list[list[list[int]]] = index["shapes"]
        self._offsets: list[int] = index["offsets"]
        self.file = folder / index["data"]
        self._data: NDArray[np.uint8] | None = None

    def __getstate__(self) -> dict[str, Any]:
        # Each loader process maps the file itself.
        return {**self.__dict__, "_data": None}

    def __getitem__(self, number: int) -> Arrays:
        if self._data is None:
            self._data = np.memmap(self.file, dtype=np.uint8, mode="r")
        start, arrays = self._offsets[number], []
        for shape in self._shapes[number]:
            size = int(np.prod(shape))
            arrays.append(np.asarray(self._data[start : start + size]).reshape(shape))
            start += size
        return tuple(arrays)


def open_cache(
    root: Path | None,
    items: Sequence[Any],
    load: Callable[[Any], Arrays],
    key: Iterable[object],
    stamp: Iterable[object],
    progress: Progress | None = None,
) -> ArrayCache | UncachedArrays:
    """Open the cache of ``load(item)`` for all *items*. Creates the cache if it is missing or outdated.

    Args:
        root: folder of all caches. The hash of *key* names the subfolder. None decodes an item at each access.
        key: identity of the arrays: file names, sizes and other settings.
        stamp: version of the arrays, such as file times. If it changes, a new cache replaces the old one.
        progress: called with the number of decoded items and the total.

    Raises:
        GsanetError: an error of *load*, or the cache cannot be written. A full disk leaves no incomplete cache.
    """
    if root is None:
        return UncachedArrays(items, load)
    folder, data = root / digest(key), f"data.{digest(stamp)}.bin"
    index = folder / _INDEX
    if index.is_file() and (cached := ArrayCache(folder)).file.name == data:
        return cached
    for cache_folder in root.glob("*"):  # an incomplete file of a killed run can have several gigabytes
        remove_leftovers(cache_folder)
    shapes, offsets = [], []
    decoded = parallel_map((partial(load, item) for item in items), cpu_count(), queued=cpu_count())
    with atomic_write(folder / data, parents=True) as temp_file, temp_file.open("wb") as file, closing(decoded):
        for arrays in decoded:
            shapes.append([list(a.shape) for a in arrays])
            offsets.append(file.tell())
            file.writelines(np.ascontiguousarray(array, dtype=np.uint8).tobytes() for array in arrays)
            if progress:
                progress(len(shapes), len(items))
    # Write the index last, so that its data file always exists.
    write_text(index, json.dumps({"data": data, "shapes": shapes, "offsets": offsets}))
    for old in folder.glob(f"data.{'[0-9a-f]' * 16}.bin"):
        if old.name != data:
            old.unlink(missing_ok=True)
    return ArrayCache(folder)


def digest(values: Iterable[object]) -> str:
    """Hash of the representations of *values*, 16 hexadecimal digits."""
    return hashlib.sha256(repr(list(values)).encode()).hexdigest()[:16]
