"""Writes the images on which the decoder trains: photographs of DUTS, and what videos show but photographs lack.

These are close-ups, groups, people who hold things, products with prints, and far objects in coarse images.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np
from numpy.random import Generator

from bundled_weights.things.images import LabelledImage
from bundled_weights.things.views import close_up, composite, far_away, large_things, product
from gsanet.segment.networks.things import Kind
from gsanet.video.images.io import write_ids, write_mask

SIZES = ((280, 400), (320, 320), (252, 420))

CLOSE_UPS, GROUPS = 0.7, 0.5
"""Shares of the photographs of people that give such a scene, too."""

PRODUCTS, FAR_AWAY = 0.12, 0.12
"""The same of the other photographs, and the share of all that are replaced by a coarse version."""


def draw_scenes(rng: Generator, image: LabelledImage, others: Sequence[LabelledImage]) -> Iterator[LabelledImage]:
    """The image, and up to two scenes with its subject. *others* give backgrounds and things to paste."""
    yield image._replace(rgb=far_away(rng, image.rgb)) if rng.random() < FAR_AWAY else image
    subjects = [thing for thing in large_things(image) if thing.prominent == 1]
    size, scenes = SIZES[rng.integers(len(SIZES))], []
    if subjects and subjects[0].kind == Kind.PERSON:
        if rng.random() < CLOSE_UPS:
            scenes.append(close_up(rng, image, subjects[0], size))
        if rng.random() < GROUPS:
            scenes.append(composite(rng, image, others, size))
    elif subjects and rng.random() < PRODUCTS:
        scenes.append(product(rng, image, subjects[0], others, size))
    yield from scenes


def write_scenes(folder: Path, seed: int, images: Sequence[LabelledImage]) -> None:
    """Writes the scenes of *images* for ``gsanet refiner``, into ``RGB``, ``GT`` and ``segments`` in the *folder*."""
    rng = np.random.default_rng(seed)
    for part in ("RGB", "GT", "segments"):
        (folder / part).mkdir(parents=True, exist_ok=True)
    for number, scene in enumerate(scene for image in images for scene in draw_scenes(rng, image, images)):
        name, subjects = f"{seed:05d}-{number:03d}.png", [thing.mask for thing in scene.things if thing.prominent == 1]
        if not subjects or (folder / "segments" / name).exists():
            continue
        mask, ids = np.any(subjects, axis=0), np.zeros(scene.ignored.shape, np.uint16)
        for id, thing in enumerate(scene.things, 1):
            if not np.array_equal(thing.mask, mask):
                ids[thing.mask] = id
        cv2.imwrite(str(folder / "RGB" / name), scene.rgb[..., ::-1])
        write_mask(folder / "GT" / name, mask)
        write_ids(folder / "segments" / name, ids)
