"""Collects what edits need to know about the whole clip: its crop, its holes and its light."""

from collections import defaultdict
from collections.abc import Sequence
from types import MappingProxyType
from typing import NamedTuple

from gsanet.results.render.background import TRANSPARENT
from gsanet.results.render.edits import Box, Edits
from gsanet.results.render.framing import Crop, choose_crop
from gsanet.results.render.holes import HoleFinder, Holes
from gsanet.results.render.light import Grade, LightMeter
from gsanet.segment.result import FrameResult
from gsanet.video.clip import Clip


class Analysis(NamedTuple):
    """For one output. The defaults change nothing."""

    crop: Crop | None = None
    holes: Holes = MappingProxyType({})
    grades: Sequence[Grade] = ()


NO_ANALYSIS = Analysis()


class Analyzer:
    """Analyzes the consecutive results of a *clip*.

    Args:
        background: of the composite.
        per_object: whether each object gets an output of its own.

    Attributes:
        ids: of the chosen objects.
    """

    def __init__(self, clip: Clip, edits: Edits, background: str = TRANSPARENT, *, per_object: bool = False) -> None:
        self.clip, self.per_object, self._edits = clip, per_object, edits
        self.ids: set[int] = set()
        self._boxes: list[dict[int, Box]] = []
        self._shots: list[int] = []
        self._holes = defaultdict[int | None, HoleFinder](lambda: HoleFinder(edits.fill_holes, float(clip.fps)))
        self._light = LightMeter.open(background, edits, clip.add_warning)

    def __len__(self) -> int:
        return len(self._boxes)

    @property
    def needs_images(self) -> bool:
        """Whether the results must have their images."""
        return self._light is not None

    def add(self, result: FrameResult) -> None:
        """Adds the next frame."""
        objects = result.selected_objects()
        self._boxes.append({item.id: item.box for item, _ in objects})
        self._shots.append(result.shot)
        self.ids.update(self._boxes[-1])
        if self._edits.fill_holes:
            for id, mask in [(item.id, mask) for item, mask in objects] if self.per_object else [(None, result.mask)]:
                self._holes[id].add(mask, result.index, result.shot)
        if self._light is not None:
            self._light.add(result)

    def analysis(self, id: int | None = None) -> Analysis:
        """For the output of one object, or of all. All objects have the same light."""
        boxes = [[frame[own] for own in frame if id in (None, own)] for frame in self._boxes]
        crop = choose_crop(boxes, self._shots, self.clip, self._edits)
        return Analysis(crop, self._holes[id].holes(), self._light.grades() if self._light else ())
