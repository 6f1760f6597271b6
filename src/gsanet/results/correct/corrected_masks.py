"""File with the corrected frames of a clip: their indices, their object IDs, and their mends."""

from pathlib import Path
from typing import BinaryIO

import numpy as np

from gsanet.migrations.job import migrate_corrected_masks
from gsanet.results.correct.mends import CorrectedFrame, CorrectedFrames
from gsanet.utils.files import atomic_write


def read_corrected(file: Path | BinaryIO, shift: int = 0) -> dict[int, CorrectedFrame]:
    """The frames by their index, after *shift* frames were added at the start of the clip."""
    with np.load(file) as stored:
        indices, *arrays = migrate_corrected_masks([*stored.values()])
    masks, mends = arrays[: len(indices)], arrays[len(indices) :]
    return {int(index) + shift: CorrectedFrame(*pair) for index, *pair in zip(indices, masks, mends, strict=True)}


def save_corrected(file: BinaryIO, frames: CorrectedFrames) -> None:
    """Writes the *frames* into an open *file*."""
    masks, mends = [frame.ids for frame in frames.values()], [frame.mend for frame in frames.values()]
    np.savez_compressed(file, list(frames), *masks, *mends)


def write_corrected(file: Path, frames: CorrectedFrames) -> None:
    """Replaces a *file*."""
    with atomic_write(file) as temporary, temporary.open("wb") as stream:
        save_corrected(stream, frames)
