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
    """Opens the ground-truth masks of a clip.

    They are in the first of ``FOLDER/<clip>/GT``, ``FOLDER/<clip>``, ``FOLDER/GT`` and ``FOLDER`` that contains images.
    Each file has the name of its frame, with or without ``<clip>_`` before it.

    Args:
        folder: ``FOLDER``.
        clip: name of the clip.

    Returns:
        Name of a frame -> (H,W), true on the object (:func:`gsanet.data.mask_rules.read_mask_annotation`). None for a
        frame without a file.

    Raises:
        GsanetError: none of these folders contains an image.
    """
    files = find_ground_truth(folder, clip)

    def truth(name: str) -> NDArray[np.bool_] | None:
        file = files.get(name, files.get(f"{clip}_{name}"))
        return None if file is None else read_mask_annotation(file)

    return truth


def find_ground_truth(folder: Path, clip: str) -> dict[str, Path]:
    """Files of the ground truth of a clip by name, as in :func:`open_ground_truth`."""
    candidates = [parent / subfolder for parent in (folder / clip, folder) for subfolder in (GT, "")]
    for candidate in candidates:
        if files := list_images(candidate, empty=True):
            return files
    raise GsanetError(f"no ground-truth masks for {clip}: looked in {', '.join(map(str, candidates))}")
