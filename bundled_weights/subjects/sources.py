"""Photographs and frames whose masks include what the subject holds, wears or rides."""

from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
from numpy.random import Generator
from pycocotools.coco import COCO

from benchmarks.belongings import CARRIED, TOUCH, find_owners
from bundled_weights.things.labels import HELD_OUT, WITH_PEOPLE
from gsanet.data.layout import FrameFiles, image_pairs, sequences
from gsanet.data.mask_rules import read_mask_annotation
from gsanet.segment.networks.things import ANIMALS
from gsanet.segment.propagation.background import CameraTracker, MaskedImage
from gsanet.utils.masks import distance_to
from gsanet.utils.types import ImageArray
from gsanet.video.images.io import Mask, read_rgb

PORTRAITS = ("ILSVRC2014", "n03124170", "n03770439", "n04259630", "n04356056", "n03814639", "n03494278", "n10148035")
"""Beginnings of the names of images in DUTS that mostly show dressed people."""

PORTABLE = (
    *("n03063599", "n03797390", "n07930864", "n04557648", "n04591713", "n03950228", "n03775546", "n03400231"),
    *("n04026417", "n02769748", "n03908618", "n03958227", "n04074963", "n03584254", "n03642806", "n03690938"),
    *("n02799071", "n04254680", "n03272010", "n03759954", "n03481172", "n03483316", "n07753592", "n07697537"),
)
"""Classes of ImageNet in DUTS that people carry: cups, bottles, pans, bags, devices, balls, instruments and food."""

WITH_SUBJECTS = (*WITH_PEOPLE, "ILSVRC2012", "n02807133", "n03710721", "n04371430", "n04285008", "n03790512")
"""Beginnings of the names of images that often show people, animals or vehicles."""

VEHICLES = ("n03790512", "n03785016", "n03791053", "n03792782", "n04509417", "n03538406", "n04468005", "n04037443")
"""Classes of ImageNet in DUTS: cycles, carts, trains and race cars."""

RIDDEN = {"bicycle", "motorcycle", "horse"}

IN_TEST_CLIPS = {30, 133, 164, 386912, 497558, 524311}
"""Images of COCO from which test clips are made, beside those of the set ``held``."""

_MIN_PERSON = 0.02
"""Share of an image of COCO."""


class Scene(NamedTuple):
    """An image (H,W,3) with its masks (H,W)."""

    rgb: ImageArray
    mask: Mask
    """The subjects with their belongings."""
    belongings: Mask
    """As far as they are known."""
    confusable: Mask
    """Things beside the subjects: furniture, bystanders, shadows and reflections."""
    ignored: Mask

    @property
    def side(self) -> float:
        """Of a square with the area of the mask."""
        return float(np.sqrt(self.mask.sum()))

    @classmethod
    def read(cls, files: FrameFiles) -> "Scene":
        """An image with the mask of its data set."""
        assert files.gt is not None
        mask = read_mask_annotation(files.gt)
        return cls(read_rgb(files.rgb), mask, *np.zeros((3, *mask.shape), bool))


class Motion(NamedTuple):
    """Other frames (H,W,3) of a scene."""

    following: ImageArray
    """The first network gets the flow to it."""
    neighbor: ImageArray
    """Another key frame, aligned with the camera of the scene."""


class Sources:
    """The images of the folder *data*, without those that ``make quality`` scores."""

    def __init__(self, data: Path) -> None:
        pairs = image_pairs(data / "DUTS_train", check_sizes=False)
        shuffled = [pairs[number] for number in np.random.default_rng(0).permutation(len(pairs))]
        self._photographs = [pair for pair in shuffled if pair.name.startswith(WITH_SUBJECTS)]
        self._portraits = [pair for pair in shuffled if pair.name.startswith(PORTRAITS)]
        self._portable = [pair for pair in shuffled if pair.name.startswith(PORTABLE)]
        self._vehicles = [pair for pair in shuffled if pair.name.startswith(VEHICLES)]
        videos = sequences(data / "DAVIS_train", need_gt=True, check_sizes=False)
        self._videos = [video.frames for video in videos if video.name not in HELD_OUT]
        self._folder = data / "COCO_small"
        self._coco = COCO(str(self._folder / "instances.json"))
        scored = IN_TEST_CLIPS | {int(file.stem) for file, _ in find_owners(self._folder)}
        self.coco_ids = sorted(self._coco.imgs.keys() - scored)
        self._rooms = [id for id in self.coco_ids if not self._annotations(id, {"person", *ANIMALS})]
        people = (own for id in self.coco_ids for own in self._annotations(id, {"person"}) if not own["iscrowd"])
        self._people = [own for own in people if self._mask(own).mean() > _MIN_PERSON]

    def photograph(self, number: int) -> Scene:
        """An image of DUTS. Any *number* is valid."""
        return Scene.read(self._photographs[number % len(self._photographs)])

    def portrait(self, number: int) -> Scene:
        """Like :meth:`photograph`, mostly of a person."""
        return Scene.read(self._portraits[number % len(self._portraits)])

    def portable_thing(self, rng: Generator) -> Scene:
        """An image of DUTS with a thing that somebody may hold."""
        return Scene.read(self._portable[rng.integers(len(self._portable))])

    def vehicle(self, rng: Generator) -> Scene:
        """An image of DUTS with a vehicle, often with its rider."""
        return Scene.read(self._vehicles[rng.integers(len(self._vehicles))])

    def room(self, rng: Generator) -> ImageArray:
        """An image of COCO without people and animals."""
        return self._read(self._rooms[rng.integers(len(self._rooms))])

    def owner(self, rng: Generator) -> Scene:
        """A person of COCO and all of a similar size, with their things. The coarse outline does not count."""
        person = self._people[rng.integers(len(self._people))]
        id, body = person["image_id"], self._mask(person)
        for other in self._annotations(id, {"person"}):
            if other["area"] > 0.5 * person["area"] and not other["iscrowd"]:
                body |= self._mask(other)
        near, belongings, confusable = distance_to(body) <= TOUCH, np.zeros_like(body), np.zeros_like(body)
        for thing in map(self._mask, self._annotations(id, CARRIED | RIDDEN)):
            if near[thing].any():
                belongings |= thing
        mask = distance_to(distance_to(body | belongings) > TOUCH) > TOUCH  # closes the seams between labels
        for thing in map(self._mask, self._coco.imgToAnns[id]):
            if thing.sum() < body.sum() and rng.random() < 0.5:
                confusable |= thing & ~mask
        outline = (distance_to(mask) + distance_to(~mask) < TOUCH) & ~belongings
        return Scene(self._read(id), mask, belongings, confusable, outline)

    def carrier(self, rng: Generator) -> Scene:
        """Of several random :meth:`owner` scenes, that with the largest share of belongings."""
        return max((self.owner(rng) for _ in range(4)), key=lambda scene: scene.belongings[scene.mask].mean())

    def frames(self, rng: Generator) -> list[tuple[Scene, Motion]]:
        """Two frames of a video."""
        frames, chosen = self._videos[rng.integers(len(self._videos))], []
        for index in rng.integers(len(frames) - 1, size=2):
            distance = rng.choice([4, 8, 8, 8, 16])
            scene, other = (Scene.read(frames[own]) for own in (index, abs(index - distance) % len(frames)))
            seen, (height, width) = MaskedImage(other.rgb, other.mask.astype(np.float32)), other.mask.shape
            aligned = seen.align(CameraTracker(seen).homography(scene.rgb), np.s_[0:height, 0:width])
            chosen.append((scene, Motion(read_rgb(frames[index + 1].rgb), aligned.image)))
        return chosen

    def _annotations(self, id: int, classes: set[str]) -> list[dict[str, Any]]:
        return [own for own in self._coco.imgToAnns[id] if self._coco.cats[own["category_id"]]["name"] in classes]

    def _mask(self, annotation: dict[str, Any]) -> Mask:
        return np.ascontiguousarray(self._coco.annToMask(annotation)) > 0

    def _read(self, id: int) -> ImageArray:
        return read_rgb(self._folder / "images" / self._coco.imgs[id]["file_name"])
