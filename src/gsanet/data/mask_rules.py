"""Mask rules: which pixels of a mask file are object, background or void (left undecided by the annotators).

Training, evaluation and ``gsanet prepare`` use the same rules. They depend on the form of the file:

=========================  =============================================================================================
1 bit                      1 is object.
palette of colors          Every index but 0 is object, as in VOS annotations; 255 may be void. With more than 21 used
                           indices: as colors.
palette of grays           As grayscale, by the gray values. Some tools convert grayscale masks to palettes, and the
                           order of their indices has no meaning.
grayscale, 1 value and 0   The value is object, whatever it is: 0/1, 0/38, 0/255.
grayscale, labels          Every value but 0 is object; 255 beside labels up to 20 may be void. Labels have up to 21
                           values. Either none is above half (0/1/2, or 0/38/75 from a palette), or the intermediate
                           values form areas.
grayscale, soft            Values above half are object. Soft masks have many values, or intermediate values only at
                           borders, or no black (16/235). Without any bright pixel, uniform gray areas on black are
                           labels that compression or resizing has blurred (0/38 as JPEG). They are object.
JPEG, AVIF, HEIF,          Always soft, because compression changes the values: 3 beside 0 is noise.
lossy WebP
16 bits, float             As grayscale, with another scale: 65535; 255 if no value is larger; 1 for floats up to 1.
colors                     As grayscale if all channels are equal. Otherwise every color but black is object;
                           (224,224,192) may be void. With more than 21 colors, nearly black counts as black.
transparency               Transparent pixels are background, opaque ones are object. If the opaque pixels show a mask
                           themselves (black and another color), its colors are used. Uniform transparency is ignored.
=========================  =============================================================================================

"May be void" needs a dataset with void pixels (``void=True``); otherwise the value is an object. A value without other
objects beside it is object, too, unless it has the void color of VOS datasets.

Ambiguous files are errors: labels on white, and palettes whose entry 0 is lighter than all others.
"""

import logging
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.mask_file import BLACK, MAX_LABEL, NEARLY_BLACK, WHITE, MaskValues, color_codes, read_raw
from gsanet.utils.errors import GsanetError
from gsanet.utils.masks import THRESHOLD
from gsanet.video.images.io import PALETTE, Mask

log = logging.getLogger("gsanet")

SOFT = "soft masks (many gray levels): pixels brighter than half are object"
LABELS = "few gray levels in areas are labels: every value but 0 is object"
DARK = "dark masks with uniform gray areas: these areas are object"
FAINT = "gray masks are empty if no pixel is brighter than half"
VOID = "255 beside labels (in color masks: 224,224,192) is void, not object"
COLORS = "masks with many colors: every pixel that is not black is object"

_MAX_DARK, _MIN_LABEL, _NOISE = 160, 13, 6
"""Gray values out of 255: the brightest of a dark mask, the darkest label in it, and the noise of compression."""
_MIN_BLACK = 0.1
"""Minimum fraction of black pixels in a dark mask."""
_MAX_BLURRED = 0.05
"""Maximum area of wide transitions between black and a label, as a fraction of the object."""


@dataclass(frozen=True)
class BinaryMask:
    """Binary mask of a file, and the assumption behind it."""

    mask: Mask
    """(H,W), true for object pixels."""
    void: Mask | None = None
    """(H,W), true for void pixels, which are not object. None if there are none."""
    assumed: str = ""
    """Assumption about the form of the file, as a sentence for the log; may be empty."""


def read_mask_annotation(path: Path) -> Mask:
    """Read a mask for training, (H,W), true for object pixels. Void pixels are not object.

    Assumptions about the form of the file are logged once.

    Raises:
        GsanetError: the file is missing, is not an image, is truncated, or has an ambiguous form.
    """
    binary = to_binary(read_raw(path), path, void=True)
    if binary.assumed:
        _log_once(logging.INFO if binary.assumed == SOFT else logging.WARNING, binary.assumed, path)
    if binary.void is not None:
        _log_once(logging.INFO, VOID, path)
    return binary.mask


def find_mask_problem(paths: Sequence[Path]) -> str:
    """Check the masks of a dataset. Returns the problem in one sentence, or an empty text.

    The check reads up to 64 masks, spread over the whole list. There are two problems: no mask has an object, or in
    most masks the object covers more than 70 % of the image and at least three corners. The second happens if masks are
    inverted, or if their background has a color.

    Raises:
        GsanetError: as :func:`read_mask_annotation`.
    """
    count = min(len(paths), 64)
    checked = [paths[i * len(paths) // count] for i in range(count)]
    masks = [read_mask_annotation(path) for path in checked]
    if not masks:
        return ""
    if not any(mask.any() for mask in masks):
        return f"no object in any of {count} masks, such as {checked[0]}: is 0 their background?"
    suspicious = [path for path, mask in zip(checked, masks, strict=True) if covers_background(mask)]
    if 2 * len(suspicious) <= count:
        return ""
    area = 100 * sum(float(mask.mean()) for mask in masks) / count
    return (
        f"objects cover {area:.0f} % of {count} masks, such as {suspicious[0]}: the masks look inverted, or their "
        "background is not black. Save them with background 0"
    )


def covers_background(mask: Mask) -> bool:
    """Whether a mask (H,W) seems inverted: it covers most of the image, and at least three corners."""
    corners = mask[[0, 0, -1, -1], [0, -1, 0, -1]]
    return bool(mask.mean() > 0.7 and corners.sum() >= 3)


def to_binary(raw: MaskValues, name: object, *, void: bool = False) -> BinaryMask:
    """Convert the values of a mask file to object and void pixels, by the rules of this module.

    Args:
        name: of the file, for messages.
        void: whether the dataset has void pixels.

    Raises:
        GsanetError: the labels have a white background.
    """
    if raw.kind == "color" and raw.soft:
        brightest = np.max([raw.values >> shift & 255 for shift in (16, 8, 0)], axis=0)
        return BinaryMask(brightest > NEARLY_BLACK, assumed=COLORS)
    if raw.kind == "color" and BLACK not in raw.levels and WHITE in raw.levels:
        raise GsanetError(
            f"{name} has a white background, but background must be black: save it as gray, object 255 on 0"
        )
    if raw.soft:
        if (areas := _dark_areas(raw)) is not None:
            return BinaryMask(areas, assumed=DARK)
        bright = raw.values > raw.full * THRESHOLD
        return BinaryMask(bright, assumed=SOFT if bright.any() else FAINT)
    objects = objects_of(raw, void=void)
    assumed = LABELS if raw.kind == "gray" and len(objects) > 1 else ""
    mask = np.asarray(raw.values != 0)
    if not void or raw.void is None:
        return BinaryMask(mask, assumed=assumed)
    void_pixels = np.asarray(raw.values == raw.void)
    return BinaryMask(mask & ~void_pixels, void_pixels, assumed)


def _dark_areas(raw: MaskValues) -> Mask | None:
    """Uniform gray areas (H,W) of a soft mask without bright pixels. None for other masks, noise and smooth maps."""
    if raw.values.max() >= raw.full:  # most masks: the filters below would slow training down
        return None
    gray = cv2.convertScaleAbs(raw.values.astype(np.float32), alpha=255 / raw.full)
    smooth, kernel = cv2.medianBlur(gray, 3), np.ones((3, 3), np.uint8)
    uniform = smooth[(smooth >= _MIN_LABEL) & (cv2.morphologyEx(smooth, cv2.MORPH_GRADIENT, kernel) <= _NOISE)]
    if smooth.max() > _MAX_DARK or np.mean(smooth <= _NOISE) < _MIN_BLACK or not uniform.size:
        return None
    label = np.percentile(uniform, 5)  # the darkest of several objects
    transitions = cv2.erode(((smooth > label / 3) & (smooth < label * 0.8)).astype(np.uint8), kernel)
    mask = (smooth > label / 2) | (gray > smooth.max() / 2)  # the median filter removes thin parts
    return mask if transitions.sum() <= _MAX_BLURRED * mask.sum() else None


def to_object_ids(raw: MaskValues, name: object) -> NDArray[np.uint16]:
    """Object IDs (H,W) of a mask file (:func:`number_objects`); 0 is the background.

    Raises:
        GsanetError: as :func:`to_binary`.
    """
    positions, levels = find_objects(raw, name)
    return number_objects(raw.kind, levels)[positions]


def find_objects(raw: MaskValues, name: object) -> tuple[NDArray[np.uint16], list[float]]:
    """Position in the returned list of the value of each pixel (H,W), from 1, and the values that mean objects.

    The list is empty for a mask that shows one object, or none.

    Raises:
        GsanetError: as :func:`to_binary`.
    """
    mask = to_binary(raw, name, void=True).mask
    levels = objects_of(raw, void=True)
    if raw.soft or raw.kind == "bit" or not levels:
        return mask.astype(np.uint16), []
    return np.where(mask, np.searchsorted(levels, raw.values) + 1, 0).astype(np.uint16), levels


def number_objects(kind: str, levels: Sequence[float]) -> NDArray[np.uint16]:
    """IDs of the background and of the objects with the values *levels* in files of this *kind*.

    Labels up to 20 and palette indices are IDs. So are the colors of the palette of DAVIS, also as gray values, because
    image editors convert palettes. Other values are numbered from 1.
    """
    if not levels:
        return np.array([0, 1], np.uint16)
    palette = PALETTE[: MAX_LABEL + 1]
    if kind == "palette":
        known = {float(index): index for index in range(256)}
    elif kind == "color":
        known = {float(color): index for index, color in enumerate(color_codes(palette))}
    else:
        grays = (palette @ np.array([0.299, 0.587, 0.114])).round() if max(levels) > MAX_LABEL else range(len(palette))
        known = {float(gray): index for index, gray in reversed([*enumerate(grays)])}  # the first of equal grays
    if not known.keys() >= set(levels):
        known = {level: number for number, level in enumerate(levels, 1)}
    return np.array([0, *(known[level] for level in levels)], np.uint16)


def objects_of(raw: MaskValues, *, void: bool = False) -> list[float]:
    """Values that mean objects in a file of labels."""
    return [level for level in raw.levels if level and not (void and level == raw.void)]


_logged: dict[str, Path] = {}
"""Sentences in the log, and the file of each."""


def _log_once(level: int, sentence: str, path: Path) -> None:
    """Log a sentence once per process, because a dataset has thousands of such files."""
    if sentence not in _logged and _logged.setdefault(sentence, path) is path:  # several threads read masks
        log.log(level, "%s (first seen in %s)", sentence, path)
