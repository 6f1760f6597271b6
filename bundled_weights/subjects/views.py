"""Writes pairs of key frames with all that frozen networks compute for them, one file for each pair."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from numpy.random import Generator
from numpy.typing import NDArray

from bundled_weights.subjects.motion import render_motion
from bundled_weights.subjects.scenes import Edit
from bundled_weights.subjects.sources import Motion, Scene, Sources
from bundled_weights.subjects.styles import STYLES, Edits, Style
from bundled_weights.things.views import BODY_PARTS, Size, far_away
from gsanet.data.augment import Augmentation, color_jitter, random_warp, warp_image
from gsanet.data.mask_errors import add_mask_errors
from gsanet.flow.methods import flow_method
from gsanet.runtime.interface import NetworkInput
from gsanet.runtime.load import load_runtime
from gsanet.runtime.onnx.metadata import part_file
from gsanet.runtime.onnx.session import new_session
from gsanet.segment.motion.inputs import flow_input_image
from gsanet.segment.networks.load import load_mask_network
from gsanet.segment.networks.mask_network import FULL_FRAME
from gsanet.segment.networks.things import Kind, Thing, find_things
from gsanet.utils.files import atomic_write
from gsanet.utils.masks import weighted_mean
from gsanet.utils.types import ImageArray, ProbMap
from gsanet.video.images.io import Mask
from gsanet.video.resize import resize

SIZES = ((252, 252), (224, 308), (308, 224))

FAR_AWAY = 0.14
"""Share of the pairs with coarse images."""

AUGMENTATION = Augmentation(crop=0.7, closer=0.85, jitter=0.25, grey=0.04, blur=0.1)

_FIRST_SIDES = (128, 160, 192, 224)
"""Of the first network's input. In a clip, it sees the full frame, and the crop has this many of its pixels."""

_KIND_SIDE = 112
"""Of the input that tells people from other things."""


class View(NamedTuple):
    """A :class:`Scene` in a crop (h,w), with the outputs of the frozen networks."""

    rgb: ImageArray
    mask: Mask
    belongings: Mask
    confusable: Mask
    ignored: Mask
    neighbor: ImageArray
    """See :class:`Motion`."""
    found: ProbMap
    """By the first network, (h',w')."""
    subjects: ProbMap
    """By the head for things, (h/7,w/7)."""
    features: NDArray[np.float16]
    """(n,2C)"""


class Pair(NamedTuple):
    """Names two views of a shot. It is also their random seed."""

    number: int
    style: int
    """Index in :data:`STYLES`."""

    @property
    def size(self) -> Size:
        """(h,w) of both views."""
        return SIZES[self.number % len(SIZES)]

    def file(self, folder: Path) -> Path:
        """Its file in a *folder* of views."""
        return folder / f"{self.number:05d}-{self.style}.npz"


def list_pairs(styles: Iterable[Style], count: int) -> list[Pair]:
    """About *count* pairs. At the start of the list, the styles take turns."""
    return sorted(Pair(number, STYLES.index(style)) for style in styles for number in range(round(style.share * count)))


def read_pair(file: Path) -> list[View]:
    """Reads a file of :meth:`ViewWriter.write`."""
    with np.load(file) as arrays:
        return [*map(View._make, zip(*(arrays[name] for name in View._fields), strict=True))]


class ViewWriter:
    """Renders and encodes views, with the encoder and the head of an exported *refiner*."""

    def __init__(self, sources: Sources, refiner: Path) -> None:
        self._sources, self._flow = sources, flow_method("dis-sharp")
        self._first, self._second = load_runtime("lite", "onnx", "cpu"), load_mask_network(str(refiner), "cpu")
        head = str(part_file(refiner, "things"))
        self._head = new_session(head, head, 1)

    def write(self, folder: Path, pairs: Iterable[Pair]) -> None:
        """Writes the pairs that the *folder* lacks."""
        for pair in pairs:
            if not (file := pair.file(folder)).exists():
                rng = np.random.default_rng(pair)
                side = int(rng.choice(_FIRST_SIDES))
                views = [self._encode(rng, *frame, side) for frame in self._render(rng, pair)]
                arrays = View._make(map(np.stack, zip(*views, strict=True)))
                with atomic_write(file, parents=True) as temporary, temporary.open("wb") as stream:
                    np.savez(stream, **arrays._asdict())

    def _render(self, rng: Generator, pair: Pair) -> Iterator[tuple[Scene, Motion]]:
        """Two key frames that show the same subject with the same things."""
        style, size = STYLES[pair.style], pair.size
        source = rng.choice([*style.sources], p=[*style.sources.values()])
        is_coco = source in ("owner", "carrier")
        seed, is_far = int(rng.integers(2**32)), not is_coco and rng.random() < FAR_AWAY
        if source == "video":
            frames = [*self._video_frames(rng, style, size)]
        else:
            scene, kind = self._choose_image(rng, source, pair)
            if kind == Kind.PERSON and source != "carrier" and not is_far and rng.random() < style.close_ups:
                scene = _close_up(rng, scene, size)
            rate = 0.3 if is_coco or is_far else 1  # these are hard as they are
            lasting, frames = _draw_edits(rng, style.lasting, kind, rate), []
            for view, _ in (_crop(rng, scene, size), _crop(rng, scene, size)):
                for step, edit in enumerate(lasting):
                    view = self._apply(np.random.default_rng((seed, step)), [edit], view)
                view = self._apply(rng, _draw_edits(rng, style.passing, kind, rate), view)
                frames.append((view, [*render_motion(rng, view, style.parallax, style.restless)]))
        for view, others in frames:
            colors = int(rng.integers(2**32))
            images = [color_jitter(np.random.default_rng(colors), own, AUGMENTATION) for own in (view.rgb, *others)]
            if is_far:
                images = [far_away(np.random.default_rng(seed), own) for own in images]
            yield view._replace(rgb=images[0]), Motion(*images[1:])

    def _video_frames(self, rng: Generator, style: Style, size: Size) -> Iterator[tuple[Scene, list[ImageArray]]]:
        """Two key frames with their :class:`Motion`. Things that are added rest in all frames."""
        for scene, motion in self._sources.frames(rng):
            view, others = _crop(rng, scene, size, motion)
            edited = self._apply(rng, _draw_edits(rng, style.passing, Kind.OTHER), view)
            added = (edited.rgb != view.rgb).any(2) & ~edited.mask
            yield edited, [np.where(added[..., None], edited.rgb, other) for other in others]

    def _apply(self, rng: Generator, edits: Iterable[Edit], scene: Scene) -> Scene:
        for edit in edits:
            if scene.mask.any():
                scene = edit(rng, scene, self._sources)
        return scene

    def _choose_image(self, rng: Generator, source: str, pair: Pair) -> tuple[Scene, Kind]:
        """An image with the kind of its subject. Of two photographs, that of a person or an animal is taken."""
        if source == "owner":
            return self._sources.owner(rng), Kind.PERSON
        if source == "carrier":
            return self._sources.carrier(rng), Kind.PERSON
        if source == "product":
            return self._sources.portable_thing(rng), Kind.OTHER
        if source == "vehicle":
            return self._sources.vehicle(rng), Kind.OTHER
        read = self._sources.portrait if source == "portrait" else self._sources.photograph
        first = -2 * pair.number - 1 if pair.style else 2 * pair.number  # the styles start at opposite ends
        candidates = []
        for scene in map(read, (first, first + 1)):
            things = self._subjects(self._second.encode(scene.rgb, FULL_FRAME, _KIND_SIDE).features, scene.mask)
            candidates.append((scene, min((thing.kind for thing in things), default=Kind.OTHER)))
        return min(candidates, key=lambda candidate: candidate[1])

    def _encode(self, rng: Generator, scene: Scene, motion: Motion, first_side: int) -> View:
        (height, width), small = scene.mask.shape, (first_side, first_side)
        image = resize(scene.rgb, small)
        flow = flow_input_image(self._flow(image, resize(motion.following, small)), small, True, False)
        found = self._first([NetworkInput(image, flow)], [])[0].probability
        expected = None
        if rng.random() < 0.5:  # patches share tokens, as in most key frames
            last = add_mask_errors(rng, scene.rgb, scene.mask)
            expected = np.float32(0.5) * (resize(found, (height, width)) + last)[None]
        crop = self._second.encode(scene.rgb, FULL_FRAME, round((height * width) ** 0.5), expected)
        subjects = np.zeros(2 * np.array(crop.features.shape[:2]), np.float32)
        for thing in self._subjects(crop.features, scene.mask):
            subjects = np.minimum(subjects + thing.probability, 1)
        features = crop.features.reshape(-1, crop.features.shape[-1]).astype(np.float16)
        return View(*scene, motion.neighbor, found, subjects, features)

    def _subjects(self, features: NDArray[np.float32], mask: Mask) -> list[Thing]:
        """The people and animals that lie mostly in the true *mask*."""
        truth = resize(mask.astype(np.float32), (2 * features.shape[0], 2 * features.shape[1]))
        living = (thing for thing in find_things(self._head, features) if thing.kind != Kind.OTHER)
        return [thing for thing in living if weighted_mean(truth, thing.probability) > 0.5]


def _draw_edits(rng: Generator, edits: Edits, kind: Kind, rate: float = 1) -> list[Edit]:
    """Random edits for a subject of this *kind*. The *rate* multiplies their probabilities."""
    return [edit for edit, shares in edits.items() if rng.random() < rate * shares[kind != Kind.PERSON]]


def _close_up(rng: Generator, scene: Scene, size: Size) -> Scene:
    """A part of the body, with about the aspect ratio of *size*."""
    _, top, _, height = cv2.boundingRect(scene.mask.view(np.uint8))
    first, last = (top + height * np.array(BODY_PARTS[rng.integers(len(BODY_PARTS))])).astype(int).clip(0)
    rows = slice(first, max(last, first + 110))
    if not scene.mask[rows].any():
        return scene
    middle, reach = np.nonzero(scene.mask[rows])[1].mean(), 0.6 * len(scene.mask[rows]) * size[1] / size[0]
    return Scene._make(own[rows, max(0, int(middle - reach)) : int(middle + reach) + 1].copy() for own in scene)


def _crop(rng: Generator, scene: Scene, size: Size, motion: Motion | None = None) -> tuple[Scene, list[ImageArray]]:
    """A random crop around the subject, and the same crop of the other frames."""
    augmentation = replace(AUGMENTATION, rotate_probability=0.0)  # a reflected border would double limbs
    matrix = random_warp(rng, scene.mask.shape[:2], size, augmentation, scene.mask)
    masks = (warp_image(mask * np.uint8(255), matrix, size) > 127 for mask in scene[1:])
    return Scene(warp_image(scene.rgb, matrix, size), *masks), [warp_image(own, matrix, size) for own in motion or ()]
