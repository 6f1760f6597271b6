"""Stores the samples of a stage, because they take longer to make than to train on."""

import hashlib
import json
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import numpy as np
from numpy.random import Generator

from gsanet.utils.errors import GsanetError
from gsanet.utils.files import atomic_write, write_text


class Samples[Sample: tuple[Any, ...]]:
    """A *folder* with one file for each of *count* samples. Their *kind* is a named tuple of arrays.

    The files are not compressed, because decompression would take up to a fifth of a training step.
    """

    def __init__(self, folder: Path, kind: type[Sample], count: int) -> None:
        self.folder, self._kind, self._count = folder, kind, count

    def __len__(self) -> int:
        return self._count

    def __getitem__(self, number: int) -> Sample:
        with np.load(self._file(number)) as arrays:
            return self._kind(*arrays.values())

    def write(self, make: Callable[[int], Sample], sources: Sequence[Path]) -> None:
        """Makes the samples that the folder lacks, from their numbers.

        Args:
            sources: the labels and weights that *make* uses.

        Raises:
            GsanetError: the folder has samples from other sources.
        """
        stamp, hashes = self.folder / "sources.json", json.dumps({file.name: sha256(file) for file in sources})
        if stamp.exists() and stamp.read_text() != hashes:
            raise GsanetError(f"{self.folder} is from other labels or weights: delete {self.folder.parent}")
        write_text(stamp, hashes, parents=True)
        for number in range(self._count):
            if not self._file(number).exists():
                with atomic_write(self._file(number)) as temporary, temporary.open("wb") as stream:
                    np.savez(stream, *make(number))
                if (number + 1) % 100 == 0:
                    print(f"{self.folder}: {number + 1} of {self._count}", flush=True)

    def draw(self, make: Callable[[Generator], Sample], seed: Sequence[int], sources: Sequence[Path]) -> None:
        """Like :meth:`write`, for random samples. Each depends only on the *seed* and its number."""
        self.write(lambda number: make(np.random.default_rng((*seed, number))), sources)

    def _file(self, number: int) -> Path:
        return self.folder / f"{number:05d}.npz"


def sha256(file: Path) -> str:
    """Hash of a file, as ``sha256sum`` prints it."""
    return hashlib.sha256(file.read_bytes()).hexdigest()
