"""Reads the masks of existing results, to add further outputs without segmenting the clip again."""

from collections.abc import Collection, Generator, Iterable, Mapping
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.mask_file import list_masks, raw_mask, read_raw
from gsanet.data.mask_rules import to_binary, to_object_ids
from gsanet.segment.label_images import nearest_label
from gsanet.segment.result import FrameResult, result_from_masks
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import object_mask
from gsanet.utils.types import ProbMap
from gsanet.video.clip import Frame
from gsanet.video.images.io import Mask, open_image, read_rgb
from gsanet.video.resize import resize

FROM_NETWORK = frozenset(("probability", "ids", "flow", "slots", "panel", "panel_video"))
"""Outputs that need more than masks and images."""

FROM_OBJECTS = frozenset(("coco", "cvat", "yolo"))
"""Outputs that also need the IDs of tracked objects."""

_SOFTNESS = 1 / 400
"""Standard deviation of the blur that replaces the probability at the border, relative to the long side."""


def missing_sources(outputs: Collection[str], folder: Path, options: Mapping[str, Any]) -> dict[str, str]:
    """The *outputs* that the masks in *folder* cannot give, each with the reason. *options* are those of their run."""
    if not find_masks(folder):
        return dict.fromkeys(outputs, "needs masks")
    tracked = any(options.get(name) is not None for name in ("object", "hint", "exclude", "masks"))
    without_ids = FROM_OBJECTS if tracked and not (folder / "ids").is_dir() else ()
    reasons = dict.fromkeys(without_ids, "needs ids") | dict.fromkeys(FROM_NETWORK, "needs the network")
    stored = {kind for kind in ("ids", "probability") if (folder / kind).is_dir()}
    return {output: reasons[output] for output in outputs if output in reasons.keys() - stored}


def find_masks(folder: Path) -> dict[str, Path]:
    """Name of each frame -> its mask in the results *folder*. Without ``masks/``, the objects in ``ids/`` are used.

    Image editors may have saved other formats than PNG (:func:`gsanet.data.mask_file.list_masks`).
    """
    kind = next((kind for kind in ("masks", "ids") if (folder / kind).is_dir()), None)
    return {} if kind is None else list_masks(folder / kind)


def read_results(frames: Iterable[Frame], folder: Path, threshold: float) -> Generator[FrameResult]:
    """The *frames* of a clip with the masks of the results in *folder*, also if they were corrected by hand.

    The probability comes from ``probability/`` if it was saved. Pixels that disagree with the mask are corrected.
    Objects come from ``ids/``. Without an object there, the result has no IDs.

    Raises:
        GsanetError: a mask is missing or has another size than its frame.
    """
    masks = find_masks(folder)
    ids = list_masks(folder / "ids") if (folder / "ids").is_dir() else {}
    for frame in frames:
        if (mask_file := masks.get(frame.name)) is None:
            raise GsanetError(f"{folder} has no mask {frame.name}.png: restore it, or start again with --overwrite")
        mask = read_stored_mask(mask_file)
        if mask.shape != frame.size:
            height, width = frame.size
            raise GsanetError(f"{mask_file} has another size than its frame: scale it to {width}x{height} pixels")
        probability_file = folder / "probability" / f"{frame.name}.png"
        if probability_file.is_file():
            probability = read_rgb(probability_file)[..., 0].astype(np.float32) / np.float32(255)
        else:
            probability = soften(mask)
        nearest_ids = read_nearest_ids(ids[frame.name], mask) if frame.name in ids else None
        yield result_from_masks(frame, agree_with_mask(probability, mask, threshold), nearest_ids, threshold)


def read_stored_mask(file: Path) -> Mask:
    """Reads a mask (H,W) of existing results, in whatever form an image editor has saved it.

    Raises:
        GsanetError: the file does not exist or cannot be read.
    """
    return to_binary(read_raw(file), file).mask


def agree_with_mask(probability: ProbMap, mask: NDArray[np.bool_], threshold: float) -> ProbMap:
    """The probability (H,W), moved to the threshold where it is on the wrong side of it."""
    limit, agreeing = np.float32(threshold), probability.copy()
    wrong = np.flatnonzero(object_mask(probability, threshold) != mask)
    agreeing.put(wrong, np.where(mask.take(wrong), np.nextafter(limit, np.float32(1)), limit))
    return agreeing


def soften(mask: Mask) -> ProbMap:
    """A *mask* (H,W) as a map with a soft border. A wide blur runs on a reduced copy."""
    (height, width), sigma = mask.shape, max(1.0, max(mask.shape) * _SOFTNESS)
    reduction = 2 if sigma > 2 and min(height, width) > 1 else 1
    small = resize(mask.view(np.uint8) * np.uint8(255), (height // reduction, width // reduction))
    return resize(cv2.GaussianBlur(small, (0, 0), sigma / reduction) / np.float32(255), (height, width))


def read_nearest_ids(file: Path, mask: Mask) -> NDArray[np.uint16] | None:
    """ID of the nearest object in a *mask* (H,W), None without objects. So added pixels join an object."""
    with open_image(file) as image:  # image editors may convert the palette to colors
        ids = np.asarray(image, np.uint16) if image.mode == "P" else to_object_ids(raw_mask(image, file), file)
    if ids.shape != mask.shape:
        raise GsanetError(f"{file} has another size than its mask: --overwrite segments the clip again")
    if not ids.any():
        return None
    return nearest_label(ids) if (mask & (ids == 0)).any() else ids
