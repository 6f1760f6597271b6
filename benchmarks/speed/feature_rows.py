"""The rows of features.py: a job for each output and each edit of gsanet, and the files that the jobs need."""

import shutil
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any, Literal, NamedTuple

import cv2
import numpy as np

from benchmarks.speed.processes import GSANET, ROOT, measure
from gsanet import open_clip, sample_clip
from gsanet.results.render.edits import Edits
from gsanet.results.store.folder_writer import KINDS, VIDEOS
from gsanet.results.store.stored_masks import FROM_NETWORK, find_masks, read_stored_mask
from gsanet.utils.errors import GsanetError
from gsanet.video.images.io import write_image, write_mask
from gsanet.video.writers.output_file import CLIP_FORMATS

EXAMPLES: dict[str, dict[str, Any]] = {
    "fill_holes": {"fill_holes": "1%"},
    "harden": {"harden": True},
    "grow": {"grow": 4},
    "feather": {"feather": 4},
    "invert": {"invert": True},
    "crop": {"crop": True},
    "aspect": {"aspect": "9:16"},
    "resolution": {"resolution": "1080x1080"},
    "margin": {"margin": "10%"},
    "shadow": {"shadow": True},
    "match_light": {"match_light": True, "background": "white"},
    "outline": {"outline": "white"},
    "outline_width": {"outline": "white", "outline_width": 20},
    "blur": {"blur": 40},
    "scale": {"scale": 0.8},
    "move": {"move": (0.1, 0)},
    "behind": {"behind": Path("title.png")},
}
"""Options that use each field of :class:`Edits`. Paths are files of the :class:`Inputs`."""

BARS = {
    "segment -o a.webm --hint X,Y": 1.2,
    "correct": 0.7,
    "render -o a.webm": 0.5,
    "render -o a.mov": 0.5,
    "render -o a.mp4 --aspect 9:16 --background blur": 0.7,
    "render -o a.mp4 --background scene.mp4 --fill-holes 1% --harden --match-light": 0.6,
    "render -o a.gif": 1.0,
    "render --save exr": 1.0,
}
"""The most CPU time that a row should take, as a multiple of :data:`MAIN_JOB`."""

POINT = "X,Y"
"""Stands for a point on the subject."""


class Row(NamedTuple):
    """One job."""

    command: Literal["segment", "render", "correct"]
    suffix: str = ""
    """Of the output file; empty for a folder."""
    options: Mapping[str, Any] = {}
    """With their names in Python."""

    @property
    def name(self) -> str:
        """The command, without its input."""
        return " ".join([self.command, *(["-o", f"a{self.suffix}"] if self.suffix else []), *flags(self.options)])


MAIN_JOB = Row("segment", ".webm")


def flags(options: Mapping[str, Any]) -> Iterator[str]:
    """The *options* of Python as words of the command."""
    for name, value in options.items():
        yield "--mask" if name == "masks" else f"--{name.replace('_', '-')}"
        if value is not True:
            yield ",".join(map(str, value)) if isinstance(value, tuple) else str(value)


def all_rows() -> Iterator[Row]:
    """The main job, its prompts and its correction, and then each output, background and edit."""
    yield MAIN_JOB
    for prompt in ({"hint": POINT}, {"masks": Path("00000.png")}, {"object": "all"}):
        yield Row("segment", ".webm", prompt)
    yield Row("correct")
    suffixes = {id(format): suffix for suffix, format in reversed(CLIP_FORMATS.items())}  # one for each format
    for suffix in reversed(suffixes.values()):  # MP4 on white follows with the backgrounds
        yield Row("render", suffix, {"save": "overlay"} if suffix == ".mp4" else {})
    yield Row("render", ".png", {"at": 0})
    for kind in KINDS:
        if kind in FROM_NETWORK:
            yield Row("segment", "", {"save": kind})
        elif kind not in VIDEOS:  # the files above are these videos
            yield Row("render", "", {"save": kind})
    for background in ("white", "blur", "grayscale"):
        yield Row("render", ".mp4", {"background": background})
    yield Row("render", ".mp4", {"aspect": "9:16", "background": "blur"})
    finishing = {"fill_holes": "1%", "harden": True, "match_light": True}
    yield Row("render", ".mp4", {"background": Path("scene.mp4"), **finishing})
    yield from (Row("render", ".webm", EXAMPLES[edit.name]) for edit in fields(Edits))


@dataclass(frozen=True)
class Inputs:
    """A clip, and a folder with its results and the other files of the rows."""

    clip: Path
    folder: Path
    point: str

    @classmethod
    def prepare(cls, clip: Path, folder: Path) -> Inputs:
        """Segments the *clip* into the *folder*.

        Raises:
            GsanetError: its first frame has no subject, so it has no prompts.
        """
        measure([*GSANET, "segment", clip, "-o", folder / "stored"], ROOT / "src")
        (results,) = (folder / "stored").iterdir()
        mask = read_stored_mask(next(iter(find_masks(results.rename(folder / "results")).values())))
        if not mask.any():
            raise GsanetError(f"{clip} has no subject in its first frame: choose another clip")
        write_mask(folder / "00000.png", mask)
        title = np.zeros((*mask.shape, 4), np.uint8)
        title[len(title) // 3 : len(title) // 2] = 255, 200, 0, 255
        write_image(folder / "title.png", title)
        shutil.copy(sample_clip(), folder / "scene.mp4")
        x, y = cv2.minMaxLoc(cv2.distanceTransform(np.pad(mask, 1).view(np.uint8), cv2.DIST_L2, cv2.DIST_MASK_3))[3]
        return cls(clip, folder, f"{x - 1},{y - 1}")

    def options(self, row: Row) -> dict[str, Any]:
        """The options of a *row*, with the point and the files of this clip."""
        return {
            name: self.folder / value if isinstance(value, Path) else self.point if value == POINT else value
            for name, value in row.options.items()
        }

    def source(self, row: Row, scratch: Path) -> Path:
        """What a *row* reads. A correction gets a copy of the results, in which half of the middle mask is erased."""
        if row.command != "correct":
            return self.clip if row.command == "segment" else self.folder / "results"
        results = shutil.copytree(self.folder / "results", scratch / "results")
        _, file, middle_row = _middle_mask(results)
        mask = read_stored_mask(file).copy()
        mask[middle_row:] = False
        write_mask(file, mask)
        return results

    def erasing_stroke(self) -> dict[str, Any]:
        """The options with which the app makes the correction of :meth:`source`."""
        clip, (index, _, middle_row) = open_clip(self.clip), _middle_mask(self.folder / "results")
        y = (middle_row + clip.height) / 2
        stroke = {"points": [[0, y], [clip.width - 1, y]], "width": clip.height - middle_row, "keep": False}
        return {"time": float(index / clip.fps), "strokes": [stroke]}


def _middle_mask(results: Path) -> tuple[int, Path, int]:
    """Index and file of the middle mask of some *results*, and the row that halves its area."""
    files = [*find_masks(results).values()]
    index = len(files) // 2
    return index, files[index], int(np.median(np.nonzero(read_stored_mask(files[index]))[0]))
