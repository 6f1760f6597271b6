"""Converts images with more than 8 bits to 8 bits, with the same black and white level in all frames of a clip.

Cameras often store 12 bits in 16, and floating-point values may have white at 1 or 255. Only files with a color space
state their white level. For the others, the values of the whole clip decide. Levels per frame would brighten a fade.

Thermal cameras and microscopes use a narrow band of values. Both levels are then percentiles of the clip.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.utils.errors import GsanetError

Values = NDArray[Any]

FEWER_BITS, ALL_BITS = 4095, 65535
"""Largest values of 12 and 16 bits."""


class ValueRange(NamedTuple):
    """Range of values of a frame."""

    low: float
    high: float
    """Both are percentiles."""
    max: float


class Levels(NamedTuple):
    """Values that become black and white."""

    black: float
    white: float
    from_percentiles: bool = False
    """Whether some values are expected to lie outside."""

    def describe(self, ranges: Sequence[ValueRange]) -> str:
        """Note for the summary of a clip whose frames have these ranges."""
        if self.from_percentiles:
            levels = f": {self.black:g} is black and {self.white:g} is white"
        else:
            levels = f" and reach {max((frame.max for frame in ranges), default=0):g}: {self.white:g} is white"
        return f"its values have more than eight bits{levels} in all frames (--levels LOW,HIGH changes that)"


def user_levels(low: float, high: float) -> Levels:
    """Levels set by the user.

    Raises:
        GsanetError: they are not finite, or *low* is not below *high*.
    """
    if not -float("inf") < low < high < float("inf"):
        raise GsanetError(f"levels are two numbers, the darkest value first, got {low:g},{high:g}")
    return Levels(low, high, from_percentiles=True)


def max_finite(values: Values) -> float:
    """The largest finite value, 0 if there is none."""
    finite = values[np.isfinite(values)] if values.dtype.kind == "f" else values
    return float(finite.max()) if finite.size else 0.0


def value_range(values: Values) -> ValueRange:
    """Percentiles and maximum of the finite values of a frame, (H,W) or (H,W,K). The percentiles ignore alpha."""
    sampled = (values[..., :3] if values.ndim == 3 else values).reshape(-1)
    # About 2**18 values are enough. An odd step does not hit the same columns in every line of most widths.
    sampled = sampled[:: (sampled.size >> 18) | 1]
    sampled = sampled[np.isfinite(sampled)]
    low, high = np.percentile(sampled, (0.1, 99.9)) if sampled.size else (0.0, 0.0)  # without defective pixels
    return ValueRange(float(low), float(high), max_finite(values))


def sampled_frames(length: int) -> list[int]:
    """Indices of up to 16 frames, spread over a clip of *length*, whose values decide the levels."""
    return sorted({round(i * (length - 1) / 15) for i in range(16)}) if length else []


def clip_levels(ranges: Sequence[ValueRange], kind: str) -> Levels:
    """Levels of a clip whose frames have these ranges. *kind* is NumPy's name of the data type."""
    white = white_level([frame.max for frame in ranges], kind)
    varied = [frame for frame in ranges if frame.low < frame.high]  # thermal cameras insert blank frames
    if varied:
        low, high = min(frame.low for frame in varied), max(frame.high for frame in varied)
        # The clip uses a narrow band of values, or 0 is gray and not black.
        if high - low < 0.2 * white or low < -0.5 * white:
            return Levels(low, high, from_percentiles=True)
    return Levels(0.0, white)


def white_level(maxima: Sequence[float], kind: str) -> float:
    """White level of frames with these maxima and NumPy data type. Without maxima, it is the type's largest value."""
    if kind.startswith("float") and max(maxima, default=0) <= 16:
        return 1.0  # linear light, whose highlights may be brighter than white
    largest = {"int8": 127, "int16": 32767}.get(kind, ALL_BITS)
    maximum = max(maxima, default=largest)
    whites = (255, 1023, FEWER_BITS, 16383, largest)  # of 8, 10, 12, 14 and 16 bits
    return float(next((white for white in sorted(whites) if maximum <= white), maximum))


def to_uint8(values: Values, levels: Levels) -> NDArray[np.uint8]:
    """Converts (H,W) or (H,W,K) to uint8 (H,W,3) or (H,W,K), scaled from black to white level. NaN becomes black. Alpha
    keeps its full range."""
    if values.ndim == 3 and values.shape[2] == 4 and levels.from_percentiles:
        opaque = 1 if values.dtype.kind == "f" else np.iinfo(values.dtype).max
        return np.dstack([to_uint8(values[..., :3], levels), to_uint8(values[..., 3:], Levels(0, opaque))])
    scale = np.float32(255 / (levels.white - levels.black))
    scaled = (values.astype(np.float32) - np.float32(levels.black)) * scale
    scaled = np.nan_to_num(scaled, nan=0.0, posinf=255.0, neginf=0.0)
    image = np.rint(np.clip(scaled, 0, 255)).astype(np.uint8)
    return np.repeat(image[..., None], 3, axis=2) if image.ndim == 2 else image
