"""Objects with exact alpha, backgrounds and gsanet's own masks, to train the network for the edges of cut-outs.

Each scene has an object of an annotated image. Its edge is rendered (rendered_edges.py), or its own (natural_edges.py).
A photo stays as it is, and its alpha is known only at some distance from the outline. In every second scene, the second
network refines a blurred copy of the true mask, which gives the typical errors of gsanet. Half of these masks are of
another frame, and are warped along the optical flow, as between key frames.
"""

from collections.abc import Iterator
from pathlib import Path
from typing import cast

import cv2
import numpy as np

from bundled_weights.matting.natural_edges import cut_out, has_plain_background
from bundled_weights.matting.rendered_edges import Layer, enlarge_image, render_edge
from gsanet.data.layout import FrameFiles, image_pairs
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.evaluation import region_similarity
from gsanet.flow.dis import DISFlow
from gsanet.flow.resize import resize_flow
from gsanet.flow.warping import warp
from gsanet.segment.networks.crops import paste_crop
from gsanet.segment.networks.load import load_refinement_network
from gsanet.segment.networks.mask_network import MARGIN, WIDE_MARGIN, MaskNetwork, box_around
from gsanet.utils.files import atomic_write
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import read_rgb
from gsanet.video.resize import resize

EDGES = (
    *("down", "natural", "wisps", "photo", "thin", "hard", "fur"),
    *("natural", "blur", "hair", "photo", "thin", "down"),
)
"""Edges of the scenes, in turn. Their number shares no factor with :data:`SEGMENTED`, so each gets masks of gsanet."""

SIDE = 512
"""Height and width of a scene. Frames of 1280x720 pixels have the same scale."""

UNIT = 12
"""Typical length of strands, in pixels."""

MAP_SIDE = 410
"""Side of gsanet's probability maps."""

FLOW_SIDE = 180
"""Side of the images for the optical flow."""

INPUT_SIDES = (168, 224, 280, 336)
"""Sides of the second network's input. A subject that fills the frame gets the fewest pixels for a scene."""

SEGMENTED = 2
"""One scene of this many has a mask of gsanet."""

FOUND = 0.8
"""Smallest intersection over union of the mask and the true one."""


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
            scene = _render_scene(np.random.default_rng(number), files, files[order[number % len(files)]], number)
            with atomic_write(file) as temporary, temporary.open("wb") as stream:
                np.save(stream, scene)
        yield np.load(file, mmap_mode="r")


def _render_scene(rng: np.random.Generator, files: list[FrameFiles], subject: FrameFiles, number: int) -> ImageArray:
    edge = EDGES[number % len(EDGES)]
    layer = _draw_object(rng, files, subject, edge)
    background = _add_detail(rng, _random_image(rng, files, 0.8, 3), files)
    if rng.random() < 0.2:
        background = np.asarray(cv2.GaussianBlur(background, (0, 0), rng.uniform(1, 12)), np.uint8)
    if edge == "photo":
        background = layer.color
    probability = np.zeros((SIDE, SIDE), np.uint8)
    if number % SEGMENTED == 0:
        truth = resize(layer.alpha, (MAP_SIDE, MAP_SIDE)) > 127
        if edge == "photo" or rng.random() < 0.5:
            found = _segment(rng, layer, background)
        else:
            found = _warp_from_keyframe(rng, layer, background)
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
        detailed = image if edge in ("down", "wisps") else _add_detail(rng, image, files)
        return render_edge(rng, detailed, mask, edge, UNIT)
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


def composite(layer: Layer, background: ImageArray) -> ImageArray:
    """The object before a background."""
    share = layer.alpha.astype(np.float32) / 255
    return np.asarray(cv2.blendLinear(layer.color, background, share, 1 - share))


def _warp_from_keyframe(rng: np.random.Generator, layer: Layer, background: ImageArray) -> ProbMap:
    """gsanet's probability map of a frame in which the object has moved, warped to the scene."""
    matrix = cv2.getRotationMatrix2D((SIDE / 2, SIDE / 2), rng.normal(0, 1.5), rng.normal(1, 0.015))
    matrix[:, 2] += rng.normal(0, 4, 2)
    moved = Layer(*(cv2.warpAffine(v, matrix, (SIDE, SIDE), borderMode=cv2.BORDER_REPLICATE) for v in layer))
    flow = DISFlow()(*(resize(composite(own, background), (FLOW_SIDE, FLOW_SIDE)) for own in (layer, moved)))
    return warp(_segment(rng, moved, background), resize_flow(flow, (MAP_SIDE, MAP_SIDE)))


def _segment(rng: np.random.Generator, layer: Layer, background: ImageArray) -> ProbMap:
    """gsanet's probability map of an object before a background."""
    frame, truth = composite(layer, background), resize(layer.alpha, (MAP_SIDE, MAP_SIDE)) > 127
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
