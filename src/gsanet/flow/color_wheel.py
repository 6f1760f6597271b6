"""Color wheel: converts optical flow to flow images and back.

This is Middlebury's wheel, and gives the same values as ``torchvision.utils.flow_to_image``. Hue is the direction of
motion, saturation its speed, and white means no motion. Flow is (u, v) in pixels, u to the right, v downwards.
"""

from functools import cache

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray

Flow = NDArray[np.float32]

STILL = 1.0
"""Minimum scale of a flow image, in pixels. If all motion in a frame is slower, its colors stay pale.

On still images encoded as H.264, DIS finds up to 0.2 pixels of motion in a typical frame, and 0.002 on average
(640x360). Stretched to full color, this noise would look like motion. On a scale of one pixel it looks white. Real
motion below one pixel keeps a proportional color.
"""

UNKNOWN = 1e9
"""Middlebury's limit for unknown flow. Larger components, and NaN, are rendered as no motion."""

_SEGMENTS = ((15, 0, 1), (6, 1, 0), (4, 1, 2), (11, 2, 1), (13, 2, 0), (6, 0, 2))
"""Segments of the wheel from red over yellow, green, cyan, blue and magenta to red. Each has its number of colors,
the constant channel and the changing channel."""

_PALE = 0.9
"""Minimum peak saturation of a flow image that was stretched to full color. Without compression noise, the peak is
1."""

_CELLS = 1024
"""Cells along each side of the lookup table over the disc. With 1024 cells, a color is off by at most one level."""

_BAND = 16
"""Rows of the lookup table computed at a time. Few rows fit into the processor's cache, so the first image is ready
sooner."""

_HUES = 8192
"""Entries of the lookup table from hue to direction."""


def flow_to_picture(flow: Flow, still: float = STILL) -> ImageArray:
    """Renders flow with the color wheel. Each frame is scaled by its own maximum speed.

    Args:
        flow: (...,H,W,2) in pixels. Values that are not finite count as no motion.
        still: minimum scale in pixels. It keeps the noise of still or repeated frames nearly white. With 0, every frame
            is stretched to full color, as in torchvision.

    Returns:
        (...,H,W,3) RGB.
    """
    if flow.ndim < 3 or flow.shape[-1] != 2:
        raise ValueError(f"flow must be (...,H,W,2), got {flow.shape}")
    images = np.empty((*flow.shape[:-1], 3), np.uint8)
    frames = flow.reshape(-1, *flow.shape[-3:])
    for frame, image in zip(frames, images.reshape(-1, *images.shape[-3:]), strict=True):
        _draw(np.ascontiguousarray(frame, np.float32), still, image)
    return images


def picture_to_flow(picture: ImageArray) -> Flow:
    """Converts a flow image to flow vectors. The image may come from another program with the same wheel.

    Each color of the wheel is a mixture of white and a pure hue. The share of the hue is the length, and the hue is the
    direction. Colors outside the wheel (JPEG noise, black borders) are read in the same way. Any gray means no motion.

    Args:
        picture: (H,W,3) RGB.

    Returns:
        (H,W,2), relative to the image's own maximum: lengths lie in [0, 1].
    """
    if picture.ndim != 3 or picture.shape[-1] != 3 or picture.dtype != np.uint8:
        raise ValueError(f"a flow image must be uint8 (H,W,3), got {picture.dtype} {picture.shape}")
    hue, saturation, _ = cv2.split(cv2.cvtColor(picture.astype(np.float32), cv2.COLOR_RGB2HSV))
    # Colors are rounded down, so half a level is subtracted. White stays white.
    length = np.maximum(saturation - np.float32(0.5 / 255), 0)
    index = (hue * np.float32(_HUES / 360)).astype(np.int16)
    unit_u, unit_v = _directions()
    return np.asarray(cv2.merge((unit_u[index] * length, unit_v[index] * length)), np.float32)


def still_threshold(flow: Flow) -> float:
    """Value of *still* to render flow (H,W,2) again that was read from an image and then cropped or rotated.

    Such flow has no unit of pixels. A pale image shows a still frame, and keeps its scale. Other images are stretched
    again, by a factor of at most 20.
    """
    max_speed = float(np.sqrt(np.einsum("hwc,hwc->hw", flow, flow).max(initial=0)))
    return 1.0 if max_speed < _PALE else 1 / 20


def transform_flow(flow: Flow, matrix: NDArray[np.floating]) -> Flow:
    """Transforms flow vectors in the same way as a warp transforms the image.

    Args:
        flow: (...,H,W,2). The caller warps the pixel grid.
        matrix: 2x2, the linear part A of the warp p' = A p + b. The warp maps points (x, y) of the old image to the new
            one. A horizontal flip is [[-1, 0], [0, 1]].
    """
    linear = np.asarray(matrix, np.float32)
    if linear.shape != (2, 2) or flow.shape[-1] != 2:
        raise ValueError(f"need flow (...,H,W,2) and a 2x2 matrix, got {flow.shape} and {linear.shape}")
    rows = np.ascontiguousarray(flow, np.float32).reshape(-1, flow.shape[-2], 2)
    return np.asarray(cv2.transform(rows, linear), np.float32).reshape(flow.shape)


def zero_unknown_flow(flow: Flow) -> Flow:
    """A flow (H,W,2) with zeros in place of its :data:`UNKNOWN` vectors."""
    if flow.min() >= -UNKNOWN and flow.max() <= UNKNOWN:  # false for NaN
        return flow
    return np.where((np.abs(flow) <= UNKNOWN).all(-1, keepdims=True), flow, np.float32(0))


def _draw(flow: Flow, still: float, out: ImageArray) -> None:
    """Renders one frame, (H,W,2) -> (H,W,3), into *out*."""
    if flow.size == 0:
        return
    flow = zero_unknown_flow(flow)
    max_speed = float(np.sqrt(np.einsum("hwc,hwc->hw", flow, flow).max()))
    if max_speed == 0:
        out[...] = 255
        return
    scale = max(max_speed, still)
    # The scale is half the table, slightly reduced so that the fastest pixel stays inside.
    cell = flow * np.float32((_CELLS / 2 - 1e-3) / scale)
    cell += np.float32(_CELLS / 2)
    # No coordinate is negative, so truncating rounds down.
    cv2.remap(_disc(), cell.astype(np.int16), None, cv2.INTER_NEAREST, dst=out)


def _hue_colors(position: NDArray[np.float64]) -> NDArray[np.float64]:
    """Pure colors in [0, 1] at positions 0..54 of the wheel, (...,) -> (...,3)."""
    wheel = []
    for index, (count, constant, changing) in enumerate(_SEGMENTS):
        ramp = np.floor(255 * np.arange(count) / count)
        colors = np.zeros((count, 3))
        colors[:, constant] = 255
        colors[:, changing] = ramp if index % 2 == 0 else 255 - ramp
        wheel.append(colors)
    table = np.concatenate(wheel) / 255
    next_colors = np.roll(table, -1, axis=0)
    lower = position.astype(np.intp)
    fraction = position - lower
    blended = np.empty((*position.shape, 3))
    for channel in range(3):  # one channel at a time is twice as fast
        start, end = table[:, channel].take(lower), next_colors[:, channel].take(lower)
        blended[..., channel] = (1 - fraction) * start + fraction * end
    return blended


_STEPS = sum(count for count, _, _ in _SEGMENTS) - 1


@cache
def _disc() -> ImageArray:
    """Colors of the square (u, v) in [-1, 1], (_CELLS,_CELLS,3), sampled at the center of each cell.

    The axes lie on cell borders, because the wheel has a seam on the right half of the horizontal axis.
    """
    centers = (np.arange(_CELLS) + 0.5) / (_CELLS / 2) - 1
    disc: ImageArray = np.empty((_CELLS, _CELLS, 3), np.uint8)
    for top in range(0, _CELLS, _BAND):
        u, v = np.meshgrid(centers, centers[top : top + _BAND])
        position = (np.arctan2(-v, -u) / np.pi + 1) / 2 * _STEPS
        length = np.minimum(np.hypot(u, v), 1)[..., None]
        disc[top : top + _BAND] = 255 * (1 - length * (1 - _hue_colors(position)))
    half = _CELLS // 2
    disc[half - 1 : half + 1, half - 1 : half + 1] = 255
    disc.setflags(write=False)
    return disc


@cache
def _directions() -> tuple[Flow, Flow]:
    """Unit vectors (u, v) by hue: two tables of _HUES + 1 entries for 0..360 degrees."""
    position = np.linspace(0, _STEPS, 100 * _STEPS + 1)
    colors = _hue_colors(position).astype(np.float32)[None]
    hue = cv2.cvtColor(colors, cv2.COLOR_RGB2HSV)[0, :, 0].astype(np.float64)
    # The wheel ends just before 360 degrees. Hues between its end and its start point to the right.
    wheel_position = np.interp((np.arange(_HUES + 1) + 0.5) * 360 / _HUES, hue, position, right=_STEPS)
    angle = (wheel_position / _STEPS * 2 - 1) * np.pi
    return (-np.cos(angle)).astype(np.float32), (-np.sin(angle)).astype(np.float32)
