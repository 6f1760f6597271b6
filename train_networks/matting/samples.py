"""Training samples of the matting network: two consecutive frames, with the maps of the propagation network."""

from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from gsanet.flow.dis import DISFlow
from gsanet.model_files.models import Model, TrackerFiles
from gsanet.runtime.devices import CPU
from gsanet.segment.motion.frames import FrameInfo, Keyframe
from gsanet.segment.networks.load import load_propagation, load_tracker
from gsanet.segment.networks.tracker import Tracker
from gsanet.segment.presets import QualityPreset
from gsanet.segment.propagation.network import PropagationNetwork
from gsanet.segment.propagation.propagator import Propagator
from gsanet.utils.types import ImageArray, Place
from gsanet.video.resize import resize
from train_networks.clips.cutouts import NATURAL, PLAIN
from train_networks.clips.library import Library
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style
from train_networks.keyframes import is_same_object, render_target, segment_keyframe
from train_networks.matting.map_errors import add_map_errors
from train_networks.ring import Rendered

SIZE = (448, 448)
"""Of a clip. It stands for a part of a frame of 1280x720 pixels."""

CROP = (128, 128)

EDGES = ("down", "down", NATURAL, NATURAL, "wisps", "thin", "thin", "hard", "fur", "blur", "hair", PLAIN)

STYLE = Style(0.15, 0, (0.55, 1.2), exact_outlines=True, edges=EDGES, arms=0.4, still=0.5)

PROPAGATION_SIDES = (160, 224, 288)
"""A subject that fills the frame gets the fewest pixels for this part of it."""

ENLARGED = 0.4
"""Share of the crops of composites that are enlarged. The engine enlarges frames below 720p up to twice."""

DEFOCUSED = 0.12
"""Share of those that are out of focus. Without them, the network makes a wide, soft edge too hard."""

BAND = np.ones((25, 25), np.uint8)
"""Shape of the neighborhood of a pixel that has the outline."""

ANNOTATION_ERROR = np.ones((5, 5), np.uint8)
"""Neighborhood of the drawn outline of a photograph in which alpha is unknown."""

EXACT, STORED = 0.2, 0.1
"""Share of the masks that a user has drawn exactly, and of those of gsanet without their soft border."""

_flow = DISFlow("link")


class FramePair(NamedTuple):
    """Two consecutive frames. Maps are from 0 to 255."""

    images: ImageArray
    """(2,H,W,3)"""
    probabilities: ImageArray
    alphas: ImageArray
    is_composite: bool
    """Otherwise, alpha is the mask of a photograph."""


class Crop(NamedTuple):
    """A part of two frames. :class:`~train_networks.matting.loss.Batch` describes its arrays. Maps are to 255."""

    images: ImageArray
    probabilities: ImageArray
    alphas: ImageArray
    weights: NDArray[np.float16]
    flow: NDArray[np.float16]


def render_crops(library: Library, model: Model, count: int, rng: Generator) -> Rendered[None]:
    """So many crops of a new clip. The tracker and the propagation network of a *model* make their maps."""
    assert model.propagation is not None
    tracker = load_tracker(TrackerFiles(model.tracker.decoder), CPU)
    pair = draw_pair(library, tracker, load_propagation(model.propagation, "cpu"), rng)
    arrays = map(np.stack, zip(*(random_crop(rng, pair, CROP) for _ in range(count)), strict=True))
    return Rendered.of(None, **dict(zip(Crop._fields, arrays, strict=True)))


def draw_pair(library: Library, network: Tracker, propagation: PropagationNetwork, rng: Generator) -> FramePair:
    """Frames 1 and 2 of a new clip. Frame 0 is a key frame, and the next one is frame 2 or a later one."""
    clip, key_time = draw_clip(rng, library, SIZE, STYLE), int(rng.choice([2, 4, 8]))
    truths = render_target(rng, clip, {0, 1, 2, key_time})
    first, keyframe = (segment_keyframe(rng, network, truths[time]) for time in (0, key_time))
    propagator = Propagator(propagation, first, int(rng.choice(PROPAGATION_SIDES)), warps=QualityPreset.warps)
    propagator.set_keyframe(_as_frame(keyframe.image), keyframe.probability)
    rows = []
    for time in (1, 2):
        image, alpha = truths[time]
        found = resize(propagator.finish_keyframe() if time == key_time else propagator.step(_as_frame(image)), SIZE)
        if not is_same_object(found, alpha):  # edges do not mend a wrong object
            found = np.asarray(cv2.GaussianBlur(alpha, (0, 0), 2), np.float32)
        rows.append((image, cv2.convertScaleAbs(found, alpha=255), cv2.convertScaleAbs(alpha, alpha=255)))
    images, probabilities, alphas = map(np.stack, zip(*rows, strict=True))
    return FramePair(images, probabilities, alphas, clip.is_composite)


def _as_frame(image: ImageArray) -> Keyframe:
    return Keyframe(FrameInfo(0, 0, "", SIZE, image), image)


def random_crop(rng: Generator, pair: FramePair, size: tuple[int, int]) -> Crop:
    """A crop at the outline. It may be mirrored and enlarged, and have other colors and worse maps."""
    zoom = rng.uniform(1.3, 2) if pair.is_composite and rng.random() < ENLARGED else 1
    rows, columns = _place_at_outline(rng, pair.alphas[1], np.divide(size, zoom).astype(int))
    down, across = rng.choice([-1, 1], 2)
    images, probabilities, alphas = (
        np.stack([resize(own[rows, columns][::down, ::across].copy(), size) for own in values]) for values in pair[:3]
    )
    if pair.is_composite and rng.random() < DEFOCUSED:
        sigma = rng.uniform(1, 6)
        images, alphas = (np.stack([cv2.GaussianBlur(own, (0, 0), sigma) for own in both]) for both in (images, alphas))
    if rng.random() < 0.5:
        images = (images[..., rng.permutation(3)] * rng.uniform(0.6, 1, 3)).astype(np.uint8)
    kind = rng.random()
    if kind < STORED + EXACT * pair.is_composite:
        blur = rng.uniform(0.1, 0.9)  # small frames are enlarged
        masks = ((probabilities if kind < STORED else alphas) > 127) * np.uint8(255)
        probabilities = np.stack([cv2.GaussianBlur(mask, (0, 0), blur) for mask in masks])
    else:
        probabilities = add_map_errors(rng, images, probabilities)
    weights = (_near_outlines(alphas, BAND) | _near_outlines(probabilities, BAND)) + np.float32(0.1)
    if not pair.is_composite:
        weights[_near_outlines(alphas, ANNOTATION_ERROR)] = 0
    flow = _flow(*(cv2.cvtColor(alpha, cv2.COLOR_GRAY2RGB) for alpha in alphas[::-1])).transpose(2, 0, 1)
    return Crop(images, probabilities, alphas, weights.astype(np.float16), flow.astype(np.float16))


def _place_at_outline(rng: Generator, alpha: ImageArray, size: NDArray[np.intp]) -> Place:
    outline = np.argwhere(_near_outlines(alpha[None, ::4, ::4].copy(), np.ones((3, 3), np.uint8))[0])
    middle = 4 * outline[rng.integers(len(outline))] if len(outline) else np.zeros(2)
    top, left = (middle - rng.uniform(0.2, 0.8, 2) * size).clip(0, alpha.shape - size).astype(int).tolist()
    return np.s_[top : top + size[0], left : left + size[1]]


def _near_outlines(maps: ImageArray, neighborhood: ImageArray) -> NDArray[np.bool_]:
    """The pixels of *maps* (N,H,W) that have an outline in their *neighborhood*."""
    return np.stack([(cv2.dilate(own, neighborhood) > 50) & (cv2.erode(own, neighborhood) < 128) for own in maps])
