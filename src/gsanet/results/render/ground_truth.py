"""Finds the ground-truth masks of a clip, for panels."""

from collections.abc import Callable
from pathlib import Path

import numpy as np
from numpy.typing import NDArray

from gsanet.data.layout import GT
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.utils.errors import GsanetError
from gsanet.video.inputs.image_sequence import list_images

Truth = Callable[[str], "NDArray[np.bool_] | None"]
"""Name of a frame -> its ground truth (H,W), or None."""

PANELS = frozenset({"panel", "panel_video"})
"""Outputs that show the ground truth."""


def open_ground_truth(folder: Path, clip: str) -> Truth:
    """Opens the masks of :func:`find_ground_truth`. Their names are those of frames, perhaps after ``<clip>_``."""
    files = find_ground_truth(folder, clip)

    def truth(name: str) -> NDArray[np.bool_] | None:
        file = files.get(name, files.get(f"{clip}_{name}"))
        return None if file is None else read_mask_annotation(file)

    return truth


def find_ground_truth(folder: Path, clip: str) -> dict[str, Path]:
    """Files of the ground truth of a clip by name.

    They are in the first of ``FOLDER/<clip>/GT``, ``FOLDER/<clip>``, ``FOLDER/GT`` and ``FOLDER`` that contains images.
    Without one, it raises a GsanetError.
    """
    candidates = [parent / subfolder for parent in (folder / clip, folder) for subfolder in (GT, "")]
    for candidate in candidates:
        if files := list_images(candidate, empty=True):
            return files
    raise GsanetError(f"no ground-truth masks for {clip}: looked in {', '.join(map(str, candidates))}")
