"""Objects with exact alpha, backgrounds and gsanet's own masks, to train the network for the edges of cut-outs.

Each scene has an object of an annotated image. Its edge is rendered (rendered_edges.py), or its own (natural_edges.py).
A photo stays as it is, and its alpha is known only at some distance from the outline. In one of eight scenes, the
second network refines a blurred copy of the true mask, which gives the typical errors of gsanet.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import cast

import cv2
import numpy as np
from numpy.typing import NDArray

from gsanet.data.layout import FrameFiles, image_pairs
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import region_similarity
from gsanet.segment.matting.network import CELL
from gsanet.segment.networks.crops import paste_crop
from gsanet.segment.networks.load import load_refinement_network
from gsanet.segment.networks.mask_network import MARGIN, WIDE_MARGIN, MaskNetwork, box_around
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize
from training.matting.natural_edges import cut_out, has_plain_background
from training.matting.rendered_edges import Layer, enlarge_image, render_edge

EDGES = ("fur", "natural", "hair", "photo", "hard", "fur", "natural", "blur", "hair", "photo", "natural")
"""Edges of the scenes, in turn. Their number shares no factor with :data:`SEGMENTED`, so each gets masks of gsanet."""

ANNOTATION_ERROR = np.ones((5, 5), np.uint8)
"""Neighborhood of the annotated outline of a photo in which alpha is unknown."""

SIDE = 512
"""Height and width of a scene. Frames of 1280x720 pixels have the same scale."""

UNIT = 12
"""Typical length of strands, in pixels."""

MAP_SIDE = 410
"""Side of gsanet's probability maps."""

INPUT_SIDES = (224, 364, 364, 364)
"""Sides of the second network's input. 364 is that of the default preset."""

SEGMENTED = 8
"""One scene of this many has a mask of gsanet."""

FOUND = 0.8
"""Smallest intersection over union of the mask and the true one."""

CROP = 128
"""Side of the training images, in pixels."""

BAND = np.ones((25, 25), np.uint8)
"""Shape of the neighborhood of a pixel that has the outline."""


def render_scenes(data: Path, folder: Path, objects: int) -> Iterator[ImageArray]:
    """Yields scenes (H,W,8): color and alpha of an object, the background, and gsanet's probability or 0.

    Stores them in *folder*, or reads them from there.
    """
    files = image_pairs(data, check_sizes=False)
    order = np.random.default_rng(0).permutation(len(files))
    folder.mkdir(parents=True, exist_ok=True)
    for number in range(objects):
        file = folder / f"{number:05d}.npy"
        if not file.is_file():
            np.save(file, _render_scene(np.random.default_rng(number), files, files[order[number]], number))
        yield np.load(file, mmap_mode="r")


def _render_scene(rng: np.random.Generator, files: list[FrameFiles], subject: FrameFiles, number: int) -> ImageArray:
    edge = EDGES[number % len(EDGES)]
    layer = _draw_object(rng, files, subject, edge)
    background = _add_detail(rng, _random_image(rng, files, 1, 4), files)
    if rng.random() < 0.35:
        background = np.asarray(cv2.GaussianBlur(background, (0, 0), rng.uniform(1, 12)), np.uint8)
    if edge == "photo":
        background = layer.color
    probability = np.zeros((SIDE, SIDE), np.uint8)
    if number % SEGMENTED == 0:
        share = layer.alpha.astype(np.float32) / 255
        frame = cv2.blendLinear(layer.color, background, share, 1 - share)
        truth = resize(layer.alpha, (MAP_SIDE, MAP_SIDE)) > 127
        found = _segment(rng, frame, truth)
        if region_similarity(found > 0.5, truth) > FOUND:
            probability = np.asarray(cv2.convertScaleAbs(resize(found, probability.shape), alpha=255))
    return np.dstack((layer.color, layer.alpha, background, probability))


def _draw_object(rng: np.random.Generator, files: list[FrameFiles], subject: FrameFiles, edge: str) -> Layer:
    """The object of an image in a scene. For a natural edge, other images are tried until one suits."""
    assert subject.gt is not None
    image, mask = read_rgb(subject.rgb), read_mask_annotation(subject.gt)
    if edge == "natural" and not has_plain_background(image, mask):
        return _draw_object(rng, files, files[rng.integers(len(files))], edge)
    if edge not in ("natural", "photo"):
        image, mask = enlarge_image(image, mask, rng.uniform(0.4, 0.95), tuple(rng.uniform(0, 1, 2)), (SIDE, SIDE))
        return render_edge(rng, _add_detail(rng, image, files), mask, edge, UNIT)
    layer = cut_out(image, mask) if edge == "natural" else Layer(image, mask.view(np.uint8) * np.uint8(255))
    scale = rng.uniform(1, 2.6 if edge == "natural" else 1.8)
    center = np.argwhere(mask).mean(0)[::-1] if mask.any() else np.zeros(2)
    matrix = np.column_stack((scale * np.eye(2), SIDE / 2 - scale * center))
    warped = (cv2.warpAffine(v, matrix, (SIDE, SIDE), None, cv2.INTER_CUBIC, cv2.BORDER_REFLECT) for v in layer)
    return Layer(*map(np.asarray, warped))


def _random_image(rng: np.random.Generator, files: list[FrameFiles], smallest: float, largest: float) -> ImageArray:
    """A random image, enlarged by a factor between *smallest* and *largest*, turned, and mirrored at its borders."""
    image = read_rgb(files[rng.integers(len(files))].rgb)
    height, width = image.shape[:2]
    scale = float(np.exp(rng.uniform(np.log(smallest), np.log(largest))))
    matrix = cv2.getRotationMatrix2D((width / 2, height / 2), rng.normal(0, 6), scale)
    matrix[:, 2] += rng.uniform(0, 1, 2) * SIDE - (width / 2, height / 2)
    return np.asarray(
        cv2.warpAffine(image, matrix, (SIDE, SIDE), flags=cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT), np.uint8
    )


def _add_detail(rng: np.random.Generator, image: ImageArray, files: list[FrameFiles]) -> ImageArray:
    """Adds fine structure of another image, which enlarged images lack."""
    amount = rng.uniform(-0.5, 1.1)
    if amount < 0.1:
        return image
    other = _random_image(rng, files, 0.8, 2).astype(np.float32)
    detail = other - cv2.GaussianBlur(other, (0, 0), rng.uniform(1, 5))
    detail = 0.7 * detail.mean(2, keepdims=True) + 0.3 * detail
    return np.clip(image + amount * detail, 0, 255).astype(np.uint8)


def _segment(rng: np.random.Generator, frame: ImageArray, truth: NDArray[np.bool_]) -> ProbMap:
    """gsanet's probability map of an object, whose true mask (h,w) is known."""
    network = cast(MaskNetwork, load_refinement_network("lite"))
    expected = cv2.GaussianBlur(truth.astype(np.float32), (0, 0), rng.uniform(1, 8))
    box = box_around([expected], (), frame.shape[:2], MARGIN if rng.random() < 0.7 else WIDE_MARGIN)
    crop = network.encode(frame, box, int(rng.choice(INPUT_SIDES)))
    # As in a clip, the expected mask is uncertain, and the memory shows the object.
    probability = network.segment(crop, 0.25 + 0.5 * crop.take(expected))
    if rng.random() < 0.6:
        probability = network.segment(crop, 0.25 + 0.5 * probability, (), [network.remember(crop, probability)])
    found = np.zeros(truth.shape, np.float32)
    paste_crop(found, probability, box)
    return found


def draw_sample(rng: np.random.Generator, scenes: list[ImageArray]) -> tuple[NDArray[np.generic], ...]:
    """A crop at the outline of a random object: image (H,W,4), probability (h,w), alpha (H,W) and weights (H,W).

    The weight of a pixel in the loss is highest near the outline, and 0 where its alpha is unknown.
    """
    number, other = rng.integers(0, len(scenes), 2)
    if rng.random() < 0.35:
        number -= number % SEGMENTED  # has a mask of gsanet
    scene = scenes[number]
    outline = cv2.morphologyEx(scene[::8, ::8, 3].copy(), cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8))
    rows, columns = np.nonzero(outline)
    if not len(rows):
        return draw_sample(rng, scenes)
    chosen = rng.integers(len(rows))
    limit = scene.shape[0] - CROP
    place = tuple(
        slice(start, start + CROP)
        for start in (int(np.clip(8 * c[chosen] - CROP * rng.uniform(0.2, 0.8), 0, limit)) for c in (rows, columns))
    )
    crop = scene[place]
    color, alpha, background, found = (crop[..., c].copy() for c in (slice(3), 3, slice(4, 7), 7))
    is_photo = EDGES[number % len(EDGES)] == "photo"
    if not is_photo and rng.random() < 0.8:
        y, x = rng.integers(0, limit, 2)
        background = scenes[other][y : y + CROP, x : x + CROP, 4:7].copy()
    frame = _photograph(rng, color if is_photo else _composite(rng, color, alpha, background))
    frame = cv2.cvtColor(frame, cv2.COLOR_RGB2RGBA)  # the last channel is 255
    size = (CROP // CELL, CROP // CELL)
    if found.any() and rng.random() < 0.7:
        probability = cv2.resize(found, size, interpolation=cv2.INTER_AREA).astype(np.float32) / 255
    else:
        probability = _imitate_mask(rng, cv2.resize(alpha, size, interpolation=cv2.INTER_AREA).astype(np.float32) / 255)
    if rng.random() < 0.15:  # stored masks have no soft border
        probability = (probability > 0.5).astype(np.float32)
    weights = _near_outline(alpha, BAND) + np.float32(0.1)
    if is_photo:
        alpha = np.where(alpha > 127, np.uint8(255), np.uint8(0))
        weights[_near_outline(alpha, ANNOTATION_ERROR)] = 0
    turns, mirror = int(rng.integers(4)), rng.random() < 0.5
    return tuple(np.rot90(v[:, ::-1] if mirror else v, turns) for v in (frame, probability, alpha, weights))


def _near_outline(alpha: ImageArray, neighborhood: ImageArray) -> NDArray[np.bool_]:
    return (cv2.dilate(alpha, neighborhood) > 127) & (cv2.erode(alpha, neighborhood) < 128)


def _composite(rng: np.random.Generator, color: ImageArray, alpha: ImageArray, background: ImageArray) -> ImageArray:
    """The object before a background."""
    if rng.random() < 0.4:  # similar colors on both sides
        shift = rng.uniform(0.5, 1) * np.subtract(cv2.mean(color), cv2.mean(background)) + rng.normal(0, 15, 4)
        background = cv2.add(background, shift)
    share = alpha.astype(np.float32) / 255
    return np.asarray(cv2.blendLinear(color, background, share, 1 - share))


def _photograph(rng: np.random.Generator, frame: ImageArray) -> ImageArray:
    """The frame with another exposure, noise and compression."""
    if rng.random() < 0.4:
        values = rng.uniform(0.4, 1.1) * 255 * np.linspace(0, 1, 256) ** rng.uniform(0.6, 1.7)
        frame = cv2.LUT(frame, np.clip(values, 0, 255).astype(np.uint8))
    small = rng.random() < 0.15
    if small:
        side = int(CROP * rng.uniform(0.4, 0.9))
        frame = cv2.resize(frame, (side, side), interpolation=cv2.INTER_AREA)
    noise = cv2.randn(np.empty(frame.shape[:2], np.int16), 0, rng.uniform(0, 5))
    frame = cv2.add(frame, cv2.merge([noise] * 3), dtype=cv2.CV_8U)
    if rng.random() < 0.8:
        _, compressed = cv2.imencode(".jpg", frame, (cv2.IMWRITE_JPEG_QUALITY, int(rng.integers(50, 98))))
        frame = np.asarray(cv2.imdecode(compressed, cv2.IMREAD_COLOR))
    return np.asarray(cv2.resize(frame, (CROP, CROP), interpolation=cv2.INTER_LINEAR) if small else frame)


def _imitate_mask(rng: np.random.Generator, alpha: ProbMap) -> ProbMap:
    """gsanet's probability for an object with a given *alpha* (h,w): soft, displaced, without thin parts."""
    blurred = cv2.GaussianBlur(alpha, (0, 0), rng.uniform(0.5, 2.2))
    size = (*alpha.shape, 2)
    moves = rng.uniform(0, 1.1) * _smooth_noise(rng, size, 12) + rng.uniform(0, 0.5) * _smooth_noise(rng, size, 4)
    rows, columns = np.indices(alpha.shape, np.float32)
    moved = cv2.remap(
        blurred, columns + moves[..., 0], rows + moves[..., 1], cv2.INTER_LINEAR, None, cv2.BORDER_REFLECT
    )
    logits = np.exp(rng.uniform(1.9, 3.5)) * (moved - rng.uniform(0.33, 0.62))
    if rng.random() < 0.3:
        logits += rng.uniform(0, 1.2) * _smooth_noise(rng, alpha.shape, 5) - rng.uniform(0, 1) * (logits > 1)
    return np.asarray(1 / (1 + np.exp(-logits)), np.float32)


def _smooth_noise(rng: np.random.Generator, size: tuple[int, ...], grain: int) -> NDArray[np.float32]:
    values = rng.standard_normal((size[0] // grain + 2, size[1] // grain + 2, *size[2:]), np.float32)
    return np.asarray(cv2.resize(values, (size[1], size[0]), interpolation=cv2.INTER_CUBIC))
