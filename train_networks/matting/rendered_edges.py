"""Clips of objects with exact alpha, to measure matting.

No free dataset has the alpha of hair, fur and motion blur. Here, the edge of a segmented object is rendered anew, and
the object moves before another background.
"""

from fractions import Fraction
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.resize import resize
from gsanet.video.writers.video_writer import VideoWriter
from train_networks.matting.thin_parts import add_thin_parts

SIZE = (720, 1280)
"""Height and width of the clips."""

_POINTS = 8
"""Points of the polyline of a strand."""

_SUBPIXELS = 4
"""Bits of the fraction of a point's coordinates in OpenCV."""


class Layer(NamedTuple):
    """Object with exact alpha."""

    color: ImageArray
    """RGB (h,w,3), not multiplied by alpha. Colors continue beyond the object."""
    alpha: ImageArray
    """(h,w), 0 to 255"""


def enlarge_image(
    image: ImageArray, mask: NDArray[np.bool_], share: float, place: tuple[float, ...], size: tuple[int, int] = SIZE
) -> tuple[ImageArray, NDArray[np.bool_]]:
    """Enlarges an image (h,w,3) and its mask (h,w) to a frame, in which the object has a given size and place.

    Args:
        share: longest side of the object, relative to that of the frame.
        place: x and y of the object in the free room, 0 to 1.
        size: height and width of the frame.
    """
    left, top, width, height = cv2.boundingRect(mask.view(np.uint8))
    scale = share * min(size[0] / max(1, height), size[1] / max(1, width))
    shift = place[0] * (size[1] - scale * width) - scale * left, place[1] * (size[0] - scale * height) - scale * top
    matrix = np.array([[scale, 0, shift[0]], [0, scale, shift[1]]])
    large = cv2.warpAffine(image, matrix, size[::-1], flags=cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT)
    large_mask = cv2.warpAffine(mask.view(np.uint8) * np.uint8(255), matrix, size[::-1], flags=cv2.INTER_CUBIC)
    return np.asarray(large), cv2.GaussianBlur(large_mask, (0, 0), scale) > 127


def write_clip(
    rng: np.random.Generator, layer: Layer, background: ImageArray, file: Path, frames: int
) -> list[ImageArray]:
    """Writes a clip of an object. Returns the alpha of its frames, 0 to 255."""
    scale = 1.2 * max(SIZE[0] / background.shape[0], SIZE[1] / background.shape[1])
    speed, pan = rng.normal(0, 5, 2), rng.normal(0, 2, 2)
    alphas = []
    with VideoWriter(file, Fraction(25)) as writer:
        for number in range(frames):
            time = number - frames / 2
            view = np.array([[scale, 0, 3 * pan[0] - 30], [0, scale, 3 * pan[1] - 30]])
            view[:, 2] += time * pan
            below = cv2.warpAffine(background, view, SIZE[::-1], borderMode=cv2.BORDER_REFLECT)
            move = cv2.getRotationMatrix2D((SIZE[1] / 2, SIZE[0] / 2), time * speed[0] / 8, 1 + time * speed[1] / 2000)
            move[:, 2] += time * speed
            color, alpha = (np.asarray(cv2.warpAffine(image, move, SIZE[::-1])) for image in layer)
            share = alpha.astype(np.float32) / 255
            frame = cv2.blendLinear(color, below, share, 1 - share)
            noise = rng.normal(0, 2, (*SIZE, 1)).astype(np.float32)
            writer.write(np.clip(frame + noise, 0, 255).astype(np.uint8), number / 25)
            alphas.append(alpha)
    return alphas


def render_edge(rng: np.random.Generator, image: ImageArray, mask: NDArray[np.bool_], edge: str, unit: float) -> Layer:
    """Gives an object a new edge.

    Args:
        image: (h,w,3)
        mask: (h,w)
        edge: ``hard``, ``blur`` (motion, or out of focus), ``hair`` (separate strands), ``fur`` (dense, short ones),
            ``down`` and ``wisps`` (many or a few long ones, finer than a pixel) or ``thin`` (rods, strings and wheels).
        unit: typical length of strands and of motion, in pixels.
    """
    signed = _signed_distance(cv2.GaussianBlur(mask.astype(np.float32), (0, 0), 1.5) > 0.5)
    # Pixels beside the annotated border also have colors of the background.
    color = _extend_colors(image, signed > min(6, 0.5 * signed.max()))
    distance = cv2.GaussianBlur(signed, (0, 0), 1)
    alpha = np.clip(0.5 + distance / rng.uniform(0.8, 2), 0, 1)
    if edge in ("hair", "fur"):
        color, alpha = _draw_coat(rng, signed, color, alpha, unit, dense=edge == "fur")
    if edge in ("down", "wisps"):
        color, alpha = _draw_fine_hair(rng, signed, color, unit, dense=edge == "down")
    if edge == "thin":
        color, alpha = add_thin_parts(rng, color, alpha, unit)
    if edge == "blur":
        size = rng.uniform(2, 2.2 * unit)
        moves = rng.random() < 0.6
        return _blur(color, alpha, _motion_kernel(size, rng.uniform(0, np.pi)) if moves else _disk(size / 4))
    return Layer(color, cv2.convertScaleAbs(alpha, alpha=255))


def _draw_coat(
    rng: np.random.Generator, signed: ProbMap, color: ImageArray, alpha: ProbMap, unit: float, *, dense: bool
) -> tuple[ImageArray, ProbMap]:
    """Covers an object with strands: short, dense ones, and some that are longer. Returns its color and alpha."""
    height, width = signed.shape
    coverage, shade = np.zeros((2 * height, 2 * width), np.uint8), np.full((2 * height, 2 * width), 128, np.uint8)
    length, contrast = unit * np.exp(rng.uniform(-1.1, 0.9 if dense else 1.7)), rng.uniform(4, 30)
    direction = _directions(rng, signed, max(6.0, length))
    # The length changes along the outline. Parts of it have no strands.
    longer = length * np.clip(1 + 0.6 * _smooth_noise(rng, signed.shape, 8 * unit), 0.05, 2)
    layers = [(0.6, rng.uniform(1, 4), 2), (1.0, rng.uniform(0.2, 1), 1)] if dense else [(1.0, rng.uniform(0.05, 1), 1)]
    for share, density, thickness in layers:
        _draw_strands(
            rng,
            signed,
            direction,
            share * longer,
            density,
            int(rng.integers(1, thickness + 2)),
            contrast,
            coverage,
            shade,
        )
    strands, light = (cv2.resize(c, (width, height), interpolation=cv2.INTER_AREA) for c in (coverage, shade))
    opacity = 1 if dense else rng.uniform(0.7, 1)
    alpha = 1 - (1 - alpha) * (1 - strands.astype(np.float32) * np.float32(opacity / 255))
    color = np.clip(color * (light[..., None].astype(np.float32) / 128), 0, 255).astype(np.uint8)
    if rng.random() < 0.7:
        alpha = np.asarray(cv2.GaussianBlur(alpha, (0, 0), rng.uniform(0.4, 2 if dense else 1.2)))
    return color, alpha


def _draw_fine_hair(
    rng: np.random.Generator, signed: ProbMap, color: ImageArray, unit: float, *, dense: bool
) -> tuple[ImageArray, ProbMap]:
    """Covers an object with layers of translucent strands, so that its alpha falls slowly. Returns color and alpha."""
    size, length = signed.shape, unit * np.exp(rng.uniform(0, 1.6) if dense else rng.uniform(1.2, 2.2))
    direction = _directions(rng, signed, length) + rng.normal(0, 0.3 if dense else 0.8)
    lengths = length * np.clip(1 + 0.4 * _smooth_noise(rng, size, rng.uniform(1, 8) * unit), 0.1, 2)
    clear: NDArray[np.floating] = np.clip(0.5 - signed / rng.uniform(1.5, 0.4 * length), 0, 1)
    shade, contrast = np.full((2 * size[0], 2 * size[1]), 128, np.uint8), rng.uniform(3, 20)
    density = rng.uniform(0.6, 3) if dense else np.exp(rng.uniform(-3, -0.7))
    for share in (1.1, 0.9, 0.7, 0.55, 0.4):
        coverage = np.zeros_like(shade)
        _draw_strands(rng, signed, direction, share * lengths, density / share, 1, contrast, coverage, shade)
        clear = clear * (1 - rng.uniform(0.2, 0.5 if dense else 0.8) / 255 * resize(coverage, size))
    inside = np.clip(signed / float(length) + 0.3, 0, 1)  # hair has no pattern of its own
    color = cv2.blendLinear(color, cv2.GaussianBlur(color, (0, 0), rng.uniform(3, 12)), inside, 1 - inside)
    color = np.clip(color * (resize(shade, size)[..., None] / 128), 0, 255).astype(np.uint8)
    return color, cv2.GaussianBlur(1 - clear.astype(np.float32), (0, 0), rng.uniform(0.4, 1.2))


def _directions(rng: np.random.Generator, signed: ProbMap, grain: float) -> ProbMap:
    """Directions (h,w) in which strands grow, in radians. Neighboring ones are similar: they form tufts."""
    smooth = cv2.GaussianBlur(signed, (0, 0), 6)
    normal = np.arctan2(-cv2.Sobel(smooth, cv2.CV_32F, 0, 1), -cv2.Sobel(smooth, cv2.CV_32F, 1, 0))
    wind = rng.normal(0, 0.5) + rng.uniform(0.1, 0.6) * _smooth_noise(rng, signed.shape, grain)
    return np.asarray(normal + wind + 0.5 * _smooth_noise(rng, signed.shape, 10 * grain), np.float32)


def _signed_distance(mask: NDArray[np.bool_]) -> ProbMap:
    inside = mask.view(np.uint8)
    return np.asarray(cv2.distanceTransform(inside, cv2.DIST_L2, 5) - cv2.distanceTransform(1 - inside, cv2.DIST_L2, 5))


def _extend_colors(image: ImageArray, known: NDArray[np.bool_]) -> ImageArray:
    """Continues the colors of the *known* pixels (h,w) beyond their border, by reflection."""
    _, labels = cv2.distanceTransformWithLabels((~known).view(np.uint8), cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL)
    table = np.zeros(int(labels.max()) + 1, np.int64)
    table[labels[known]] = np.flatnonzero(known)
    nearest = np.stack(np.divmod(table[labels], known.shape[1]))
    reflected = 2 * nearest - np.indices(known.shape)
    reflected = np.clip(reflected, 0, np.array(known.shape)[:, None, None] - 1)
    y, x = np.where(known[tuple(reflected)], reflected, nearest)
    return np.ascontiguousarray(image[y, x])


def _draw_strands(
    rng: np.random.Generator,
    signed: ProbMap,
    direction: ProbMap,
    length: ProbMap,
    density: float,
    thickness: int,
    contrast: float,
    coverage: ImageArray,
    shade: ImageArray,
) -> None:
    """Draws tapered, curved strands that grow out of the object.

    Args:
        signed: signed distance to the border (h,w), positive in the object.
        direction: of the strands (h,w), in radians.
        length: of the strands (h,w), in pixels.
        density: strands per pixel of the border.
        thickness: in half pixels.
        contrast: standard deviation of the brightness.
        coverage: (2h,2w), 255 in strands.
        shade: brightness (2h,2w), 128 where it does not change.
    """
    depth = max(2.0, float(length.mean()))
    y, x = np.nonzero((signed > 0) & (signed < depth))
    count = int(density * len(y) / depth * 2)
    if not count:
        return
    chosen = rng.integers(0, len(y), count)
    y, x = y[chosen], x[chosen]
    steps = np.linspace(0, 1, _POINTS)
    start = direction[y, x] + rng.normal(0, rng.uniform(0.05, 0.35), count)
    angles = start[:, None] + rng.normal(0, rng.uniform(0.2, 0.9), (count, 1)) * steps
    stride = (length[y, x] * rng.uniform(0.5, 1.5, count) / _POINTS)[:, None]
    path = np.stack(
        [x[:, None] + np.cumsum(stride * np.cos(angles), 1), y[:, None] + np.cumsum(stride * np.sin(angles), 1)], -1
    )
    fixed = np.round((2 * path + 0.5) * 2**_SUBPIXELS).astype(np.int32)
    for group in np.array_split(fixed, 12):
        level = float(np.clip(rng.normal(128, contrast), 40, 250))
        cv2.polylines(shade, list(group), False, level, thickness + 1, cv2.LINE_AA, _SUBPIXELS)
        for part, width in ((_POINTS, 1), (_POINTS * 3 // 4, (thickness + 1) // 2), (_POINTS // 2, thickness)):
            cv2.polylines(coverage, list(group[:, :part]), False, 255, max(1, width), cv2.LINE_AA, _SUBPIXELS)


def _smooth_noise(rng: np.random.Generator, size: tuple[int, ...], grain: float) -> ProbMap:
    """Normal noise (h,w) that is smooth over *grain* pixels."""
    small = (int(size[0] / grain) + 2, int(size[1] / grain) + 2)
    values = rng.standard_normal(small, np.float32)
    return np.asarray(cv2.resize(values, (size[1], size[0]), interpolation=cv2.INTER_LINEAR))


def _blur(color: ImageArray, alpha: ProbMap, kernel: ProbMap) -> Layer:
    """Blurs the object as it moves, or out of focus. Its colors mix in proportion to alpha."""
    weight = alpha + np.float32(1e-3)
    blurred = cv2.filter2D(weight, -1, kernel)
    premultiplied = cv2.filter2D(color * weight[..., None].astype(np.float32), -1, kernel)
    return Layer(
        np.clip(premultiplied / blurred[..., None], 0, 255).astype(np.uint8),
        cv2.convertScaleAbs(np.maximum(blurred - 1e-3, 0), alpha=255),
    )


def _motion_kernel(length: float, angle: float) -> ProbMap:
    side = 2 * int(length / 2 + 1) + 1
    kernel = np.zeros((side, side), np.uint8)
    half = length / 2 * np.array([np.cos(angle), np.sin(angle)])
    start, end = (np.round((side // 2 + sign * half) * 16).astype(int).tolist() for sign in (-1, 1))
    cv2.line(kernel, start, end, 255, 1, cv2.LINE_AA, 4)
    return np.asarray(kernel / kernel.sum(dtype=np.float32), np.float32)


def _disk(radius: float) -> ProbMap:
    side = int(np.ceil(radius))
    y, x = np.mgrid[-side : side + 1, -side : side + 1]
    kernel = np.clip(radius + 0.5 - np.hypot(x, y), 0, 1).astype(np.float32)
    return np.asarray(kernel / kernel.sum())
