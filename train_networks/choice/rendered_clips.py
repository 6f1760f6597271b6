"""Rendered clips for the fit. They have people before cars and furniture, which the real clips lack."""

import math
from pathlib import Path

from numpy.random import Generator

from gsanet.segment.networks.detector import Detection, Kind
from gsanet.utils.types import ImageArray
from train_networks.choice.real_clips import lies_on
from train_networks.clips.library import Library
from train_networks.clips.shots import draw_clip
from train_networks.clips.style import Style

SIZES = ((360, 640), (420, 560), (560, 420))

STYLE = Style(photographs=0.6, videos=0, sides=(0.4, 1), still=0.3, has_passers=False, calls=0.04, groups=0.08)
"""One frame cannot tell a passer-by from a guest. The engine asks later frames."""


class RenderedClip:
    """A random clip with one key frame."""

    def __init__(self, rng: Generator, library: Library) -> None:
        self._clip = clip = draw_clip(rng, library, SIZES[rng.integers(len(SIZES))], STYLE)
        self._frame, own = clip.render(0), clip.subject_with_belongings
        others = {id: thing for id, thing in clip.things.items() if id not in own}
        self._subjects = self._frame.alpha([*own, *(id for id, thing in others.items() if thing.prominent == 1)])
        unknown = (id for id, thing in others.items() if math.isnan(thing.prominent) and thing.kind != Kind.OTHER)
        self._unknown = self._frame.alpha(unknown)

    def images(self, data: Path) -> list[ImageArray]:
        """The key frame, and the next one for its flow."""
        return [self._frame.image, self._clip.render(1).image]

    def is_subject(self, index: int, detection: Detection) -> bool | None:
        """The label of a *detection*. Other people in a photograph have none."""
        return None if index or lies_on(detection, self._unknown) else lies_on(detection, self._subjects)
