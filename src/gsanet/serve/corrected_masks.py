"""File with the object IDs (H,W) of each corrected frame of a preview. They also mark what the user has removed."""

from collections.abc import Mapping
from pathlib import Path

import numpy as np

from gsanet.segment.label_images import Ids


def read_corrected(file: Path, shift: int = 0) -> dict[int, Ids]:
    """The masks by the index of their frame, after *shift* frames were added at the start of the preview."""
    with np.load(file) as stored:
        indices, *masks = stored.values()
    return {int(index) + shift: mask for index, mask in zip(indices, masks, strict=True)}


def write_corrected(file: Path, masks: Mapping[int, Ids]) -> None:
    """Stores the *masks* with the indices of their frames."""
    np.savez_compressed(file, list(masks), *masks.values())
