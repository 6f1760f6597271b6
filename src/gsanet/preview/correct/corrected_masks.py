"""File with the corrected frames of a preview: their indices, their object IDs, and their mends."""

from pathlib import Path

import numpy as np

from gsanet.migrations.job import migrate_corrected_masks
from gsanet.results.correct.mends import CorrectedFrame, CorrectedFrames
from gsanet.utils.files import atomic_write


def read_corrected(file: Path, shift: int = 0) -> dict[int, CorrectedFrame]:
    """The frames by their index, after *shift* frames were added at the start of the preview."""
    with np.load(file) as stored:
        indices, *arrays = migrate_corrected_masks([*stored.values()])
    masks, mends = arrays[: len(indices)], arrays[len(indices) :]
    return {int(index) + shift: CorrectedFrame(*pair) for index, *pair in zip(indices, masks, mends, strict=True)}


def write_corrected(file: Path, frames: CorrectedFrames) -> None:
    """Replaces the file."""
    masks, mends = [frame.ids for frame in frames.values()], [frame.mend for frame in frames.values()]
    with atomic_write(file) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, list(frames), *masks, *mends)
