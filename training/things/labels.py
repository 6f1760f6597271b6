"""Labels of the whole things in one image."""

from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.utils.files import atomic_write
from gsanet.video.images.io import Mask

PERSON, ANIMAL, OTHER = range(3)

ANIMALS = {"bird", "cat", "dog", "horse", "sheep", "cow", "elephant", "bear", "zebra", "giraffe"}
"""Classes of COCO."""

UNLABELLED = 255
"""ID of pixels that may show a person or an animal without a mask."""

HELD_OUT = (
    *("bmx-bumps", "breakdance-flare", "car-turn", "dog-agility", "elephant", "hike", "horsejump-low", "lucia"),
    *("mallard-water", "motorbike", "rhino", "scooter-gray", "stroller", "swing", "train"),
)
"""Videos of DAVIS train that ``make quality`` scores."""


def kind_of(name: str) -> int:
    """Kind of a class of COCO."""
    return PERSON if name == "person" else ANIMAL if name in ANIMALS else OTHER


class Labels(NamedTuple):
    """The things of an image."""

    ids: NDArray[np.uint8]
    """(H,W): 0 is the background, and things count from 1."""
    kinds: NDArray[np.uint8]
    """Of each thing, (K,)."""
    prominent: Mask | None
    """The mask of a data set for prominent objects, (H,W)."""

    def save(self, file: Path) -> None:
        """Writes a ``.npz`` file."""
        assert self.prominent is not None
        with atomic_write(file, parents=True) as temporary, temporary.open("wb") as stream:
            np.savez_compressed(stream, ids=self.ids, kinds=self.kinds, prominent=self.prominent)

    @classmethod
    def load(cls, file: Path) -> "Labels":
        """Reads a file of :meth:`save`."""
        with np.load(file) as arrays:
            return cls(**arrays)
