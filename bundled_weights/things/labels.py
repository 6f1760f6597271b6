"""The images that are labelled, and the file with the labels of one image."""

from pathlib import Path
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from gsanet.data.layout import FrameFiles, image_pairs, sequences
from gsanet.utils.files import atomic_write
from gsanet.video.images.io import Mask

WITH_PEOPLE = (
    *("sun_", "ILSVRC2013", "ILSVRC2014", "n02802426", "n03124170", "n03127747", "n03379051", "n03494278", "n03513137"),
    *("n03770439", "n03942813", "n04019541", "n04023962", "n04039381", "n04118538", "n04254680", "n04259630"),
    *("n04356056", "n04409515", "n04509417", "n04540053", "n03720891", "n03814639", "n03141823", "n03372029"),
)
"""Beginnings of the names of images that often show people: scenes, and ImageNet's hats, clothes, sports and music."""

FRAME_STEP = 10
"""Distance of the labelled frames of a video."""

UNLABELLED = 255
"""ID of pixels that may show a person or an animal without a mask."""

HELD_OUT = (
    *("bmx-bumps", "breakdance-flare", "car-turn", "dog-agility", "elephant", "hike", "horsejump-low", "lucia"),
    *("mallard-water", "motorbike", "rhino", "scooter-gray", "stroller", "swing", "train"),
)
"""Videos of DAVIS train that ``make quality`` scores."""


def images_to_label(data: Path, count: int) -> list[FrameFiles]:
    """Frames of the training videos, and *count* images of DUTS. Those :data:`WITH_PEOPLE` come first."""
    videos = sequences(data / "DAVIS_train", need_gt=True, check_sizes=False)
    frames = [frame for video in videos if video.name not in HELD_OUT for frame in video.frames[::FRAME_STEP]]
    pairs = image_pairs(data / "DUTS_train", check_sizes=False)
    shuffled = [pairs[number] for number in np.random.default_rng(0).permutation(len(pairs))]
    shuffled.sort(key=lambda pair: not pair.name.startswith(WITH_PEOPLE))
    return frames + shuffled[:count]


class Labels(NamedTuple):
    """The things of an image."""

    ids: NDArray[np.uint8]
    """(H,W): 0 is the background, and things count from 1."""
    kinds: NDArray[np.uint8]
    """Of each thing, (K,)."""
    prominent: Mask
    """The mask of a data set for prominent objects, (H,W)."""

    def save(self, file: Path) -> None:
        """Writes a ``.npz`` file."""
        with atomic_write(file, parents=True) as temporary, temporary.open("wb") as stream:
            np.savez_compressed(stream, ids=self.ids, kinds=self.kinds, prominent=self.prominent)

    @classmethod
    def load(cls, file: Path) -> "Labels":
        """Reads a file of :meth:`save`."""
        with np.load(file) as arrays:
            return cls(**arrays)
